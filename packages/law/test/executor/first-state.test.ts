import { bytesOf, CountingLaw, inquireOf, opening, Parliament, petition, put } from '../../../../testing/law/helpers.ts'
import { joined } from '../../src/encoding.ts'
import {
  encodeEnvelope,
  firstStateInPieces,
  firstStateOf,
  KeyValueLaw,
  LawExecutor,
  OLD_NAMED_MAX,
  SESSION_ID_MIN,
} from '../../src/index.ts'

const seats = ['ada', 'bob', 'eve'].map((name, index) => ({
  name,
  incarnation: 1,
  birth: `00000000000000a${index}`,
  weight: 1,
}))
const number = 2 ** 52 - 7

test('another parliament goes on with the keys and their versions, and gives out higher numbers', () => {
  const old = parliamentOf(new KeyValueLaw())
  old.pass(put(1, 1, 'colour', 'blue'))
  const first = firstStateOf(old.executor.snapshot(), { number, seats })
  const law = new KeyValueLaw()
  const next = new LawExecutor(law, { seats, alpha: 4 })
  next.restore(first.snapshot)
  expect(next.number).toBe(number)
  expect(inquireOf(law, 'colour')).toEqual({ value: 'blue', version: 2 })
  const uniqueId = SESSION_ID_MIN + 5
  expect(next.apply(number + 1, encodeEnvelope({ kind: 'session', time: 0, uniqueId }))).toMatchObject({
    kind: 'session',
  })
})

test('sessions end, and the new ledgers alone have seats and ever had one', () => {
  const old = parliamentOf(new CountingLaw())
  const { snapshot } = firstStateOf(old.executor.snapshot(), { number, seats })
  const next = new LawExecutor(new CountingLaw(), { seats: [], alpha: 4 })
  next.restore(snapshot)
  expect(next.sessionCount).toBe(0)
  expect(next.apply(number + 1, petition(1, 1, 'again'))).toEqual({ kind: 'ended' })
  expect(next.rolls).toEqual([{ from: 1, seats }])
  expect(seats.map(({ birth }) => next.hadSeat(birth))).toEqual([true, true, true])
  expect(next.hadSeat('00000000000000ff')).toBe(false)
})

test('the state of any law is passed on byte for byte, and equal states give equal bytes', () => {
  const law = new CountingLaw()
  const old = parliamentOf(law)
  for (let seq = 1; seq <= 12; seq++) old.pass(petition(1, seq, 'count'))
  const first = firstStateOf(old.executor.snapshot(), { number, seats })
  expect(first).toEqual(firstStateOf(old.executor.snapshot(), { number, seats }))
  expect(first.snapshot.subarray(-2)).toEqual(bytesOf('12'))
  expect(first.level).toBe(1)
})

test('the feature level and the parliament time go on', () => {
  const old = parliamentOf(new KeyValueLaw())
  old.pass(encodeEnvelope({ kind: 'raise', level: 3 }))
  old.pass(opening(70_000))
  const first = firstStateOf(old.executor.snapshot(), { number, seats })
  expect(first.level).toBe(3)
  const next = new LawExecutor(new KeyValueLaw(), { seats, alpha: 4 })
  next.restore(first.snapshot)
  expect([next.level, next.time]).toEqual([3, 70_000])
})

test('leases live on until a president of the new parliament ends them, whose ballots begin anew', () => {
  const old = parliamentOf(new KeyValueLaw())
  old.pass(encodeEnvelope({ kind: 'raise', level: 3 }))
  old.pass(encodeEnvelope({ kind: 'presides', ballot: [70, 'bob', 4] }))
  const leased = old.pass(petition(1, 1, '{"op":"lease","ttl":5000}'))
  expect(leased).toMatchObject({ kind: 'answered', number: 4 })
  const next = new LawExecutor(new KeyValueLaw(), { seats, alpha: 4 })
  next.restore(firstStateOf(old.executor.snapshot(), { number, seats }).snapshot)
  const expire = encodeEnvelope({ kind: 'expire', ballot: [1, 'ada', 1], leases: [4] })
  expect(next.apply(number + 1, expire)).toEqual({ kind: 'expired', leases: [4] })
})

test('numbers are never given out twice, and other bytes are refused', () => {
  const { executor } = parliamentOf(new CountingLaw())
  const snapshot = executor.snapshot()
  expect(() => firstStateOf(snapshot, { number: 0, seats })).toThrow(RangeError)
  expect(() => firstStateOf(snapshot, { number: 1, seats })).not.toThrow()
  expect(() => firstStateOf(snapshot.subarray(0, 20), { number, seats })).toThrow(RangeError)
  expect(() => firstStateOf(bytesOf('nothing'), { number, seats })).toThrow(RangeError)
})

async function inPieces(snapshot: Uint8Array, size: number, endLeases = false) {
  const pieces = Array.from({ length: Math.ceil(snapshot.length / size) }, (_, at) =>
    snapshot.slice(at * size, (at + 1) * size),
  )
  const first = await firstStateInPieces(pieces, { number, seats, law: KeyValueLaw.NAME, endLeases })
  const passed: Uint8Array[] = []
  for await (const piece of first.pieces) passed.push(piece)
  return { snapshot: joined(passed), level: first.level, leases: first.leases() }
}

test.each([1, 3])(
  'pieces of any size give the same state at level %d, also one that is not in lines',
  async (level) => {
    for (const law of [new KeyValueLaw(), new CountingLaw()]) {
      const old = parliamentOf(law)
      old.pass(encodeEnvelope({ kind: 'raise', level }))
      for (let seq = 1; seq <= 3; seq++) old.pass(put(1, seq, `key ${seq}`, 'blue'))
      const snapshot = old.executor.snapshot()
      for (const size of [1, 13, 10_000])
        expect(await inPieces(snapshot, size)).toMatchObject(firstStateOf(snapshot, { number, seats }))
      await expect(inPieces(snapshot.subarray(0, 90), 13)).rejects.toThrow(RangeError)
    }
  },
)

test('all leases are counted and ended, the first ones are named, and no other key is taken for a leased one', async () => {
  const old = parliamentOf(new KeyValueLaw())
  old.pass(encodeEnvelope({ kind: 'raise', level: 3 }))
  const plain = ['', '",1,2]', '\\', ',3', '\n[1,2]\n']
  let seq = 0
  for (const value of plain) old.pass(put(1, ++seq, `plain${value}`, value))
  const withoutLeases = old.executor.snapshot()
  for (let count = 0; count <= OLD_NAMED_MAX; count++) {
    const lease = old.executor.number + 1
    for (const operation of [
      { op: 'lease', ttl: 5_000 },
      { op: 'put', key: `plain ${lease}`, value: '",', lease },
      { op: 'lock', lock: `lock ${lease}`, lease, permits: 1, value: '', wait: false },
    ])
      old.pass(petition(1, ++seq, JSON.stringify(operation)))
  }
  const { snapshot, leases } = await inPieces(old.executor.snapshot(), 100, true)
  const all = OLD_NAMED_MAX + 1
  expect(leases.count).toEqual({ leases: all, holders: all, waiters: 0, keys: all })
  expect([leases.leases.length, leases.holders.length]).toEqual([OLD_NAMED_MAX, OLD_NAMED_MAX])
  const stateOfLaw = (bytes: Uint8Array) => Buffer.from(bytes).toString().split('["key-value"')[1]
  expect(stateOfLaw(snapshot)).toBe(stateOfLaw(withoutLeases))
})

/** A parliament in which decree 1 has opened a session. */
function parliamentOf(law: ConstructorParameters<typeof Parliament>[0]): Parliament {
  const parliament = new Parliament(law)
  parliament.pass(opening())
  return parliament
}
