import fs, { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { nameOf } from '@paxon/synod'
import {
  type IslandRecord,
  portOf,
  readIsland,
  unstartedIsland,
  withPort,
  writeIsland,
} from '../../src/island/island-file.ts'
import { ALPHA } from '../world.ts'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'island-'))
})
afterEach(() => rmSync(dir, { recursive: true }))

test.each(['ws://127.0.0.1:80', 'ws://[::1]:4702', 'wss://alpha.example:443', 'wss://example.org/alpha'])(
  'island.json keeps the address %s of a priest',
  (url) => {
    const priests = [{ name: ALPHA, url, pid: 1 }]
    const record: IslandRecord = { parliament: null, god: 'ws://127.0.0.1:4700', pid: null, priests }
    writeIsland(dir, record)
    expect(readIsland(dir)).toEqual(record)
  },
)

test('island.json is read as editors and PowerShell save it; what else is wrong with it is said', () => {
  const priests = [{ name: ALPHA, url: null, pid: null }]
  const record: IslandRecord = { parliament: null, god: 'ws://127.0.0.1:4700', pid: null, priests }
  const text = JSON.stringify(record, null, 2).replaceAll('\n', '\r\n')
  const path = join(dir, 'island.json')
  for (const saved of [`\uFEFF${text}`, Buffer.from(`\uFEFF${text}`, 'utf16le')]) {
    writeFileSync(path, saved)
    expect(readIsland(dir)).toEqual(record)
  }
  writeFileSync(path, text.replace(/\]\s+\}$/, '],\n}'))
  expect(() => readIsland(dir)).toThrow(/damaged.*not JSON/)
  writeFileSync(path, text.replace('"pid": null', '"pid": "12"'))
  expect(() => readIsland(dir)).toThrow(/damaged.*"12" as pid/)
})

test('when the disk quota is used up, the error says to make room', () => {
  const refused = Object.assign(new Error('UNKNOWN'), { code: 'UNKNOWN', errno: -constants.errno.EDQUOT })
  const write = jest.spyOn(fs, 'writeFileSync').mockImplementationOnce(() => {
    throw refused
  })
  const record: IslandRecord = { parliament: null, god: 'ws://127.0.0.1:4700', pid: null, priests: [] }
  try {
    expect(() => writeIsland(dir, record)).toThrow(/island\.json .*make room/)
  } finally {
    write.mockRestore()
  }
})

test.each([
  ['ws://127.0.0.1:4701', 4_701],
  ['ws://127.0.0.1:80', 80],
  ['ws://[::1]:4702', 4_702],
  ['ws://127.0.0.1:0', 0],
  // Behind this one is a proxy, with a port of its own.
  ['wss://alpha.example:443', 0],
  ['ws://alpha.example', 0],
])('a priest with the address %s listens on port %i (0: any free one)', (url, port) => {
  expect(portOf(url)).toBe(port)
})

test('an island that has grown beyond the usual names gets the ports after a new one of god', () => {
  const island = unstartedIsland(Array.from({ length: 9 }, (_, place) => nameOf(`p${place}`)))
  expect(withPort(5_000, island).priests.at(-1)).toMatchObject({ name: 'p8', url: 'ws://127.0.0.1:5009' })
})
