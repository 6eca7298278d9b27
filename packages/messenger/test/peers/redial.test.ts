import { birthOf } from '@paxon/synod'
import { CLOSE } from '@paxon/wire'
import { helloOf } from '../../../../testing/wire/builders.ts'
import { MESSENGER_LIMITS, MemoryNetwork } from '../../src/index.ts'
import { ALPHA, ask, BETA, GAMMA, RawServer, TestNetwork, urlOf } from './test-network.ts'

/**
 * After so many ms a connection has lasted, so that the peer is dialled again without a pause. It is also longer than
 * any pause.
 */
const LONG = 1_000

/** Alpha and beta, connected for that long. */
function longConnected() {
  const network = new TestNetwork()
  const [alpha, beta] = network.connected(ALPHA, BETA)
  if (alpha === undefined || beta === undefined) throw new Error('two names make two priests')
  network.advance(LONG)
  return { network, alpha, beta }
}

describe('redialing', () => {
  test.each([0, 0.5, 0.999])('pauses double from 20 ms to 500 ms, times 0.5 + chance (%d)', (chance) => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA, { random: () => chance })
    new RawServer(network, BETA, null, 0)
    alpha.setAddresses(BETA)
    network.advance(5_000)
    const pauses = alpha.dials.slice(1, 9).map((time, index) => (time - (alpha.dials[index] ?? 0)) / (0.5 + chance))
    expect(pauses.map((pause) => Math.round(pause))).toEqual([20, 40, 80, 160, 320, 500, 500, 500])
  })

  test('after a connection that lasted the peer is dialled at once, after a short one following a pause', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const door = new RawServer(network, BETA, helloOf(BETA))
    alpha.setAddresses(BETA)
    network.advance(LONG)
    door.newest.terminate()
    network.settle()
    expect(alpha.dials).toEqual([0, LONG])
    door.newest.terminate()
    network.advance(LONG)
    expect(alpha.dials).toEqual([0, LONG, LONG + 20])
    expect(alpha.news).toEqual(['met beta out', 'lost beta', 'met beta out', 'lost beta', 'met beta out'])
  })

  test('when a peer dies, the priest is told at once that it is lost, and then that its process is gone', () => {
    const { network, alpha, beta } = longConnected()
    beta.network.kill()
    network.settle()
    expect(alpha.news).toEqual(['lost beta', 'refused beta'])
    expect(alpha.dials).toEqual([LONG])
  })

  test('onLost is not called again for what is known', () => {
    const { network, alpha, beta } = longConnected()
    beta.network.kill()
    network.advance(10 * LONG)
    expect(alpha.dials.length).toBeGreaterThan(10)
    expect(alpha.news).toEqual(['lost beta', 'refused beta'])
  })

  test('onLost is called when a refused peer becomes unreachable, and when it refuses again', () => {
    const { network, alpha, beta } = longConnected()
    beta.network.kill()
    network.advance(LONG)
    network.hub.cut(ALPHA, BETA)
    network.advance(3 * LONG)
    network.hub.mend(ALPHA, BETA)
    network.advance(3 * LONG)
    expect(alpha.news).toEqual(['lost beta', 'refused beta', 'lost beta', 'refused beta'])
  })

  test('an unknown host, or a full door, does not mean that the process is gone', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    new RawServer(network, BETA, null, 0)
    alpha.setAddresses(BETA, GAMMA)
    network.advance(LONG)
    expect(alpha.news.sort()).toEqual(['lost beta', 'lost gamma'])
  })

  test('a peer that comes back is connected again, and receives messages', () => {
    const { network, alpha, beta } = longConnected()
    beta.network.kill()
    network.advance(LONG)
    alpha.forget()
    const again = network.priest(BETA)
    network.advance(LONG)
    alpha.send(BETA, ask(1))
    network.settle()
    expect(alpha.news).toEqual(['met beta out'])
    expect(again.received).toEqual([ask(1)])
  })

  test('a peer that dials this priest is dialled at once, however long the pause', () => {
    const { network, alpha, beta } = longConnected()
    beta.network.kill()
    network.advance(10 * LONG)
    alpha.forget()
    const again = network.priest(BETA)
    again.setAddresses(ALPHA)
    network.settle()
    expect(alpha.news).toEqual(['met beta in', 'met beta out'])
  })

  test('a peer that dials this priest while a dial to it gets no answer is dialled as soon as that has failed', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const beta = network.priest(BETA)
    network.hub.cut(ALPHA, BETA)
    alpha.setAddresses(BETA)
    network.advance(10 * LONG)
    for (const dials = alpha.dials.length; alpha.dials.length === dials;) network.advance(1)
    const dialledAt = network.clock.now()
    network.advance(1)
    network.hub.mend(ALPHA, BETA)
    beta.setAddresses(ALPHA)
    network.settle()
    expect([alpha.messenger.isConnected(BETA), alpha.news.at(-1)]).toEqual([false, 'met beta in'])
    expect(alpha.messenger.hasGreeted(BETA)).toBe(true)
    network.advance(LONG)
    expect(alpha.dials.at(-1)).toBe(dialledAt + MESSENGER_LIMITS.dialMs)
    expect(alpha.messenger.isConnected(BETA)).toBe(true)
  })

  test('a peer that dialled this priest and then died is reported as gone again', () => {
    const { network, alpha, beta } = longConnected()
    beta.network.kill()
    network.settle()
    alpha.forget()
    const rawPeer = network.rawPeer(ALPHA)
    rawPeer.sendHello(helloOf(BETA))
    network.settle()
    expect(alpha.news).toEqual(['met beta in', 'refused beta'])
  })

  test('a connection to an earlier process of a peer is ended when the later process dials', () => {
    for (const later of [{ start: 2 }, { birth: birthOf('0123456789abcdef') }]) {
      const { network, alpha } = longConnected()
      const rawPeer = network.rawPeer(ALPHA)
      rawPeer.sendHello(helloOf(BETA, later))
      network.settle()
      expect(alpha.news.filter((news) => news !== 'met beta in')).toEqual(['lost beta', 'met beta out'])
    }
    const { network, alpha } = longConnected()
    network.rawPeer(ALPHA).sendHello(helloOf(BETA))
    network.settle()
    expect(alpha.news.filter((news) => news !== 'met beta in')).toEqual([])
  })

  test('a peer that accepts the hello and then closes does not cause a busy loop', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const listener = new MemoryNetwork(network.hub, BETA)
    const beta = network.priest(BETA, { host: 'elsewhere' })
    beta.refusal = { code: CLOSE.WRONG_PARLIAMENT, reason: 'another parliament' }
    const doors = { peer: beta.messenger.door }
    listener.listen({ host: '', port: 4700, doors, onGet: () => null }, () => {})
    alpha.setAddresses(BETA)
    network.advance(5_000)
    expect(alpha.dials.length).toBeLessThan(20)
    expect(alpha.news).toEqual(['lost beta'])
  })

  test('two processes with one name that replace each other do not cause a busy loop', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const twins = ['left', 'right'].map((host) => network.priest(BETA, { host }))
    for (const twin of twins) twin.setAddresses(ALPHA)
    network.advance(10_000)
    expect(alpha.news.length).toBeLessThan(60)
  })
})

test('a connection that swallows messages is replaced, and later messages arrive', () => {
  const { network, alpha, beta } = longConnected()
  network.hub.blackhole(ALPHA, BETA)
  for (let round = 1; round <= 300; round++) {
    alpha.send(BETA, ask(round))
    network.advance(50)
  }
  expect(alpha.dials.length).toBe(1)
  expect(beta.received.at(-1)).toEqual(ask(300))
})

describe('addresses', () => {
  test('new ones are dialled, missing ones closed, and the others left alone', () => {
    const network = new TestNetwork()
    const [alpha, beta, gamma] = [ALPHA, BETA, GAMMA].map((name) => network.priest(name))
    alpha?.setAddresses(ALPHA, BETA)
    network.settle()
    alpha?.setAddresses(ALPHA, BETA, GAMMA)
    network.settle()
    expect(alpha?.news).toEqual(['met beta out', 'met gamma out'])
    expect(alpha?.dials.length).toBe(2)
    alpha?.setAddresses(ALPHA, GAMMA)
    network.advance(LONG)
    expect(alpha?.messenger.connectedNames()).toEqual([GAMMA])
    expect(alpha?.dials.length).toBe(2)
    expect(alpha?.news).toEqual(['met beta out', 'met gamma out'])
    expect([beta?.news, gamma?.news]).toEqual([['met alpha in'], ['met alpha in']])
  })

  test('a changed one is dialled at once, and the dial to the old one is cancelled', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    network.hub.addHost('void')
    network.hub.cut('void', ALPHA)
    network.priest(BETA, { host: 'new-place' })
    alpha.messenger.setAddresses(new Map([[BETA, urlOf('void')]]))
    network.settle()
    alpha.messenger.setAddresses(new Map([[BETA, urlOf('new-place')]]))
    network.settle()
    network.hub.mend('void', ALPHA)
    network.advance(3 * LONG)
    expect(alpha.news).toEqual(['met beta out'])
  })
})

describe('presence', () => {
  test('an absent priest closes all connections, accepts none and dials nobody', () => {
    const { network, alpha, beta } = longConnected()
    const greeting = network.rawPeer(ALPHA)
    alpha.messenger.setPresent(false)
    alpha.setAddresses(BETA, GAMMA)
    network.advance(3 * LONG)
    expect(greeting.closed?.code).toBe(CLOSE.ABSENT)
    expect(network.rawPeer(ALPHA).closed?.code).toBe(CLOSE.ABSENT)
    expect(beta.news).toEqual(['lost alpha'])
    expect(beta.messenger.isConnected(ALPHA)).toBe(false)
    expect(alpha.messenger.connectedNames()).toEqual([])
    expect(alpha.dials).toEqual([])
    expect(alpha.news).toEqual([])
  })

  test('a priest that is present again dials at once, and so do its peers', () => {
    const { network, alpha, beta } = longConnected()
    alpha.messenger.setPresent(false)
    network.advance(3 * LONG)
    alpha.forget()
    beta.forget()
    alpha.messenger.setPresent(true)
    alpha.messenger.setPresent(true)
    network.settle()
    expect(alpha.news.sort()).toEqual(['met beta in', 'met beta out'])
    expect(beta.news.sort()).toEqual(['met alpha in', 'met alpha out'])
  })

  test('reconnectAll reconnects to all peers, and reports none as lost', () => {
    const { network, alpha, beta } = longConnected()
    alpha.hello = helloOf(ALPHA, { incarnation: 2 })
    alpha.messenger.reconnectAll()
    network.settle()
    alpha.send(BETA, ask(1))
    network.settle()
    expect(alpha.news).toEqual(['met beta out'])
    expect(beta.news).toEqual(['met alpha in'])
    expect(beta.frames[0]?.from.incarnation).toBe(2)
  })

  test('after close everything flushed before is still sent, and nothing else happens', () => {
    const { network, alpha, beta } = longConnected()
    const greeting = network.rawPeer(ALPHA)
    alpha.send(BETA, ask(1))
    alpha.messenger.close()
    alpha.messenger.close()
    alpha.messenger.setPresent(false)
    alpha.messenger.setPresent(true)
    alpha.messenger.reconnectAll()
    alpha.setAddresses(GAMMA)
    network.settle()
    expect(beta.received).toEqual([ask(1)])
    expect(beta.news[0]).toBe('lost alpha')
    expect(greeting.closed?.code).toBe(CLOSE.GOING)
    expect(alpha.news).toEqual([])
    beta.messenger.close()
    network.settle()
    expect(network.clock.pending).toBe(0)
  })

  test('a messenger closes at the end of its `using` block', () => {
    const { network, alpha, beta } = longConnected()
    {
      using _ = alpha.messenger
    }
    network.settle()
    expect(beta.news[0]).toBe('lost alpha')
  })
})
