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
} from '@paxon/wire'
import type { Clock } from './clocks.js'
import type { DialFailure, Network } from './network.js'

// Asks priests one by one, each over a connection of its own. That needs no majority.

export interface Asker {
  /** It proves the secret, if there is one. */
  readonly network: Network
  readonly clock: Clock
  /** Who asks, for the priest's list of clients. */
  readonly client?: ClientWords | undefined
}

export interface PriestQuestion {
  /** How long the priest may take, ms. It is called for each connection, and again for each answer. */
  readonly leftMs: () => number
  /** It is called for each try. Without it, the welcome is the whole answer. */
  readonly request?: () => CitizenRequest
  /** Priests of any other parliament refuse to answer. By default any may. */
  readonly parliament?: string | null
  /** Which record of the host's name is dialled first. Each further try begins at the next one. */
  readonly record?: number
  /**
   * The priest is asked again until this accepts an answer, or the time is over. By default it is asked once.
   * @param isAtOnce the try has ended too soon for any timeout, as when a connection is refused
   */
  readonly isFinal?: (answer: PriestAnswer, isAtOnce: boolean) => boolean
}

/** What a priest has said, or why it has said nothing. If no field names a cause, it was silent or has hung up. */
export interface PriestAnswer {
  readonly welcome: Extract<CitizenReply, { type: 'welcome' }> | null
  /** To the request. */
  readonly reply: CitizenReply | null
  /** The priest was made absent, and says no more than that. */
  readonly isAbsent: boolean
  /** The priest belongs to another parliament than the one that was asked for. */
  readonly isForeign?: boolean
  /** Why the two sides could not prove the same secret to each other. */
  readonly secretError: string | null
  /** With `secretError`: the priest has no law yet or lags, so it may accept the secret of an account later. */
  readonly isUnsure?: true
  /** Why a certificate was not accepted, or that only one side speaks TLS. */
  readonly tlsError?: string
  readonly tlsCause?: DialFailure['tlsCause']
  /** Why there was no connection otherwise, such as a refusal or an unknown name. */
  readonly failure?: DialFailure | null
  /** The time ran out before any answer was final. This one is that of the last try. */
  readonly isLate?: boolean
}

const NO_ANSWER: PriestAnswer = { welcome: null, reply: null, isAbsent: false, secretError: null }
/** No limit of a handshake is as short. */
const AT_ONCE_MS = 1_000
const ASK_AGAIN_MS = 100

/** @internal Whether the secret, TLS or the parliament is wrong, which another try would not change. */
export const isShutOut = ({ secretError, tlsError, isForeign }: PriestAnswer): boolean =>
  secretError !== null || tlsError !== undefined || isForeign === true

/**
 * Asks the given addresses at once, and then those that their answers lead to, each only once.
 * @internal
 */
export async function askEachPriest<Answer>(
  urls: Iterable<string>,
  ask: (url: string) => Promise<Answer>,
  leadsTo: (answer: Answer) => readonly string[],
): Promise<Map<string, Answer>> {
  const asked = new Set<string>()
  const answers = new Map<string, Answer>()
  const visit = async (url: string): Promise<void> => {
    if (asked.has(url)) return
    asked.add(url)
    const answer = await ask(url)
    answers.set(url, answer)
    await Promise.all(leadsTo(answer).map(visit))
  }
  await Promise.all([...urls].map(visit))
  return answers
}

type Done = (answer: PriestAnswer) => void

/**
 * @returns cancels the question; `done` is not called then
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
  let hangUp = network.dial(dial, (connection, failure) => {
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
      })
    connection.send(encodeRequests([{ type: 'hello', versions: [...CITIZEN_VERSIONS], parliament, seen: 0, client }]))
    if (request !== undefined) connection.send(encodeRequests([request()]))
  })
  // The proof of the secret has a time of its own after that of the dial.
  let stopTimer = clock.after(dial.timeoutMs, () => end())
  return cancel
}

function causeOf(failure: DialFailure | null): Partial<PriestAnswer> {
  if (failure?.kind === 'tls') return { tlsError: failure.message, tlsCause: failure.tlsCause }
  if (failure && says('secret-unknown', failure.message)) return { secretError: failure.message, isUnsure: true }
  return failure?.kind === 'unproved' ? { secretError: failure.message } : { failure }
}
