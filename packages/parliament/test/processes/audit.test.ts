import { closeSync, openSync, readdirSync, readFileSync, renameSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { TEST_MS } from '../../../../testing/eventually.js'
import { Cluster, type Ready } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { haveEnded } from '../../../../testing/processes/machine.js'

jest.setTimeout(TEST_MS)

/** Between two decrees. Without it a slow machine would write faster than an audit can read. */
const PAUSE_MS = 10

const island = new Cluster({ mode: 'up' })
let priests: Ready['priests']

/** `audit --trace`, which must have found lines in three messagebooks. */
async function audited(): Promise<number | null> {
  const { code, said } = await run('audit', island.dir, '--trace')
  const [report = {}] = said
  const lines = expect.any(Number)
  expect(report).toMatchObject({ ok: true, from: 1, checked: { priests: 3, books: 3, lines }, violations: [] })
  expect(report).not.toMatchObject({ checked: { lines: 0 } })
  return code
}

afterAll(() => island.remove())

test('an audit finds no violation in ledgers and messagebooks that are written while it reads them', async () => {
  ;({ priests } = await island.start('--messagebook'))
  const citizen = island.citizen(await island.president())
  let isOver = false
  let puts = 0
  const busy = async (key: string): Promise<void> => {
    while (!isOver) {
      await citizen.put(key, `${puts}`)
      puts += 1
      await pause(PAUSE_MS)
    }
  }
  const all = Promise.all(['a', 'b', 'c', 'd'].map(busy))
  try {
    for (let during = 0; during < 50;) {
      const before = puts
      const { code, said } = await run('audit', island.dir, '--trace')
      expect([code, said]).toMatchObject([0, [{ ok: true, from: 1, violations: [] }]])
      during += puts - before
    }
  } finally {
    isOver = true
    await all
    citizen.close()
  }
})

test('after its president was killed, an island passes its audit, and so does every line of the messagebooks', async () => {
  expect(await island.run('decree', 'put', 'x', '1')).toMatchObject({ code: 0 })
  const dead = await island.president()
  await island.signal(dead, 'SIGKILL')
  expect(await island.run('decree', 'cas', 'x', '2', '--if', '1')).toMatchObject({ code: 0 })
  expect(await audited()).toBe(0)

  // The dead president is restarted, and goes on in its messagebook with the next number.
  await island.president()
  const ends = await run('down', '--dir', island.dir)
  expect(ends.code).toBe(0)
  await haveEnded(priests.map(({ pid }) => pid))
  expect(await audited()).toBe(0)
  const book = (await run('messagebook', join(island.dir, dead))).said
  expect(book.filter(({ type }) => type === 'Entered')).toHaveLength(2)
  expect(book.map(({ seq }) => seq)).toEqual(book.map((_, i) => i + 1))
})

test('a ledger that was changed by hand is a violation: exit code 1', async () => {
  const folder = join(island.dir, 'alpha', 'ledger')
  const page = readdirSync(folder).findLast((name) => name.endsWith('.page')) ?? ''
  const path = join(folder, page)
  const at = readFileSync(path).lastIndexOf('"lastTried"')
  const file = openSync(path, 'r+')
  writeSync(file, 'X', at + 8)
  closeSync(file)
  const { code, said } = await run('audit', island.dir)
  expect(said).toMatchObject([
    {
      ok: false,
      violations: [{ check: 'ledger', text: expect.stringContaining('alpha') }],
    },
  ])
  expect(code).toBe(1)
})

test('a messagebook that was renamed goes on in a new file, and an audit finds no violation in that', async () => {
  const rotated = new Cluster({ mode: 'up' })
  try {
    await rotated.start('--priests', '1', '--messagebook')
    await rotated.run('decree', 'put', 'x', '1')
    const book = join(rotated.dir, await rotated.president(), 'messagebook.jsonl')
    renameSync(book, `${book}.1`)
    await rotated.run('decree', 'put', 'x', 'later')
    expect(readFileSync(book, 'utf8')).toContain('"value":"later"')
    expect(await run('audit', rotated.dir, '--trace')).toMatchObject({ code: 0, said: [{ ok: true, violations: [] }] })
  } finally {
    await rotated.remove()
  }
})
