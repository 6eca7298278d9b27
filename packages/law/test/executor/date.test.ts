import { plainPutJson } from '../../src/decree-json.ts'
import {
  DATES_LEVEL,
  decodeEnvelope,
  decreeJson,
  type Envelope,
  encodeDated,
  encodeEnvelope,
  KeyValueLaw,
  LawExecutor,
  putBody,
  readDate,
  readTime,
} from '../../src/index.ts'

const NOTE = { date: 0x01_02_03_04_05_06, decreeBytesMax: 1_000 }
const put = (seq: number) => ({ kind: 'decree', session: 1, seq, acked: 0, time: 7, body: putBody('k', 'v') }) as const
const dated = (envelope: Envelope, note = NOTE) => encodeDated([envelope], note)[0] ?? new Uint8Array()
const SESSION: Envelope = { kind: 'session', time: 1, uniqueId: 0 }

test('a date stands before each envelope that can change a key, and leaves it as it is', () => {
  const ballot = [1, 'alpha', 1] as const
  const all: Envelope[] = [
    put(1),
    { ...put(2), owner: 'ada' },
    { kind: 'sweep', time: 8, ballot },
    { kind: 'expire', ballot, leases: [3] },
    SESSION,
  ]
  const decrees = encodeDated(all, NOTE)
  expect(decrees.map(decodeEnvelope)).toEqual(all)
  expect(decrees.map(readTime)).toEqual([7, 7, 8, null, 1])
  expect(decrees.map(readDate)).toEqual([...Array(4).fill(NOTE.date), null])
  expect([...dated(put(1))]).toEqual([1, 32, 0, 1, 2, 3, 4, 5, 6, ...encodeEnvelope(put(1))])
})

test('a date alone, a part of one, and two dates are no envelope', () => {
  const date = [...dated(put(1)).subarray(0, 9)]
  for (const bytes of [date, date.slice(0, 4), [...date, ...dated(put(1))]].map((each) => new Uint8Array(each)))
    expect([decodeEnvelope(bytes), readTime(bytes)]).toEqual([null, null])
})

test('a decree without room for a date gets none', () => {
  const { length } = dated(put(1))
  const dates = [length, length - 1].map((decreeBytesMax) => readDate(dated(put(1), { ...NOTE, decreeBytesMax })))
  expect(dates).toEqual([NOTE.date, null])
})

test.each([
  [DATES_LEVEL - 1, 'unreadable', 1],
  [DATES_LEVEL, 'answered', 7],
])('at level %d a dated put is %s', (level, kind, time) => {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
  executor.apply(1, encodeEnvelope(SESSION))
  expect([executor.apply(2, dated(put(1))).kind, executor.time]).toEqual([kind, time])
})

test('dated puts are written as plain puts, also among others', () => {
  const decrees = [...encodeDated([put(1), put(2)], NOTE), encodeEnvelope(put(3)), dated(put(4))]
  expect(decrees.map(plainPutJson)).toEqual(
    decrees.map((decree) => JSON.stringify(decreeJson(decree, KeyValueLaw.NAME))),
  )
})
