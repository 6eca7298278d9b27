import { encodeProofMessage } from '@paxon/wire'
import * as fc from 'fast-check'
import { type Mac, nodeMac } from '../../src/index.ts'
import { UNPROVED_MAX } from '../../src/secret/verify-incoming.ts'
import { Dialler, ProtectedDoors, proofOf, SECRET } from './protected-doors.ts'

const NONCE = 'ab'.repeat(16)
const FRAME = Buffer.from('a frame')
/** Parts of the reasons by which a user tells one mistake from another. */
const MISSING_SECRET = expect.stringContaining('a secret is required')
const WRONG_SECRET = expect.stringContaining('different secrets')
const ONLY_DIALLER_HAS_SECRET = expect.stringContaining('the listening side has no secret')

describe('a dialler that knows the secret', () => {
  test("is accepted at each door, and both sides receive each other's frames", () => {
    const doors = new ProtectedDoors()
    for (const door of ['peer', 'citizen', 'god'] as const) {
      const dialler = doors.dial(SECRET, door)
      dialler.send(FRAME)
      doors.settle()
      expect(doors.accepted.at(-1)?.door).toBe(door)
      expect(doors.frames.splice(0)).toEqual([new Uint8Array(FRAME)])
      doors.accepted.at(-1)?.connection.send([FRAME])
      doors.settle()
      expect(dialler.frames).toEqual([new Uint8Array(FRAME)])
    }
    expect(doors.rejected).toEqual([])
    expect(doors.clock.pending).toBe(0)
  })

  test('waits for one round trip more than without a secret', () => {
    const inMs = (secret: string | null) => {
      const doors = new ProtectedDoors(secret)
      doors.delayMs = 10
      const dialler = doors.dial(secret)
      while (dialler.connection === null) doors.clock.advance(1)
      return doors.clock.now()
    }
    expect([inMs(null), inMs(SECRET)]).toEqual([20, 40])
  })

  test('is accepted although others connect without end and prove nothing, and open connections stay', () => {
    const doors = new ProtectedDoors()
    const first = doors.dial(SECRET)
    const others = Array.from({ length: 3 * UNPROVED_MAX }, () => doors.dialRaw(NONCE))
    expect(doors.dial(SECRET).connection).not.toBeNull()
    expect(doors.accepted.length).toBe(2)
    expect(first.closed).toBeNull()
    // The oldest ones had to make room, the others still have time.
    expect(others.map(({ closed }) => closed === null)).toEqual([
      ...Array.from({ length: 2 * UNPROVED_MAX + 1 }, () => false),
      ...Array.from({ length: UNPROVED_MAX - 1 }, () => true),
    ])
  })

  test('is refused while all places are taken', () => {
    const doors = new ProtectedDoors()
    const diallers = [1, 2, 3].map(() => doors.dial(SECRET))
    expect(doors.dial(SECRET).failure).toEqual({
      kind: 'full',
      message: expect.stringContaining('4005'),
    })
    diallers[0]?.connection?.close(1000, '')
    doors.settle()
    expect(doors.dial(SECRET).connection).not.toBeNull()
    expect(doors.rejected).toEqual([])
  })
})

describe('a dialler that does not know the secret', () => {
  test.each([
    ['\n', '\r\n'],
    ['\r\n', '\n'],
  ])('is told if only the line ends differ: %j and %j', (listeners, diallers) => {
    const saved = (end: string, last = 'two') => `${SECRET}${end}${last}${end}`
    const doors = new ProtectedDoors(saved(listeners))
    expect(doors.dial(saved(diallers)).failure).toEqual({ kind: 'unproved', message: expect.stringContaining('CRLF') })
    expect(doors.rejected).toMatchObject([{ reason: expect.stringContaining('CRLF') }])
    expect(doors.dial(saved(diallers, 'three')).failure?.message).toContain('compare their secret files')
    expect(doors.accepted).toEqual([])
    expect(doors.dial(saved(listeners)).connection).not.toBeNull()
  })

  test('is refused at once with the reason, and reported once for each host', () => {
    const doors = new ProtectedDoors()
    for (let at = 0; at < 3; at++)
      expect(doors.dial('shut sesame, please', 'peer', 'somewhere').failure).toEqual({
        kind: 'unproved',
        message: WRONG_SECRET,
      })
    expect(doors.clock.now()).toBe(0)
    doors.dial('shut sesame, please', 'peer', 'elsewhere')
    expect(doors.rejected).toEqual([
      { door: 'peer', remote: 'somewhere', code: 4008, reason: WRONG_SECRET },
      { door: 'peer', remote: 'elsewhere', code: 4008, reason: WRONG_SECRET },
    ])
    expect(doors.accepted).toEqual([])
  })

  test('is reported at most 64 times a minute, from however many hosts it comes', () => {
    const doors = new ProtectedDoors()
    const dialOften = () => {
      for (let at = 0; at < 70; at++) doors.dial('shut sesame, please')
      return doors.rejected.splice(0).length
    }
    expect([dialOften(), dialOften()]).toEqual([64, 0])
    doors.clock.advance(60_000)
    expect([dialOften(), dialOften()]).toEqual([64, 0])
  })

  test('is told that a secret is required if it has none', () => {
    const doors = new ProtectedDoors()
    const dialler = doors.dial(null, 'citizen')
    expect(dialler.closed).toEqual({ code: 4008, reason: MISSING_SECRET })
    expect(doors.rejected).toMatchObject([{ door: 'citizen', reason: MISSING_SECRET }])
    expect(doors.accepted).toEqual([])
  })

  test('is told if only the dialler has a secret, and so is the listener', () => {
    const doors = new ProtectedDoors(null)
    expect(doors.dial(SECRET, 'god').failure).toEqual({
      kind: 'unproved',
      message: ONLY_DIALLER_HAS_SECRET,
    })
    expect(doors.rejected).toMatchObject([{ door: 'god', code: 4008, reason: ONLY_DIALLER_HAS_SECRET }])
    expect(doors.accepted).toEqual([])
    expect(doors.dial(null).connection).not.toBeNull()
    expect(doors.accepted.length).toBe(1)
  })

  test('has 3 s, and one try', () => {
    const doors = new ProtectedDoors()
    const silent = doors.dialRaw(NONCE)
    const guesser = doors.dialRaw(NONCE)
    guesser.prove('00'.repeat(32))
    guesser.prove(proofOf('peer', 'dialler', NONCE, guesser.challenge))
    doors.settle()
    expect(guesser.closed).toEqual({ code: 4008, reason: WRONG_SECRET })
    doors.clock.advance(2_999)
    expect(silent.closed).toBeNull()
    doors.clock.advance(1)
    expect(silent.closed).toEqual({ code: 4004, reason: expect.stringContaining('3000 ms') })
    expect(doors.accepted).toEqual([])
    doors.clock.advance(10_000)
    expect(doors.clock.pending).toBe(0)
  })

  test('is disconnected when it sends more than a proof needs', () => {
    const doors = new ProtectedDoors()
    const big = doors.dialRaw(NONCE)
    big.send(new Uint8Array(1_025))
    doors.settle()
    expect(big.closed).toMatchObject({ code: 1006 })
    expect(doors.clock.pending).toBe(0)
  })

  test('gets no proof before its own, so it has nothing to try guesses on', () => {
    const doors = new ProtectedDoors()
    const dialler = doors.dialRaw(NONCE)
    dialler.prove('00'.repeat(32))
    doors.settle()
    expect(dialler.received).toEqual([{ type: 'challenge', nonce: expect.stringMatching(/^[0-9a-f]{32}$/) }])
  })

  test('is refused if its nonce is not valid', () => {
    const doors = new ProtectedDoors()
    for (const nonce of ['', 'xy'.repeat(16), NONCE.toUpperCase(), `${NONCE}00`])
      expect(doors.dialRaw(nonce).closed).toMatchObject({ code: 4001 })
  })

  test('gets no byte to a door, whatever it sends in whatever order', async () => {
    await fc.assert(
      fc.property(
        fc.option(fc.constant(NONCE), { nil: undefined }),
        fc.constantFrom('peer' as const, 'citizen' as const, 'god' as const),
        fc.array(
          fc.oneof(
            fc.uint8Array({ maxLength: 2_000 }),
            fc.constantFrom('challenge', 'proof').map((type) => {
              const message = type === 'proof' ? { type, mac: '00'.repeat(32) } : { type, nonce: NONCE }
              return Buffer.concat(encodeProofMessage(message as never))
            }),
          ),
          { maxLength: 6 },
        ),
        (nonce, door, frames) => {
          const doors = new ProtectedDoors()
          const dialler = doors.dialRaw(nonce, door)
          for (const frame of frames) dialler.send(frame)
          doors.clock.advance(5_000)
          expect([doors.accepted, doors.frames]).toEqual([[], []])
          expect(dialler.closed).not.toBeNull()
        },
      ),
    )
  })
})

describe('a proof', () => {
  test('for the connection is accepted', () => {
    const doors = new ProtectedDoors()
    const dialler = doors.dialRaw(NONCE)
    dialler.prove(proofOf('peer', 'dialler', NONCE, dialler.challenge))
    doors.settle()
    expect(doors.accepted.length).toBe(1)
    expect(dialler.received[1]).toEqual({ type: 'proof', mac: proofOf('peer', 'listener', NONCE, dialler.challenge) })
  })

  test.each([
    ['of another door', (nonce: string) => proofOf('citizen', 'dialler', NONCE, nonce)],
    ['of the other side', (nonce: string) => proofOf('peer', 'listener', NONCE, nonce)],
    ['of another connection', () => proofOf('peer', 'dialler', NONCE, 'cd'.repeat(16))],
    ['with the nonces exchanged', (nonce: string) => proofOf('peer', 'dialler', nonce, NONCE)],
    ['with another nonce of its own', (nonce: string) => proofOf('peer', 'dialler', 'cd'.repeat(16), nonce)],
  ])('%s is refused', (_what, proof) => {
    const doors = new ProtectedDoors()
    const dialler = doors.dialRaw(NONCE)
    dialler.prove(proof(dialler.challenge))
    doors.settle()
    expect(dialler.closed).toEqual({ code: 4008, reason: WRONG_SECRET })
    expect(doors.accepted).toEqual([])
  })

  test('that was used once is refused on another connection', () => {
    const doors = new ProtectedDoors()
    const first = doors.dialRaw(NONCE)
    const proof = proofOf('peer', 'dialler', NONCE, first.challenge)
    first.prove(proof)
    doors.settle()
    const second = doors.dialRaw(NONCE)
    second.prove(proof)
    doors.settle()
    expect(second.closed).toEqual({ code: 4008, reason: WRONG_SECRET })
    expect(doors.accepted.length).toBe(1)
  })
})

describe('a listener that does not know the secret', () => {
  test('gets no connection by sending back what it receives', () => {
    const doors = new ProtectedDoors()
    doors.fakeListener('mirror', (connection, message) => {
      if (message === null) connection.send(encodeProofMessage({ type: 'challenge', nonce: connection.nonce ?? '' }))
      else connection.send(encodeProofMessage(message))
    })
    const dialler = doors.dialHost('mirror', SECRET)
    doors.settle()
    expect(dialler.connection).toBeNull()
    expect(dialler.failure).toEqual({
      kind: 'unproved',
      message: expect.stringContaining('ws://mirror:4700/peer'),
    })
  })

  test('gets none by leaving out a step or by sending nothing', () => {
    const doors = new ProtectedDoors()
    doors.fakeListener('hasty', (connection, message) => {
      if (message === null) connection.send(encodeProofMessage({ type: 'proof', mac: '00'.repeat(32) }))
    })
    expect(doors.dialHost('hasty', SECRET).failure?.message).toContain('4001')
    doors.fakeListener('rude', (connection, message) => {
      if (message === null) connection.send([FRAME])
    })
    expect(doors.dialHost('rude', SECRET).failure).toMatchObject({ kind: 'rejected' })
    doors.fakeListener('mute', () => {})
    const dialler = doors.dialHost('mute', SECRET)
    doors.clock.advance(1_000)
    expect(dialler.failure).toEqual({
      kind: 'unreachable',
      message: expect.stringContaining('4004'),
    })
  })

  test('frames and a close that follow the proof are delivered in order once it has been checked', () => {
    const doors = new ProtectedDoors()
    const checks: (() => void)[] = []
    const slow: Mac = (key, bytes, done) => {
      checks.push(() => nodeMac(key, bytes, done))
    }
    const dialler = new Dialler()
    doors.fakeListener('hasty', (connection, message) => {
      const nonce = 'cd'.repeat(16)
      if (message === null) connection.send(encodeProofMessage({ type: 'challenge', nonce }))
      else {
        const mac = proofOf('peer', 'listener', connection.nonce ?? '', nonce)
        connection.send(encodeProofMessage({ type: 'proof', mac }))
        connection.send([FRAME])
        connection.close(4006, 'absent')
      }
    })
    const network = doors.network('slow', SECRET, slow)
    network.dial({ url: 'ws://hasty:4700', door: 'peer', timeoutMs: 1_000, maxFrameBytes: 1_000 }, dialler.done)
    for (let at = 0; at < 5; at++) {
      doors.settle()
      // There is no result before the last of the three: the door's key, the own proof and the listener's proof.
      if (checks.length > 0) expect([dialler.connection, dialler.failure]).toEqual([null, null])
      checks.shift()?.()
    }
    expect(dialler.failure).toBeNull()
    expect(dialler.frames).toEqual([new Uint8Array(FRAME)])
    expect(dialler.closed).toEqual({ code: 4006, reason: 'absent' })
    expect(doors.clock.pending).toBe(0)
  })

  test('gets no proof after the dial was cancelled', () => {
    const doors = new ProtectedDoors()
    const received: unknown[] = []
    doors.fakeListener('mute', (_connection, message) => {
      if (message !== null) received.push(message)
    })
    const done = jest.fn()
    const dial = { url: 'ws://mute:4700', door: 'peer' as const, timeoutMs: 1_000, maxFrameBytes: 1_000 }
    const cancel = doors.network('dialler', SECRET).dial(dial, done)
    doors.settle()
    cancel()
    doors.clock.advance(5_000)
    expect(done).not.toHaveBeenCalled()
    expect(received).toEqual([])
    expect(doors.clock.pending).toBe(0)
  })
})
