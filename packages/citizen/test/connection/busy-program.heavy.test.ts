import { type Clock, type Listener, type Network, systemClock, WebSocketNetwork } from '@paxon/messenger'
import { encodeReplies, utf8 } from '@paxon/wire'
import { FakeParliament, FakePriest, openPort, serving } from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'
import { type CallOptions, Citizen } from '../../src/index.ts'

/**
 * A program that computes without a pause reads nothing meanwhile. Priest and citizen share the event loop here, which
 * the tests block.
 */

let alpha: FakePriest
let listener: Listener
let at: string

beforeEach(async () => {
  alpha = new FakePriest(new World(), 'alpha', new FakeParliament())
  listener = await openPort(alpha)
  at = `ws://127.0.0.1:${listener.port}`
})
afterEach(() => new Promise<void>((resolve) => listener.close(resolve)))

function compute(ms: number): void {
  const end = performance.now() + ms
  while (performance.now() < end);
}

const DEADLINE_MS = 50

test.each<[string, () => CallOptions]>([
  ['deadline', () => ({ deadlineMs: DEADLINE_MS })],
  ['AbortSignal.timeout', () => ({ signal: AbortSignal.timeout(DEADLINE_MS) })],
])('an answer that has arrived is read before the call is ended by its %s', async (_, options) => {
  const citizen = await Citizen.connect({ at })
  try {
    alpha.script = (request) => {
      // The answer is sent, and the program computes until long after the deadline, also in a timer of its own.
      setTimeout(compute, DEADLINE_MS + 5, 5)
      setImmediate(compute, 2 * DEADLINE_MS)
      return alpha.answer(request)
    }
    for (let round = 0; round < 5; round++) expect(await citizen.get('a', options())).toMatchObject({ by: 'alpha' })
  } finally {
    citizen.close()
  }
})

/** So many of its milliseconds pass in one, so that the timeouts of the library are short. */
const SPEED = 20
const fastClock: Clock = {
  now: () => systemClock.now() * SPEED,
  after: (ms, call) => systemClock.after(ms / SPEED, call),
}

test('a program that works in pieces of two seconds connects once, and gets its answers', async () => {
  let piece = setImmediate(function work() {
    compute(2_000 / SPEED)
    piece = setImmediate(work)
  })
  const citizen = new Citizen({ at, clock: fastClock, deadlineMs: 600_000 })
  try {
    for (let round = 0; round < 5; round++) {
      const [{ version }, got] = await Promise.all([citizen.put('a', `${round}`), citizen.get('a')])
      expect([version, got.by]).toEqual([round + 2, 'alpha'])
    }
    expect(alpha.met).toBe(1)
  } finally {
    clearImmediate(piece)
    citizen.close()
  }
})

test('a mirror gets ready although the clock moves between any two readings', async () => {
  alpha.script = serving
  alpha.parliament.pass()
  const citizen = new Citizen({ at })
  await expect(citizen.mirror({ key: 'a' }).ready.finally(() => citizen.close())).resolves.toBeUndefined()
})

test('a busy watch starves no timer if its events arrive one by one in a single iteration, as records of TLS do', async () => {
  alpha.script = serving
  alpha.parliament.pass()
  const real = new WebSocketNetwork()
  let deliver = (_frame: Uint8Array) => {}
  const network: Network = Object.create(real)
  network.dial = (options, done) =>
    real.dial(options, (connection, failure) => {
      deliver = (frame) => connection?.onFrame(frame)
      done(connection, failure)
    })
  const citizen = new Citizen({ at, network })
  try {
    const events = citizen.watch({ key: 'a' })
    await events.next()
    const id = alpha.requests.find((request) => request.type === 'watch')?.id ?? 0
    let hasFired = false
    setTimeout(() => {
      hasFired = true
    })
    let steps = 0
    for (; !hasFired && steps < 30; steps++) {
      const next = events.next()
      deliver(Buffer.concat(encodeReplies([{ type: 'event', id, decree: 100 + steps, body: utf8('[["a","1",1]]') }])))
      expect((await next).value?.kind).toBe('change')
      compute(10)
    }
    expect(steps).toBeLessThan(10)
  } finally {
    citizen.close()
  }
})
