import {
  type DecreeEnvelope,
  decodeEnvelope,
  EARLIER_MAX,
  encodeEnvelope,
  KeyValueLaw,
  LawExecutor,
  putBody,
  readTime,
  voidingBody,
  WRITE_ORDER_LEVEL,
} from '@paxon/law'

const petition = (seq: number, more: Partial<DecreeEnvelope> = {}): DecreeEnvelope => ({
  kind: 'decree',
  session: 1,
  seq,
  acked: 0,
  time: 7,
  body: putBody('k', `${seq}`),
  ...more,
})

function setUp(level = WRITE_ORDER_LEVEL) {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
  executor.apply(1, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  const pass = (seq: number, more?: Partial<DecreeEnvelope>) =>
    executor.apply(executor.number + 1, encodeEnvelope(petition(seq, more))).kind
  return { executor, pass }
}

test('a petition is applied only after all that it names, and its refusal is not kept', () => {
  const { executor, pass } = setUp()
  const third = () => pass(3, { earlier: [1, 2] })
  expect([third(), pass(2), third(), pass(1)]).toEqual(['early', 'answered', 'early', 'answered'])
  executor.restore(executor.snapshot())
  expect(third()).toBe('answered')
})

test('an acknowledged number holds nothing up, but a void one does', () => {
  const { executor, pass } = setUp()
  pass(0, { body: voidingBody([2]) })
  expect(pass(3, { earlier: [2] })).toBe('early')
  executor.restore(executor.snapshot())
  expect([pass(3, { earlier: [2] }), pass(3, { earlier: [2], acked: 2 })]).toEqual(['early', 'answered'])
})

test('below its level such a petition is unreadable', () => {
  expect(setUp(WRITE_ORDER_LEVEL - 1).pass(2, { earlier: [1], acked: 1 })).toBe('unreadable')
})

test('the prefix has fixed bytes, and must be whole', () => {
  const [plain, prefixed] = [encodeEnvelope(petition(3)), encodeEnvelope(petition(3, { earlier: [2] }))]
  expect([...prefixed]).toEqual([1, 20, 1, ...encodeEnvelope({ kind: 'raise', level: 2 }).subarray(2), ...plain])
  const doubled = Uint8Array.of(...prefixed.subarray(0, -plain.length), ...prefixed)
  for (const bytes of [prefixed.subarray(0, 20), Uint8Array.of(1, 20, 0, ...plain), doubled])
    expect([decodeEnvelope(bytes), readTime(bytes)]).toEqual([null, null])
  expect(() => encodeEnvelope(petition(99, { earlier: Array(EARLIER_MAX + 1).fill(1) }))).toThrow(RangeError)
})

test.each<Partial<DecreeEnvelope>>([{}, { owner: 'ada', stamp: 4 }, { owner: 'ada', ballot: [1, 'alpha', 1] }])(
  'it is read back beside %j',
  (more) => {
    const envelope = petition(9, { ...more, earlier: [3, 8] })
    expect([decodeEnvelope(encodeEnvelope(envelope)), readTime(encodeEnvelope(envelope))]).toEqual([envelope, 7])
  },
)
