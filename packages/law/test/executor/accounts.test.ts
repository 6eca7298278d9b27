import { joined } from '../../src/encoding.ts'
import {
  ACCOUNTS_LEVEL,
  type AccountTerms,
  decodeEnvelope,
  decreeJson,
  decreeText,
  type Envelope,
  encodeEnvelope,
  firstStateInPieces,
  KeyValueLaw,
  LawExecutor,
  namesOfAccounts,
  narrows,
  putBody,
  readAccountChange,
  readTime,
} from '../../src/index.ts'

const [SPRING, AUTUMN] = ['a'.repeat(64), 'b'.repeat(64)]
const TERMS: AccountTerms = { read: ['cfg/'], write: ['billing/'], rate: null, bandwidth: null, salts: [SPRING] }

function parliament(level = ACCOUNTS_LEVEL) {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
  const pass = (envelope: Envelope) => executor.apply(executor.number + 1, encodeEnvelope(envelope))
  const change = (terms: Partial<AccountTerms> | null, { name = 'billing', after = executor.number } = {}) =>
    pass({ kind: 'account', after, name, terms: terms && { ...TERMS, ...terms } }).kind
  const versions = () => executor.accounts.named('billing')?.secrets.map(({ version }) => version)
  return { executor, pass, change, versions }
}

test('a version ends only when access is taken away, and none is given out twice', () => {
  const { change, versions } = parliament()
  const after = (terms: Partial<AccountTerms> | null) => change(terms) === 'account' && versions()
  expect(after({})).toEqual([1])
  expect(after({ write: ['bill'], rate: 5 })).toEqual([1])
  expect(after({ write: ['bill'], salts: [SPRING, AUTUMN] })).toEqual([1, 2])
  expect(after({ salts: [SPRING, AUTUMN] })).toEqual([3, 4])
  expect(after({ salts: [AUTUMN] })).toEqual([4])
  expect(after(null)).toBeUndefined()
  expect(after({ salts: [AUTUMN] })).toEqual([5])
})

test.each([
  [{ read: [], write: ['billing/', 'cfg/'] }, false],
  [{ read: [''] }, false],
  [{ read: ['cfg/a'] }, true],
  [{ read: ['cfg/', 'billing/'], write: [] }, true],
  [{ write: ['billing/a', 'billing/b'] }, true],
])('%j narrows: %s', (rights, expected) => {
  expect(narrows(TERMS, { ...TERMS, ...rights })).toBe(expected)
})

test('a change that passes late undoes no other one, and those of different accounts do not collide', () => {
  const { executor, change } = parliament()
  expect([change({}), change({}, { name: 'shop', after: 0 })]).toEqual(['account', 'account'])
  expect([change({ write: [] }), change({ write: [''] }, { after: 2 })]).toEqual(['account', 'out of turn'])
  expect([change(null), change({}, { after: 0 }), change(null)]).toEqual(['account', 'out of turn', 'out of turn'])
  expect(executor.accounts.all.map(({ name }) => name)).toEqual(['shop'])
})

test.each([
  [10, 64],
  [11, 4_096],
])('level %i has no more than %i accounts, and these can still be changed', (level, most) => {
  const { executor, change } = parliament(level)
  for (let i = 0; i <= most; i++) change({}, { name: `team${i}` })
  expect(executor.accounts.all).toHaveLength(most)
  expect(change({ rate: 1 }, { name: 'team0' })).toBe('account')
})

test('the oldest accounts stay the oldest through changes and a snapshot, and a removal admits the next', () => {
  const { executor, pass, change } = parliament(10)
  const names = Array.from({ length: 70 }, (_, i) => `team${199 - i}`)
  for (const [at, name] of names.entries()) {
    if (at === 30) pass({ kind: 'raise', level: 11 })
    change({}, { name })
  }
  for (const name of names.toReversed()) change({ write: [], salts: [AUTUMN] }, { name })
  const restored = parliament().executor
  restored.restore(executor.snapshot())
  const oldest = ({ accounts }: LawExecutor) => accounts.oldest.map(({ name }) => name).toReversed()
  expect(oldest(restored)).toEqual(names.slice(0, 64))
  change(null, { name: 'team199' })
  change({}, { name: 'team199' })
  expect(oldest(executor)).toEqual(names.slice(1, 65))
})

test('a stale stamp leaves no trace in the session, so a retry with the new version gets the first answer', () => {
  const { executor, pass, change } = parliament()
  change({})
  pass({ kind: 'session', time: 0, uniqueId: 0, owner: 'billing', stamp: 1 })
  const put = (stamp: number, seq: number, acked = 0) =>
    pass({ kind: 'decree', session: 2, seq, acked, time: 0, body: putBody('billing/a', '1'), owner: 'billing', stamp })
  const first = put(1, 1)
  expect(first).toMatchObject({ kind: 'answered', number: 3 })
  change({ read: [] })
  const opened = pass({ kind: 'session', time: 0, uniqueId: 0, owner: 'billing', stamp: 1 })
  expect([put(1, 1), put(1, 2, 1), opened]).toEqual(Array(3).fill({ kind: 'stale' }))
  expect([put(2, 1), executor.sessionCount]).toEqual([first, 1])
})

test('below their level, accounts and stamps cannot be read', () => {
  const { pass, change } = parliament(ACCOUNTS_LEVEL - 1)
  const opened = pass({ kind: 'session', time: 7, uniqueId: 0, owner: 'billing', stamp: 1 })
  expect([change({}), opened.kind]).toEqual(['unreadable', 'unreadable'])
})

test('snapshots and the first state of a restored parliament have the accounts', async () => {
  const { executor, change } = parliament()
  change({}, { name: 'gone' })
  change({ salts: [SPRING, AUTUMN], rate: 100, bandwidth: 2_048 })
  change(null, { name: 'gone' })
  const copy = parliament()
  copy.executor.restore(executor.snapshot())
  expect(copy.executor.accounts).toEqual(executor.accounts)

  const begin = { number: 100, seats: [], law: KeyValueLaw.NAME, endLeases: false }
  const first = await firstStateInPieces([executor.snapshot()], begin)
  const pieces: Uint8Array[] = []
  for await (const piece of first.pieces) pieces.push(piece)
  const restored = parliament()
  restored.executor.restore(joined(pieces))
  expect([first.accounts, restored.executor.accounts]).toEqual([['billing'], executor.accounts])
})

test('the bytes of a stamp and of a change are fixed, and their text has no salt', () => {
  const session: Envelope = { kind: 'session', time: 7, uniqueId: 0, owner: 'b', stamp: 3 }
  const stamped = encodeEnvelope(session)
  expect(Buffer.from(stamped).toString('hex')).toBe('0111016200000000000003010200000000000007')
  expect([decodeEnvelope(stamped), readTime(stamped), decodeEnvelope(stamped.subarray(0, 6))]).toEqual([
    session,
    7,
    null,
  ])
  expect(decreeJson(stamped, KeyValueLaw.NAME)).toMatchObject({ owner: 'b', stamp: 3 })
  const change = encodeEnvelope({ kind: 'account', after: 5, name: 'billing', terms: TERMS })
  const rights = '"read":["cfg/"],"write":["billing/"],"rate":null,"bandwidth":null'
  expect(Buffer.from(change).toString()).toBe(`\x01\x12[5,"billing",{${rights},"salts":["${SPRING}"]}]`)
  expect(decreeText(change, KeyValueLaw.NAME)).toBe(`account billing {${rights},"salts":1}`)
})

test('the snapshot and the digests of a state with accounts are fixed, since priests compare them', () => {
  const { executor, pass, change } = parliament()
  change({}, { name: 'gone' })
  change({ salts: [SPRING, AUTUMN], rate: 100, bandwidth: 2_048 })
  change(null, { name: 'gone' })
  for (const stamp of [2, 1]) pass({ kind: 'session', time: 7, uniqueId: 0, owner: 'billing', stamp })
  const rights = '"read":["cfg/"],"write":["billing/"],"rate":100,"bandwidth":2048'
  const accounts = `[[["billing",2,[2,3],{${rights},"salts":["${SPRING}","${AUTUMN}"]}]],3,3]`
  const snapshot = Buffer.from(executor.snapshot())
  const textAt = snapshot.indexOf('[[[')
  expect([executor.decreesDigest, executor.digest]).toEqual(['ee259e8d482743a6', '5db1dfd60eed3d7c'])
  expect(snapshot.subarray(0, textAt).toString('hex')).toBe(
    '020000000000000900000000000005000000000000070000005db1dfd60000000eed3d7c000000ee259e8d000000482743a6' +
      '00000000000001000000000000000000000000000762696c6c696e6700000000000004000000000000000000000000000000000000000111',
  )
  expect(snapshot.subarray(textAt).toString()).toBe(
    `[[[1,[]]],[],null,null,false,null,${accounts}]["key-value",1,9,134217728]\n`,
  )
})

test.each<object>([
  { salts: [] },
  { salts: [SPRING, SPRING] },
  { salts: ['short'] },
  { rate: 0 },
  { bandwidth: 1.5 },
  { read: 'cfg/' },
  { write: ['\ud800'] },
  { write: Array(257).fill('a') },
  { write: Array(17).fill('a'.repeat(1_000)) },
  { more: true },
])('a malformed change is none: %#', (wrong) => {
  expect(readAccountChange(JSON.stringify([0, 'billing', TERMS]))).not.toBeNull()
  expect(readAccountChange(JSON.stringify([0, 'billing', { ...TERMS, ...wrong }]))).toBeNull()
})

test('a power stays through a change that does not name it, and its removal revokes the version', () => {
  const { executor, change, versions } = parliament(11)
  const after = (terms: Partial<AccountTerms>) => {
    change(terms)
    executor.restore(executor.snapshot())
    const { backup, operate } = executor.accounts.named('billing') ?? {}
    return [backup, operate, versions()]
  }
  expect(after({ backup: true })).toEqual([true, undefined, [1]])
  expect(after({ operate: true })).toEqual([true, true, [1]])
  expect(after({ rate: 5 })).toEqual([true, true, [1]])
  expect(after({ backup: false })).toEqual([undefined, true, [2]])
  expect(after({ operate: false })).toEqual([undefined, undefined, [3]])
})

describe('a decree of limits', () => {
  const limits = { kind: 'account', name: 'billing', limits: { rate: 5, bandwidth: null } } as const

  test('holds up only a change that would overwrite it, also after a snapshot', () => {
    const { executor, pass, change } = parliament(11)
    const limit = () => {
      pass({ ...limits, after: executor.number })
      executor.restore(executor.snapshot())
    }
    const keeping = (after: number) =>
      pass({ kind: 'account', after, name: 'billing', terms: { ...TERMS, write: [] }, keepsLimits: true }).kind
    change({})
    limit()
    expect([change({ write: [] }, { after: 1 }), keeping(1)]).toEqual(['out of turn', 'account'])
    expect(executor.accounts.named('billing')).toMatchObject({ write: [], rate: 5 })
    limit()
    expect([keeping(3), change(null, { after: 3 }), change(null, { after: 4 })]).toEqual([
      'out of turn',
      'out of turn',
      'account',
    ])
    const below = parliament(10).pass({ kind: 'account', after: 0, name: 'billing', terms: TERMS, keepsLimits: true })
    expect(below.kind).toBe('unreadable')
  })

  test('changes only the limits, and names its sender', () => {
    const { executor, pass, change } = parliament(11)
    change({ operate: true })
    const before = executor.accounts.named('billing')
    const envelope = { ...limits, after: 1, owner: 'billing', stamp: 1 }
    expect([pass(envelope).kind, pass(envelope).kind]).toEqual(['account', 'out of turn'])
    expect(pass({ ...envelope, name: 'nobody' }).kind).toBe('out of turn')
    expect(executor.accounts.all).toEqual([{ ...before, rate: 5, changedAt: 2 }])
    expect(decreeText(encodeEnvelope(envelope), 'key-value')).toMatch(/billing.*5.*by billing/)
  })

  test('has no effect once its sender has lost the right', () => {
    const { executor, pass, change } = parliament(11)
    change({ operate: true }, { name: 'ada' })
    change({})
    change({ operate: false }, { name: 'ada' })
    expect(pass({ ...limits, after: 3, owner: 'ada', stamp: 1 }).kind).toBe('stale')
    expect(executor.accounts.named('billing')?.rate).toBeNull()
  })

  test('is unreadable below level 11, and so is a power', () => {
    const { pass, change } = parliament(10)
    change({})
    const kinds = [pass({ ...limits, after: 1 }), pass({ ...limits, after: 1, owner: 'ada', stamp: 7 })]
    expect([...kinds.map(({ kind }) => kind), change({ backup: true })]).toEqual(Array(3).fill('unreadable'))
  })
})

test('a message names only the first ten of many accounts', () => {
  expect([namesOfAccounts([...'ab']), namesOfAccounts([...'abcdefghijkl'])]).toEqual([
    'a, b',
    'a, b, c, d, e, f, g, h, i, j and 2 more',
  ])
})
