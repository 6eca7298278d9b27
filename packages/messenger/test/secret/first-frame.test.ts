import { decodeProofMessage, encodeProofMessage } from '@paxon/wire'
import { type Door, dialAndSend, type Mac, MemoryNetwork, nodeMac } from '../../src/index.ts'
import { Dialler, ProtectedDoors, proofOf, SECRET } from './protected-doors.ts'

const NONCE = 'ab'.repeat(16)
const OTHER_SECRET = 'shut sesame, please'
const HELLO = new Uint8Array([1, 2, 3])

let doors: ProtectedDoors

beforeEach(() => {
  doors = new ProtectedDoors()
})

function dial(url: string, { secret = SECRET, frame = HELLO, mac = nodeMac } = {}): Dialler {
  const dialler = new Dialler()
  const options = { url, door: 'citizen', timeoutMs: 1_000, maxFrameBytes: 1_000 } as const
  dialAndSend(doors.network('client', secret, mac), options, () => [frame], dialler.done)
  doors.settle()
  return dialler
}

const listenOn = (citizen: Partial<Door> & Pick<Door, 'onConnection'>) => ({
  host: '',
  port: 4700,
  doors: { citizen: { maxFrameBytes: 10_000, maxConnections: 10, ...citizen } },
  onGet: () => null,
})

/** Listens without knowing the secret. @returns the frames that arrive behind the dialler's proof */
function stranger(offer: { readonly room?: number }): Uint8Array[] {
  const frames: Uint8Array[] = []
  const options = listenOn({
    onConnection(connection) {
      connection.send(encodeProofMessage({ type: 'challenge', nonce: NONCE, ...offer }))
      connection.onFrame = (proof) => {
        expect(decodeProofMessage(proof).type).toBe('proof')
        connection.onFrame = (frame) => frames.push(frame)
      }
    },
  })
  new MemoryNetwork(doors.hub, 'stranger').listen(options, () => {})
  doors.settle()
  return frames
}

test.each([
  ['wss', 768, 30],
  ['wss', 769, 50],
  ['ws', 3, 50],
])('over %s, a first frame of %d bytes arrives once, after %d ms', (scheme, bytes, ms) => {
  doors.delayMs = 10
  const frame = new Uint8Array(bytes)
  const dialler = dial(`${scheme}://doors:4700`, { frame })
  doors.clock.advance(ms - 1)
  expect(doors.frames).toEqual([])
  doors.clock.advance(1)
  expect(doors.frames).toEqual([frame])
  doors.clock.advance(100)
  expect([doors.frames.length, dialler.failure, dialler.closed]).toEqual([1, null, null])
})

test('without TLS, a listener that has not proved the secret gets no first frame', () => {
  const frames = stranger({ room: 768 })
  dial('ws://stranger:4700')
  expect(frames).toEqual([])
})

test('a listener that offers no room gets no frame that it might drop', () => {
  const frames = stranger({})
  dial('wss://stranger:4700')
  expect(frames).toEqual([])
})

test('the frame behind a wrong proof reaches no endpoint, and the dialler learns the reason', () => {
  const dialler = dial('wss://doors:4700', { secret: OTHER_SECRET })
  expect(dialler.failure).toEqual({ kind: 'unproved', message: expect.stringContaining('different secrets') })
  expect([doors.accepted, doors.frames]).toEqual([[], []])
})

test('a dialler whose HMAC takes time, as in a browser, sends its first frame once', () => {
  const mac: Mac = (key, bytes, done) => void doors.clock.after(1, () => nodeMac(key, bytes, done))
  const dialler = dial('wss://doors:4700', { mac })
  doors.clock.advance(3)
  expect([doors.frames, dialler.connection]).toEqual([[HELLO], null])
  doors.clock.advance(10)
  expect(dialler.connection).not.toBeNull()
  expect(doors.frames).toEqual([HELLO])
})

describe('while a listener catches up with its secrets', () => {
  function lagging() {
    const frames: Uint8Array[] = []
    const waiting: ((isCaughtUp: boolean) => void)[] = []
    const network = doors.network('lagging', OTHER_SECRET)
    const options = listenOn({
      onConnection(connection) {
        connection.onFrame = (frame) => frames.push(frame)
      },
      catchUp: (done) => waiting.push(done),
    })
    network.listen(options, () => {})
    doors.settle()
    const catchUp = (...secrets: string[]) => {
      network.keyring?.replace(
        OTHER_SECRET,
        secrets.map((secret) => ({ secret, name: null })),
      )
      for (const done of waiting) done(true)
      doors.settle()
    }
    return { frames, catchUp }
  }

  test.each([
    ['gets it once the secret is known', [SECRET], [HELLO]],
    ['never gets it if the secret stays unknown', [], []],
  ])('it keeps the first frame, and its endpoint %s', (_, secrets, expected) => {
    const { frames, catchUp } = lagging()
    dial('wss://lagging:4700')
    expect(frames).toEqual([])
    catchUp(...secrets)
    expect(frames).toEqual(expected)
  })

  test('it keeps no more than an unproved connection may send', () => {
    const { frames, catchUp } = lagging()
    const dialler = new Dialler()
    const options = { url: 'wss://lagging:4700', door: 'citizen', timeoutMs: 1_000, maxFrameBytes: 1_000 } as const
    new MemoryNetwork(doors.hub, 'client').dial({ ...options, nonce: NONCE }, dialler.done)
    doors.settle()
    const [challenge] = dialler.frames.map(decodeProofMessage)
    const mac = proofOf('citizen', 'dialler', NONCE, challenge?.type === 'challenge' ? challenge.nonce : '')
    dialler.connection?.send(encodeProofMessage({ type: 'proof', mac }))
    for (let i = 0; i < 2; i++) dialler.send(new Uint8Array(500))
    doors.settle()
    catchUp(SECRET)
    expect(dialler.closed).not.toBeNull()
    expect(frames).toEqual([])
  })
})
