import { cpSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { LAST, THIS_BUILD, unpack } from '../../../../testing/processes/releases.js'
import { CitizenProcess, releasedService, WITH_DATA } from './released.ts'
import { Shop } from './shop.ts'

const NAMES = ['alpha', 'beta', 'gamma'] as const
/** How many rounds of calls the citizens of each release must manage before the upgrade goes on. */
const ROUNDS = 8

/**
 * The tests of a parliament of the last release, which is upgraded one priest at a time. Clients of both releases use
 * it throughout, which covers both orders: new clients begin with old priests, and old clients end with new priests.
 * Under `serve` it also takes each step of UPGRADES: the level is held, all priests go back and forth, and a service
 * moves from the rights file to an account. An older account has locks, consumers and a caller over HTTP.
 */
export function testUpgrade(mode: Cluster['mode']): void {
  const { release, level } = LAST
  const byTheManual = mode === 'serve'
  const hold = byTheManual ? ['--hold-level', `${level}`] : []
  let billing: Service | undefined
  let shop: Shop | undefined
  let island: Cluster
  let citizens: readonly CitizenProcess[] = []
  let hasConsumed: ReturnType<typeof consume>
  const work = () => Promise.all([...citizens.map((each) => each.more(ROUNDS / 2)), billing?.count(), shop?.more()])
  const restartEach = async (priests: readonly string[], as: string, flags: readonly string[] = []) => {
    for (const priest of priests) await restart(island, priest, as, flags)
    await work()
  }
  const expectAgreement = async () => {
    for (const each of [...citizens, shop]) each?.order('hold')
    expect(await agree(island)).toEqual([level, level, level])
    for (const each of [...citizens, shop]) each?.order('work')
  }
  beforeAll(async () => {
    island = new Cluster({ mode, release })
    if (byTheManual) billing = await Service.withEntry(island, release)
    await startStored(island, ...(mode === 'up' ? ['--no-restart'] : []))
    await island.all('have the stored ledgers, which are cut', ({ keptFrom = 1 }) => keptFrom > 1)
  })
  afterAll(async () => {
    await shop?.close()
    await island.remove()
  })

  test('serves clients of this build before any priest is upgraded', async () => {
    citizens = [release, THIS_BUILD].map((each, at) => new CitizenProcess(island, each, `of ${at}`))
    hasConsumed = consume(island)
    if (byTheManual) shop = new Shop(island)
    await shop?.open([release, THIS_BUILD])
    await work()
    await expectAgreement()
  })

  // Both releases carry out the stored decrees again, so equal digests show that they answer each of them alike.
  test('has priests of both releases under load, which have the same digests', async () => {
    for (const priest of ['beta', 'gamma']) await restartEach([priest], THIS_BUILD, hold)
    await expectAgreement()
  })

  if (byTheManual)
    test('keeps its level with --hold-level when all are upgraded', async () => {
      await restartEach(['alpha'], THIS_BUILD, hold)
      // Without the flag, the level would rise within these rounds.
      await Promise.all(citizens.map((each) => each.more(2 * ROUNDS)))
      await expectAgreement()
    })

  test('takes priests back to that release, which has the same digests too', async () => {
    await restartEach(byTheManual ? NAMES : ['beta'], release, hold)
    await expectAgreement()
  })

  test('has the latest level once all are upgraded and none holds it, and still serves released clients', async () => {
    // One priest with the flag holds the level, so the others need only one restart.
    if (byTheManual) await restartEach(['alpha'], THIS_BUILD, hold)
    await restartEach(byTheManual ? ['beta', 'gamma', 'alpha'] : ['alpha', 'beta'], THIS_BUILD)
    await untilRaised(island)
    await work()
  })

  if (byTheManual)
    test('moves a service from the rights file to an account, with its keys', async () => {
      await billing?.moveToAccount()
      await work()
    })

  test('has every acknowledged write', async () => {
    const counted = (await Promise.all(citizens.map((each) => each.stop()))).reduce((sum, each) => sum + each)
    await shop?.expectWhole()
    await agree(island)
    expect((await run('inquire', 'counter', ...island.target)).said[0]?.value).toBe(`${counted}`)
    await hasConsumed(counted)
  })
}

/** A service with the library of a release, which counts in a key of its own. */
class Service {
  private static readonly SECRET = 'the secret of the entry billing'
  private readonly island: Cluster
  private readonly release: string
  private call: ReturnType<typeof releasedService>
  private counted = 0

  private constructor(island: Cluster, release: string) {
    this.island = island
    this.release = release
    this.call = this.start({ ...island.access, at: this.urls, secret: Service.SECRET })
  }

  /** Writes the charter, with an entry in its rights file. */
  static async withEntry(island: Cluster, release: string): Promise<Service> {
    await island.init()
    writeFileSync(join(island.charter, 'billing.secret'), Service.SECRET)
    const billing = { secretFiles: ['billing.secret'], write: ['billing/'] }
    writeFileSync(join(island.charter, 'rights.json'), JSON.stringify({ billing }))
    return new Service(island, release)
  }

  async count(): Promise<void> {
    this.counted += 1
    expect(await this.call('increment', 'billing/count')).toEqual({ value: this.counted })
  }

  async moveToAccount(): Promise<void> {
    const { island } = this
    island.release = THIS_BUILD
    const { url, entryAt } = await island.json('account', 'add', 'billing', '--write', 'billing/')
    expect(entryAt).toEqual(NAMES)
    await this.count()
    await this.call.program.stop()
    this.call = this.start({ url })
    await this.count()
    writeFileSync(join(island.charter, 'rights.json'), '{}')
    for (const name of NAMES) await island.processOf(name).line('"event":"files changed"')
    await this.count()
    const old = island.citizen(undefined, { secret: Service.SECRET })
    await expect(old.get('billing/count')).rejects.toMatchObject({ code: 'WRONG_SECRET' })
  }

  private get urls(): string[] {
    return NAMES.map((name) => this.island.urlOf(name))
  }

  private start(options: object) {
    return releasedService(this.island, this.release, { deadlineMs: 60_000, ...options })
  }
}

/** Starts the cluster with data as the last release stores them. */
export async function startStored(island: Cluster, ...flags: string[]): Promise<void> {
  const [unpacked, stored] = [join(island.folder, 'stored'), `level-${LAST.level}`]
  unpack(`${WITH_DATA.findLast(({ level }) => level === LAST.level)?.release}-data.tar.gz`, unpacked)
  if (island.mode === 'up') renameSync(join(unpacked, stored), island.dir)
  else for (const name of NAMES) cpSync(join(unpacked, stored, name), island.folderOf(name), { recursive: true })
  await island.start(...flags)
}

/**
 * Ends a priest and waits until it is back.
 * @param release its release from now on
 */
export async function restart(island: Cluster, name: string, release: string, more: readonly string[] = []) {
  await island.stopPriest(name)
  const flags = [...(island.mode === 'up' ? ['--god', island.ready.god] : []), ...more]
  island.startPriest(name, { release, flags })
  await island.catchesUp(name)
}

/** All priests have the same decrees and answers, as of the same decree. @returns the level that each names */
export async function agree(island: Cluster): Promise<unknown[]> {
  const all = await island.all('are at the same decree', ({ applied }, other) => applied === other.applied)
  expect(all.map(({ law }) => law)).toEqual(all.map(() => all[0]?.law))
  return all.map(({ level }) => level)
}

async function untilRaised(island: Cluster): Promise<void> {
  for (const name of NAMES) await island.becomes(name, 'has the level', ({ level }) => level === LATEST_LEVEL)
}

/**
 * Watches the counter of the citizens. A released priest may send the state in place of changes that it has not kept,
 * but no count may come twice, or be left out without that.
 * @returns a function that waits until this count has arrived, and ends the watch
 */
function consume(island: Cluster): (counted: number) => Promise<void> {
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
