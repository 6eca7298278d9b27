import {
  AuthenticatedNetwork,
  type Clock,
  type Connection,
  type DialFailure,
  type Network,
  nodeMac,
  type Secret,
} from '@paxon/messenger'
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
} from '@paxon/wire'
import { pause } from './wait.js'

/** What is needed to ask a running priest. */
export interface Access {
  readonly network: Network
  readonly clock: Clock
  readonly randomHex: (bytes: number) => string
  readonly secret?: Secret | undefined
}

/** `client` says who asks, for the priest's list of clients. */
type NamedAccess = Access & { readonly client?: ClientWords }

export interface PriestQuestion {
  /** How long the priest may take, ms. It is called for the connection, and again for the answer. */
  readonly leftMs: () => number
  /** Without one, the welcome is the whole answer. */
  readonly request?: Extract<CitizenRequest, { type: 'status' | 'session' }>
  /** Priests of any other parliament refuse to answer. By default any may. */
  readonly parliament?: string | null
}

/** Nothing is known where nobody listens, which is known at once, or nobody answers in time. */
export interface PriestAnswer {
  readonly welcome: Extract<CitizenReply, { type: 'welcome' }> | null
  /** To the request. */
  readonly reply: CitizenReply | null
  /** The priest was made absent, and says no more than that. */
  readonly isAbsent: boolean
  /** Why the two sides could not prove the same secret to each other. */
  readonly secretError: string | null
  /** With `secretError`: the priest has no law yet or lags, so it may accept the secret of an account later. */
  readonly isUnsure?: true
  /** Why a certificate was not accepted, or that only one side speaks TLS. */
  readonly tlsError?: string
  readonly tlsCause?: DialFailure['tlsCause']
  /** Why there was no connection otherwise, unless time ran out. */
  readonly failure?: DialFailure | null
}

const NO_ANSWER: PriestAnswer = { welcome: null, reply: null, isAbsent: false, secretError: null }

/**
 * Connects to one priest as a citizen does, once, and asks at most one thing.
 * @internal
 */
export function askPriest(url: string, access: NamedAccess, question: PriestQuestion): Promise<PriestAnswer> {
  const { clock, randomHex, secret = null } = access
  const network = new AuthenticatedNetwork(access.network, { secret, clock, randomHex, mac: nodeMac })
  const dial = { url, door: 'citizen', timeoutMs: question.leftMs(), maxFrameBytes: PEER_FRAME_BYTES_MAX } as const
  return new Promise((resolve) => {
    const giveUp = network.dial(dial, (connection, failure) => {
      cancelTimeout()
      if (connection !== null) askAt(connection, url, access, question, resolve)
      else if (failure?.kind === 'tls') resolve({ ...NO_ANSWER, tlsError: failure.message, tlsCause: failure.tlsCause })
      else if (failure && says('secret-unknown', failure.message))
        resolve({ ...NO_ANSWER, secretError: failure.message, isUnsure: true })
      else
        resolve(
          failure?.kind === 'unproved' ? { ...NO_ANSWER, secretError: failure.message } : { ...NO_ANSWER, failure },
        )
    })
    // The proof of the secret has a time of its own after that of the dial.
    const cancelTimeout = clock.after(dial.timeoutMs, () => {
      giveUp()
      resolve(NO_ANSWER)
    })
  })
}

/** A failure within this time is an answer, such as a refused connection. No limit of a handshake is as short. */
const AT_ONCE_MS = 1_000
const ASK_AGAIN_MS = 100

/**
 * Asks for a priest's status, for a caller that must not take a slow priest for none. It asks again while the priest
 * has no room for a connection, gives up a handshake, or has not read from its ledger which parliament it belongs to.
 * @returns `isLate` if time ran out before it was clear who is there
 * @internal
 */
export async function askPatiently(
  url: string,
  access: Access,
  ms: number,
): Promise<PriestAnswer & { isLate: boolean }> {
  const { clock } = access
  const end = clock.now() + ms
  const leftMs = () => Math.max(1, Math.ceil(end - clock.now()))
  for (;;) {
    const start = clock.now()
    const answer = await askPriest(url, access, { leftMs, request: { type: 'status', id: 1 } })
    const isOver = leftMs() <= 2 * ASK_AGAIN_MS
    const isLate = !isClear(answer, !isOver && clock.now() - start < AT_ONCE_MS)
    if (!isLate || isOver) return { ...answer, isLate }
    await pause(clock, ASK_AGAIN_MS)
  }
}

function isClear({ welcome, reply, isAbsent, secretError, tlsError, failure }: PriestAnswer, isAtOnce: boolean) {
  if (isAbsent || secretError !== null || tlsError !== undefined || failure?.kind === 'refused') return true
  if (welcome !== null)
    return welcome.parliament !== null || (reply?.type === 'status' && reply.status.state !== 'catching up')
  return isAtOnce && failure != null && failure.kind !== 'full' && failure.status !== 503
}

function askAt(
  connection: Connection,
  url: string,
  { clock, client }: NamedAccess,
  { leftMs, request, parliament = null }: PriestQuestion,
  done: (answer: PriestAnswer) => void,
): void {
  let answer = NO_ANSWER
  const end = () => {
    connection.close(1000, 'done')
    done(answer)
  }
  const cancelTimeout = clock.after(leftMs(), end)
  connection.onFrame = (frame) => {
    const replies = repliesIn(frame)
    for (const reply of replies ?? [])
      answer = reply.type === 'welcome' ? { ...answer, welcome: reply } : { ...answer, reply }
    if (replies === null || (request === undefined ? answer.welcome : answer.reply) !== null) end()
  }
  connection.onClose = ({ code, reason }) => {
    cancelTimeout()
    const secretError = code === CLOSE.UNPROVED ? `${url}: ${reason}` : null
    done({ ...answer, isAbsent: code === CLOSE.ABSENT, secretError })
  }
  connection.send(encodeRequests([{ type: 'hello', versions: [...CITIZEN_VERSIONS], parliament, seen: 0, client }]))
  if (request !== undefined) connection.send(encodeRequests([request]))
}

/** Null for a frame that cannot be read. */
function repliesIn(frame: Uint8Array): CitizenReply[] | null {
  try {
    return decodeReplies(frame)
  } catch (error) {
    if (error instanceof BadFrame) return null
    throw error
  }
}
