import { opening, petition } from '../../../../testing/law/helpers.ts'
import { BrokenLawError, deleteBody, encodeEnvelope, KeyValueLaw, LawExecutor, transactBody } from '../../src/index.ts'
import { Entries } from '../../src/key-value/entries.ts'
import { Locks } from '../../src/key-value/locks.ts'
import { Store } from './store.ts'

/** Each test plants a fault, since no decree can break these rules. */

afterEach(() => jest.restoreAllMocks())

const sweep = (time: number) => encodeEnvelope({ kind: 'sweep', ballot: [1, 'alpha', 1], time })

test.each([
  ['a petition', petition(1, 2, deleteBody('k'))],
  ['a sweep', sweep(1_000)],
])('a count of memory that goes wrong in %s stops the law, and its state is not saved', (_, decree) => {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 4 })
  const put = petition(1, 1, transactBody({ then: [{ put: 'k', value: 'v', ttlMs: 1 }] }))
  for (const earlier of [opening(), sweep(0), put]) executor.apply(executor.number + 1, earlier)
  jest.spyOn(Entries.prototype, 'delete').mockReturnValue()
  const cause = { message: expect.stringContaining('counts as one or two bytes') }
  expect(() => executor.apply(4, decree)).toThrow(expect.objectContaining({ cause: expect.objectContaining(cause) }))
  expect(() => executor.snapshot()).toThrow(BrokenLawError)
})

test.each([
  ['lock', 'no more hold a lock than'],
  ['share', 'with readers only'],
] as const)('a %s that is granted beside a writer is never answered', (op, rule) => {
  const store = new Store(new KeyValueLaw(), 4)
  const [first, second] = [store.lease(), store.lease()]
  store.lock('l', first)
  jest.spyOn(Locks.prototype as unknown as { hasRoomFor(): boolean }, 'hasRoomFor').mockReturnValue(true)
  expect(() => store[op]('l', second)).toThrow(rule)
})

test('a lock that outlives the last lease is noticed', () => {
  const store = new Store()
  const lease = store.lease()
  store.lock('l', lease)
  jest.spyOn(Locks.prototype, 'leave').mockReturnValue()
  expect(() => store.end(lease)).toThrow('after the last lease has ended')
})
