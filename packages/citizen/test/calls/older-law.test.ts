import { FakeParliament, FakePriest } from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import type { Citizen } from '../../src/index.ts'

const many = Array.from({ length: 100 }, (_, i) => ({ put: `key ${i}`, value: 'x'.repeat(1_000) }))

// A subclass of the store runs at level 1, and its priest passes every call on to it.
test.each<[string, (citizen: Citizen) => Promise<unknown>]>([
  ['page', (citizen) => citizen.page({})],
  ['transact', (citizen) => citizen.transact({ then: [{ delete: 'a' }] })],
  ['a long transact', (citizen) => citizen.transact({ then: many })],
  ['limitPrefix', (citizen) => citizen.limitPrefix('a/', 2 ** 20)],
  ['limitRecords', (citizen) => citizen.limitRecords(2 ** 27)],
  ['limitMemory', (citizen) => citizen.limitMemory(2 ** 28)],
  ['lease', (citizen) => citizen.lease()],
  ['acquire', (citizen) => citizen.acquire('jobs')],
  ['lockStatus', (citizen) => citizen.lockStatus('jobs')],
])('%s is a BAD_REQUEST where a store of level 1 refuses it', async (_name, call) => {
  const world = new World()
  const { url } = new FakePriest(world, 'alpha', new FakeParliament(undefined, 1))
  expect(await failure(world, call(world.citizen({ at: url })))).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
})
