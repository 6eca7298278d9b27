import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { LATEST_LEVEL, LIVE_LEVEL } from '@paxon/law'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { LAST, programOf, THIS_BUILD, unpack } from '../../../../testing/processes/releases.js'

/** Data of a feature level at which priests no longer serve are migrated by a majority, while one priest is absent. */

const ROOT = resolve(__dirname, '../../../..')
const PRESENT = ['alpha', 'beta']

let island: Cluster
beforeEach(() => {
  island = new Cluster({ mode: 'up' })
})
afterEach(() => island.remove())

function unpacked(archive: string, name: string) {
  unpack(`${archive}.tar.gz`, island.folder)
  const all = JSON.parse(readFileSync(join(island.folder, 'expected.json'), 'utf8'))
  return { path: join(island.folder, name), expected: all[name] ?? all }
}

/** Runs `work` at the lowest live level without gamma. Gamma then returns, and must come to the checksums of the others. */
async function withoutGamma(flags: readonly string[], work: () => Promise<void>): Promise<void> {
  const note = join(island.dir, 'gamma', 'STOPPED.json')
  writeFileSync(note, '{}')
  island.lagging = ['gamma']
  await island.start(...flags)
  for (const name of PRESENT) await island.becomes(name, 'is raised', ({ level }) => level === LIVE_LEVEL)
  await work()
  expect((await island.status('alpha'))?.level).toBe(LIVE_LEVEL)
  await island.stop()
  rmSync(note)
  island.lagging = []
  await island.start(...flags)
  await island.all(
    'have one law',
    ({ level, law, role }, first) =>
      level === LATEST_LEVEL &&
      role === 'legislator' &&
      law?.state === 'good' &&
      law.decrees === first.law?.decrees &&
      law.answers === first.law?.answers,
  )
}

/** Checks that each stored key is there, and that a new write has a history and can be undone. */
async function expectKeys(keys: Record<string, { value: string | null; version: number | null }>): Promise<void> {
  const citizen = island.citizen('alpha')
  const entries = Object.entries(keys)
  expect(await Promise.all(entries.map(([key]) => citizen.get(key)))).toMatchObject(entries.map(([, entry]) => entry))
  const [key = '', stored] = entries.find(([, { value }]) => value !== null) ?? []
  const { decree } = await citizen.put(key, 'a mistake')
  const at = ['--at', island.urlOf('alpha')]
  expect((await run('history', key, ...at)).said.at(-1)).toMatchObject({ decree, value: 'a mistake' })
  expect(await run('undo', key, '--decrees', `${decree}`, ...at)).toMatchObject({ code: 0 })
  expect((await citizen.get(key)).value).toBe(stored?.value)
}

const STORES = [
  ['2527c30-islands', 'key-value'],
  ['1718b970-data', 'level-2'],
  ['1718b970-data', 'level-3'],
  ['86f9fde1-data', 'level-4'],
  ['0.4.0-data', 'level-5'],
  ['0.5.0-data', 'level-6'],
  ['0.6.0-data', 'level-7'],
  ['0.7.0-data', 'level-8'],
  ['0.11.0-data', 'level-9'],
] as const

test.each(STORES)('%s: the island %s', async (archive, name) => {
  const { path, expected } = unpacked(archive, name)
  renameSync(path, island.dir)
  await withoutGamma([], () => expectKeys(expected.keys))
})

test.each([STORES[0], STORES[6]])('%s: %s after refound', async (archive, name) => {
  const { path, expected } = unpacked(archive, name)
  const folders = PRESENT.map((priest) => join(path, priest))
  expect(await run('refound', ...folders, '--dir', island.dir)).toMatchObject({ code: 0 })
  await withoutGamma([], () => expectKeys(expected.keys))
})

test.each([STORES[2], STORES[8]])('%s: a backup of %s', async (archive, name) => {
  const { path, expected } = unpacked(archive, `${name}.backup`)
  expect(await run('restore', path, '--dir', island.dir, '--no-secret')).toMatchObject({ code: 0 })
  await withoutGamma([], () => expectKeys(expected.keys))
})

test.each([
  ['0.4.0-data', 'defined-law', 'accounts-law.js'],
  ['0.5.0-data', 'changed-law', 'edited-accounts-law.js'],
  ['0.6.0-data', 'migrated-law', 'migrated-accounts-law.js'],
])('%s: the island %s, with a law of its user', async (archive, name, law) => {
  const { path, expected } = unpacked(archive, name)
  renameSync(path, island.dir)
  await withoutGamma(['--law', join(ROOT, 'testing/releases', law)], async () => {
    const at = ['--at', island.urlOf('alpha')]
    expect((await run('ask', 'balances', ...at)).said).toEqual([{ result: expected }])
    expect(await run('call', 'add', Object.keys(expected)[0] ?? '', '1', ...at)).toMatchObject({ code: 0 })
  })
})

test('a law that the last release has paused at level 9 stays paused, and can be resumed', async () => {
  const law = ['--law', join(ROOT, 'testing/releases/accounts-law.js')]
  island.release = LAST.release
  await island.start(...law, '--hold-level', '9')
  await island.json('call', 'add', 'ada', '5')
  await island.citizen().pauseLaw()
  // An orderly stop would replace the pause by one that ends at the next start.
  await island.stop('SIGKILL')
  island.release = THIS_BUILD
  await withoutGamma(law, async () => {
    expect((await island.status('alpha'))?.ownLaw?.isPaused).toBe(true)
    await island.citizen('alpha').resumeLaw()
    expect((await run('ask', 'balances', '--at', island.urlOf('alpha'))).said).toEqual([{ result: { ada: 5 } }])
  })
})

describe('a parliament of the last release that holds level 9', () => {
  const HELD = { flags: ['--hold-level', '9'] }

  beforeEach(async () => {
    await island.remove()
    island = new Cluster({ release: LAST.release })
    await island.init()
    for (const name of ['alpha', 'beta', 'gamma']) island.startPriest(name, HELD)
    await island.found()
  })

  test('serves a new client only its status and a backup, and the client says what to do', async () => {
    await island.president()
    const refusal = { code: 'BEHIND', outcome: 'none', message: expect.stringMatching(/level 9.*hold-level.*UPGRADES/) }
    await expect(island.citizen().put('colour', 'green', { deadlineMs: 1_000 })).rejects.toMatchObject(refusal)
    island.release = THIS_BUILD
    await island.json('status')
    expect(await island.json('health')).toMatchObject({ text: expect.stringMatching(/level is 9/) })
    await island.json('backup', '--to', join(island.folder, 'held.backup'))
  })

  test('keeps its level beside a majority of new priests, until its last priest has left', async () => {
    for (const name of ['beta', 'gamma']) {
      await island.stopPriest(name)
      island.startPriest(name, { release: THIS_BUILD, flags: [] })
      await island.becomes(name, 'follows', ({ president, role }) => president !== null && role === 'legislator')
    }
    await island.all('follow alpha', ({ president, level }) => president === 'alpha' && level === 9)
    const earlier = island.launch([
      process.execPath,
      programOf(LAST.release),
      'put',
      'colour',
      'green',
      ...island.target,
    ])
    expect(await earlier.ended).toMatchObject({ code: 0 })
    expect(readFileSync(join(island.dir, 'gamma.log'), 'utf8')).toMatch(/"does not stand".*hold-level/)
    await island.stopPriest('alpha')
    expect((await island.citizen().get('colour')).value).toBe('green')
  })
})

test('--hold-level below 10 is refused, with the way forward', async () => {
  const refusal = { error: { code: 'USAGE', message: expect.stringMatching(/hold-level.* 10 .*UPGRADES/) } }
  expect(await island.run('up', '--hold-level', '9')).toMatchObject({ code: 2, said: [refusal] })
})
