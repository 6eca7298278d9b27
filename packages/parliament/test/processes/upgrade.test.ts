import { cpSync, readFileSync, renameSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Citizen } from '@paxon/citizen'
import { LATEST_LEVEL } from '@paxon/law'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run, runShort } from '../../../../testing/processes/command-server.js'
import { THIS_BUILD, unpack } from '../../../../testing/processes/releases.js'
import { CitizenProcess } from './released.js'

/** Stored islands of all releases are upgraded one priest at a time, while older and newer citizens use them. */

const NAMES = ['alpha', 'beta', 'gamma'] as const
/** How many rounds of calls the citizens of each release must manage before the upgrade goes on. */
const ROUNDS = 8

const [first, second] = ['2527c30', '1718b970']
let island: Cluster

/** Starts one of the islands in an archive, with the release that stored it. */
async function begin(mode: Cluster['mode'], release: string, stored: string, ...flags: string[]): Promise<void> {
  island = new Cluster({ mode, release })
  const unpacked = join(island.folder, 'stored')
  unpack(`${release}-${release === first ? 'islands' : 'data'}.tar.gz`, unpacked)
  if (mode === 'up') renameSync(join(unpacked, stored), island.dir)
  else for (const name of NAMES) cpSync(join(unpacked, stored, name), island.folderOf(name), { recursive: true })
  await island.start(...flags)
}

/** Ends god alone, and starts that of this build, which takes over the running priests. */
async function replaceGod(...flags: readonly string[]): Promise<void> {
  await island.up.stop('SIGKILL')
  island.release = THIS_BUILD
  await island.start(...flags)
}

/**
 * Ends a priest and waits until it is back.
 * @param release its release from now on; without one, god starts it with its own
 */
async function restart(name: string, release?: string): Promise<void> {
  await island.stopPriest(name)
  const flags = island.mode === 'up' ? ['--god', island.ready.god] : []
  if (release !== undefined) island.startPriest(name, { release, flags })
  await island.becomes(name, 'is back', ({ president, lag }) => president !== null && lag === 0)
}

/** All priests have the same decrees and answers, as of the same decree. @returns the level that each names */
async function agree(): Promise<(number | undefined)[]> {
  const all = await island.all('are at the same decree', ({ applied }, other) => applied === other.applied)
  expect(all.map(({ law }) => law)).toEqual(all.map(() => all[0]?.law))
  return all.map(({ level }) => level)
}

async function untilRaised(): Promise<void> {
  for (const name of NAMES) await island.becomes(name, 'has the level', ({ level }) => level === LATEST_LEVEL)
}

/**
 * Watches the counter of the citizens. A released priest may send the state in place of changes that it has not kept,
 * but no count may come twice, or be left out without that.
 * @returns a function that waits until this count has arrived, and ends the watch
 */
function consume(): (counted: number) => Promise<void> {
  const citizen = island.citizen()
  const [wrong, seen] = [[] as unknown[], { count: 0, changes: 0 }]
  const watch = async () => {
    for await (const event of citizen.watch({ key: 'counter' })) {
      if (event.kind === 'seen') continue
      const count = Number((event.kind === 'state' ? event.entries : event.changes)[0]?.value ?? 0)
      if (event.kind === 'state' ? count < seen.count : count !== seen.count + 1) wrong.push([seen.count, event])
      if (event.kind === 'change') seen.changes += 1
      seen.count = count
    }
  }
  watch().catch((error) => wrong.push(error))
  return async (counted) => {
    await eventually('the last count', () => seen.count >= counted || wrong.length > 0 || null).finally(() =>
      citizen.close(),
    )
    expect({ wrong, count: seen.count }).toEqual({ wrong: [], count: counted })
    expect(seen.changes).toBeGreaterThan(ROUNDS)
  }
}

const RELEASES = [
  {
    release: first,
    stored: 'key-value',
    // It knows no levels, and has no snapshots to make a backup of.
    levels: [undefined, undefined, 1],
    halfwayBackup: { code: 1, said: [{ error: { outcome: 'none' } }] },
  },
  {
    release: second,
    stored: 'level-3',
    levels: [3, 3, 3],
    halfwayBackup: { code: 0 },
  },
] as const

describe.each(RELEASES)('an island of $release with keys and values', ({ release, stored, levels, halfwayBackup }) => {
  let citizens: readonly CitizenProcess[] = []
  let hasConsumed: ReturnType<typeof consume>
  const work = () => Promise.all(citizens.map((each) => each.more(ROUNDS)))
  beforeAll(() => begin('up', release, stored, '--no-restart'))
  afterAll(() => island.remove())

  test('has priests of both releases, of which one goes back to the older one', async () => {
    citizens = [first, second, THIS_BUILD].map(
      (each, place) => new CitizenProcess(island, each, `of release ${place + 1}`),
    )
    if (release !== first) hasConsumed = consume()
    await restart('beta', THIS_BUILD)
    await restart('gamma', THIS_BUILD)
    // Its priests know no watches.
    if (release === first) hasConsumed = consume()
    await work()
    await restart('beta', release)
    await work()
    for (const each of citizens) each.order('hold')
    expect(await agree()).toEqual(levels)
    for (const each of citizens) each.order('work')
    const { stdout } = await runShort({ args: ['status', '--dir', island.dir], cwd: process.cwd() })
    expect(stdout).toMatch(new RegExp(` ${levels[2]} .* alpha, beta\\.$`, 'm'))
  })

  test('halfway, refuses a change of the roll at old and new priests, and gives a backup if it has snapshots', async () => {
    const refused = { code: 1, said: [{ error: { outcome: 'none', message: expect.stringMatching(/level 4/) } }] }
    for (const name of ['alpha', 'gamma'])
      for (const words of [
        ['roll', 'add', 'delta'],
        ['preside', 'gamma'],
      ])
        expect(await run(...words, '--at', island.urlOf(name))).toMatchObject(refused)
    const file = join(island.folder, 'halfway.backup')
    const backup = await run('backup', '--to', file, '--at', island.urlOf('gamma'))
    expect(backup).toMatchObject(halfwayBackup)
    if (backup.code === 0) expect(await run('restore', file, '--dir', `${file}.island`)).toMatchObject({ code: 0 })
  })

  test('has the latest level once all are upgraded', async () => {
    await replaceGod()
    await restart('alpha')
    await restart('beta')
    await untilRaised()
    await work()
  })

  test('then grows, and no call has failed', async () => {
    expect(await island.run('roll', 'add', 'delta', 'epsilon')).toMatchObject({
      code: 0,
      said: [{ seats: { length: 5 } }],
    })
    await island.comesTo(...NAMES, 'delta', 'epsilon')
    expect(await run('preside', 'delta', '--dir', island.dir)).toMatchObject({ code: 0 })
    await work()
    const counts = await Promise.all(citizens.map((each) => each.stop()))
    await agree()
    const counted = counts.reduce((sum, each) => sum + each)
    expect((await run('inquire', 'counter', ...island.target)).said[0]?.value).toBe(`${counted}`)
    await hasConsumed(counted)
  })

  test('is refused by the older release from then on', async () => {
    expect(await island.run('decree', 'put', 'x', 'in a session with an id')).toMatchObject({ code: 0 })
    expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
    expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
    const format = `format ${LATEST_LEVEL}`
    const old = island.startPriest('alpha', { release })
    expect(await old.end()).toBe(2)
    expect(old.said.at(-1)).toMatchObject({ error: { code: 'USAGE', message: expect.stringContaining(format) } })
  })
})

describe.each([
  // It has no `serve`.
  { release: '86f9fde1', level: 4, mode: 'up' },
  { release: '0.4.0', level: 5, mode: 'serve' },
  { release: '0.5.0', level: 6, mode: 'serve' },
  { release: '0.6.0', level: 7, mode: 'serve' },
  { release: '0.7.0', level: 8, mode: 'serve' },
  { release: '0.8.0', level: 8, mode: 'serve' },
] as const)('$release under $mode, with leases, locks and keys that expire,', ({ release, level, mode }) => {
  let citizens: readonly CitizenProcess[] = []
  let hasConsumed: ReturnType<typeof consume>
  const work = () => Promise.all(citizens.map((each) => each.more(ROUNDS / 2)))
  beforeAll(async () => {
    await begin(mode, release, `level-${level}`, ...(mode === 'up' ? ['--no-restart'] : []))
    await island.all('have the stored ledgers, which are cut', ({ keptFrom = 1 }) => keptFrom > 1)
  })
  afterAll(() => island.remove())

  // Both releases carry out the stored decrees again, so equal digests show that they answer each of them alike.
  test('has priests of both releases under load, which have the same digests', async () => {
    citizens = [release, THIS_BUILD].map((each, at) => new CitizenProcess(island, each, `of ${at}`))
    hasConsumed = consume()
    for (const priest of ['beta', 'gamma']) {
      await work()
      await restart(priest, THIS_BUILD)
    }
    await work()
    for (const each of citizens) each.order('hold')
    expect(await agree()).toEqual([level, level, level])
    for (const each of citizens) each.order('work')
  })

  test('reads the history at priests from 0.7 on, and refuses it at older ones', async () => {
    const reach = (name: string) => island.citizen(name).history({ key: 'counter' }).reach()
    if (level >= 8) expect((await reach('alpha')).to).toBeGreaterThan(0)
    else
      await expect(reach('alpha')).rejects.toMatchObject({
        code: 'BAD_REQUEST',
        message: expect.stringContaining('0.7'),
      })
    expect((await reach('beta')).to).toBeGreaterThan(0)
  })

  // Only 0.7.0 answers with a history, which must not pass for the past.
  if (release === '0.7.0')
    test('reads the past at an upgraded priest, and gets an error at an older one', async () => {
      const { decree } = await island.citizen('beta').put('earlier', 'old')
      await island.citizen('beta').put('earlier', 'new')
      const first = (citizen: Citizen) => citizen.past({ key: 'earlier' }, { before: decree + 1 }).next()
      expect((await first(island.citizen('beta'))).value).toMatchObject({ value: 'old' })
      await expect(first(island.citizen('alpha'))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    })

  test('has the latest level and every acknowledged write once all are upgraded', async () => {
    await restart('alpha', THIS_BUILD)
    await untilRaised()
    await work()
    const counted = (await Promise.all(citizens.map((each) => each.stop()))).reduce((sum, each) => sum + each)
    await agree()
    expect((await run('inquire', 'counter', ...island.target)).said[0]?.value).toBe(`${counted}`)
    await hasConsumed(counted)
  })
})

describe('an island with a law of its own', () => {
  afterAll(() => island.remove())

  test('is upgraded: god restarts each priest with the newer release, and the balances stay', async () => {
    const law = ['--law', resolve(__dirname, '../../../../testing/law/bytes-bank.js')]
    await begin('up', first, 'own-law', ...law)
    await replaceGod(...law)
    const citizen = island.citizen()
    const ask = (question: object) => Buffer.from(JSON.stringify(question))
    const answered = (answer: Uint8Array) => JSON.parse(Buffer.from(answer).toString())
    const pay = async () => answered((await citizen.propose(ask({ from: 'acc0', to: 'acc1', amount: 1 }))).answer)
    try {
      for (const name of NAMES) {
        expect(await pay()).toEqual({ ok: true })
        await restart(name)
      }
      await untilRaised()
      expect(await pay()).toEqual({ ok: true })
      await agree()
      const balances = ['acc0', 'acc1', 'acc2', 'acc3', 'acc4'].map(
        async (account) => answered((await citizen.inquire(ask({ account }))).answer).balance,
      )
      const expected = JSON.parse(readFileSync(join(island.folder, 'stored/expected.json'), 'utf8'))
      const stored = Object.values<number>(expected.balances)
      expect(await Promise.all(balances)).toEqual(stored.map((was, i) => was + ([-4, 4][i] ?? 0)))
      expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
    } finally {
      citizen.close()
    }
  })
})
