import {
  chownSync,
  createReadStream,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { NodeDisk } from '@paxon/ledger'
import {
  backupOf,
  beginningOf,
  LargeBackup,
  LEASED,
  PARLIAMENT,
  temporaryPaths,
} from '../../../../testing/god/backups.ts'
import { type RestoreOptions, readIsland, restore } from '../../src/index.ts'
import { islandIn } from '../../src/island/island-file.ts'

const at = temporaryPaths()
const disk = new NodeDisk()
const UNIX_MS = 1_800_000_000_000
const FIRST = 1_800_000_000 * 2 ** 21

test('all priests begin with the state of the backup, in a parliament of their own', async () => {
  const dir = at('island')
  const restored = await restore({ file: backupOf(), dir, unixMs: () => UNIX_MS })
  const { parliament } = restored
  expect(restored).toEqual({
    keys: 2,
    oldPriests: ['alpha', 'beta', 'gamma'],
    parliament: expect.stringMatching(/^[0-9a-f]{32}$/),
    decree: FIRST,
    priests: ['alpha', 'beta', 'gamma'],
    law: { name: 'key-value', version: 1 },
    from: { parliament: PARLIAMENT, decree: 3 },
    leases: { ended: false, count: { leases: 0, holders: 0, waiters: 0, keys: 0 }, leases: [], holders: [] },
  })
  expect(parliament).not.toBe(PARLIAMENT)
  expect(readdirSync(dir).sort()).toEqual(['.gitignore', 'alpha', 'beta', 'gamma', 'god.lock', 'island.json'])
  expect(readIsland(dir)).toMatchObject({ parliament, pid: null, priests: [{ name: 'alpha' }, { name: 'beta' }, {}] })
  const births = new Set<string>()
  for (const name of restored.priests) {
    const { reading, founding, passedTo, number, executor, get } = beginningOf(disk, join(dir, name))
    expect([founding.parliament, founding.format, passedTo, number]).toEqual([parliament, 3, FIRST, FIRST])
    expect([reading.doubt, reading.findings]).toEqual([null, []])
    expect(founding.roll.find((seat) => seat.name === name)?.birth).toBe(reading.me?.birth)
    expect([executor.number, executor.sessionCount, executor.rolls]).toEqual([
      FIRST,
      0,
      [{ from: 1, seats: founding.roll }],
    ])
    expect([get('colour'), get('shape')]).toEqual([
      { value: 'value of colour', version: 2 },
      { value: 'value of shape', version: 3 },
    ])
    births.add(reading.me?.birth ?? '')
  }
  expect(births.size).toBe(3)
})

test('other priests may take over, and a backup of this very second gives out higher numbers', async () => {
  const file = at('one.backup')
  writeFileSync(file, backupOf({ decree: FIRST + 17 }))
  const restored = await restore({ file, dir: at('others'), priests: ['ada', 'bob'], unixMs: () => UNIX_MS })
  expect(restored).toMatchObject({ priests: ['ada', 'bob'], decree: FIRST + 2 ** 21 })
  expect(beginningOf(disk, at('others/bob')).get('colour')).toMatchObject({ version: 2 })
})

describe('is refused with one sentence, and changes nothing:', () => {
  const refusalOf = async (given: Partial<Parameters<typeof restore>[0]>): Promise<string> => {
    const before = readdirSync(at('.'))
    const error = await restore({ file: backupOf(), dir: at('refused'), ...given }).catch((refusal: unknown) => refusal)
    expect(error).toMatchObject({ code: 'USAGE', outcome: 'none' })
    expect(readdirSync(at('.'))).toEqual(before)
    const { message } = error as Error
    expect(message).not.toMatch(/[.!] [A-Z]|\n/)
    return message
  }

  test('a bad backup', async () => {
    const good = backupOf()
    const bad = at('bad.backup')
    writeFileSync(bad, good.subarray(0, -1))
    expect(await refusalOf({ file: bad })).toMatch(/bad\.backup is cut short/)
    const changed = Buffer.from(good)
    changed[good.length - 9] = 0
    expect(await refusalOf({ file: changed })).toMatch(/is damaged/)
    expect(await refusalOf({ file: backupOf({ level: 99 }) })).toMatch(/newer release/)
    expect(await refusalOf({ file: at('nothing') })).toMatch(/cannot be read \(ENOENT\)/)
    expect(await refusalOf({ file: at('.') })).toMatch(/cannot be read \(EISDIR\)/)
    expect(await refusalOf({ file: createReadStream(bad, 'utf8') })).toMatch(/not bytes/)
    expect(await refusalOf({ file: gzipSync(good).subarray(0, -3) })).toMatch(/is cut short/)
    expect(await refusalOf({ file: gzipSync(good).fill(0, 20, 40) })).toMatch(/is damaged/)
    expect(await refusalOf({ file: gzipSync('other text') })).toMatch(/is not a backup/)
  })

  test('a backup in which one byte of the state has changed, whatever that byte means', async () => {
    const good = backupOf()
    const first = good.indexOf(']}') + 2
    for (const place of [first, first + 1, first + 56, first + 77, first + 98]) {
      const changed = Buffer.from(good).fill(0xff, place, place + 1)
      expect(await refusalOf({ file: changed, priests: ['ada'] })).toMatch(/is damaged/)
    }
  })

  test('a folder that has an island, or anything else', async () => {
    const dir = at('taken')
    mkdirSync(dir)
    writeFileSync(join(dir, 'notes'), 'mine')
    expect(await refusalOf({ dir })).toMatch(/there is something in .*taken already/)
    expect(readFileSync(join(dir, 'notes'), 'utf8')).toBe('mine')
    expect(await refusalOf({ dir: join(dir, 'notes/island') })).toMatch(/cannot be written/)
  })

  test('a disk without room for the ledgers', async () => {
    const full = new NodeDisk()
    jest.spyOn(full, 'freeBytes').mockReturnValue(2 ** 25)
    expect(await refusalOf({ disk: full })).toMatch(/65 MiB must be free/)
  })

  test('priests without names, or with the same one', async () => {
    expect(await refusalOf({ priests: ['Alpha!'] })).toMatch(/"Alpha!" is not a valid priest name/)
    expect(await refusalOf({ priests: ['ada', 'ada'] })).toMatch(/named twice/)
    expect(await refusalOf({ priests: [] })).toMatch(/1 to 31/)
  })
})

test.each([
  [undefined, /the options of restore must be an object/],
  [{ dir: 'island' }, /file is undefined/],
  [{ file: 5, dir: 'island' }, /file is 5/],
  [{ file: 'b' }, /dir is undefined/],
  [{ file: 'b', dir: '' }, /dir is the text ""/],
  [{ file: 'b', dir: 'island', priests: 'ada' }, /priests is the text "ada"/],
  [{ file: 'b', dir: 'island', priests: null }, /priests is null/],
  [{ file: 'b', dir: 'island', endLeases: 'no' }, /endLeases is the text "no"/],
  [{ file: 'b', dir: 'island', priest: ['ada'] }, /mean priests/],
])('a program without types is told which option is wrong: %j', async (options, message) => {
  const error = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringMatching(message) }
  await expect(restore(options as unknown as RestoreOptions)).rejects.toMatchObject(error)
})

test('what a killed command has left is removed, and no island is started over it meanwhile', async () => {
  const [fresh, there] = [at('fresh'), at('there')]
  const left = [`${fresh}.unfinished`, join(there, '.unfinished')]
  for (const folder of left) mkdirSync(`${folder}/old/ledger`, { recursive: true })
  expect(() => islandIn(there, { size: null, port: null })).toThrow(/has not finished/)
  for (const dir of [fresh, there]) await restore({ file: backupOf(), dir, priests: ['ada'] })
  expect([fresh, there].map((dir) => readdirSync(dir).filter((name) => name !== 'god.lock'))).toEqual([
    ['.gitignore', 'ada', 'island.json'],
    ['ada', 'island.json'],
  ])
  expect(left.filter(existsSync)).toEqual([])
})

test('an empty folder, as the root of a volume is, stays the same one with its owner and mode, also behind a link', async () => {
  const [volume, link] = [at('volume'), at('link')]
  mkdirSync(volume, 0o710)
  mkdirSync(join(volume, 'lost+found'))
  if (process.geteuid?.() === 0) chownSync(volume, 1_000, 1_000)
  symlinkSync(volume, link)
  const { ino, uid, gid, mode } = statSync(volume)
  await expect(restore({ file: backupOf().subarray(0, -1), dir: link })).rejects.toMatchObject({ code: 'USAGE' })
  expect(readdirSync(volume)).toEqual(['lost+found'])
  await restore({ file: backupOf(), dir: link, priests: ['ada'] })
  expect(statSync(volume)).toMatchObject({ ino, uid, gid, mode })
  expect(lstatSync(link).isSymbolicLink()).toBe(true)
  expect(readdirSync(volume)).toEqual(['ada', 'island.json', 'lost+found'])
  expect(beginningOf(disk, join(volume, 'ada')).get('colour')).toMatchObject({ version: 2 })
})

test.each([
  ['plain', backupOf()],
  ['gzip', gzipSync(backupOf())],
])('a %s backup may come byte by byte, in a buffer that is used again', async (name, bytes) => {
  async function* file() {
    const piece = new Uint8Array(1)
    for (const byte of bytes) yield piece.fill(byte)
  }
  await restore({ file: file(), dir: at(name), priests: ['ada'] })
  expect(beginningOf(disk, at(`${name}/ada`)).get('shape')).toEqual({ value: 'value of shape', version: 3 })
})

test('only a small part of a backup is in memory at a time', async () => {
  const file = new LargeBackup()
  await restore({ file, dir: at('large'), priests: ['ada'] })
  expect(file.grownBytes).toBeLessThan(12 * 2 ** 20)
}, 60_000)

test.each([false, true])(
  'locks and leases are named, and come back unless endLeases is true: %s',
  async (endLeases) => {
    const dir = at(`leases-${endLeases}`)
    const { leases } = await restore({ file: backupOf({}, LEASED), dir, priests: ['ada'], endLeases })
    expect(leases).toEqual({
      ended: endLeases,
      count: { leases: 2, holders: 1, waiters: 1, keys: 1 },
      leases: [
        { lease: 4, ttlMs: 60_000, keys: 1, firstKey: 'nodes/a' },
        { lease: 7, ttlMs: 5_000, keys: 0, firstKey: null },
      ],
      holders: [{ lock: 'nightly', lease: 4, token: 6, value: 'ada' }],
    })
    const { executor, get } = beginningOf(disk, join(dir, 'ada'))
    const lock = JSON.parse(Buffer.from(executor.builtIn?.query(Buffer.from('{"lock":"nightly"}')) ?? []).toString())
    expect([lock.holders.length, lock.waiting.length, executor.builtIn?.hasLease(4), get('nodes/a')]).toEqual(
      endLeases ? [0, 0, false, { value: null, version: null }] : [1, 1, true, { value: 'here', version: 5 }],
    )
    expect(get('shape')).toEqual({ value: 'value of shape', version: 3 })
  },
)

describe('if the numbers of the backup come from a clock that was ahead of this one', () => {
  const file = backupOf({ decree: FIRST + 5 })
  const restoreAt = (ms: number, above?: number) =>
    restore({ file, dir: at(`clock${ms}-${above}`), priests: ['ada'], above, unixMs: () => UNIX_MS + ms })

  test.each([undefined, FIRST + 5])('it writes nothing with `above` %s, and suggests a number', async (above) => {
    const message = expect.stringMatching(new RegExp(`could repeat.*\`above\`.*such as ${FIRST + 5 + 1e10}$`))
    await expect(restoreAt(-1, above)).rejects.toMatchObject({ code: 'USAGE', message })
    expect(existsSync(at(`clock-1-${above}`))).toBe(false)
  })

  test('the new numbers exceed both `above` and the clock, and leave room in the same second', async () => {
    const restored = [restoreAt(-1, FIRST + 900), restoreAt(0), restoreAt(2_000, 7), restoreAt(2_000, 2 * FIRST)]
    const numbers = (await Promise.all(restored)).map(({ decree }) => decree)
    expect(numbers).toEqual([FIRST + 900, FIRST + 2 ** 21, FIRST + 2 ** 22, 2 * FIRST])
  })

  test.each([-1, 0.5, 2 ** 53 - 1])('`above` cannot be %s', (above) =>
    expect(restoreAt(0, above)).rejects.toMatchObject({ code: 'BAD_REQUEST' }),
  )
})
