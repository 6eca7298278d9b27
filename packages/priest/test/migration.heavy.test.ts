import { decodeEnvelope, getQuestion, LATEST_LEVEL, LIVE_LEVEL } from '@paxon/law'
import { readHeader, readLedger } from '@paxon/ledger'
import { citizenOf, failure, said, settled } from '../../../testing/citizen/citizen.ts'
import type { Host } from '../../../testing/priest/host.ts'
import { Island } from '../../../testing/priest/island.ts'
import { TestPeer } from '../../../testing/priest/test-peer.ts'

/** A parliament whose feature level is too low to be served is raised first, by a majority. */

const NAMES = ['alpha', 'beta', 'gamma']
const OLD_LEVELS = Array.from({ length: LIVE_LEVEL - 1 }, (_, i) => i + 1)

const hostsOf = (island: Island) => NAMES.map((name) => island.host(name)) as [Host, Host, Host]

/** Three stopped priests whose ledgers hold only a founding of this level. */
async function stored(level: number): Promise<Island> {
  const island = new Island(...NAMES)
  island.god(island.names, null, level)
  for (const from of NAMES) for (const to of NAMES) if (from !== to) island.hub.cut(from, to)
  for (const host of hostsOf(island)) void host.start()
  await island.until(() => hostsOf(island).every(({ status }) => status.level === level))
  await island.pass(50)
  for (const host of hostsOf(island)) host.kill()
  for (const from of NAMES) for (const to of NAMES) if (from !== to) island.hub.mend(from, to)
  return island
}

/** The kinds of the decrees in a ledger, without olive-days. A raise is shown as its level. */
const decreesOf = ({ disk, name }: Host) =>
  [...(readLedger(disk, `island/${name}`)?.decrees() ?? [])].flatMap(({ decree }) => {
    const envelope = decree.length === 0 ? null : decodeEnvelope(decree)
    return envelope === null ? [] : [envelope.kind === 'raise' ? envelope.level : envelope.kind]
  })

async function expectSameLaw(island: Island): Promise<void> {
  const all = hostsOf(island)
  await island.until(() => all.every(({ status }) => status.level === LATEST_LEVEL && status.state === 'legislator'))
  await island.pass(1_500)
  expect(new Set(all.map(({ status }) => JSON.stringify([status.applied, status.law]))).size).toBe(1)
  expect(all[0].status.law?.state).toBe('good')
}

test.each(OLD_LEVELS)('level %i is raised before any write, and an absent priest follows later', async (level) => {
  const island = await stored(level)
  const [alpha, beta, gamma] = hostsOf(island)
  const citizen = citizenOf(island, ['alpha', 'beta'])
  const written = citizen.put('a', '1', { ttlMs: 600_000 })
  for (const host of [alpha, beta]) void host.start()
  await settled(island, written)
  await island.pass(1_000)
  expect([alpha.status.level, beta.status.level]).toEqual([LIVE_LEVEL, LIVE_LEVEL])
  expect(decreesOf(alpha).slice(0, 2)).toEqual([LIVE_LEVEL, 'session'])
  void gamma.start()
  await expectSameLaw(island)
  citizen.close()
})

test('a lone priest below the level tells its status, serves nothing else, and says why', async () => {
  const island = await stored(LIVE_LEVEL - 1)
  const [alpha] = hostsOf(island)
  void alpha.start()
  await island.until(() => alpha.status.level === LIVE_LEVEL - 1)
  const citizen = citizenOf(island, ['alpha'], { deadlineMs: 500 })
  expect(await settled(island, citizen.status())).toMatchObject({ level: LIVE_LEVEL - 1 })
  const calls: (() => Promise<unknown>)[] = [
    () => citizen.put('a', '1'),
    () => citizen.get('a'),
    () => citizen.get('a', { level: 'local' }),
    () => citizen.roll(),
  ]
  for (const call of calls) expect(await failure(island, call())).toEqual(said('BEHIND', 'none', /level 9.*UPGRADES/))
  citizen.close()
})

test('a president below the level is not ready, and answers no read', async () => {
  const island = await stored(1)
  for (const host of hostsOf(island)) void host.start()
  await island.until(() => hostsOf(island).some(({ status }) => status.president === status.name))
  for (const host of hostsOf(island)) host.disk.hang()
  const { president } = island
  await island.pass(100)
  expect(president.get('/ready')).toEqual({ status: 503, body: expect.stringMatching(/level 1.*UPGRADES/) })
  const citizen = island.greeting(president.name)
  const read = { type: 'inquiry', level: 'linearizable', seen: 0, left: 50, body: getQuestion('a') } as const
  expect(await citizen.reply(citizen.ask(read))).toMatchObject({ code: 'BEHIND' })
})

test('a ledger locks out older releases before its priest votes for the raise', async () => {
  const island = await stored(1)
  const [alpha] = hostsOf(island)
  void alpha.start()
  await island.pass(200)
  const pages = [...alpha.copy().values()].map((bytes) => readHeader(Buffer.from(bytes))?.format ?? 0)
  expect([alpha.status.level, Math.max(...pages)]).toEqual([1, LIVE_LEVEL])
})

test('a priest below the level offers its peers no version below it, so an older release cannot vote', async () => {
  const island = await stored(1)
  const [alpha] = hostsOf(island)
  void alpha.start()
  await island.pass(200)
  const { versions } = await new TestPeer(island).hello()
  expect([alpha.status.level, versions]).toEqual([1, [LIVE_LEVEL, LATEST_LEVEL]])
})

test.each(['alpha', 'beta'])('the raise survives a loss of power at each step of the disk of %s', async (name) => {
  for (let operations = 0, isDone = false; !isDone; operations++) {
    expect(operations).toBeLessThan(100)
    const island = await stored(1)
    const [alpha, beta] = hostsOf(island)
    const victim = island.host(name)
    victim.disk.operationsLeft = operations
    for (const host of [alpha, beta]) void host.start()
    const citizen = citizenOf(island, ['alpha', 'beta'], { deadlineMs: 30_000 })
    const counted = citizen.increment('n')
    let isAnswered = false
    counted.then(() => (isAnswered = true)).catch(() => {})
    await island.until(() => victim.disk.operationsLeft === 0 || isAnswered)
    isDone = isAnswered
    for (const host of [alpha, beta]) {
      host.kill()
      host.disk.crash()
    }
    for (const host of hostsOf(island)) void host.start({ resume: true })
    expect(await settled(island, counted, 30_000)).toMatchObject({ value: 1 })
    await expectSameLaw(island)
    expect(decreesOf(alpha)[0]).toBe(LIVE_LEVEL)
    citizen.close()
  }
})
