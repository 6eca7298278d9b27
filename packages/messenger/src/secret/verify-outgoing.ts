import {
  BadFrame,
  CLOSE,
  decodeProofMessage,
  encodeProofMessage,
  NONCE_BYTES,
  type ProofRole,
  tryDecode,
} from '@paxon/wire'
import { type Clock, limitExchange } from '../clocks.ts'
import {
  type CloseReason,
  type Connection,
  type DialFailure,
  type DialOptions,
  NETWORK_CLOSE,
  type Network,
} from '../network.ts'
import type { AcceptedSecret } from './accepted-secret.ts'
import { HeldConnection, SECRET_REPLACED } from './held-connection.ts'

/**
 * How many bytes the listener may send before its proof is verified. Its first messages may directly follow the proof.
 */
const UNVERIFIED_BYTES_MAX = 256 * 1_024

export interface VerifiedDialOptions {
  readonly inner: Network
  readonly clock: Clock
  readonly randomHex: (bytes: number) => string
  readonly secret: AcceptedSecret
}

type DialDone = (connection: Connection | null, failure: DialFailure | null) => void

/** Dials and performs mutual authentication. `done` gets the connection only after the listener's proof is verified. */
export function dialVerified(given: VerifiedDialOptions, options: DialOptions, done: DialDone): () => void {
  const { inner, clock, randomHex, secret } = given
  const { proofs } = secret
  const { door, timeoutMs } = options
  const diallerNonce = randomHex(NONCE_BYTES)
  let listenerNonce: string | null = null
  /** The frames and the close event that arrive while the listener's proof is being verified, for replay afterwards. */
  const heldFrames: Uint8Array[] = []
  let heldClose: CloseReason | null = null
  let settled = false
  let cancelLate: () => void = () => {}
  let dialled: Connection | null = null
  const cancelDial = inner.dial({ ...options, nonce: diallerNonce }, (connection, failure) => {
    if (connection === null) return settle() && done(null, failure)
    dialled = connection
    cancelLate = limitExchange(clock, timeoutMs, () =>
      fail(connection, 'unreachable', { code: CLOSE.LATE, reason: `no proof in ${timeoutMs} ms` }),
    )
    connection.limitIncoming(UNVERIFIED_BYTES_MAX)
    connection.onFrame = (frame) => receive(connection, frame)
    connection.onClose = (reason) => fail(connection, kindOf(reason), reason)
  })
  return cancel

  function receive(connection: Connection, frame: Uint8Array): void {
    if (settled) return
    const message = tryDecode(decodeProofMessage, frame)
    const refuse = (reason: string) => fail(connection, 'rejected', { code: CLOSE.BAD_FRAME, reason })
    if (message instanceof BadFrame) refuse(message.message)
    else if (message.type === 'challenge' && listenerNonce === null) {
      listenerNonce = message.nonce
      proofs.make(facts('dialler', message.nonce), (mac) =>
        proofs.tag((tag) => {
          connection.send(encodeProofMessage({ type: 'proof', mac, tag }))
          sendEarly(connection, message.room)
        }),
      )
    } else if (message.type === 'proof' && listenerNonce !== null) {
      connection.onFrame = (next) => heldFrames.push(next)
      connection.onClose = (reason) => {
        heldClose = reason
      }
      proofs.check(facts('listener', listenerNonce), message.mac, (isValid) => {
        if (isValid) accept(connection)
        else
          fail(connection, 'unproved', { code: CLOSE.UNPROVED, reason: 'the listening side does not know the secret' })
      })
    } else refuse(`unexpected ${message.type}`)
  }

  /** The listener has not proved the secret yet. Without TLS it could be anybody, and must learn nothing. */
  function sendEarly(connection: Connection, room: number | undefined): void {
    if (settled || room === undefined || !connection.remote.startsWith('wss:')) return
    const frame = options.earlyFrame?.(room)
    if (frame) connection.send(frame)
  }
  function facts(role: ProofRole, nonce: string) {
    return { door, role, diallerNonce, listenerNonce: nonce }
  }
  function accept(connection: Connection): void {
    if (secret.isRevoked) return fail(connection, 'unreachable', SECRET_REPLACED)
    if (!settle()) return
    connection.limitIncoming(null)
    done(new HeldConnection(connection, secret), null)
    for (const frame of heldFrames) connection.onFrame(frame)
    if (heldClose !== null) connection.onClose(heldClose)
  }
  function fail(connection: Connection, kind: DialFailure['kind'], { code, reason }: CloseReason): void {
    if (!settle()) return
    connection.onClose = () => {}
    if (code >= CLOSE.GOING) connection.close(code, reason)
    const text = `closed (${code}${reason === '' ? '' : `: ${reason}`})`
    done(null, { kind, message: `${connection.remote}: ${kind === 'unproved' ? reason : text}` })
  }
  function settle(): boolean {
    if (settled) return false
    settled = true
    cancelLate()
    return true
  }
  function cancel(): void {
    if (!settle()) return
    cancelDial()
    dialled?.terminate()
  }
}

function kindOf({ code }: CloseReason): DialFailure['kind'] {
  if (code === CLOSE.UNPROVED) return 'unproved'
  if (code === CLOSE.OVERLOADED) return 'full'
  return code === NETWORK_CLOSE.BROKEN ? 'unreachable' : 'rejected'
}
