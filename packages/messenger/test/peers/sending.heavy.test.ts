import type { Message } from '@paxon/synod'
import { CLOSE, encodePeerFrame, MESSAGES_MAX } from '@paxon/wire'
import { helloOf } from '../../../../testing/wire/builders.ts'
import { MESSENGER_LIMITS, type MessengerLimits, NETWORK_CLOSE } from '../../src/index.ts'
import { ALPHA, ask, BETA, GAMMA, page, RawServer, TestNetwork } from './test-network.ts'

const KIB = 1024
const MIB = 1024 * KIB

describe('sending', () => {
  test('all messages of an iteration for a peer are one frame, which comes from the identity in the hello', () => {
    const network = new TestNetwork()
    const [alpha, beta] = network.connected(ALPHA, BETA)
    alpha?.messenger.send(BETA, ask(1))
    alpha?.messenger.send(BETA, page(7, 100))
    alpha?.messenger.forward(BETA, new Uint8Array([1, 2, 3]))
    alpha?.messenger.send(BETA, ask(2))
    network.settle()
    expect(beta?.frames).toEqual([])
    alpha?.messenger.flush()
    alpha?.messenger.flush()
    network.settle()
    expect(beta?.frames).toEqual([
      {
        from: { name: ALPHA, incarnation: 1, birth: helloOf(ALPHA).birth },
        frame: { messages: [ask(1), page(7, 100), ask(2)], forwarded: [new Uint8Array([1, 2, 3])] },
      },
    ])
  })

  test('frames arrive in the order in which they were flushed, each way', () => {
    const network = new TestNetwork()
    const [alpha, beta] = network.connected(ALPHA, BETA)
    for (let round = 1; round <= 100; round++) {
      alpha?.send(BETA, ask(round))
      beta?.send(ALPHA, ask(1000 + round))
    }
    network.settle()
    expect(beta?.received).toEqual(Array.from({ length: 100 }, (_, i) => ask(i + 1)))
    expect(alpha?.received).toEqual(Array.from({ length: 100 }, (_, i) => ask(i + 1001)))
  })

  test('what several peers are sent alike is encoded once', () => {
    const network = new TestNetwork()
    const delta = BETA.replace('beta', 'delta') as typeof BETA
    const [alpha] = network.connected(ALPHA, BETA, GAMMA, delta)
    const same = page(1, 1000)
    for (const name of [BETA, GAMMA, delta]) alpha?.messenger.send(name, same)
    alpha?.messenger.send(delta, ask(1))
    alpha?.messenger.flush()
    const [first, second, third] = alpha?.sent.map(({ parts }) => parts) ?? []
    expect(first).toBe(second)
    expect(third).not.toBe(first)

    alpha?.send(BETA, same)
    const again = alpha?.sent.at(-1)?.parts
    expect(again).not.toBe(first)
    expect(again).toEqual(first)
  })

  test('different messages of the same kind are not confused', () => {
    const network = new TestNetwork()
    const [alpha, beta, gamma] = network.connected(ALPHA, BETA, GAMMA)
    alpha?.messenger.send(BETA, ask(1))
    alpha?.messenger.send(GAMMA, ask(2))
    alpha?.messenger.flush()
    const same = ask(3)
    for (const name of [BETA, GAMMA]) alpha?.messenger.send(name, same)
    alpha?.messenger.forward(BETA, new Uint8Array([1]))
    alpha?.messenger.forward(GAMMA, new Uint8Array([2]))
    alpha?.messenger.flush()
    network.settle()
    expect(beta?.received).toEqual([ask(1), ask(3)])
    expect(gamma?.received).toEqual([ask(2), ask(3)])
    expect(beta?.frames[1]?.frame.forwarded).toEqual([new Uint8Array([1])])
    expect(gamma?.frames[1]?.frame.forwarded).toEqual([new Uint8Array([2])])
  })

  test('messages to a peer that is not connected, or was lost before the flush, are dropped and counted', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    alpha.send(BETA, ask(1))
    alpha.setAddresses(BETA)
    alpha.send(BETA, ask(2))
    alpha.messenger.forward(BETA, new Uint8Array([1]))
    network.settle()
    expect(alpha.dropped.unconnected).toBe(3)

    const beta = network.priest(BETA)
    network.advance(1_000)
    alpha.messenger.send(BETA, ask(4))
    beta.network.kill()
    network.settle()
    alpha.messenger.flush()
    beta.listen()
    network.advance(1_000)
    alpha.send(BETA, ask(5))
    network.settle()
    expect(alpha.dropped.unconnected).toBe(4)
    expect(beta.received).toEqual([ask(5)])
  })

  test('messages are received without a connection in the other direction', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const beta = network.priest(BETA)
    alpha.setAddresses(BETA)
    network.settle()
    alpha.send(BETA, ask(1))
    beta.send(ALPHA, ask(2))
    network.settle()
    expect(beta.received).toEqual([ask(1)])
    expect(alpha.received).toEqual([])
    expect(beta.messenger.isConnected(ALPHA)).toBe(false)
  })

  test('more messages than a frame may have are sent in several frames', () => {
    const network = new TestNetwork()
    const [alpha, beta] = network.connected(ALPHA, BETA)
    const many: Message[] = Array.from({ length: MESSAGES_MAX + 5 }, (_, i) => ask(i + 1))
    alpha?.send(BETA, ...many)
    network.settle()
    expect(beta?.frames.length).toBeGreaterThan(1)
    expect(beta?.received).toEqual(many)
    expect(beta?.faults).toEqual([])
  })

  test('a message that is too large for any frame is dropped and reported, and the connection stays', () => {
    const network = new TestNetwork()
    const [alpha, beta] = network.connected(ALPHA, BETA)
    alpha?.messenger.forward(BETA, new Uint8Array(9 * MIB))
    alpha?.send(BETA, page(1, 9 * MIB), ask(1))
    network.settle()
    expect(beta?.frames.map(({ frame }) => frame)).toEqual([{ messages: [ask(1)], forwarded: [] }])
    expect(alpha?.dropped).toEqual({ unconnected: 0, overloaded: 0, tooLarge: 2 })
    expect(alpha?.faults.map(({ peer, code, by }) => ({ peer, code, by }))).toEqual([
      { peer: BETA, code: NETWORK_CLOSE.TOO_LARGE, by: 'us' },
      { peer: BETA, code: NETWORK_CLOSE.TOO_LARGE, by: 'us' },
    ])
  })

  test('an invalid frame ends that connection with a reason, and no other connection', () => {
    const network = new TestNetwork()
    const [alpha, beta] = network.connected(ALPHA, BETA)
    const bad = network.rawPeer(ALPHA)
    bad.sendHello(helloOf(GAMMA))
    network.settle()
    bad.connection.send([new Uint8Array([9, 9, 9, 9, 9])])
    bad.connection.send(encodePeerFrame({ messages: [ask(1)], forwarded: [] }))
    network.settle()
    expect(bad.closed?.code).toBe(CLOSE.BAD_FRAME)
    expect(alpha?.faults).toEqual([{ peer: GAMMA, remote: 'stranger', by: 'us', ...bad.closed }])
    expect(alpha?.frames).toEqual([])
    beta?.send(ALPHA, ask(2))
    network.settle()
    expect(alpha?.received).toEqual([ask(2)])
    expect(alpha?.messenger.isConnected(BETA)).toBe(true)
  })

  test('a peer that sent an invalid frame may connect again', () => {
    const network = new TestNetwork()
    const [alpha] = network.connected(ALPHA, BETA)
    const bad = network.rawPeer(ALPHA)
    bad.sendHello(helloOf(GAMMA))
    bad.connection.send([new Uint8Array(3)])
    network.settle()
    const better = network.rawPeer(ALPHA)
    better.sendHello(helloOf(GAMMA))
    better.connection.send(encodePeerFrame({ messages: [ask(1)], forwarded: [] }))
    network.settle()
    expect(alpha?.received).toEqual([ask(1)])
    expect(alpha?.judged.map(({ heard }) => heard)).toEqual([null, null])
  })

  test('a peer that was dialled may send nothing but its hello', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const door = new RawServer(network, BETA, helloOf(BETA))
    alpha.setAddresses(BETA)
    network.settle()
    door.newest.send(encodePeerFrame({ messages: [ask(1)], forwarded: [] }))
    network.settle()
    expect(door.closed).toMatchObject([{ code: CLOSE.BAD_FRAME }])
    expect(alpha.news).toEqual(['met beta out', 'lost beta'])
    expect(alpha.frames).toEqual([])
  })
})

/** Alpha is connected to beta. A test can cut the way between them. */
function connected(limits: Partial<MessengerLimits> = {}) {
  const network = new TestNetwork()
  const alpha = network.priest(ALPHA, { limits })
  const beta = network.priest(BETA)
  alpha.setAddresses(BETA)
  network.settle()
  alpha.forget()
  return { network, alpha, beta, buffered: () => alpha.messenger.bufferedBytes(BETA) }
}

describe('backpressure', () => {
  test('no more decrees than the limit are buffered for a peer that takes nothing; the rest is dropped and counted', () => {
    const { network, alpha, buffered } = connected()
    network.hub.cut(ALPHA, BETA)
    for (let number = 1; number <= 100; number++) {
      alpha.messenger.forward(BETA, new Uint8Array(100 * KIB))
      alpha.send(BETA, page(number, 400 * KIB))
    }
    expect(buffered()).toBeLessThanOrEqual(8 * MIB)
    expect(buffered()).toBeGreaterThan(7 * MIB)
    expect(alpha.dropped.overloaded).toBeGreaterThan(150)
    expect(alpha.messenger.isConnected(BETA)).toBe(true)
  })

  test('decrees are on their way until they are delivered, or lost with their connection', () => {
    const { network, alpha } = connected()
    const isOnItsWay = () => alpha.messenger.transitOf(BETA).oldestSentAt !== null
    alpha.send(BETA, page(1, 8 * KIB))
    expect(isOnItsWay()).toBe(true)
    network.settle()
    expect(isOnItsWay()).toBe(false)
    network.advance(100)
    network.hub.blackhole(ALPHA, BETA)
    alpha.send(BETA, page(2, 8 * KIB))
    network.advance(2_000)
    expect(isOnItsWay()).toBe(true)
    network.advance(1_100)
    expect(isOnItsWay()).toBe(false)
  })

  test('the limit also holds within one flush', () => {
    const { network, alpha, buffered } = connected()
    network.hub.cut(ALPHA, BETA)
    alpha.send(BETA, ...Array.from({ length: 20 }, (_, i) => page(i + 1, MIB)))
    expect(buffered()).toBeLessThanOrEqual(8 * MIB)
    expect(alpha.dropped.overloaded).toBe(13)
  })

  test('a flush of which everything is dropped sends no frame', () => {
    const { network, alpha } = connected()
    network.hub.cut(ALPHA, BETA)
    for (let number = 1; number <= 10; number++) alpha.send(BETA, page(number, MIB))
    expect(alpha.sent.length).toBe(7)
  })

  test('a slow peer still gets small messages, and decrees again once it has taken some', () => {
    const { network, alpha, beta, buffered } = connected()
    network.hub.cut(ALPHA, BETA)
    for (let number = 1; number <= 8; number++) alpha.send(BETA, page(number, MIB))
    const before = buffered()
    alpha.send(BETA, page(9, MIB), ask(1), page(10, MIB))
    expect(buffered()).toBeGreaterThan(before)
    network.hub.mend(ALPHA, BETA)
    network.settle()
    alpha.send(BETA, page(11, MIB))
    network.settle()
    expect(beta.received.map((message) => (message.type === 'Page' ? message.from : message.type))).toEqual([
      ...[1, 2, 3, 4, 5, 6, 7, 'Ask', 11],
    ])
  })

  test('beyond the second limit the connection is terminated and the peer dialled again', () => {
    const { network, alpha, beta, buffered } = connected()
    network.hub.cut(ALPHA, BETA)
    for (let number = 1; number <= 100; number++) alpha.send(BETA, page(number, MIB / 4))
    let most = 0
    for (let round = 1; round < 1_000 && alpha.messenger.isConnected(BETA); round++) {
      alpha.send(BETA, ...Array.from({ length: 100 }, () => ask(round)))
      most = Math.max(most, buffered())
    }
    expect(most).toBeGreaterThan(8 * MIB)
    expect(most).toBeLessThanOrEqual(9 * MIB)
    expect(alpha.faults).toMatchObject([{ peer: BETA, by: 'us', code: CLOSE.OVERLOADED }])
    expect(alpha.news).toEqual([])
    network.settle()
    expect(alpha.news).toEqual(['lost beta'])
    network.hub.mend(ALPHA, BETA)
    network.advance(2_000)
    alpha.send(BETA, ask(1))
    network.settle()
    expect(alpha.news).toEqual(['lost beta', 'met beta out'])
    expect(beta.received.at(-1)).toEqual(ask(1))
  })

  test('the connection of a peer that takes nothing for 3 s is terminated', () => {
    const { network, alpha } = connected()
    network.hub.cut(ALPHA, BETA)
    for (let beat = 1; beat < 60; beat++) {
      alpha.send(BETA, ask(beat))
      network.advance(50)
    }
    expect(alpha.messenger.isConnected(BETA)).toBe(true)
    network.advance(100)
    expect(alpha.messenger.isConnected(BETA)).toBe(false)
    expect(alpha.faults).toMatchObject([{ peer: BETA, by: 'us', code: 1006 }])
    expect(alpha.news[0]).toBe('lost beta')
  })

  test('a peer that takes a little now and then keeps its connection, although something is always buffered', () => {
    const { network, alpha } = connected()
    for (let round = 1; round < 20; round++) {
      network.hub.cut(ALPHA, BETA)
      alpha.send(BETA, page(round, 10 * KIB))
      network.advance(2_000)
      network.hub.mend(ALPHA, BETA)
      network.settle()
    }
    expect(alpha.news).toEqual([])
    expect(alpha.faults).toEqual([])
  })

  test('a peer with nothing buffered may stay silent for ever, and no timer runs for it', () => {
    const { network, alpha } = connected()
    alpha.send(BETA, ask(1))
    network.advance(60_000)
    expect(alpha.messenger.isConnected(BETA)).toBe(true)
    expect(network.clock.pending).toBe(0)
  })

  test('a slow peer does not slow down the others', () => {
    const network = new TestNetwork()
    const [alpha, , gamma] = network.connected(ALPHA, BETA, GAMMA)
    network.hub.cut(ALPHA, BETA)
    for (let number = 1; number <= 20; number++) {
      const same = page(number, MIB)
      alpha?.messenger.send(BETA, same)
      alpha?.messenger.send(GAMMA, same)
      alpha?.messenger.flush()
      network.settle()
    }
    expect(gamma?.received.length).toBe(20)
    expect(alpha?.dropped.overloaded).toBe(13)
  })

  test('limits that contradict each other are refused', () => {
    const make = (limits: Partial<MessengerLimits>) => () => new TestNetwork().priest(ALPHA, { limits })
    expect(make({ bufferedBytesMax: MIB })).toThrow(RangeError)
    expect(make({ decreesBufferedBytesMax: 17 * MIB, bufferedBytesMax: 20 * MIB })).toThrow(RangeError)
    expect(make({ pauseMaxMs: 1 })).toThrow(RangeError)
    expect(make(MESSENGER_LIMITS)).not.toThrow()
  })
})
