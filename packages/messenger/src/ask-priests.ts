import {
  BadFrame,
  CITIZEN_VERSIONS,
  type CitizenReply,
  type CitizenRequest,
  CLOSE,
  type ClientWords,
  decodeReplies,
  encodeRequests,
  PEER_FRAME_BYTES_MAX,
  says,
  tryDecode,
  versionRefusalText,
} from '@paxon/wire'
import type { Clock } from './clocks.ts'
import { dialAndSend } from './first-frame.ts'
import type { DialFailure, Network } from './network.ts'

// What is needed to query individual priests, each over its own connection. Such queries need no majority.

export interface Asker {
  /** Also authenticates the connections, if there is a secret. */
  readonly network: Network
  readonly clock: Clock
  /** Identifies the caller in the priest's client list. */
  readonly client?: ClientWords | undefined
}

export interface PriestQuestion {
  /** Returns the time left for the priest, in ms. Called before each dial, once connected, and after each attempt. */
  readonly leftMs: () => number
  /** Builds the request for each attempt. If absent, only the handshake reply (`welcome`) is awaited. */
  readonly request?: () => CitizenRequest
  /** If set, priests of any other parliament refuse to answer. */
  readonly parliament?: string | null
  /** The index of the host's DNS record to dial first. Each retry starts at the next record. */
  readonly record?: number
  /**
   * The query is retried until `isFinal` accepts an answer or time runs out. By default there is one attempt.
   * @param isAtOnce the attempt ended too quickly to be a timeout, as when a connection is refused
   */
  readonly isFinal?: (answer: PriestAnswer, isAtOnce: boolean) => boolean
}

/**
 * A priest's answer, or the reason for its absence. If no field gives a reason, the priest timed out or disconnected.
 */
export interface PriestAnswer {
  readonly welcome: Extract<CitizenReply, { type: 'welcome' }> | null
  /** The reply to `PriestQuestion.request`. */
  readonly reply: CitizenReply | null
  /** The priest has been set to absent, and answers no queries. */
  readonly isAbsent: boolean
  /** The priest belongs to another parliament than the one that was asked for. */
  readonly isForeign?: boolean
  /** Why authentication with the shared secret failed. */
  readonly secretError: string | null
  /**
   * Set with `secretError` if the priest has not caught up. It may yet learn of the secret's account, and accept the
   * secret.
   */
  readonly isUnsure?: true
  /** Why a certificate was not accepted, that only one side speaks TLS, or which side is too old. */
  readonly handshakeError?: string
  /** Set with `handshakeError` if the priest shares no version of the client protocol with this program. */
  readonly isOtherVersion?: true
  readonly tlsCause?: DialFailure['tlsCause']
  /** Any other reason why the dial failed, such as a refused connection or an unknown host. */
  readonly failure?: DialFailure | null
  /** Time ran out before `isFinal` accepted an answer. The other fields describe the last attempt. */
  readonly isLate?: boolean
}

const NO_ANSWER: PriestAnswer = { welcome: null, reply: null, isAbsent: false, secretError: null }
/**
 * An attempt that ends within this time counts as an immediate failure. It cannot be a timeout, since all handshake
 * timeouts are longer.
 */
const AT_ONCE_MS = 1_000
const ASK_AGAIN_MS = 100

/** @internal Whether the query failed on a wrong secret, TLS setup or parliament, which a retry would not fix. */
export const isShutOut = ({ secretError, handshakeError, isForeign }: PriestAnswer): boolean =>
  secretError !== null || handshakeError !== undefined || isForeign === true

type Done = (answer: PriestAnswer) => void

/**
 * @returns a function that cancels the query, after which `done` is not called
 * @internal
 */
export function askOnePriest(url: string, asker: Asker, question: PriestQuestion, done: Done): () => void {
  const { clock } = asker
  const { leftMs, isFinal = () => true } = question
  let { record = 0 } = question
  let cancel: () => void
  const attempt = () => {
    const start = clock.now()
    cancel = tryOnce(url, asker, { ...question, record: record++ }, (answer) => {
      const isOver = leftMs() <= 2 * ASK_AGAIN_MS
      const isLate = !isFinal(answer, !isOver && clock.now() - start < AT_ONCE_MS)
      if (isLate && !isOver) cancel = clock.after(ASK_AGAIN_MS, attempt)
      else done({ ...answer, isLate })
    })
  }
  attempt()
  return () => cancel()
}

function tryOnce(url: string, { network, clock, client }: Asker, question: PriestQuestion, done: Done): () => void {
  const { leftMs, request, parliament = null, record = 0 } = question
  let answer = NO_ANSWER
  let isOver = false
  const cancel = () => {
    isOver = true
    stopTimer()
    hangUp()
  }
  const end = (why?: Partial<PriestAnswer>) => {
    if (isOver) return
    cancel()
    done({ ...answer, ...why })
  }
  const dial = { url, record, door: 'citizen', timeoutMs: leftMs(), maxFrameBytes: PEER_FRAME_BYTES_MAX } as const
  const hello: CitizenRequest = { type: 'hello', versions: [...CITIZEN_VERSIONS], parliament, seen: 0, client }
  const firstFrame = () => encodeRequests(request === undefined ? [hello] : [hello, request()])
  let hangUp = dialAndSend(network, dial, firstFrame, (connection, failure) => {
    if (connection === null) return end(causeOf(failure))
    hangUp = () => connection.close(1000, 'done')
    stopTimer()
    stopTimer = clock.after(leftMs(), () => end())
    connection.onFrame = (frame) => {
      const replies = tryDecode(decodeReplies, frame)
      if (replies instanceof BadFrame) return end()
      for (const reply of replies)
        answer = reply.type === 'welcome' ? { ...answer, welcome: reply } : { ...answer, reply }
      if ((request === undefined ? answer.welcome : answer.reply) !== null) end()
    }
    connection.onClose = ({ code, reason }) =>
      end({
        isAbsent: code === CLOSE.ABSENT,
        isForeign: code === CLOSE.WRONG_PARLIAMENT,
        secretError: code === CLOSE.UNPROVED ? `${url}: ${reason}` : null,
        ...(code === CLOSE.VERSION && {
          handshakeError: `${url}: ${versionRefusalText(reason)}`,
          isOtherVersion: true,
        }),
      })
  })
  // `network.dial` applies `timeoutMs` twice: to connecting, then to authenticating. This timer limits the two
  // together.
  let stopTimer = clock.after(dial.timeoutMs, () => end())
  return cancel
}

function causeOf(failure: DialFailure | null): Partial<PriestAnswer> {
  if (failure?.kind === 'tls') return { handshakeError: failure.message, tlsCause: failure.tlsCause }
  if (failure && says('secret-unknown', failure.message)) return { secretError: failure.message, isUnsure: true }
  return failure?.kind === 'unproved' ? { secretError: failure.message } : { failure }
}
