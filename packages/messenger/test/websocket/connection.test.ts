import dns from 'node:dns'
import { setImmediate as nextIteration } from 'node:timers/promises'
import * as fc from 'fast-check'
import type { Recorder } from '../../../../testing/messenger/port.ts'
import { inTime, openPort, type Port, reach } from '../../../../testing/messenger/port.ts'
import { clientFrame, closeCodeAtEnd, RawClient } from '../../../../testing/messenger/raw-client.ts'
import { WebSocketNetwork } from '../../src/index.ts'
import { WebSocketConnection } from '../../src/websocket/connection.ts'

const network = new WebSocketNetwork()
const TEXT = 1
const BINARY = 2
const CLOSE = 8
const PING = 9
const MIB = 1024 * 1024
let port: Port

beforeEach(async () => {
  port = await openPort(network, ['peer'], { maxFrameBytes: 10_000, maxConnections: 1_000 })
})
afterEach(() => port.close())

/** A client after a valid handshake, which may now send anything. */
async function connect(): Promise<{ client: RawClient; far: Recorder }> {
  const client = new RawClient(port.listener.port)
  await client.upgrade('/peer')
  return { client, far: await port.arrival('peer', port.accepted.peer.length) }
}

describe('invalid data ends that connection and no other', () => {
  let healthy: Recorder
  beforeEach(async () => {
    healthy = await reach(network, `ws://127.0.0.1:${port.listener.port}`)
  })
  afterEach(async () => {
    healthy.send('still here')
    expect(await port.accepted.peer[0]?.receives(1)).toEqual(['still here'])
  })

  test('a text frame: 1003', async () => {
    const { client, far } = await connect()
    client.send(clientFrame(TEXT, 'hello')).send(clientFrame(BINARY, 'ignored')).send(clientFrame(CLOSE, ''))
    expect(await far.ends()).toMatchObject({ code: 1003 })
    expect(closeCodeAtEnd(await client.untilEnd())).toBe(1003)
    expect(far.frames).toEqual([])
  })

  test.each([
    ['no mask', [0x82, 0x01, 0x61], 1002],
    ['an unknown opcode', [0x83, 0x80, 0, 0, 0, 0], 1002],
    ['a reserved bit', [0xc2, 0x80, 0, 0, 0, 0], 1002],
    ['a continuation of nothing', [0x80, 0x80, 0, 0, 0, 0], 1002],
    ['a control frame above 125 bytes', [0x89, 0xfe, 0, 126, 0, 0, 0, 0], 1002],
    ['an announced length above the limit', [0x82, 0xfe, 0x27, 0x11, 0, 0, 0, 0], 1009],
    ['an announced length above 2^53', [0x82, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff], 1009],
  ])('%s: %#', async (_what, bytes, code) => {
    const { client, far } = await connect()
    client.send(clientFrame(BINARY, 'good')).send(Uint8Array.from(bytes))
    expect(await far.ends()).toEqual({ code, reason: expect.stringMatching(/./) })
    expect(closeCodeAtEnd(await client.untilEnd())).toBe(code)
    expect(far.texts).toEqual(['good'])
  })

  test('fragments that together exceed the limit: 1009', async () => {
    const { client, far } = await connect()
    const first = clientFrame(BINARY, 'x'.repeat(100))
    first[0] = BINARY
    const next = clientFrame(0, 'x'.repeat(100))
    next[0] = 0
    client.send(first)
    for (let n = 0; n < 100; n++) client.send(next)
    expect((await far.ends())?.code).toBe(1009)
    client.socket.destroy()
  })

  test('any bytes at all', async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(fc.uint8Array({ minLength: 1, maxLength: 40 }), { maxLength: 4 }), async (pieces) => {
        const { client, far } = await connect()
        for (const piece of pieces) client.send(piece)
        client.socket.end()
        expect((await far.ends())?.code).toBeGreaterThanOrEqual(1000)
        await client.untilEnd()
        expect(far.closes.length).toBe(1)
      }),
      { numRuns: 100 },
    )
  })
})

describe('the other side', () => {
  test('may close without a code', async () => {
    const { client, far } = await connect()
    client.send(clientFrame(CLOSE, ''))
    expect(await far.ends()).toEqual({ code: 1005, reason: '' })
    client.socket.destroy()
  })

  test('that ends without a close frame gives 1006, and what it sent before is received', async () => {
    const { client, far } = await connect()
    client.send(clientFrame(BINARY, 'last')).socket.end()
    expect(await far.ends()).toEqual({ code: 1006, reason: '' })
    expect(far.texts).toEqual(['last'])
    client.socket.destroy()
  })

  test('that is reset gives 1006', async () => {
    const { client, far } = await connect()
    client.socket.resetAndDestroy()
    expect((await far.ends())?.code).toBe(1006)
  })

  test('that ends its half and never reads is disconnected', async () => {
    const { client, far } = await connect()
    client.socket.pause()
    const chunk = new Uint8Array(64 * 1024)
    for (let n = 0; n < 500; n++) far.connection.send([chunk])
    client.socket.end()
    expect((await far.ends())?.code).toBe(1006)
    client.socket.destroy()
  })

  test('that leaves a frame unfinished is disconnected, and one that is silent or only pings is not', async () => {
    await port.close()
    port = await openPort(new WebSocketNetwork({ frameTimeoutMs: 50 }), ['peer'])
    const quiet = await connect()
    quiet.client.send(clientFrame(BINARY, 'whole'))
    await quiet.far.receives(1)
    quiet.client.send(clientFrame(PING, 'hello?'))
    for (const before of [[], ['whole']]) {
      const { client, far } = await connect()
      for (const text of before) client.send(clientFrame(BINARY, text))
      await far.receives(before.length)
      client.send(clientFrame(BINARY, 'ignored').subarray(0, -1))
      expect((await far.ends())?.code).toBe(1006)
      await client.untilEnd()
    }
    quiet.client.send(clientFrame(BINARY, 'still here'))
    expect(await quiet.far.receives(2)).toEqual(['whole', 'still here'])
    quiet.client.socket.destroy()
  })

  test('whose frame has arrived whole is kept, although this process was too busy to read it in time', async () => {
    await port.close()
    const frameTimeoutMs = 50
    port = await openPort(new WebSocketNetwork({ frameTimeoutMs }), ['peer'])
    const { client, far } = await connect()
    const frame = clientFrame(BINARY, 'whole')
    const check = jest.spyOn(WebSocketConnection.prototype, 'endUnfinished')
    const checked = new Promise<void>((resolve) => {
      check.mockImplementation(function (this: WebSocketConnection) {
        check.mockRestore()
        this.endUnfinished()
        resolve()
      })
    })
    client.send(frame.subarray(0, -1))
    await inTime('a check of unfinished frames', checked)
    client.send(frame.subarray(-1))
    const end = performance.now() + 2 * frameTimeoutMs
    while (performance.now() < end);
    expect(await far.receives(1)).toEqual(['whole'])
    client.socket.destroy()
  })

  test('that does not answer a close frame is disconnected, and the reason given is kept', async () => {
    const { client, far } = await connect()
    far.connection.close(4001, 'because')
    expect(await far.ends()).toEqual({ code: 4001, reason: 'because' })
    await client.untilEnd()
  })

  test('that does not answer does not delay closing the port', async () => {
    const { client } = await connect()
    await port.close()
    await client.untilEnd()
  })

  test('that does not read fills the buffer, and once it reads, onDrain is called when half is sent', async () => {
    // More than what the kernel takes at once, so that the mark and its half are passed one after the other.
    const highWaterBytes = 16 * MIB
    await port.close()
    port = await openPort(new WebSocketNetwork({ highWaterBytes }), ['peer'])
    const { client, far } = await connect()
    client.socket.pause()
    expect(far.connection.send([new Uint8Array(20 * MIB)])).toBe(false)
    await nextIteration()
    far.connection.send([new Uint8Array(12 * MIB)])
    expect(far.connection.bufferedBytes).toBeGreaterThan(highWaterBytes)
    let bufferedAtDrain: number | null = null
    far.connection.onDrain = () => {
      bufferedAtDrain = far.connection.bufferedBytes
      client.socket.destroy()
    }
    client.socket.resume()
    await far.ends()
    expect(bufferedAtDrain).toBeLessThanOrEqual(highWaterBytes / 2)
  })
})

test('remote is the address of an accepted connection, and the URL of a dialled one', async () => {
  const url = `ws://127.0.0.1:${port.listener.port}`
  const near = await reach(network, url)
  const far = await port.arrival('peer')
  expect(near.connection.remote).toBe(`${url}/peer`)
  expect(far.connection.remote).toMatch(/^127\.0\.0\.1:\d+$/)
})

test('listening at an invalid address fails with the code of the system', async () => {
  await expect(openPort(network, ['peer'], { host: '192.0.2.1' })).rejects.toMatchObject({ code: 'EADDRNOTAVAIL' })
  // No test asks a real name server.
  const error = Object.assign(new Error('getaddrinfo ENOTFOUND nobody.test'), { code: 'ENOTFOUND' })
  const lookup = (...args: unknown[]) => process.nextTick(args.at(-1) as () => void, error)
  const mock = jest.spyOn(dns, 'lookup').mockImplementation(lookup as unknown as typeof dns.lookup)
  await expect(openPort(network, ['peer'], { host: 'nobody.test' })).rejects.toMatchObject({ code: 'ENOTFOUND' })
  mock.mockRestore()
})
