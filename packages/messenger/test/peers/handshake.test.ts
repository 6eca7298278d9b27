import { birthOf, nameOf } from '@paxon/synod'
import { CLOSE, encodePeerFrame } from '@paxon/wire'
import { helloOf } from '../../../../testing/wire/builders.ts'
import { ALPHA, ask, BETA, GAMMA, page, RawServer, TestNetwork, urlOf } from './test-network.ts'

const OTHER_BIRTH = birthOf('0123456789abcdef')

describe('handshake', () => {
  test('both sides send their hello, the dialler first, and each connects to the other', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const beta = network.priest(BETA)
    alpha.setAddresses(ALPHA, BETA)
    network.settle()
    expect(alpha.news).toEqual(['met beta out'])
    expect(beta.news).toEqual(['met alpha in'])
    beta.setAddresses(ALPHA, BETA)
    network.settle()
    expect(alpha.news).toEqual(['met beta out', 'met beta in'])
    expect(beta.news).toEqual(['met alpha in', 'met alpha out'])
    expect(alpha.messenger.connectedNames()).toEqual([BETA])
  })

  test('the hello is built for each handshake', () => {
    const network = new TestNetwork()
    const door = new RawServer(network, BETA, helloOf(BETA))
    const alpha = network.priest(ALPHA)
    alpha.setAddresses(BETA)
    network.settle()
    alpha.hello = helloOf(ALPHA, { batch: 7 })
    door.newest.terminate()
    network.advance(100)
    expect(door.hellos.map((hello) => hello.batch)).toEqual([0, 7])
  })

  test('a peer whose hello is refused gets no hello in return', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    alpha.refusal = { code: CLOSE.WRONG_PARLIAMENT, reason: 'another parliament' }
    const peer = network.rawPeer(ALPHA)
    peer.sendHello(helloOf(BETA))
    network.settle()
    expect(peer.received).toEqual([])
    expect(peer.closed).toEqual(alpha.refusal)
    expect(alpha.news).toEqual([])
    expect(alpha.faults).toEqual([{ peer: BETA, remote: 'stranger', by: 'us', ...alpha.refusal }])
  })

  test('a dialled peer whose hello is refused is not connected, and both sides know why', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const beta = network.priest(BETA)
    alpha.refusal = { code: CLOSE.WRONG_PARLIAMENT, reason: 'another law' }
    alpha.setAddresses(BETA)
    network.settle()
    expect(alpha.news).toEqual(['lost beta'])
    expect(alpha.messenger.isConnected(BETA)).toBe(false)
    expect(alpha.faults).toMatchObject([{ peer: BETA, by: 'us', reason: 'another law' }])
    expect(beta.faults).toMatchObject([
      { peer: ALPHA, by: 'them', code: CLOSE.WRONG_PARLIAMENT, reason: 'another law' },
    ])
  })

  test('once a version is required, peers that know only lower ones are disconnected, whoever dialled', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const [beta, gamma] = [BETA, GAMMA].map((name) => network.priest(name))
    if (beta === undefined || gamma === undefined) throw new Error('unreachable')
    beta.hello = helloOf(BETA, { versions: [1, 1] })
    gamma.hello = helloOf(GAMMA, { versions: [1, 2] })
    for (const priest of [alpha, beta, gamma]) priest.setAddresses(ALPHA, BETA, GAMMA)
    network.settle()
    expect(alpha.messenger.connectedNames()).toEqual([BETA, GAMMA])
    alpha.hello = helloOf(ALPHA, { versions: [2, 2] })
    alpha.messenger.endOlderThan(2)
    network.settle()
    expect(alpha.messenger.connectedNames()).toEqual([GAMMA])
    expect(alpha.messenger.hasGreeted(BETA)).toBe(false)
    expect(beta.messenger.isConnected(ALPHA)).toBe(false)
  })

  test('without a common version the connection is closed, whichever side notices', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const peer = network.rawPeer(ALPHA)
    peer.sendHello(helloOf(BETA, { versions: [2, 3] }))
    network.settle()
    expect(peer.closed).toEqual({ code: CLOSE.VERSION, reason: expect.stringContaining('start alpha with') })

    const door = new RawServer(network, BETA, helloOf(BETA, { versions: [2, 3] }))
    alpha.setAddresses(BETA)
    network.settle()
    expect(door.closed).toMatchObject([{ code: CLOSE.VERSION }])
    expect(alpha.news).toEqual(['lost beta'])
    expect(alpha.judged).toEqual([])
  })

  test('with swapped addresses, a priest that answers at the address of another is refused', () => {
    const network = new TestNetwork()
    const [alpha, beta, gamma] = [ALPHA, BETA, GAMMA].map((name) => network.priest(name))
    alpha?.messenger.setAddresses(
      new Map([
        [BETA, urlOf(GAMMA)],
        [GAMMA, urlOf(BETA)],
      ]),
    )
    network.settle()
    expect(alpha?.messenger.connectedNames()).toEqual([])
    expect(alpha?.faults.map(({ code, reason }) => ({ code, reason }))).toEqual([
      { code: CLOSE.WRONG_PARLIAMENT, reason: expect.stringMatching(/gamma .* beta/) },
      { code: CLOSE.WRONG_PARLIAMENT, reason: expect.stringMatching(/beta .* gamma/) },
    ])
    expect(alpha?.messenger.whyUnconnected(BETA)?.kind).toBe('unreachable')
    expect([beta?.news, gamma?.news]).toEqual([[], []])
  })

  test('dials to a name that once had the address of a peer do not disturb the connection to that peer', () => {
    const network = new TestNetwork()
    const [alpha, beta] = [network.priest(ALPHA), network.priest(BETA)]
    alpha.setAddresses(BETA)
    network.settle()
    const before = [...beta.news]
    alpha.messenger.setAddresses(new Map([BETA, GAMMA].map((name) => [name, urlOf(BETA)])))
    network.settle()
    expect(alpha.news).not.toContain('lost beta')
    expect(beta.news).toEqual(before)
  })

  test('a peer with the name of this priest is refused', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const peer = network.rawPeer(ALPHA)
    peer.sendHello(helloOf(ALPHA, { birth: OTHER_BIRTH }))
    network.settle()
    expect(peer.closed?.code).toBe(CLOSE.WRONG_PARLIAMENT)
    expect(alpha.judged).toEqual([])
  })

  test('a second process with the name of a connected peer replaces it only if the priest accepts its hello', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const first = network.rawPeer(ALPHA, 'first')
    first.sendHello(helloOf(BETA))
    network.settle()
    alpha.refusal = { code: CLOSE.WRONG_PARLIAMENT, reason: 'two are called beta' }
    const second = network.rawPeer(ALPHA, 'second')
    second.sendHello(helloOf(BETA, { birth: OTHER_BIRTH }))
    network.settle()
    expect(alpha.judged.map(({ hello, heard }) => [hello.birth, heard?.birth])).toEqual([
      [helloOf(BETA).birth, undefined],
      [OTHER_BIRTH, helloOf(BETA).birth],
    ])
    expect(first.closed).toBeNull()
    expect(second.closed).toEqual(alpha.refusal)

    alpha.refusal = null
    const third = network.rawPeer(ALPHA, 'third')
    third.sendHello(helloOf(BETA, { birth: OTHER_BIRTH }))
    network.settle()
    expect(first.closed?.code).toBe(CLOSE.REPLACED)
    third.connection.send(encodePeerFrame({ messages: [ask(1)], forwarded: [] }))
    network.settle()
    expect(alpha.frames.map(({ from }) => from)).toEqual([{ name: BETA, incarnation: 1, birth: OTHER_BIRTH }])
  })

  describe('a connection for whose sake a second process is refused', () => {
    function withRival() {
      const network = new TestNetwork()
      const alpha = network.priest(ALPHA, {
        refusalOf: (hello, heard) =>
          heard !== null && heard.birth !== hello.birth ? { code: CLOSE.WRONG_PARLIAMENT, reason: 'taken' } : null,
      })
      const first = network.rawPeer(ALPHA, 'first')
      first.sendHello(helloOf(BETA))
      network.settle()
      const rival = network.priest(BETA)
      rival.hello = helloOf(BETA, { birth: OTHER_BIRTH })
      return { network, alpha, first, rival }
    }

    test.each(['dials', 'is dialled'])('is ended if its machine is gone, and the second process %s', (how) => {
      const { network, alpha, rival } = withRival()
      network.hub.blackhole('first', ALPHA)
      const [dialler, dialled] = how === 'dials' ? [rival, ALPHA] : [alpha, BETA]
      dialler.setAddresses(dialled)
      network.advance(2_900)
      expect(dialler.messenger.isConnected(dialled)).toBe(false)
      network.advance(1_000)
      expect(dialler.messenger.isConnected(dialled)).toBe(true)
    })

    test('is ended at both sides if the network comes back, so that a living process dials again', () => {
      const { network, first, rival } = withRival()
      network.hub.cut('first', ALPHA)
      rival.setAddresses(ALPHA)
      network.advance(4_000)
      network.hub.mend('first', ALPHA)
      network.advance(1_000)
      expect(first.closed).not.toBeNull()
    })

    test('passes its place on to a newer connection of its process, although its own ping is unanswered', () => {
      const { network, alpha, rival } = withRival()
      network.hub.blackhole('first', ALPHA)
      rival.setAddresses(ALPHA)
      network.advance(1_000)
      network.rawPeer(ALPHA, 'again').sendHello(helloOf(BETA))
      network.advance(10_000)
      expect([rival.messenger.isConnected(ALPHA), alpha.news]).toEqual([false, ['met beta in', 'met beta in']])
    })

    test('still gets receipts for a long transfer', () => {
      const { network, first, rival } = withRival()
      rival.setAddresses(ALPHA)
      network.advance(1_000)
      const messages = Array.from({ length: 1_000 }, (_, number) => ask(number))
      first.connection.send(encodePeerFrame({ messages, forwarded: [] }))
      network.settle()
      expect(first.received.at(-1)).toHaveLength(0)
    })

    test('stays while its process lives, although that sends nothing', () => {
      const { network, alpha, first, rival } = withRival()
      rival.setAddresses(ALPHA)
      network.advance(60_000)
      expect([first.closed, alpha.news]).toEqual([null, ['met beta in']])
    })

    test('stays while bytes arrive, behind which its pong may be waiting', () => {
      const { network, alpha, first, rival } = withRival()
      network.hub.cut(ALPHA, 'first')
      rival.setAddresses(ALPHA)
      for (let second = 0; second < 10; second++) {
        first.connection.send(encodePeerFrame({ messages: [ask(second)], forwarded: [] }))
        network.advance(1_000)
      }
      expect([alpha.received.length, alpha.news]).toEqual([10, ['met beta in']])
    })
  })

  test('a newer connection of the same priest replaces the older one', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const older = network.rawPeer(ALPHA)
    older.sendHello(helloOf(BETA))
    network.settle()
    const newer = network.rawPeer(ALPHA)
    newer.sendHello(helloOf(BETA))
    network.settle()
    older.connection.send(encodePeerFrame({ messages: [ask(1)], forwarded: [] }))
    newer.connection.send(encodePeerFrame({ messages: [ask(2)], forwarded: [] }))
    network.settle()
    expect(older.closed?.code).toBe(CLOSE.REPLACED)
    expect(newer.closed).toBeNull()
    expect(alpha.received).toEqual([ask(2)])
    expect(alpha.news).toEqual(['met beta in', 'met beta in'])
    expect(alpha.faults).toEqual([])
  })

  test('a peer that has disconnected no longer counts as connected', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const gone = network.rawPeer(ALPHA)
    gone.sendHello(helloOf(BETA))
    network.settle()
    gone.connection.terminate()
    network.settle()
    network.rawPeer(ALPHA).sendHello(helloOf(BETA))
    network.settle()
    expect(alpha.judged.map(({ heard }) => heard)).toEqual([null, null])
  })

  test('no frame reaches the priest before the hello was accepted, and none of a refused peer', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const frame = encodePeerFrame({ messages: [ask(1)], forwarded: [] })
    const early = network.rawPeer(ALPHA, 'early')
    early.connection.send(frame)
    early.sendHello(helloOf(BETA))
    early.connection.send(frame)
    network.settle()
    alpha.refusal = { code: CLOSE.WRONG_PARLIAMENT, reason: 'no' }
    const refused = network.rawPeer(ALPHA, 'refused')
    refused.sendHello(helloOf(BETA))
    refused.connection.send(frame)
    network.settle()
    expect(early.closed?.code).toBe(CLOSE.BAD_FRAME)
    expect(refused.closed?.code).toBe(CLOSE.WRONG_PARLIAMENT)
    expect(alpha.frames).toEqual([])
    expect(alpha.news).toEqual([])
  })

  test('a connection may send no more than 64 KiB before its hello', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const big = encodePeerFrame({ messages: [page(1, 64 * 1024)], forwarded: [] })
    const long = network.rawPeer(ALPHA, 'long')
    long.connection.send(big)
    network.settle()
    expect(long.closed).not.toBeNull()
    expect(alpha.faults).toMatchObject([{ code: 1009 }])
    const known = network.rawPeer(ALPHA, 'known')
    known.sendHello(helloOf(BETA))
    network.settle()
    known.connection.send(big)
    network.settle()
    expect(known.closed).toBeNull()
    expect(alpha.received).toHaveLength(1)
  })

  test('a connection without a hello is closed in time, on either side', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA, { limits: { handshakeMs: 100 } })
    const silent = network.rawPeer(ALPHA, 'silent')
    const prompt = network.rawPeer(ALPHA, 'prompt')
    prompt.sendHello(helloOf(GAMMA))
    const mute = new RawServer(network, BETA, null)
    alpha.setAddresses(BETA)
    network.advance(99)
    expect([silent.closed, prompt.closed, mute.closed]).toEqual([null, null, []])
    network.advance(1)
    const late = { code: CLOSE.LATE, reason: expect.stringContaining('100 ms') }
    expect([silent.closed, prompt.closed, mute.closed]).toEqual([late, null, [late]])
    expect(alpha.news).toEqual(['met gamma in', 'lost beta'])
    expect(alpha.faults.map((fault) => fault.peer)).toEqual([null, BETA])
  })

  test('only so many connections may be without a hello, and one that sends it or ends makes room', () => {
    const network = new TestNetwork()
    network.priest(ALPHA, { limits: { withoutHelloMax: 2 } })
    const first = network.rawPeer(ALPHA, 'first')
    const second = network.rawPeer(ALPHA, 'second')
    expect(network.rawPeer(ALPHA, 'third').closed?.code).toBe(CLOSE.OVERLOADED)
    first.sendHello(helloOf(BETA))
    network.settle()
    expect(network.rawPeer(ALPHA, 'fourth').closed).toBeNull()
    second.connection.terminate()
    network.settle()
    expect(network.rawPeer(ALPHA, 'fifth').closed).toBeNull()
    expect(network.rawPeer(ALPHA, 'sixth').closed?.code).toBe(CLOSE.OVERLOADED)
  })

  test('128 peers can be connected, and one more is rejected', () => {
    const network = new TestNetwork()
    const alpha = network.priest(ALPHA)
    const inside = Array.from({ length: 128 }, (_, i) => {
      const peer = network.rawPeer(ALPHA)
      peer.sendHello(helloOf(nameOf(`peer-${i}`)))
      network.settle()
      return peer
    })
    expect(() => network.rawPeer(ALPHA)).toThrow('rejects the connection')
    expect(inside.filter(({ closed }) => closed !== null)).toEqual([])
    expect(alpha.judged).toHaveLength(128)
    inside[0]?.connection.terminate()
    network.settle()
    expect(network.rawPeer(ALPHA).closed).toBeNull()
  })
})
