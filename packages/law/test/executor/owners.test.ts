import { bytesOf, jsonOf } from '../../../../testing/law/helpers.ts'
import { joined } from '../../src/encoding.ts'
import {
  decodeEnvelope,
  decreeJson,
  decreeJsonString,
  type Envelope,
  encodeDated,
  encodeEnvelope,
  endBody,
  firstStateInPieces,
  firstStateOf,
  freeBody,
  getQuestion,
  KeyValueLaw,
  LawExecutor,
  leaseBody,
  lockBody,
  lockQuestion,
  putBody,
  readTime,
  renewQuestion,
  shareBody,
  stealBody,
  transactBody,
  unlockBody,
} from '../../src/index.ts'

type Name = string | null
const ownedBy = (owner: Name) => (owner === null ? {} : { owner })

/** A key-value law in which each name has a session. */
class Shared {
  readonly law = new KeyValueLaw()
  readonly executor: LawExecutor
  readonly sessions = new Map<Name, number>()

  constructor(level = 4) {
    this.executor = new LawExecutor(this.law, { seats: [], alpha: 1, level })
    for (const owner of ['billing', 'shop', null]) {
      this.pass({ kind: 'session', time: 0, uniqueId: 0, ...ownedBy(owner) })
      this.sessions.set(owner, this.executor.number)
    }
  }

  pass(envelope: Envelope) {
    return this.executor.apply(this.executor.number + 1, encodeEnvelope(envelope))
  }

  petition(owner: Name, body: Uint8Array, { of = owner, seq = this.executor.number, acked = 0 } = {}): unknown {
    const session = this.sessions.get(of) ?? 0
    const outcome = this.pass({ kind: 'decree', session, seq, acked, time: 0, body, ...ownedBy(owner) })
    return outcome.kind === 'answered' ? jsonOf(outcome.bytes) : outcome.kind
  }

  ask(owner: Name, question: Uint8Array): unknown {
    const answer = this.executor.inquire(question, owner)
    return answer.kind === 'answered' ? jsonOf(answer.bytes) : answer.kind
  }

  lease(owner: Name): number {
    this.petition(owner, leaseBody(5_000))
    return this.executor.number
  }

  /** Another priest, which has only the snapshot. */
  restored(): Shared {
    const other = new Shared()
    other.executor.restore(this.executor.snapshot())
    return other
  }
}

const lock = (name: string, lease: number) => lockBody(name, { lease, permits: 1, value: '', wait: true })

describe('envelopes with an owner', () => {
  const petition = { kind: 'decree', session: 7, seq: 2, acked: 1, time: 99, body: putBody('a', 'b') } as const
  const session = { kind: 'session', time: 98, uniqueId: 5 } as const

  test('are read back, alone and among others, with their time', () => {
    const all = [{ ...petition, owner: 'billing' }, petition, { ...session, owner: 'x'.repeat(63) }]
    expect(encodeDated(all, null).map(decodeEnvelope)).toEqual(all)
    expect(all.map(encodeEnvelope).map(readTime)).toEqual([99, 99, 98])
  })

  test('show the owner as JSON', () => {
    const decree = encodeEnvelope({ ...petition, owner: 'billing' })
    expect(decreeJson(decree, KeyValueLaw.NAME)).toMatchObject({ owner: 'billing', body: { op: 'put' } })
    expect(JSON.parse(decreeJsonString(decree, KeyValueLaw.NAME))).toEqual(decreeJson(decree, KeyValueLaw.NAME))
  })

  test('are none with a wrong name, with two names, or around another kind', () => {
    const around = (name: string, inner: Uint8Array) => Uint8Array.of(1, 14, name.length, ...bytesOf(name), ...inner)
    const plain = encodeEnvelope(petition)
    expect(decodeEnvelope(around('a', plain))).toEqual({ ...petition, owner: 'a' })
    const wrong = [
      around('', plain),
      around('a b', plain),
      around('a', around('b', plain)),
      around('a', encodeEnvelope({ kind: 'save' })),
      around('abc', plain).subarray(0, 4),
    ]
    for (const bytes of wrong) expect([decodeEnvelope(bytes), readTime(bytes)]).toEqual([null, null])
    expect(() => encodeEnvelope({ ...session, owner: 'a b' })).toThrow(RangeError)
  })

  test('are unreadable below level 4, as for a priest of an older release', () => {
    const shared = new Shared(3)
    expect(shared.pass({ ...session, owner: 'billing' })).toEqual({ kind: 'unreadable' })
    expect([shared.executor.sessionCount, shared.executor.time]).toEqual([1, 0])
  })
})

describe.each(['as it is', 'after a snapshot'])('%s', (when) => {
  const later = (shared: Shared) => (when === 'as it is' ? shared : shared.restored())

  test.each<[Name, Name]>([
    ['billing', 'shop'],
    ['billing', null],
    [null, 'shop'],
  ])('the session of %s has ended for %s, who gets no kept answer and uses up no seq', (owner, other) => {
    const first = new Shared()
    const kept = first.petition(owner, putBody('a', '1'), { seq: 1 })
    const shared = later(first)
    expect(shared.petition(other, putBody('b', '1'), { of: owner, seq: 1 })).toBe('ended')
    expect(shared.petition(other, putBody('b', '1'), { of: owner, seq: 2, acked: 9 })).toBe('ended')
    expect(shared.petition(owner, putBody('a', '1'), { seq: 1 })).toEqual(kept)
    shared.petition(owner, putBody('a', '2'), { seq: 2 })
    expect([shared.ask(null, getQuestion('a')), shared.ask(null, getQuestion('b'))]).toMatchObject([
      { value: '2' },
      { value: null },
    ])
  })

  test.each(['billing', null])('for another entry the lease of %s is like one that has ended', (owner) => {
    const first = new Shared()
    const lease = first.lease(owner)
    first.petition(owner, putBody('held', '1', lease))
    first.petition(owner, lock('job', lease))
    const shared = later(first)
    const leased = { put: 'x', value: '', lease }
    const tryAll = () => [
      shared.ask('shop', renewQuestion([lease])),
      ...[
        putBody('x', '', lease),
        transactBody({ then: [{ put: 'y', value: '' }, leased] }),
        transactBody({ if: [{ key: 'none', is: '1' }], then: [], else: [leased] }),
        transactBody({ then: [], else: [leased] }),
        lock('other', lease),
        shareBody('other', { lease, value: '', wait: true }),
        stealBody('job', lease, ''),
        transactBody({ then: [{ increment: 'n' }, leased] }),
        unlockBody('job', lease),
        endBody(lease),
      ].map((body) => shared.petition('shop', body)),
    ]
    const state = shared.law.snapshot()
    const whileForeign = tryAll()
    expect(shared.law.snapshot()).toEqual(state)
    expect(shared.ask(owner, renewQuestion([lease]))).toMatchObject({ leases: [{ lease, locks: [{ lock: 'job' }] }] })
    expect(shared.petition(owner, endBody(lease))).toEqual({ ended: true })
    expect(whileForeign).toEqual(tryAll())
  })

  test('an entry may take a lock from the holder of another, by freeing it or for a lease of its own', () => {
    const first = new Shared()
    const [theirs, own] = [first.lease('billing'), first.lease('shop')]
    for (const name of ['freed', 'stolen']) first.petition('billing', lock(name, theirs))
    const shared = later(first)
    expect(shared.petition('shop', freeBody('freed', theirs, own + 1))).toEqual({ freed: true })
    shared.petition('shop', stealBody('stolen', own, ''))
    expect(shared.ask(null, lockQuestion('stolen'))).toMatchObject({ holders: [{ lease: own }] })
  })

  test('the shared secret may use the lease of an entry', () => {
    const first = new Shared()
    const lease = first.lease('billing')
    const shared = later(first)
    shared.petition(null, lock('job', lease))
    expect(shared.ask(null, lockQuestion('job'))).toMatchObject({ holders: [{ lease }] })
    expect(shared.ask(null, renewQuestion([lease]))).toMatchObject({ leases: [{ lease }] })
    expect(shared.ask('billing', renewQuestion([lease]))).toMatchObject({ leases: [{ lease }] })
    expect(shared.petition(null, endBody(lease))).toEqual({ ended: true })
    expect(shared.law.use.usedBytes).toBe(0)
  })
})

test('a restored parliament has no sessions, and its leases keep their owners', async () => {
  const old = new Shared()
  const lease = old.lease('billing')
  const snapshot = old.executor.snapshot()
  const first = { number: 1_000, seats: [], law: KeyValueLaw.NAME, endLeases: false }
  const { pieces, leases } = await firstStateInPieces([snapshot], first)
  const passed: Uint8Array[] = []
  for await (const piece of pieces) passed.push(piece)
  expect(joined(passed)).toEqual(firstStateOf(snapshot, first).snapshot)
  expect(leases().count.leases).toBe(1)
  const next = new Shared()
  next.executor.restore(joined(passed))
  expect([next.law.hasLease(lease, 'billing'), next.law.hasLease(lease, 'shop')]).toEqual([true, false])
})
