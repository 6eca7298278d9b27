import { FakeParliament, FakePriest } from '../../../../testing/citizen/fake-priest.js'
import { failure, World } from '../../../../testing/citizen/world.js'
import type { Citizen } from '../../src/index.js'

const many = Array.from({ length: 100 }, (_, i) => ({ put: `key ${i}`, value: 'x'.repeat(1_000) }))

// A priest of the first release knows no feature levels, and passes every call on to its law.
test.each<[string, (citizen: Citizen) => Promise<unknown>]>([
  ['page', (citizen) => citizen.page({})],
  ['transact', (citizen) => citizen.transact({ then: [{ delete: 'a' }] })],
  ['a long transact', (citizen) => citizen.transact({ then: many })],
  ['limitPrefix', (citizen) => citizen.limitPrefix('a/', 2 ** 20)],
  ['limitMemory', (citizen) => citizen.limitMemory(2 ** 28)],
  ['lease', (citizen) => citizen.lease()],
  ['acquire', (citizen) => citizen.acquire('jobs')],
  ['lockStatus', (citizen) => citizen.lockStatus('jobs')],
])('%s is a BAD_REQUEST where the law of an older release refuses it', async (_name, call) => {
  const world = new World()
  const { url } = new FakePriest(world, 'alpha', new FakeParliament(undefined, 1))
  expect(await failure(world, call(world.citizen({ at: url })))).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
})

test.each<[string, (citizen: Citizen) => Promise<unknown>]>([
  ['a shared lock', (citizen) => citizen.acquire('jobs', { mode: 'shared' })],
  ['a steal', (citizen) => citizen.locks.request('jobs', { steal: true }, () => {})],
  ['freeLock', (citizen) => citizen.freeLock('jobs', { token: 2, lease: 1 })],
  ['listLocks', (citizen) => citizen.listLocks().next()],
  // Such a law does not tell whether a key has a lease.
  ['expire', (citizen) => citizen.put('a', '').then(() => citizen.expire('a', { ttlMs: null }))],
])('%s is a BAD_REQUEST where a law of feature level 3 refuses it', async (_name, call) => {
  const world = new World()
  const { url } = new FakePriest(world, 'alpha', new FakeParliament(undefined, 3))
  expect(await failure(world, call(world.citizen({ at: url })))).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
})
