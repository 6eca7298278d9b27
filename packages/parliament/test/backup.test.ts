import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { restore } from '@paxon/god'
import { encodeEnvelope } from '@paxon/law'
import { NodeDisk, openLedger, readLedger } from '@paxon/ledger'
import { birthOf, nameOf } from '@paxon/synod'
import { temporaryFolder } from '../../../testing/folder.ts'
import { backupOf, beginningOf, LEASED } from '../../../testing/god/backups.ts'
import { howToStart } from '../src/charter/how-to-start.ts'
import { backup } from '../src/commands/backup.ts'
import { run } from '../src/index.ts'
import { runCommand } from '../src/run-command.ts'

let printed: string
beforeEach(() => {
  printed = ''
  const print = (text: unknown) => {
    printed += String(text)
    return true
  }
  for (const stream of [process.stdout, process.stderr]) jest.spyOn(stream, 'write').mockImplementation(print)
})
afterEach(() => jest.restoreAllMocks())

test('a backup is not written to a terminal', async () => {
  const stdout = Object.getOwnPropertyDescriptor(process.stdout, 'isTTY')
  Object.defineProperty(process.stdout, 'isTTY', { value: true, configurable: true })
  try {
    await expect(runCommand(backup, {})).rejects.toMatchObject({
      code: 'USAGE',
      message: expect.stringMatching(/--to /),
    })
  } finally {
    if (stdout === undefined) Reflect.deleteProperty(process.stdout, 'isTTY')
    else Object.defineProperty(process.stdout, 'isTTY', stdout)
  }
})

test('the folder of --keep stands for its newest whole backup, unless it has those of two parliaments', async () => {
  const folder = temporaryFolder()
  const restoreFolder = () => run(['restore', folder, '--dir', temporaryFolder(), '--json'])
  const file = (parliament: string, day: number) =>
    join(folder, `parliament-${parliament.repeat(8)}-2026010${day}T000000.000Z.backup`)
  expect(await restoreFolder()).toBe(2)
  writeFileSync(file('a', 1), '')
  writeFileSync(file('a', 2), backupOf({ parliament: 'a'.repeat(32) }))
  writeFileSync(`${file('a', 3)}.00000000.unfinished`, '')
  printed = ''
  expect(await restoreFolder()).toBe(0)
  const [warning, result = ''] = printed.split('\n')
  expect(warning).toContain(file('a', 1))
  expect(JSON.parse(result).file).toBe(file('a', 2))
  writeFileSync(file('b', 4), backupOf())
  expect(await restoreFolder()).toBe(2)
  expect(printed).toContain(`${file('a', 2)}, ${file('b', 4)}`)
})

test('of a folder, restore takes the highest decree at any depth and date, and passes over no damaged later file', async () => {
  const folder = temporaryFolder()
  const restoreFolder = (...flags: string[]) => run(['restore', folder, '--dir', temporaryFolder(), ...flags])
  const named = (year: number) => `parliament-00112233-${year}0102T030405.006Z.backup`
  const latest = join(folder, 'data', named(2026))
  mkdirSync(join(folder, 'data'))
  symlinkSync(folder, join(folder, 'data', 'circle'))
  writeFileSync(join(folder, named(2999)), backupOf())
  writeFileSync(latest, backupOf({}, LEASED))
  expect(await restoreFolder()).toBe(0)
  expect(printed).toContain(`${latest}: decree 8, dated 2026-01-02T03:04:05.006Z, 3 keys`)
  writeFileSync(join(folder, 'by-hand.backup'), backupOf({ decree: 9 }))
  expect(await restoreFolder()).toBe(0)
  expect(printed).toContain('by-hand.backup: decree 9, 2 keys')
  rmSync(join(folder, 'by-hand.backup'))
  writeFileSync(join(folder, named(2027)), '')
  expect(await restoreFolder()).toBe(2)
  expect(printed).toContain(`${named(2027)} is empty`)
})

test('a backup with accounts is restored only with --new-secrets or --keep-secrets', async () => {
  const folder = temporaryFolder()
  const terms = { read: [], write: ['billing/'], rate: null, bandwidth: null, salts: ['ab'.repeat(32)] }
  const decrees = [
    encodeEnvelope({ kind: 'raise', level: 9 }),
    encodeEnvelope({ kind: 'account', after: 0, name: 'billing', terms }),
  ]
  writeFileSync(join(folder, 'backup'), backupOf({ level: 9 }, decrees))
  const restoreWith = async (...flags: string[]) => {
    printed = ''
    const code = await run(['restore', join(folder, 'backup'), '--dir', join(folder, `to${flags.join('')}`), ...flags])
    return `${code} ${printed}`
  }
  expect(await restoreWith()).toMatch(/^2.*accounts billing.*Give --new-secrets.*or --keep-secrets.*either way/)
  expect(await restoreWith('--new-secrets', '--keep-secrets')).toMatch(/^2.*not both/)
  expect(readdirSync(folder)).toEqual(['backup'])
  expect(await restoreWith('--new-secrets')).toMatch(/^0.*billing\. Their old URLs have ended/s)
  expect(await restoreWith('--keep-secrets')).toMatch(/^0.*billing\. With the same main secret/s)
  const saltsAfter = (flag: string) =>
    beginningOf(new NodeDisk(), join(folder, `to${flag}`, 'alpha')).executor.accounts.all[0]?.secrets.map(
      ({ salt }) => salt,
    )
  expect(saltsAfter('--keep-secrets')).toEqual(terms.salts)
  expect(saltsAfter('--new-secrets')).toEqual([expect.not.stringContaining('abababab')])
})

test('a restored island is audited, also where the ledger of one priest has begun anew', async () => {
  const dir = join(temporaryFolder(), 'island')
  const disk = new NodeDisk()
  await restore({ file: backupOf(), dir })
  const founding = readLedger(disk, join(dir, 'alpha'))?.durableState.founding
  if (founding == null) throw new Error('alpha belongs to no parliament')
  rmSync(join(dir, 'beta'), { recursive: true })
  const options = { disk, folder: join(dir, 'beta'), name: nameOf('beta'), now: () => 0, later: setImmediate }
  await new Promise<void>((done, failed) =>
    openLedger({ ...options, drawBirth: () => birthOf('b'.repeat(16)) }, (result) => {
      if (!result.ok) return failed(result.error)
      result.ledger.append([{ type: 'Founded', founding }])
      result.ledger.close(done)
    }),
  )
  expect(await run(['audit', dir, '--json'])).toBe(0)
  expect(JSON.parse(printed)).toMatchObject({ ok: true, checked: { priests: 3, decrees: 0 }, missing: ['beta'] })
})

test('an audit names damaged snapshots, and fails where none is left that stands for the decrees that were cut', async () => {
  const dir = join(temporaryFolder(), 'island')
  const { decree } = await restore({ file: backupOf(), dir })
  const damage = (name: string) => {
    const path = join(dir, name, 'snapshots', `${decree}.snapshot`)
    writeFileSync(path, readFileSync(path).fill(7, 4_200))
  }
  damage('alpha')
  expect(await run(['audit', dir, '--json'])).toBe(0)
  const why = `${decree}.snapshot is damaged`
  expect(JSON.parse(printed)).toMatchObject({
    ok: true,
    priests: [{ findings: [why, expect.stringMatching(/cut/)] }, { findings: [] }, { findings: [] }],
  })
  // What a missing ledger may have is no violation.
  renameSync(join(dir, 'gamma'), join(dir, '..', 'gamma'))
  damage('beta')
  printed = ''
  expect(await run(['audit', dir, '--json'])).toBe(0)
  expect(JSON.parse(printed)).toMatchObject({ ok: true, violations: [] })
  renameSync(join(dir, '..', 'gamma'), join(dir, 'gamma'))
  rmSync(join(dir, 'gamma', 'snapshots'), { recursive: true })
  printed = ''
  expect(await run(['audit', dir, '--json'])).toBe(1)
  expect(JSON.parse(printed)).toMatchObject({ ok: false, violations: [{ check: 'no gaps', decree }] })
})

test.each([
  ['key-value', null, 'parliament up --dir ./island2'],
  ['bank', null, 'parliament up --dir ./island2 --law FILE'],
  ['bank', './my bank.js', "parliament up --dir ./island2 --law './my bank.js'"],
])('a founded island with the law %s, whose module is %s, is started with %s', (name, file, command) => {
  const text = howToStart({ decree: 7, law: { name, version: 1 } }, './island2', file, null)
  expect(text).toBe(`Its decrees have numbers above 7. Start it with "${command}".`)
})

test.each([
  [['refound', '/nowhere/a', '/nowhere/b', '--dir', '/nowhere/c'], /no ledger in \/nowhere\/a/],
  [['restore', '/nowhere/a', '--priests', 'ada,ada'], /name each priest once/],
  [['restore', '/nowhere/a'], /\/nowhere\/a cannot be read \(ENOENT\)/],
])('%j is wrong use: one line says why', async (words, why) => {
  expect(await run(words)).toBe(2)
  expect(printed).toMatch(why)
  expect(printed.trimEnd().split('\n')).toHaveLength(1)
})
