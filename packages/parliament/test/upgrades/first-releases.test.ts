import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run, runShort } from '../../../../testing/processes/command-server.js'
import { THIS_BUILD } from '../../../../testing/processes/releases.js'
import { CitizenProcess } from '../processes/released.js'
import { agree, consume, NAMES, ROUNDS, restart, startStored, untilRaised } from '../processes/upgrading.js'

/** Stored islands of the first two releases are upgraded one priest at a time, while citizens use them. */

const [first, second] = ['2527c30', '1718b970']
let island: Cluster

async function begin(release: string, stored: string, ...flags: string[]): Promise<void> {
  island = new Cluster({ mode: 'up', release })
  await startStored(island, stored, ...flags)
}

/** Ends god alone, and starts that of this build, which takes over the running priests. */
async function replaceGod(...flags: readonly string[]): Promise<void> {
  await island.up.stop('SIGKILL')
  island.release = THIS_BUILD
  await island.start(...flags)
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
  beforeAll(() => begin(release, stored, '--no-restart'))
  afterAll(() => island.remove())

  test('has priests of both releases, of which one goes back to the older one', async () => {
    citizens = [first, second, THIS_BUILD].map(
      (each, place) => new CitizenProcess(island, each, `of release ${place + 1}`),
    )
    if (release !== first) hasConsumed = consume(island)
    await restart(island, 'beta', THIS_BUILD)
    await restart(island, 'gamma', THIS_BUILD)
    // Its priests know no watches.
    if (release === first) hasConsumed = consume(island)
    await work()
    await restart(island, 'beta', release)
    await work()
    for (const each of citizens) each.order('hold')
    expect(await agree(island)).toEqual(levels)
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
    await restart(island, 'alpha')
    await restart(island, 'beta')
    await untilRaised(island)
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
    await agree(island)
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

describe('an island with a law of its own', () => {
  afterAll(() => island.remove())

  test('is upgraded: god restarts each priest with the newer release, and the balances stay', async () => {
    const law = ['--law', resolve(__dirname, '../../../../testing/law/bytes-bank.js')]
    await begin(first, 'own-law', ...law)
    await replaceGod(...law)
    const citizen = island.citizen()
    const ask = (question: object) => Buffer.from(JSON.stringify(question))
    const answered = (answer: Uint8Array) => JSON.parse(Buffer.from(answer).toString())
    const pay = async () => answered((await citizen.propose(ask({ from: 'acc0', to: 'acc1', amount: 1 }))).answer)
    try {
      for (const name of NAMES) {
        expect(await pay()).toEqual({ ok: true })
        await restart(island, name)
      }
      await untilRaised(island)
      expect(await pay()).toEqual({ ok: true })
      await agree(island)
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
