import * as fc from 'fast-check'
import { Recorder } from '../../../../testing/messenger/port.ts'
import { type Connection, ManualClock, MemoryHub, type MemoryHubOptions, MemoryNetwork } from '../../src/index.ts'

const MAX = { maxFrameBytes: 1_000, maxConnections: 10 }

/** Two hosts that have met, and a clock that only the test moves. */
class Pair {
  readonly clock = new ManualClock()
  readonly hub: MemoryHub
  readonly alpha: MemoryNetwork
  readonly beta: MemoryNetwork
  readonly arrivals: Recorder[] = []
  /** What came of alpha's dials. */
  readonly outcomes: (Recorder | string)[] = []

  constructor(options: Partial<MemoryHubOptions> = {}) {
    this.hub = new MemoryHub({ later: (ms, call) => this.clock.after(ms, call), ...options })
    this.alpha = new MemoryNetwork(this.hub, 'alpha')
    this.beta = new MemoryNetwork(this.hub, 'beta')
    const onConnection = (connection: Connection) => this.arrivals.push(new Recorder(connection))
    const doors = { peer: { ...MAX, onConnection } }
    this.beta.listen({ host: '0.0.0.0', port: 4701, doors, onGet: () => null }, () => {})
  }

  dial(timeoutMs = 500): () => void {
    const options = { url: 'ws://beta:4701', door: 'peer', timeoutMs, maxFrameBytes: 1_000 } as const
    return this.alpha.dial(options, (connection, failure) => {
      this.outcomes.push(connection === null ? (failure?.kind ?? 'nothing') : new Recorder(connection))
    })
  }

  meet(): { near: Recorder; far: Recorder } {
    this.dial()
    this.clock.advance(100)
    const [near] = this.outcomes
    const [far] = this.arrivals
    if (far === undefined || !(near instanceof Recorder)) throw new Error('they did not meet')
    return { near, far }
  }
}

const BROKEN = { code: 1006, reason: '' }

test('all callbacks come from later', () => {
  const pair = new Pair()
  const { near, far } = pair.meet()
  near.send('x')
  far.connection.close(4001, '')
  pair.hub.mend('alpha', 'beta')
  pair.hub.reset('alpha', 'beta')
  pair.dial()
  expect([near.frames, near.closes, far.frames, far.closes, pair.outcomes.length]).toEqual([[], [], [], [], 1])
})

test("frames are copied, so that neither side sees the other's memory", () => {
  const pair = new Pair()
  const { near, far } = pair.meet()
  const bytes = Buffer.from('before')
  near.connection.send([bytes])
  bytes.write('after!')
  pair.clock.advance(0)
  expect(far.texts).toEqual(['before'])
})

test('a frame takes as long as delayMs says, and none overtakes another', () => {
  const pair = new Pair({ delayMs: (_from, _to, bytes) => bytes })
  const { near, far } = pair.meet()
  near.send('0123456789')
  near.send('01234')
  pair.clock.advance(9)
  expect(far.frames).toEqual([])
  pair.clock.advance(1)
  expect(far.texts).toEqual(['0123456789', '01234'])
})

test('whatever the delays, frames arrive in the order sent, after the connection and before its close', async () => {
  await fc.assert(
    fc.property(fc.iterator(fc.nat(50)), fc.nat(20), (delays, count) => {
      const pair = new Pair({ delayMs: () => delays.next().value ?? 0 })
      pair.dial()
      pair.clock.advance(50)
      const [far] = pair.arrivals
      for (let n = 0; n < count; n++) far?.send(`${n}`)
      far?.connection.close(4001, '')
      pair.clock.advance(200)
      const [near] = pair.outcomes
      if (!(near instanceof Recorder)) throw new Error(`no connection: ${near}`)
      expect(near.texts).toEqual(Array.from({ length: count }, (_, n) => `${n}`))
      expect(near.closes).toEqual([{ code: 4001, reason: '' }])
    }),
  )
})

test('a dial and a close take one round trip each, and leave no timer', () => {
  const pair = new Pair({ delayMs: () => 10 })
  pair.dial()
  pair.clock.advance(19)
  expect([pair.arrivals.length, pair.outcomes.length]).toEqual([1, 0])
  pair.clock.advance(1)
  expect([pair.outcomes.length, pair.clock.pending]).toEqual([1, 0])
  const [near] = pair.outcomes
  if (near instanceof Recorder) near.connection.close(4001, 'because')
  const reason = { code: 4001, reason: 'because' }
  pair.clock.advance(10)
  expect(pair.arrivals[0]?.closes).toEqual([reason])
  pair.clock.advance(10)
  expect([near, pair.clock.pending]).toEqual([expect.objectContaining({ closes: [reason] }), 0])
})

describe('a way that is cut', () => {
  test('holds back everything until it is mended, while the other direction works', () => {
    const pair = new Pair()
    const { near, far } = pair.meet()
    near.send('under way')
    pair.hub.cut('alpha', 'beta')
    near.send('sent meanwhile')
    far.send('back')
    pair.clock.advance(60_000)
    expect([far.texts, near.texts]).toEqual([[], ['back']])
    expect(near.connection.bufferedBytes).toBe('under waysent meanwhile'.length)
    pair.hub.mend('alpha', 'beta')
    expect(far.texts).toEqual([])
    pair.clock.advance(0)
    expect(far.texts).toEqual(['under way', 'sent meanwhile'])
    expect(near.connection.bufferedBytes).toBe(0)
  })

  test('makes send return false above the high-water mark, and onDrain follows when it is mended', () => {
    const pair = new Pair({ highWaterBytes: 100 })
    const { near } = pair.meet()
    pair.hub.cut('alpha', 'beta')
    expect([near.send('x'.repeat(100)), near.send('x'), near.send('x')]).toEqual([true, false, false])
    pair.hub.mend('alpha', 'beta')
    pair.clock.advance(0)
    expect([near.drains, near.send('x')]).toEqual([1, true])
  })

  test.each([
    ['there', 'alpha', 'beta'],
    ['back', 'beta', 'alpha'],
  ])('leaves a dial unanswered if it is the way %s', (_way, from, to) => {
    const pair = new Pair()
    pair.hub.cut(from, to)
    pair.dial(500)
    pair.clock.advance(499)
    expect(pair.outcomes).toEqual([])
    pair.clock.advance(1)
    expect(pair.outcomes).toEqual(['unreachable'])
    pair.hub.mend(from, to)
    pair.clock.advance(0)
    for (const recorder of pair.arrivals) expect(recorder.closes).toEqual([BROKEN])
  })

  test('holds back a close frame, and the side that closes waits for one second', () => {
    const pair = new Pair()
    const { near, far } = pair.meet()
    pair.hub.cut('alpha', 'beta')
    near.connection.close(4001, 'because')
    pair.clock.advance(999)
    expect(near.closes).toEqual([])
    pair.clock.advance(1)
    expect([near.closes, far.closes]).toEqual([[{ code: 4001, reason: 'because' }], []])
    pair.hub.mend('alpha', 'beta')
    pair.clock.advance(0)
    expect(far.closes).toEqual([{ code: 4001, reason: 'because' }])
  })
})

describe('a reset', () => {
  test('loses what is under way, and both ends are told that the connection broke', () => {
    const pair = new Pair()
    const { near, far } = pair.meet()
    near.send('lost')
    far.send('lost')
    pair.hub.reset('beta', 'alpha')
    pair.clock.advance(1_000)
    expect([near.texts, far.texts]).toEqual([[], []])
    expect([near.closes, far.closes]).toEqual([[BROKEN], [BROKEN]])
  })

  test('makes a dial that is under way fail at once', () => {
    const pair = new Pair({ delayMs: () => 10 })
    pair.dial()
    pair.clock.advance(15)
    pair.hub.reset('alpha', 'beta')
    pair.clock.advance(0)
    expect(pair.outcomes).toEqual(['unreachable'])
  })

  test('does not affect other hosts', () => {
    const pair = new Pair()
    const { near } = pair.meet()
    pair.hub.reset('alpha', 'gamma')
    pair.clock.advance(10)
    expect(near.closes).toEqual([])
  })
})

test('a black hole swallows everything until it breaks, while new connections work', () => {
  const pair = new Pair()
  const { near, far } = pair.meet()
  near.send('under way')
  const end = pair.hub.blackhole('alpha', 'beta')
  near.send('sent meanwhile')
  far.send('back')
  near.connection.ping()
  pair.dial()
  pair.clock.advance(60_000)
  expect([far.texts, near.texts, near.pongs, near.connection.bufferedBytes]).toEqual([[], [], 0, 0])
  expect([near.closes, pair.outcomes.length]).toEqual([[], 2])
  end()
  pair.clock.advance(0)
  expect([near.closes, far.closes, pair.arrivals[1]?.closes]).toEqual([[BROKEN], [BROKEN], []])
})

describe('a process that is killed', () => {
  test('has its connections closed, refuses dials, and gets no more callbacks', () => {
    const pair = new Pair({ delayMs: () => 10 })
    const { near, far } = pair.meet()
    near.send('too late')
    pair.beta.kill()
    pair.dial()
    pair.clock.advance(1_000)
    expect([near.closes, far.closes, far.frames]).toEqual([[BROKEN], [], []])
    expect(pair.outcomes.slice(1)).toEqual(['refused'])
  })

  test('has its dials cancelled, and the connections that it dialled closed', () => {
    const pair = new Pair({ delayMs: () => 10 })
    const { near, far } = pair.meet()
    pair.dial()
    pair.clock.advance(15)
    pair.alpha.kill()
    pair.clock.advance(2_000)
    expect([near.closes, pair.outcomes.length]).toEqual([[], 1])
    expect([far.closes, pair.arrivals[1]?.closes]).toEqual([[BROKEN], [BROKEN]])
    expect(pair.clock.pending).toBe(0)
  })

  test('gets no callback even for what it has just begun', () => {
    const pair = new Pair()
    const { far } = pair.meet()
    let calls = 0
    far.connection.terminate()
    pair.beta.listen({ host: '', port: 0, doors: {}, onGet: () => null }, () => calls++)
    pair.beta.kill()
    pair.clock.advance(2_000)
    expect([far.closes, calls]).toEqual([[], 0])
  })

  test('frees its port for the next process', () => {
    const pair = new Pair()
    pair.clock.advance(0)
    pair.beta.kill()
    const again = new MemoryNetwork(pair.hub, 'beta')
    let listens = false
    again.listen({ host: '', port: 4701, doors: {}, onGet: () => null }, (listener) => {
      listens = listener !== null
    })
    pair.clock.advance(0)
    expect(listens).toBe(true)
  })
})

test('an unknown host is unreachable at once', () => {
  const pair = new Pair()
  const outcomes: unknown[] = []
  const options = { url: 'ws://nobody:1', door: 'peer', timeoutMs: 500, maxFrameBytes: 1 } as const
  pair.alpha.dial(options, (_connection, failure) => outcomes.push(failure?.kind))
  pair.clock.advance(0)
  expect(outcomes).toEqual(['unreachable'])
})
