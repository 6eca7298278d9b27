import { dial, LIMIT_BYTES, openPort, Recorder } from '../../../../testing/messenger/port.ts'
import type { Connection } from '../../src/index.ts'
import { HIGH_WATER_BYTES, Scene, type Setting } from './scene.ts'

/** What every kind of network must do. Each test gets new networks. */
export function networkConformance(kind: string, setUp: () => Promise<Setting>): void {
  describe(`${kind} network`, () => {
    const scene = new Scene()
    beforeEach(() => scene.begin(setUp))
    afterEach(() => scene.end())
    describe('frames', () => frames(scene))
    describe('ending', () => ending(scene))
    describe('backpressure', () => backpressure(scene))
    describe('dialling', () => dialling(scene))
    describe('listening', () => listening(scene))
  })
}

export function frames(scene: Scene): void {
  test('arrive both ways, with their parts joined, in the order sent', async () => {
    const { near, far } = await scene.meet()
    const sent = Array.from({ length: 5_000 }, (_, n) => `frame ${n}`)
    for (const text of sent) near.send(text.slice(0, 3), '', text.slice(3))
    for (const text of sent) far.send('b', text)
    expect(await far.receives(sent.length)).toEqual(sent)
    expect(await near.receives(sent.length)).toEqual(sent.map((text) => `b${text}`))
  })

  test('a ping is answered once everything sent before it has been read', async () => {
    const { near, far } = await scene.meet()
    // A page cannot send pings, but answers them.
    const [one, other] = scene.setting.isPage ? [far, near] : [near, far]
    one.send('x'.repeat(1_000_000))
    one.connection.ping()
    await one.until('a pong', () => one.pongs > 0)
    expect(other.frames.length).toBe(1)
  })

  test('may be empty', async () => {
    const { near, far } = await scene.meet()
    near.connection.send([])
    near.send('', '')
    near.send('behind')
    expect(await far.receives(3)).toEqual(['', '', 'behind'])
  })

  test('of the lengths at which their encoding changes arrive both ways, in order', async () => {
    const { near, far } = await scene.meet()
    const lengths = [1, 124, 125, 126, 127, 255, 256, 4_095, 4_096, 4_097, 65_535, 65_536, 65_537]
    const texts = lengths.flatMap((length) => [`${length}`.padEnd(length, 'abc').slice(0, length), `behind ${length}`])
    for (const text of texts) near.send(text)
    for (const text of texts) far.send(text)
    expect(await far.receives(texts.length)).toEqual(texts)
    expect(await near.receives(texts.length)).toEqual(texts)
  })

  test('of several long parts arrive as one, both ways', async () => {
    const { near, far } = await scene.meet()
    const parts = ['head', 'a'.repeat(20_000), '', 'b'.repeat(70_000), '']
    for (const end of [near, far]) {
      end.send(...parts)
      end.send('behind')
    }
    for (const end of [near, far]) expect(await end.receives(2)).toEqual([parts.join(''), 'behind'])
  })

  test('that the listener sends at once arrive at the dialler', async () => {
    const port = await scene.open()
    const dialled = scene.reach(port)
    const far = await port.arrival('peer')
    far.send('welcome')
    const near = await dialled
    expect(await near.receives(1)).toEqual(['welcome'])
  })

  test('are plain Uint8Arrays that keep their bytes', async () => {
    const { near, far } = await scene.meet()
    near.send('first')
    await far.receives(1)
    for (let n = 0; n < 100; n++) near.connection.send([new Uint8Array(50_000).fill(n)])
    await far.receives(101)
    expect(far.texts[0]).toBe('first')
    expect(far.frames.filter((frame) => Object.getPrototypeOf(frame) !== Uint8Array.prototype)).toEqual([])
  })

  test('as large as the limit arrive whole', async () => {
    const { near, far } = await scene.meet()
    const half = new Uint8Array(LIMIT_BYTES / 2).map((_, at) => at % 251)
    near.connection.send([half, half])
    await far.receives(1)
    expect(Buffer.concat([half, half]).equals(far.frames[0] ?? half)).toBe(true)
  })

  test('above the limit end that connection with 1009 at both ends, and no other connection', async () => {
    const { port, near, far } = await scene.meet({ maxFrameBytes: 1_000 })
    const other = await scene.reach(port)
    near.connection.send([new Uint8Array(600), new Uint8Array(401)])
    near.send('ignored')
    expect([(await near.ends())?.code, (await far.ends())?.code]).toEqual([1009, 1009])
    expect(far.frames).toEqual([])
    other.connection.send([new Uint8Array(1_000)])
    const otherFar = await port.arrival('peer', 2)
    await otherFar.receives(1)
  })

  test('above the limit of the dialler end the connection as well', async () => {
    const port = await scene.open()
    const near = await scene.reach(port, { maxFrameBytes: 1_000 })
    const far = await port.arrival('peer')
    far.connection.send([new Uint8Array(1_001)])
    expect([(await near.ends())?.code, (await far.ends())?.code]).toEqual([1009, scene.codeFrom(1009)])
  })
}

export function ending(scene: Scene): void {
  test('close gives both ends the code and the reason, once, after the frames sent before', async () => {
    const { near, far } = await scene.meet()
    near.send('last')
    near.connection.close(4001, 'because')
    near.connection.close(4002, 'not this')
    const reason = { code: 4001, reason: 'because' }
    expect([await near.ends(), await far.ends()]).toEqual([reason, reason])
    expect(far.texts).toEqual(['last'])
    expect([near.closes.length, far.closes.length]).toEqual([1, 1])
  })

  test('the listening side can close as well', async () => {
    const { near, far } = await scene.meet()
    far.connection.close(4003, 'enough')
    const reason = { code: 4003, reason: 'enough' }
    expect([await near.ends(), await far.ends()]).toEqual([reason, reason])
  })

  test('it can do so as soon as the connection comes in', async () => {
    const port = await scene.open()
    const dialled = scene.reach(port)
    const far = await port.arrival('peer')
    far.connection.close(4004, 'not now')
    const near = await dialled
    expect(await near.ends()).toEqual({ code: 4004, reason: 'not now' })
  })

  test('if both ends close at the same time, each gets its own reason', async () => {
    const { near, far } = await scene.meet()
    near.connection.close(4001, 'near')
    far.connection.close(4002, 'far')
    expect([(await near.ends())?.code, (await far.ends())?.code]).toEqual([4001, 4002])
  })

  test('after close nothing is received or sent, and no handler is called within the call', async () => {
    const { near, far } = await scene.meet()
    for (let n = 0; n < 100; n++) far.send(`${n}`)
    near.connection.close(4001, '')
    expect(near.send('too late')).toBe(true)
    expect(near.closes).toEqual([])
    await near.ends()
    await far.ends()
    expect([near.frames, far.frames]).toEqual([[], []])
  })

  test.each([
    ['closes', (connection: Connection) => connection.close(4001, 'one is enough')],
    ['terminates', (connection: Connection) => connection.terminate()],
  ])('frames behind the one at which the receiver %s are not received', async (_how, end) => {
    const { near, far } = await scene.meet()
    const { onFrame } = far.connection
    far.connection.onFrame = (frame) => {
      onFrame(frame)
      end(far.connection)
    }
    for (let n = 0; n < 10; n++) near.send(`${n}`)
    await far.ends()
    expect(far.texts).toEqual(['0'])
  })

  test('a reason that is too long is cut between two characters', async () => {
    const { near, far } = await scene.meet()
    near.connection.close(4001, 'é'.repeat(100))
    const reason = 'é'.repeat(61)
    expect([(await near.ends())?.reason, (await far.ends())?.reason]).toEqual([reason, reason])
  })

  test.each([1005, 1006, 1015, 999, 5000, 4000.5])('a code that may not be sent (%d) is refused', async (code) => {
    const { near, far } = await scene.meet()
    expect(() => near.connection.close(code, '')).toThrow(RangeError)
    near.send('still open')
    expect(await far.receives(1)).toEqual(['still open'])
  })

  test('terminate gives both ends 1006, once, and not within the call', async () => {
    const { near, far } = await scene.meet()
    near.connection.terminate()
    near.connection.terminate()
    expect(near.closes).toEqual([])
    const ends = [await near.ends(), await far.ends()]
    expect(ends).toEqual([1006, scene.codeFrom(1006)].map((code) => ({ code, reason: '' })))
    near.connection.close(4001, '')
    expect([near.closes.length, far.closes.length]).toEqual([1, 1])
  })

  test('terminate after an unanswered close keeps the reason of the close', async () => {
    const { near } = await scene.meet()
    near.connection.close(4001, 'because')
    near.connection.terminate()
    expect(await near.ends()).toEqual({ code: 4001, reason: 'because' })
  })
}

export function backpressure(scene: Scene): void {
  const chunk = new Uint8Array(64 * 1024)

  test('send returns false above the high-water mark, and onDrain is called once when half is sent', async () => {
    const { near, far } = await scene.meet()
    let bufferedAtDrain = Number.POSITIVE_INFINITY
    const { onDrain } = near.connection
    near.connection.onDrain = () => {
      bufferedAtDrain = near.connection.bufferedBytes
      onDrain()
    }
    let sent = 1
    while (near.connection.send([chunk]) && sent < 100) sent++
    expect(near.connection.bufferedBytes).toBeGreaterThan(HIGH_WATER_BYTES)
    expect(near.connection.bufferedBytes).toBeLessThan(HIGH_WATER_BYTES + 2 * chunk.length)
    expect(near.drains).toBe(0)
    await near.until('a drain', () => near.drains > 0)
    expect(bufferedAtDrain).toBeLessThanOrEqual(HIGH_WATER_BYTES / 2)
    expect(near.connection.send([chunk])).toBe(true)
    await far.receives(sent + 1)
    expect(near.drains).toBe(1)
  })

  test('frames that are sent in spite of it arrive in order', async () => {
    const { near, far } = await scene.meet()
    for (let n = 0; n < 100; n++) near.send(`${n}`.padEnd(64 * 1024))
    const received = await far.receives(100)
    expect(received.map((text) => text.trim())).toEqual(Array.from({ length: 100 }, (_, n) => `${n}`))
  })

  test('bufferedBytes counts what the kernel has no room for, and returns to 0', async () => {
    const { near, far } = await scene.meet()
    for (let n = 0; n < 100; n++) near.connection.send([chunk])
    const buffered = near.connection.bufferedBytes
    // The socket that stands in for a page's sends everything within the call.
    expect(buffered > 0 || scene.setting.isPage === true).toBe(true)
    expect(buffered).toBeLessThanOrEqual(100 * (chunk.length + 16))
    await far.receives(100)
    expect(near.connection.bufferedBytes).toBe(0)
  })

  test.each([
    ['closed', (connection: Connection) => connection.close(4001, '')],
    ['terminated', (connection: Connection) => connection.terminate()],
  ])('a connection that was %s does not drain', async (_how, end) => {
    const { near } = await scene.meet()
    for (let n = 0; n < 100; n++) near.connection.send([chunk])
    end(near.connection)
    await near.ends()
    expect(near.drains).toBe(0)
  })
}

export function dialling(scene: Scene): void {
  const options = { door: 'peer', timeoutMs: 5_000, maxFrameBytes: LIMIT_BYTES } as const

  test('where nobody listens is refused', async () => {
    const port = await openPort(scene.setting.host)
    await port.close()
    const url = scene.urlOf(port)
    expect(await scene.dial(port)).toEqual(scene.failure('refused', url))
  })

  test('where nothing answers is unreachable, in time', async () => {
    const url = await scene.setting.silentUrl()
    const began = performance.now()
    expect(await dial(scene.setting.dialler, url, { timeoutMs: 100 })).toEqual({
      kind: 'unreachable',
      message: expect.stringContaining('100 ms'),
    })
    expect(performance.now() - began).toBeGreaterThan(98)
  })

  test.each(['', 'ws://', 'nonsense', 'http://127.0.0.1:1', 'ws://127.0.0.1:99999', 'ws+unix:///socket', 'ws://a#b'])(
    'an invalid address ("%s") is unreachable',
    async (url) => {
      expect(await dial(scene.setting.dialler, url)).toMatchObject({ kind: 'unreachable' })
    },
  )

  test('a door that does not exist rejects', async () => {
    const port = await scene.open(['peer'])
    expect(await scene.dial(port, { door: 'god' })).toEqual(scene.failure('rejected', '404 Not Found'))
  })

  test('a door whose admits returns false rejects with 503 before there is a connection', async () => {
    const answers = [true, false, true]
    const addresses: string[] = []
    const admits = (address: string) => {
      addresses.push(address)
      return answers.shift() ?? false
    }
    const port = await scene.open(['peer'], { admits })
    await scene.reach(port)
    const answer = await scene.dial(port)
    expect(answer).toMatchObject(
      scene.setting.isPage
        ? { kind: 'unreachable' }
        : { kind: 'rejected', message: expect.stringContaining('503 Service Unavailable') },
    )
    await scene.reach(port)
    expect(port.accepted.peer.length).toBe(2)
    expect(answers).toEqual([])
    // This is the address of the host without the port, which differs each time.
    expect(port.accepted.peer[0]?.connection.remote).toContain(addresses[0])
    expect(addresses).toEqual(Array(3).fill(addresses[0]))
    expect(addresses[0]).not.toBe('')
  })

  test('a full door rejects until somebody has left', async () => {
    const port = await scene.open(['peer', 'citizen'], { maxConnections: 2 })
    const first = await scene.reach(port)
    await scene.reach(port)
    expect(await scene.dial(port)).toEqual(scene.failure('full', 'all places are taken'))
    await scene.reach(port, { door: 'citizen' })
    first.connection.close(1000, '')
    const firstFar = await port.arrival('peer')
    await firstFar.ends()
    await scene.reach(port)
  })

  test('a cancelled dial does not call back and leaves no connection', async () => {
    const port = await scene.open()
    let calls = 0
    const cancel = scene.setting.dialler.dial({ ...options, url: scene.urlOf(port) }, () => calls++)
    cancel()
    cancel()
    const near = await scene.reach(port)
    near.connection.close(1000, '')
    const far = await port.arrival('peer')
    await far.ends()
    expect(calls).toBe(0)
  })

  test('a slash at the end of the address makes no difference', async () => {
    const port = await scene.open()
    const outcome = await dial(scene.setting.dialler, `${scene.urlOf(port)}/`)
    expect(outcome).toBeInstanceOf(Recorder)
  })

  test('cancelling a dial that has succeeded does nothing', async () => {
    const port = await scene.open()
    const near = await new Promise<Recorder>((resolve) => {
      const cancel = scene.setting.dialler.dial({ ...options, url: scene.urlOf(port) }, (connection) => {
        if (connection !== null) resolve(new Recorder(connection))
        cancel()
      })
    })
    near.send('still here')
    const far = await port.arrival('peer')
    expect(await far.receives(1)).toEqual(['still here'])
  })
}

export function listening(scene: Scene): void {
  test('one port has several doors, and each gets its own connections', async () => {
    const port = await scene.open(['peer', 'citizen'])
    const peer = await scene.reach(port)
    const citizen = await scene.reach(port, { door: 'citizen' })
    peer.send('from a peer')
    citizen.send('from a citizen')
    const [atPeers, atCitizens] = [await port.arrival('peer'), await port.arrival('citizen')]
    expect([await atPeers.receives(1), await atCitizens.receives(1)]).toEqual([['from a peer'], ['from a citizen']])
    expect([port.accepted.peer.length, port.accepted.citizen.length]).toEqual([1, 1])
  })

  test('a port that is in use fails with EADDRINUSE and names the address', async () => {
    const first = await scene.open()
    const { port } = first.listener
    await expect(openPort(scene.setting.host, ['peer'], { port })).rejects.toMatchObject({
      code: 'EADDRINUSE',
      message: expect.stringContaining(`${port}`),
    })
    expect(await scene.dial(first)).toBeInstanceOf(Recorder)
  })

  test('GET requests are answered by onGet, or with 404 if it returns null', async () => {
    const onGet = (path: string) => (path === '/live' ? { status: 503, body: 'the disk hangs' } : null)
    const { listener } = await scene.open(['peer'], { onGet })
    expect(await scene.setting.get(listener.port, '/live')).toEqual({ status: 503, body: 'the disk hangs' })
    expect(await scene.setting.get(listener.port, '/other')).toMatchObject({ status: 404 })
  })

  test('closing ends all connections with 1001 and frees the port', async () => {
    const port = await openPort(scene.setting.host, ['peer', 'citizen'])
    const near = [await scene.reach(port), await scene.reach(port, { door: 'citizen' })]
    await port.close()
    const accepted = [...near, ...port.accepted.peer, ...port.accepted.citizen]
    for (const recorder of accepted) expect(await recorder.ends()).toMatchObject({ code: 1001 })
    expect(accepted.length).toBe(4)
    const { port: number } = port.listener
    const again = await scene.open(['peer'], { port: number })
    expect(again.listener.port).toBe(number)
    await scene.reach(again)
  })

  test('closing twice calls back twice', async () => {
    const port = await openPort(scene.setting.host)
    await Promise.all([port.close(), port.close()])
    await port.close()
  })

  test('a dial while the listener closes fails', async () => {
    const port = await openPort(scene.setting.host)
    await scene.reach(port)
    const closing = port.close()
    expect(await scene.dial(port)).toMatchObject({ kind: expect.stringMatching(/refused|unreachable/) })
    await closing
    expect(port.accepted.peer.length).toBe(1)
  })
}
