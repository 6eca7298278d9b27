import { jsonOf, textOf } from '../../../../testing/law/helpers.ts'
import {
  abandonBody,
  acquireBody,
  endBody,
  KeyValueLaw,
  leaseBody,
  levelOfOperation,
  limitPrefixBody,
  lockQuestion,
  putBody,
  REPEATED,
  withdrawBody,
  withTag,
} from '../../src/index.ts'

const TAG = { id: 'a'.repeat(16), fingerprint: 'f'.repeat(8) }
const acquire = (more = {}) =>
  acquireBody({ ttl: 5_000, lock: 'a/l', permits: 1, value: 'v', wait: true, shared: false, ...more })
const tagged = (body: Uint8Array) => withTag(body, TAG)

function storeAt(level = 11) {
  let law = new KeyValueLaw()
  law.founded(level)
  let number = 0
  return {
    law: () => law,
    apply: (body: Uint8Array, asker: string | null = null, writable?: string[]) =>
      jsonOf(law.apply(body, ++number, number, asker, undefined, writable)),
    leases: () => [...law.leasesFrom(1)].map(({ lease }) => lease),
    holders: () => jsonOf(law.query(lockQuestion('a/l'))).holders.map(({ lease }) => lease),
    restore() {
      const snapshot = law.snapshot()
      law = new KeyValueLaw()
      law.restore(snapshot)
      expect(law.snapshot()).toEqual(snapshot)
    },
  }
}

test('acquire has fixed bytes, and needs level 11 also with a tag', () => {
  expect(textOf(acquire({ handle: 7 }))).toBe(
    '{"op":"acquire","ttl":5000,"lock":"a/l","permits":1,"value":"v","wait":true,"shared":false,"handle":7}',
  )
  for (const body of [acquire(), tagged(acquire()), abandonBody(7)]) {
    expect(levelOfOperation(body)).toBe(11)
    expect(storeAt(10).apply(body).refused).toMatch(/"op" is none of .*, freeToken$/)
  }
})

test.each([{ ttl: 1 }, { lock: '' }, { permits: 0 }, { wait: 1 }, { shared: 1 }, { handle: 0 }, { seen: -1 }])(
  'an acquire with %j is malformed',
  (more) => expect(() => acquire(more)).toThrow(RangeError),
)

test('it is granted or queued at once, and a failed try leaves no lease', () => {
  const { apply, leases, holders } = storeAt()
  expect([apply(acquire()), apply(acquire()), apply(acquire({ wait: false }))]).toEqual([
    { lease: 1, token: 1 },
    { lease: 2, token: null, waiting: 1 },
    { token: null },
  ])
  apply(endBody(1))
  expect([leases(), holders()]).toEqual([[2], [2]])
})

test('readers share the lock', () => {
  const { apply, holders } = storeAt()
  for (const shared of [true, true, false]) apply(acquire({ shared }))
  expect(holders()).toEqual([1, 2])
})

test('the quotas of locks and of leases both refuse it, and no lease is left', () => {
  const { apply, leases, law } = storeAt()
  apply(limitPrefixBody('a/', 300))
  const before = law().snapshot()
  expect(apply(acquire({ handle: 7 }), 'team', ['a/']).refused).toMatch(/locks/)
  expect(law().snapshot()).toEqual(before)
  for (let i = 0; i < 2; i++) apply(leaseBody(5_000), 'team', ['a/'])
  expect(apply(acquire(), 'team', ['a/']).refused).toMatch(/leases/)
  expect(apply(acquire({ lock: 'c', quota: 'a/' }), 'team').refused).toMatch(/leases/)
  expect(leases()).toEqual([3, 4])
})

test('only its owner can end a lease by its handle, also after a snapshot', () => {
  const { apply, leases, holders, restore, law } = storeAt()
  const empty = law().snapshot()
  apply(acquire({ handle: 7 }), 'team', ['a/'])
  apply(acquire({ handle: 8 }))
  apply(putBody('a/k', '', 1), 'team', ['a/'])
  restore()
  expect(apply(acquire({ handle: 7 }))).toHaveProperty('refused')
  expect([apply(abandonBody(7), 'other', ['a/']), apply(abandonBody(9))]).toEqual([{ ended: false }, { ended: false }])
  expect([apply(abandonBody(7), 'team', ['a/']), leases(), holders()]).toEqual([{ ended: true }, [2], [2]])
  apply(endBody(2))
  expect([apply(abandonBody(8)), law().snapshot()]).toEqual([{ ended: false }, empty])
})

test.each([
  ['lease', leaseBody(5_000), acquire()],
  ['acquire', acquire(), leaseBody(5_000)],
])('a tagged %s is repeated by the other operation, and counts as a record of locks', (_, first, repeat) => {
  const { apply, leases, law } = storeAt()
  apply(tagged(first))
  expect(apply(tagged(repeat))).toEqual({ refused: REPEATED, decree: 1, askedIn: 1, answer: { lease: 1 } })
  expect([leases(), law().recordBudgets.map(({ of }) => of)]).toEqual([[1], ['locks']])
})

test.each(['a failed try', 'a withdrawal'])('after %s, a late attempt begins only its lease', (how) => {
  const { apply, holders, restore } = storeAt()
  apply(acquire())
  expect(apply(tagged(acquire({ seen: 1, wait: how === 'a withdrawal' }))).token).toBeNull()
  expect(apply(tagged(withdrawBody(2, 2)))).toEqual({ ended: how === 'a withdrawal' })
  apply(endBody(1))
  restore()
  expect([apply(tagged(acquire({ seen: 1 }))), holders()]).toEqual([{ lease: 5 }, []])
  expect(apply(withTag(acquire({ seen: 3 }), { ...TAG, id: 'b'.repeat(16) }))).toEqual({ lease: 6, token: 6 })
})

test('a snapshot that is being written keeps the handle of a lease that ends meanwhile', () => {
  const { apply, law } = storeAt()
  apply(acquire({ handle: 7 }))
  const [whole, pieces] = [law().snapshot(), law().snapshotInPieces()]
  apply(abandonBody(7))
  expect(textOf(Buffer.concat([...pieces]))).toBe(textOf(whole))
})
