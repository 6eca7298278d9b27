import { renameSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import type { PriestStatus } from '@paxon/wire'
import { eventually } from '../../../../testing/eventually.js'
import { PROGRAM, run } from '../../../../testing/processes/command.js'
import { runShort } from '../../../../testing/processes/command-server.js'
import { haveEnded, Island } from '../../../../testing/processes/island.js'
import { CitizenProcess, FirstRelease, PRESENT_CITIZEN, Release, unpack } from './released.js'

/** Stored islands of all releases are upgraded one priest at a time, while older and newer citizens use them. */

const NAMES = ['alpha', 'beta', 'gamma'] as const
/** How many rounds of calls the citizens of each release must manage before the upgrade goes on. */
const ROUNDS = 8

const first = new FirstRelease()
const second = new Release('1718b970')
let island: Island
afterAll(() => {
  for (const release of [first, second]) release.remove()
})

/** Starts a stored island with the release that stored it. */
async function begin(release: Release, store: (dir: string) => void, ...flags: readonly string[]): Promise<void> {
  island = new Island()
  store(island.dir)
  island.program = release.program
  await island.raise(...flags)
}

/** Ends god alone, and starts that of another release, which takes over the running priests. */
async function replaceGod(program: string, ...flags: readonly string[]): Promise<void> {
  island.up.kill('SIGKILL')
  await island.up.end()
  island.program = program
  await island.raise(...flags)
}

/**
 * Ends a priest and waits until it is back.
 * @param program its release from now on; without one, god starts it with its own
 */
async function restart(name: string, program?: string): Promise<void> {
  const old = await island.signal(name, 'SIGTERM')
  await haveEnded([old])
  if (program !== undefined) {
    island.program = program
    island.startPriest(name, '--god', island.ready.god)
  }
  await island.becomes(name, 'is back', ({ pid, president, lag }) => pid !== old && president !== null && lag === 0)
}

/** All priests have the same decrees and answers, as of the same decree. @returns the level that each names */
async function agree(): Promise<(number | undefined)[]> {
  return await eventually('all priests at the same decree', async () => {
    const answers = await Promise.all(island.ready.priests.map(({ name }) => island.status(name)))
    const all = answers.filter((status): status is PriestStatus => status !== null)
    if (all.length < answers.length || new Set(all.map(({ applied }) => applied)).size > 1) return null
    expect(all.map(({ law }) => law)).toEqual(all.map(() => all[0]?.law))
    return all.map(({ level }) => level)
  })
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
    commit: '2527c30',
    release: first,
    store: (dir: string) => first.copyIsland('key-value', dir),
    // It knows no levels, and has no snapshots to make a backup of.
    levels: [undefined, undefined, 1],
    halfwayBackup: { code: 1, said: [{ error: { outcome: 'none' } }] },
  },
  {
    commit: '1718b970',
    release: second,
    store: (dir: string) => {
      unpack('1718b970-data.tar.gz', dirname(dir))
      renameSync(join(dirname(dir), 'level-3'), dir)
    },
    levels: [3, 3, 3],
    halfwayBackup: { code: 0 },
  },
] as const

describe.each(RELEASES)('an island of $commit with keys and values', ({ release, store, levels, halfwayBackup }) => {
  let citizens: readonly CitizenProcess[] = []
  let hasConsumed: ReturnType<typeof consume>
  const work = () => Promise.all(citizens.map((each) => each.more(ROUNDS)))
  beforeAll(() => begin(release, store, '--no-restart'))
  afterAll(async () => {
    for (const each of citizens) each.kill()
    await island.remove()
  })

  test('has priests of both releases, of which one goes back to the older one', async () => {
    const urls = island.ready.priests.map(({ url }) => url)
    const libraries = [first.citizen, second.citizen, PRESENT_CITIZEN]
    citizens = libraries.map((library, place) => new CitizenProcess(library, `of release ${place + 1}`, urls))
    if (release !== first) hasConsumed = consume()
    await restart('beta', PROGRAM)
    await restart('gamma', PROGRAM)
    // Its priests know no watches.
    if (release === first) hasConsumed = consume()
    await work()
    await restart('beta', release.program)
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
    const file = join(dirname(island.dir), 'halfway.backup')
    const backup = await run('backup', '--to', file, '--at', island.urlOf('gamma'))
    expect(backup).toMatchObject(halfwayBackup)
    if (backup.code === 0) expect(await run('restore', file, '--dir', `${file}.island`)).toMatchObject({ code: 0 })
  })

  test('has the latest level once all are upgraded', async () => {
    await replaceGod(PROGRAM)
    await restart('alpha')
    await restart('beta')
    await untilRaised()
    await work()
  })

  test('then grows, and no call has failed', async () => {
    expect(await island.roll('add', 'delta', 'epsilon')).toMatchObject({ code: 0, said: [{ seats: { length: 5 } }] })
    await island.comesTo(...NAMES, 'delta', 'epsilon')
    expect(await run('preside', 'delta', '--dir', island.dir)).toMatchObject({ code: 0 })
    await work()
    const counts = await Promise.all(citizens.map((each) => each.stop()))
    await agree()
    const counted = counts.reduce((sum, each) => sum + each)
    expect((await run('inquire', 'counter', '--dir', island.dir)).said[0]?.value).toBe(`${counted}`)
    await hasConsumed(counted)
  })

  test('is refused by the older release from then on', async () => {
    expect(await island.decree('put', 'x', 'in a session with an id')).toMatchObject({ code: 0 })
    expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
    expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
    island.program = release.program
    const format = `format ${LATEST_LEVEL}`
    const old = island.startPriest('alpha')
    expect(await old.end()).toBe(2)
    expect(old.said.at(-1)).toMatchObject({ error: { code: 'USAGE', message: expect.stringContaining(format) } })
  })
})

describe.each([
  { name: '86f9fde1', level: 4 },
  { name: '0.4.0', level: 5 },
  { name: '0.5.0', level: 6 },
  { name: '0.6.0', level: 7 },
] as const)('an island of $name with leases, locks and keys that expire', ({ name, level }) => {
  let release: Release
  let citizens: readonly CitizenProcess[] = []
  let hasConsumed: ReturnType<typeof consume>
  const work = () => Promise.all(citizens.map((each) => each.more(ROUNDS / 2)))
  beforeAll(async () => {
    release = new Release(name)
    const store = (dir: string) => {
      unpack(`${name}-data.tar.gz`, dirname(dir))
      renameSync(join(dirname(dir), `level-${level}`), dir)
    }
    await begin(release, store, '--no-restart')
  })
  afterAll(async () => {
    for (const each of citizens) each.kill()
    await island.remove()
    release.remove()
  })

  // Both releases carry out the stored decrees again, so equal digests show that they answer each of them alike.
  test('has priests of both releases under load, which have the same digests', async () => {
    const urls = island.ready.priests.map(({ url }) => url)
    citizens = [release.citizen, PRESENT_CITIZEN].map((library, at) => new CitizenProcess(library, `of ${at}`, urls))
    hasConsumed = consume()
    for (const priest of ['beta', 'gamma']) {
      await work()
      await restart(priest, PROGRAM)
    }
    await work()
    for (const each of citizens) each.order('hold')
    expect(await agree()).toEqual([level, level, level])
    for (const each of citizens) each.order('work')
  })

  test('refuses to read the history at the older priest', async () => {
    const at = island.ready.priests[0]?.url ?? ''
    expect(await run('history', 'counter', '--at', at)).toMatchObject({ code: 2 })
  })

  test('has the latest level and every acknowledged write once all are upgraded', async () => {
    await restart('alpha', PROGRAM)
    await untilRaised()
    await work()
    const counted = (await Promise.all(citizens.map((each) => each.stop()))).reduce((sum, each) => sum + each)
    await agree()
    expect((await run('inquire', 'counter', '--dir', island.dir)).said[0]?.value).toBe(`${counted}`)
    await hasConsumed(counted)
  })
})

describe('an island with a law of its own', () => {
  afterAll(() => island.remove())

  test('is upgraded: god restarts each priest with the newer release, and the balances stay', async () => {
    const law = ['--law', resolve(__dirname, '../../../../testing/law/bytes-bank.js')]
    await begin(first, (dir) => first.copyIsland('own-law', dir), ...law)
    await replaceGod(PROGRAM, ...law)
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
      const stored = Object.values(first.balances)
      expect(await Promise.all(balances)).toEqual(stored.map((was, i) => was + ([-4, 4][i] ?? 0)))
      expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
    } finally {
      citizen.close()
    }
  })
})
