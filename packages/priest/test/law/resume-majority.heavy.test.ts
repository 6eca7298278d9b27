import { Citizen } from '@paxon/citizen'
import { defineLaw, type State } from '@paxon/law'
import { citizenOf, failure, settled } from '../../../../testing/citizen/citizen.ts'
import { setUp } from '../../../../testing/citizen/deployed-bank.ts'
import { Bank } from '../../../../testing/law/bank.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { Amendments } from '../../src/law/amendments.ts'
import { Reads } from '../../src/requests/reads.ts'

afterEach(() => jest.restoreAllMocks())

const Cents = defineLaw({
  ...Bank,
  revision: 2,
  migrate(accounts: State<number>) {
    for (const [name, amount] of accounts) accounts.set(name, 100 * amount)
  },
})

test.each(['alpha', 'beta'])('a resume at %s that was proposed before the majority went is unknown', async (at) => {
  const { island, citizen, done } = await setUp(Bank, ['alpha', 'beta', 'gamma', 'delta', 'epsilon'])
  await done(citizen.preside('alpha'))
  await done(citizen.pauseLaw())
  island.delayMs = () => 5
  const decreeFor = jest.spyOn(Amendments.prototype, 'decreeFor')
  const objection = jest.spyOn(Amendments.prototype, 'objectionToResuming')
  const resuming = citizenOf(island, [at]).resumeLaw({ deadlineMs: 3_000 })
  await island.until(() => decreeFor.mock.calls.length > 0)
  for (const name of ['gamma', 'delta', 'epsilon']) island.host(name).kill()
  await island.pass(20)
  island.hub.reset(at === 'alpha' ? 'citizen' : 'beta', 'alpha')
  expect(await failure(island, resuming)).toMatchObject({ outcome: 'unknown' })
  expect(objection.mock.results.map(({ value }) => value?.code)).toContain('NO_MAJORITY')
})

test('a law resumes while one of three priests is down', async () => {
  const { island, citizen, done, balance } = await setUp()
  await done(citizen.pauseLaw())
  island.follower.kill()
  await island.pass(100)
  await done(citizen.resumeLaw())
  expect(await balance()).toBe(100)
})

test('a brief pause is not ended by a president with the old law whose peers have just gone', async () => {
  const { island, citizen, done, restart, ready, balance, own } = await setUp()
  await done(Citizen.pauseLawBriefly(citizen))
  await island.pass(500)
  restart(Cents, ['alpha', 'beta'])
  restart(Bank, ['gamma'])
  await ready()
  await done(citizen.preside('gamma'))
  expect(own('gamma')?.isPaused).toBe(true)
  for (const name of ['alpha', 'beta']) island.host(name).kill()
  await island.pass(300)
  restart(Cents)
  await ready()
  expect(await balance()).toBe(10_000)
})

test.each(['nothing', 'a resume'])('a president that is alone does not pass the first amend for %s', async (what) => {
  const island = new Island('alpha', 'beta', 'gamma')
  const hosts = island.names.map((name) => island.host(name))
  island.god()
  for (const host of hosts) void host.start({ law: host.name === 'gamma' ? Bank : Cents })
  await island.until(() => hosts.every((host) => host.status.president !== null))
  const citizen = citizenOf(island, ['gamma'])
  await settled(island, citizen.preside('gamma'))
  await island.pass(500)
  expect(island.host('gamma').status.ownLaw?.inForce).toBeUndefined()
  island.delayMs = (from, to) => (from === 'citizen' && to === 'gamma' ? 20 : 0)
  if (what === 'a resume') {
    const read = jest.spyOn(Reads.prototype, 'confirmed')
    citizen.resumeLaw({ deadlineMs: 300 }).catch(() => {})
    await island.until(() => read.mock.calls.length > 0)
  }
  for (const name of ['alpha', 'beta']) island.host(name).kill()
  await island.pass(500)
  island.host('gamma').kill()
  for (const host of hosts) void host.start({ law: Cents })
  await island.pass(4_000)
  expect(hosts.map(({ status }) => status.ownLaw)).toMatchObject(
    hosts.map(() => ({ halted: null, revisionInForce: 2 })),
  )
})
