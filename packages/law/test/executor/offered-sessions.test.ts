import {
  type AccountEnvelope,
  type DecreeEnvelope,
  decodeEnvelope,
  encodeEnvelope,
  firstStateInPieces,
  KeyValueLaw,
  LawExecutor,
  OFFERED_SESSIONS_LEVEL,
  putBody,
  readTime,
  SESSION_ID_MIN,
  SESSIONS_MAX,
  voidingBody,
} from '@paxon/law'

const petition = (more: Partial<DecreeEnvelope> = {}): DecreeEnvelope => ({
  kind: 'decree',
  session: 77_777,
  seq: 1,
  acked: 0,
  time: 7,
  body: putBody('k', 'v'),
  opensFrom: 1,
  ...more,
})

function setUp(level = OFFERED_SESSIONS_LEVEL) {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
  const pass = (more?: Partial<DecreeEnvelope>) => executor.apply(executor.number + 1, encodeEnvelope(petition(more)))
  const evictAll = () => {
    for (let i = 0; i < SESSIONS_MAX; i++)
      executor.apply(executor.number + 1, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  }
  return { executor, pass, evictAll }
}

test('any attempt of any petition opens its session, and a retry gets the first answer', () => {
  const { executor, pass } = setUp()
  expect(pass({ seq: 2 })).toMatchObject({ kind: 'answered', number: 1 })
  expect(pass()).toMatchObject({ kind: 'answered', number: 2 })
  executor.restore(executor.snapshot())
  expect([pass(), pass({ opensFrom: undefined, seq: 2 })]).toMatchObject([{ number: 2 }, { number: 1 }])
  expect(executor.sessionCount).toBe(1)
})

test('a voiding opens the session, so that a late first write is never applied', () => {
  const { pass } = setUp()
  expect([pass({ seq: 0, body: voidingBody([1]) }).kind, pass().kind]).toEqual(['acknowledged', 'acknowledged'])
})

test('no petition reopens an evicted session, also after a snapshot, and later offers still hold', () => {
  const { executor, pass, evictAll } = setUp()
  pass()
  executor.restore(executor.snapshot())
  evictAll()
  expect(pass().kind).toBe('ended')
  executor.restore(executor.snapshot())
  expect([pass().kind, pass({ session: 88_888, opensFrom: 2 }).kind]).toEqual(['ended', 'answered'])
})

test('the end of sessions that were not offered withdraws no offer', () => {
  const { pass, evictAll } = setUp()
  evictAll()
  evictAll()
  expect(pass().kind).toBe('answered')
})

test('the removal of an account ends its sessions for good, and withdraws no offer of others', () => {
  const { executor, pass, evictAll } = setUp()
  const terms = { read: [], write: [''], rate: null, bandwidth: null, salts: ['a'.repeat(64)] }
  const set = (terms: AccountEnvelope['terms']) =>
    executor.apply(
      executor.number + 1,
      encodeEnvelope({ kind: 'account', after: executor.number, name: 'team', terms }),
    )
  set(terms)
  // Without a stamp, as from an entry of the rights file with the account's name.
  const ofTeam = { owner: 'team', opensFrom: 2 }
  pass(ofTeam)
  set(null)
  expect(executor.canForget(executor.number)).toBe(false)
  executor.restore(executor.snapshot())
  expect([pass(ofTeam).kind, pass({ session: 88_888 }).kind]).toEqual(['ended', 'answered'])
  expect(pass({ opensFrom: ofTeam.opensFrom }).kind).toBe('ended')
  evictAll()
  expect(pass(ofTeam).kind).toBe('ended')
})

test('a restored parliament takes no offer of the former one', async () => {
  const { executor, pass } = setUp()
  pass({ owner: 'team' })
  pass({ session: 88_888 })
  const first = { number: 50, seats: [], law: KeyValueLaw.NAME, endLeases: false }
  const { pieces } = await firstStateInPieces([executor.snapshot()], first)
  executor.restore(Buffer.concat(await Array.fromAsync(pieces)))
  expect([pass({ session: 88_888 }).kind, pass({ opensFrom: 51 }).kind]).toEqual(['ended', 'answered'])
})

test('a petition with another offer or owner does not enter a session of the same id', () => {
  const { pass } = setUp()
  pass()
  expect([pass({ opensFrom: 2 }).kind, pass({ owner: 'team' }).kind]).toEqual(['ended', 'ended'])
})

test.each([{ opensFrom: 2 }, { session: 0 }, { session: SESSION_ID_MIN }])('no priest offers %j', (more) => {
  const { executor, pass } = setUp()
  expect([pass(more).kind, executor.sessionCount]).toEqual(['ended', 0])
})

test('below its level such a petition is unreadable', () => {
  expect(setUp(OFFERED_SESSIONS_LEVEL - 1).pass().kind).toBe('unreadable')
})

test('the prefix has fixed bytes, and must be whole', () => {
  const [plain, prefixed] = [encodeEnvelope(petition({ opensFrom: undefined })), encodeEnvelope(petition())]
  const prefix = [1, 23, 0, 0, 0, 0, 0, 0, 1]
  expect([...prefixed]).toEqual([...prefix, ...plain])
  const wrong = [prefixed.subarray(0, 20), [...prefix, ...prefixed], [...prefix.with(-1, 0), ...plain]]
  for (const bytes of wrong.map((each) => Uint8Array.from(each)))
    expect([decodeEnvelope(bytes), readTime(bytes)]).toEqual([null, null])
})

test.each<Partial<DecreeEnvelope>>([
  {},
  { owner: 'team', stamp: 3 },
  { ballot: [2, 'alpha', 1] },
  { owner: 'team', earlier: [1], ballot: [2, 'alpha', 1] },
])('a petition with %j is decoded as it was encoded', (more) => {
  const bytes = encodeEnvelope(petition(more))
  expect([decodeEnvelope(bytes), readTime(bytes)]).toEqual([petition(more), 7])
})
