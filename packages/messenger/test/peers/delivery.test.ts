import { ManualClock } from '../../src/index.ts'
import { Arrival, Delivery } from '../../src/peers/delivery.ts'

function sender() {
  const clock = new ManualClock()
  const seen = { pings: 0, deaths: 0, pausedMs: 0 }
  const delivery = new Delivery({
    clock: { now: () => clock.now() + seen.pausedMs, after: (ms, call) => clock.after(ms, call) },
    silentMs: 3_000,
    connection: { ping: () => seen.pings++ },
    onDead: () => seen.deaths++,
  })
  const send = (bytes: number) => {
    delivery.addPayload()
    delivery.flushed(bytes)
  }
  return { clock, seen, delivery, send }
}

test('a payload is on its way until the pong of a ping that left after it', () => {
  const { clock, delivery, send } = sender()
  const began = clock.now()
  send(100)
  clock.advance(60)
  send(100)
  expect(delivery.oldestSentAt).toBe(began)
  delivery.onPong()
  expect(delivery.oldestSentAt).toBe(began + 60)
  clock.advance(50)
  delivery.flushed(0)
  delivery.onPong()
  expect(delivery.oldestSentAt).toBeNull()
})

test('after a long delivery the peer has time to answer', () => {
  const { clock, delivery, send } = sender()
  send(1_000_000)
  clock.advance(2_000)
  delivery.onReceipt()
  delivery.onPong()
  clock.advance(599)
  expect(delivery.oldestSentAt).not.toBeNull()
  clock.advance(1)
  expect(delivery.oldestSentAt).toBeNull()
})

test('receipts keep a connection alive, and further writes do not', () => {
  const { clock, seen, delivery, send } = sender()
  for (let ms = 0; ms < 30_000; ms += 100) {
    send(10_000)
    clock.advance(100)
    if (ms % 2_000 === 0) delivery.onReceipt()
  }
  expect(seen.deaths).toBe(0)
  for (let ms = 0; ms < 3_000; ms += 100) {
    send(10_000)
    clock.advance(100)
  }
  expect(seen.deaths).toBe(1)
})

test('a pause of this process is no silence of the peer, and what came meanwhile is read first', () => {
  const { clock, seen, delivery, send } = sender()
  send(100)
  seen.pausedMs = 60_000
  clock.advance(2_999)
  clock.after(1, () => delivery.onPong())
  clock.advance(10_000)
  expect(seen.deaths).toBe(0)
})

test.each([
  ['heartbeats', false, 100, 5],
  ['small decrees', true, 10, 5],
  ['decrees', true, 10_000, 60],
])('3 s of %s cost few pings, and none follow', (_, isPayload, bytes, pings) => {
  const { clock, seen, delivery } = sender()
  for (let ms = 0; ms < 3_000; ms++) {
    if (isPayload) delivery.addPayload()
    delivery.flushed(bytes)
    delivery.onPong()
    clock.advance(1)
  }
  clock.advance(10_000)
  expect(seen).toMatchObject({ pings, deaths: 0 })
})

test('a stopped delivery reports nothing', () => {
  const { clock, seen, delivery, send } = sender()
  send(100)
  delivery.stop()
  clock.advance(10_000)
  expect(seen.deaths).toBe(0)
})

test.each([
  [1, 0],
  [100_000, 10],
])('a second with %i bytes in each ms gets %i receipts', (bytes, expected) => {
  const clock = new ManualClock()
  let receipts = 0
  const arrival = new Arrival(clock, () => receipts++)
  for (let ms = 0; ms < 1_000; ms++) {
    arrival.onBytes(bytes, true)
    clock.advance(1)
  }
  expect([receipts, arrival.frameBeganAt]).toEqual([expected, clock.now() - 1_000])
  arrival.onBytes(1, false)
  expect(arrival.frameBeganAt).toBeNull()
})
