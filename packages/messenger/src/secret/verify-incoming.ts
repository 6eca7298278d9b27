import {
  BadFrame,
  CLOSE,
  decodeProofMessage,
  encodeProofMessage,
  isNonce,
  NONCE_BYTES,
  type ProofFacts,
  type ProofMessage,
  tryDecode,
} from '@paxon/wire'
import type { Clock } from '../clocks.ts'
import type { CloseReason, Connection, Door, DoorName } from '../network.ts'
import type { AcceptedSecret } from './accepted-secret.ts'
import { SECRET_REPLACED } from './held-connection.ts'
import type { Keyring } from './keyring.ts'
import { isSameText } from './proofs.ts'

type Proof = Extract<ProofMessage, { type: 'proof' }>

/** Limits for connections that have not authenticated yet. docs/reference/LIMITS.md lists them too. */

/** How many bytes an unauthenticated connection may send. */
export const UNPROVED_BYTES_MAX = 1_024
/** How many of those bytes a citizen's first frame may have. The rest is for its proof and the frames' headers. */
const EARLY_BYTES_MAX = 768
/** Unauthenticated connections per endpoint. One more evicts the oldest, so idle ones cannot lock out valid clients. */
export const UNPROVED_MAX = 64
/**
 * An endpoint admits as many unauthenticated connections as an eighth of its connection limit: at least `UNPROVED_MAX`,
 * and at most this. Otherwise a large fleet of clients connecting together would evict each other.
 */
export const UNPROVED_OF_FLEET_MAX = 1_024
/** The authentication timeout at the default round-trip time. */
export const UNPROVED_MS = 3_000
/**
 * How many bytes may still arrive after a rejection. The dialler may already be sending its first message, and cutting
 * it off would hide the reason for the rejection.
 */
const REFUSED_BYTES_MAX = 64 * 1_024

export interface VerifyingDoorOptions {
  readonly name: DoorName
  /** The wrapped endpoint, which receives the authenticated connections. */
  readonly door: Door
  readonly keyring: Keyring
  readonly clock: Clock
  readonly randomHex: (bytes: number) => string
  /** The authentication timeout. */
  readonly proofMs: number
  /** Whether one more connection from this address is accepted now. */
  readonly admits: (address: string) => boolean
  readonly onRejected: (connection: Connection, reason: CloseReason) => void
}

const MISSING_SECRET: CloseReason = {
  code: CLOSE.UNPROVED,
  reason: 'a secret is required here: pass it with --secret-file FILE',
}
const WRONG_SECRET: CloseReason = {
  code: CLOSE.UNPROVED,
  reason: 'the two sides have different secrets: compare their secret files',
}
const UNKNOWN_SECRET: CloseReason = {
  code: CLOSE.UNPROVED,
  reason:
    'the two sides have different secrets: this one was replaced, its account was removed, or it is of another parliament',
}
const UNTAGGED: CloseReason = {
  code: CLOSE.UNPROVED,
  reason:
    'the two sides have different secrets, or this client must be upgraded: it can use only the 64 oldest accounts',
}
const NOT_CAUGHT_UP: CloseReason = {
  code: CLOSE.LATE,
  reason:
    'this priest does not know the secret, which is wrong or of a new account that the priest has not learnt of yet',
}
const OTHER_LINE_ENDS: CloseReason = {
  code: CLOSE.UNPROVED,
  reason: 'the two sides have different secrets, since one file has CRLF as line ends and one has LF: save both alike',
}
const FULL: CloseReason = { code: CLOSE.OVERLOADED, reason: 'all places are taken' }

/**
 * Wraps an endpoint (door) so that it only receives connections that have proved an accepted secret. Unauthenticated
 * connections have a separate limit, so that they cannot crowd out authenticated ones.
 */
export class VerifyingDoor implements Door {
  readonly maxFrameBytes: number
  readonly maxConnections: number
  private readonly unprovedMax: number
  private readonly options: VerifyingDoorOptions
  /**
   * Unauthenticated connections, oldest first, each with a function that cancels its timeout. Rejected ones remain
   * until they have closed.
   */
  private readonly unproved = new Map<Connection, () => void>()
  /**
   * The frames that have followed a proof while it is checked, as when the priest first catches up with the accounts.
   */
  private readonly early = new Map<Connection, Uint8Array[]>()
  /** Open authenticated connections, each with a function that unregisters it from its secret. */
  private readonly proved = new Map<Connection, () => void>()

  constructor(options: VerifyingDoorOptions) {
    this.options = options
    this.maxFrameBytes = options.door.maxFrameBytes
    this.unprovedMax = Math.min(
      UNPROVED_OF_FLEET_MAX,
      Math.max(UNPROVED_MAX, Math.floor(options.door.maxConnections / 8)),
    )
    // Add room for the unauthenticated connections. It is doubled because an evicted connection still counts until its
    // socket has closed.
    this.maxConnections = options.door.maxConnections + 2 * this.unprovedMax
  }

  admits(address: string): boolean {
    return this.options.admits(address)
  }

  onConnection(connection: Connection): void {
    const { name, clock, randomHex, proofMs } = this.options
    this.endOldestIfFull()
    this.unproved.set(
      connection,
      clock.after(proofMs, () =>
        this.refuse(connection, { code: CLOSE.LATE, reason: `no proof of the secret in ${proofMs} ms` }),
      ),
    )
    connection.limitIncoming(UNPROVED_BYTES_MAX)
    connection.onClose = () => this.forget(connection)
    const { nonce } = connection
    if (nonce === null) return this.refuse(connection, MISSING_SECRET)
    if (!isNonce(nonce)) return this.refuse(connection, { code: CLOSE.BAD_FRAME, reason: 'the nonce is not valid' })
    const listenerNonce = randomHex(NONCE_BYTES)
    connection.onFrame = (frame) => this.receiveProof(connection, nonce, listenerNonce, frame)
    const offer = name === 'citizen' && { room: EARLY_BYTES_MAX }
    connection.send(encodeProofMessage({ type: 'challenge', nonce: listenerNonce, ...offer }))
  }

  onEnded(connection: Connection): void {
    this.proved.get(connection)?.()
    if (this.proved.delete(connection)) this.options.door.onEnded?.(connection)
  }

  private receiveProof(connection: Connection, diallerNonce: string, listenerNonce: string, frame: Uint8Array): void {
    const { name, door } = this.options
    const message = tryDecode(decodeProofMessage, frame)
    // No further frame is read as a proof: each connection gets one authentication attempt.
    this.early.set(connection, [])
    connection.onFrame = (next) => this.early.get(connection)?.push(next)
    const refuse = (reason: string) => this.refuse(connection, { code: CLOSE.BAD_FRAME, reason })
    if (message instanceof BadFrame) return refuse(message.message)
    if (message.type !== 'proof') return refuse(`unexpected ${message.type}`)
    const facts = { door: name, diallerNonce, listenerNonce }
    this.tryProof(connection, facts, message, () => {
      if (door.catchUp === undefined) return this.refuse(connection, WRONG_SECRET)
      door.catchUp((isCaughtUp) => {
        if (!this.unproved.has(connection)) return
        this.tryProof(connection, facts, message, () =>
          this.refuse(connection, isCaughtUp ? this.wrongSecret(message) : NOT_CAUGHT_UP),
        )
      })
    })
  }

  /**
   * The close reason for a wrong secret. If accounts exist, the text does not advise comparing secret files, since an
   * account's client has its secret in a URL.
   */
  private wrongSecret({ tag }: Proof): CloseReason {
    const { accounts } = this.options.keyring
    if (tag === undefined && accounts.needTags) return UNTAGGED
    return accounts.isEmpty ? WRONG_SECRET : UNKNOWN_SECRET
  }

  private tryProof(
    connection: Connection,
    facts: Omit<ProofFacts, 'role'>,
    { mac: proof, tag }: Proof,
    onUnknown: () => void,
  ): void {
    const { keyring, door } = this.options
    const candidates = [...keyring.given, ...keyring.accounts.candidatesFor(tag)]
    const secrets = candidates.filter((secret) => secret.name === null || door.onNamedConnection !== undefined)
    const tries = [
      ...secrets.map((secret) => ({ secret, proofs: secret.proofs })),
      ...secrets.flatMap(({ withOtherLineEnds }) => withOtherLineEnds.map((proofs) => ({ secret: null, proofs }))),
    ]
    const asDialler = { ...facts, role: 'dialler' } as const
    findFirst(
      tries,
      ({ proofs }, done) =>
        proofs.tag((own) =>
          tag === undefined || isSameText(own, tag) ? proofs.check(asDialler, proof, done) : done(false),
        ),
      (found) => {
        if (found === undefined) return onUnknown()
        const { secret, proofs } = found
        if (secret === null) return this.refuse(connection, OTHER_LINE_ENDS)
        proofs.make({ ...facts, role: 'listener' }, (mac) => this.accept(connection, secret, mac))
      },
    )
  }

  private accept(connection: Connection, secret: AcceptedSecret, mac: string): void {
    const { door } = this.options
    if (!this.unproved.has(connection)) return
    if (secret.isRevoked) return this.refuse(connection, WRONG_SECRET)
    if (this.proved.size >= door.maxConnections) return this.refuse(connection, FULL)
    const early = this.early.get(connection) ?? []
    this.forget(connection)
    const release = secret.hold(() => connection.close(SECRET_REPLACED.code, SECRET_REPLACED.reason))
    this.proved.set(connection, release)
    connection.limitIncoming(null)
    connection.onClose = () => {}
    connection.send(encodeProofMessage({ type: 'proof', mac }))
    if (secret.name === null) door.onConnection(connection, secret)
    else door.onNamedConnection?.(connection, secret.name, secret)
    for (const frame of early) connection.onFrame(frame)
  }

  private refuse(connection: Connection, reason: CloseReason): void {
    const cancel = this.unproved.get(connection)
    if (cancel === undefined) return
    cancel()
    connection.onFrame = () => {}
    connection.limitIncoming(REFUSED_BYTES_MAX)
    connection.close(reason.code, reason.reason)
    if (reason.code !== CLOSE.LATE && reason !== FULL) this.options.onRejected(connection, reason)
  }

  private endOldestIfFull(): void {
    if (this.unproved.size < this.unprovedMax) return
    const [oldest] = this.unproved.keys()
    if (oldest === undefined) return
    this.forget(oldest)
    oldest.terminate()
  }

  private forget(connection: Connection): void {
    this.unproved.get(connection)?.()
    this.unproved.delete(connection)
    this.early.delete(connection)
  }
}

/**
 * Finds the first item that passes `test`, which may call back synchronously or later. After a synchronous failure the
 * loop continues, since recursing for each of 1,000 items would overflow the stack.
 */
function findFirst<T>(
  items: readonly T[],
  test: (item: T, done: (fits: boolean) => void) => void,
  done: (found: T | undefined) => void,
): void {
  for (const [at, item] of items.entries()) {
    const step = { hasReturned: false, hasFailed: false }
    test(item, (fits) => {
      if (fits) done(item)
      else if (step.hasReturned) findFirst(items.slice(at + 1), test, done)
      else step.hasFailed = true
    })
    step.hasReturned = true
    if (!step.hasFailed) return
  }
  done(undefined)
}
