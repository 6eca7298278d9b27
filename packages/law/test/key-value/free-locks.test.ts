import { jsonOf } from '../../../../testing/law/helpers.ts'
import { KeyValueLaw, locksQuestion } from '../../src/index.ts'
import { Tree } from '../../src/key-value/tree.ts'
import { Store } from './store.ts'

afterEach(() => jest.restoreAllMocks())

const namesIn = (law: KeyValueLaw) =>
  (jsonOf(law.query(locksQuestion({}))) as { places: [string][] }).places.map(([name]) => name)

test('a lock that is taken and given back writes to no tree', () => {
  const store = new Store()
  const lease = store.lease()
  store.lock('first', lease)
  const writes = [jest.spyOn(Tree.prototype, 'set'), jest.spyOn(Tree.prototype, 'delete')]
  expect(store.lock('l', lease)).toEqual({ token: store.number })
  expect(store.unlock('l', lease)).toEqual({ released: true })
  for (const write of writes) expect(write).not.toHaveBeenCalled()
})

test('a copy has the newest locks, and keeps them when they are given back', () => {
  const store = new Store(new KeyValueLaw(), 4)
  const lease = store.lease()
  for (const name of ['b', 'a']) store.lock(name, lease)
  const copy = new Store(store.law.copy(), 4)
  store.unlock('a', lease)
  store.lock('c', lease)
  expect([namesIn(copy.law), namesIn(store.law)]).toEqual([
    ['a', 'b'],
    ['b', 'c'],
  ])
  expect(copy.unlock('a', lease)).toEqual({ released: true })
})

test('a copy sorts only a few locks, however many were taken since the last one', () => {
  const store = new Store()
  for (let i = 0; i < 1_000; i++) store.lock(`l${i}`, store.lease())
  const set = jest.spyOn(Tree.prototype, 'set')
  expect(store.law.copy().lockCount.locks).toBe(1_000)
  expect(set.mock.calls.length).toBeLessThanOrEqual(256)
})
