import {
  type DecreeEnvelope,
  type DecreeOutcome,
  decodeEnvelope,
  EMPTY_QUESTION,
  isRenewal,
  isVoiding,
  type Law,
  LawExecutor,
  type RenewAnswer,
  renewQuestion,
  voidedIn,
} from '@paxon/law'
import { type Decree, sameDecree } from '@paxon/synod'
import { type Answer, decodeMirrorPace, decodeSessionId } from '@paxon/wire'
import type { Verdict } from '../outcome.ts'
import { readJson } from '../world/law.ts'
import { type Exchange, idOf, type Timeline } from './timeline.ts'

/**
 * Checks every reply of every priest against the decrees. The outcome of a call is not enough: a retry that succeeds
 * hides a false "nothing was written", and the library discards many answers.
 *
 * @param law a fresh instance of the priests' law
 */
export function checkReplies(
  timeline: Timeline,
  decrees: readonly Decree[],
  level: number,
  law: Law,
  verdict: Verdict,
) {
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
  const sessions = new SessionChecker(timeline)
  const answered = new Map<number, (readonly [Exchange, Answer])[]>()
  for (const exchange of timeline.exchanges) {
    const [reply, second] = exchange.replies
    if (second !== undefined)
      verdict.wrong(
        `${textOfExchange(exchange)} has got two replies: ${[reply, second].map((each) => (each?.type === 'error' ? each.code : each?.type))}`,
      )
    if (reply?.type === 'answer') answered.getOrInsert(reply.decree, []).push([exchange, reply])
  }
  for (let number = 0; number <= decrees.length && verdict.isClean; number++) {
    const decree = decrees[number - 1]
    const outcome = decree === undefined ? null : executor.apply(number, decree)
    const envelope = decree?.length ? decodeEnvelope(decree) : null
    if (envelope?.kind === 'forget') sessions.forget(envelope.upTo)
    const why = envelope?.kind === 'decree' && outcome !== null ? sessions.objection(number, envelope, outcome) : null
    if (why !== null) verdict.wrong(`decree ${number} ${why}`)
    for (const { mark } of timeline.uncertain.filter((each) => each.decree === number))
      if (sessions.isUnsettled(mark))
        verdict.wrong(`the write ${mark} is not given up by decree ${number}, which has answered a later call`)
    for (const [exchange, answer] of answered.get(number) ?? []) {
      const { request } = exchange
      const why =
        request.type === 'inquiry'
          ? objectionToRead({ ...exchange, request }, answer, executor)
          : request.type === 'session'
            ? sessions.objectionToOpening(answer, outcome)
            : sessions.objectionToAnswer(request, answer)
      if (why !== null) verdict.wrong(`${textOfExchange(exchange)} was answered as of decree ${number}, but ${why}`)
    }
  }
}

type Request<Type> = Extract<Exchange['request'], { type: Type }>

const textOfExchange = ({ priest, request, arrivedAt }: Exchange): string =>
  `the ${request.type} ${'body' in request ? shown(request.body) : ''} to ${priest} at ${arrivedAt.toFixed(1)} ms`

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1')
const shown = (bytes: Uint8Array): string => textOf(bytes.subarray(0, 300))

function objectionToRead({ request, after }: Exchange<Request<'inquiry'>>, answer: Answer, executor: LawExecutor) {
  if (request.copy !== undefined) return null
  if (answer.decree < request.seen) return `its client had seen decree ${request.seen}`
  const isFresh = request.level === 'linearizable' || request.level === 'decree'
  if (isFresh && answer.decree < after) return `a priest had answered with decree ${after} before it arrived`
  // The answer to a request for a turn has another format. The programs check what they make of it.
  if (request.turn !== undefined) return null
  // A priest with many watching clients answers an empty read with the pause before the next one.
  if (sameDecree(request.body, EMPTY_QUESTION) && decodeMirrorPace(answer.body) !== null) return null
  const atDecree = executor.inquire(answeredPart(request.body, answer.body))
  if (atDecree.kind !== 'answered') return null
  // A priest lets locks age by its own clock since the last decree: never backwards, and all by the same time.
  const quietMs = lockTimeIn(answer.body) - lockTimeIn(atDecree.bytes)
  const right = quietMs > 0 ? executor.inquire(request.body, null, quietMs) : atDecree
  if (right.kind !== 'answered' || withoutTimes(right.bytes) === withoutTimes(answer.body)) return null
  return `it says ${shown(answer.body)} instead of ${shown(right.bytes)}`
}

/** A long answer to a renewal leaves out the last leases. Where it ends depends on the renewals merged with it. */
function answeredPart(question: Uint8Array, answer: Uint8Array): Uint8Array {
  const count = isRenewal(question) ? readJson<Partial<RenewAnswer>>(answer).leases?.length : 0
  if (!count) return question
  const { renew, queues = false } = readJson<{ renew: number[]; queues?: boolean }>(question)
  return renewQuestion(renew.slice(0, count), queues)
}

/** Returns the `time` of a lock's state, or the age of the first holder in a list of locks; 0 for other answers. */
function lockTimeIn(answer: Uint8Array): number {
  if (!/^{"(time|places)":/.test(shown(answer))) return 0
  const { time, places } = readJson<{ time?: number; places?: readonly (readonly unknown[])[] }>(answer)
  return time ?? Number(places?.find((place) => place[6] !== undefined)?.[6] ?? 0)
}

/** A priest counts the remaining time of a key by its own clock. */
const withoutTimes = (answer: Uint8Array): string => textOf(answer).replace(/"ttlMs":\d+/g, '"ttlMs"')

/** Checks the rules of sessions without trusting the law's record of them. */
class SessionChecker {
  private readonly timeline: Timeline
  private readonly applied = new Map<string, { readonly number: number; readonly answer: Uint8Array }>()
  private readonly acked = new Map<number, number>()
  private readonly voided = new Set<string>()
  /** The sessions for which a decree was answered with SESSION_ENDED. */
  private readonly ended = new Set<number>()
  private readonly opened = new Set<number>()
  /** The answers of decrees up to this one may have been dropped. */
  private forgotten = 0

  constructor(timeline: Timeline) {
    this.timeline = timeline
  }

  forget(upTo: number): void {
    this.forgotten = Math.max(this.forgotten, upTo)
  }

  objection(number: number, write: DecreeEnvelope, outcome: DecreeOutcome): string | null {
    const { session } = write
    const id = idOf(write)
    if (outcome.kind === 'ended') this.ended.add(session)
    // A write that must be sent again still says which earlier ones its client has given up.
    if (['answered', 'acknowledged', 'early', 'paused', 'full'].includes(outcome.kind))
      this.acked.set(session, Math.max(this.acked.get(session) ?? 0, write.acked))
    if (outcome.kind !== 'answered' && outcome.kind !== 'acknowledged') return null
    if (this.ended.has(session)) return `takes the write ${id}, although its session had ended`
    if (isVoiding(write)) for (const each of voidedIn(write.body)) this.voided.add(idOf({ session, seq: each }))
    const [first, isGivenUp] = [this.applied.get(id), this.isGivenUp(write)]
    if (outcome.kind === 'acknowledged')
      return isGivenUp || this.forgotten > 0 ? null : `drops the write ${id}, which its client has not given up`
    if (first !== undefined)
      return outcome.number === first.number && sameDecree(outcome.bytes, first.answer)
        ? null
        : `repeats the write ${id} of decree ${first.number}, and does not give its answer`
    if (isGivenUp) return `applies the write ${id}, which its client had given up`
    this.applied.set(id, { number, answer: outcome.bytes })
    return this.objectionToPassing(number, write)
  }

  /** Some attempt must have caused the decree: one that had arrived by its proposal, and was not denied any effect. */
  private objectionToPassing(number: number, write: DecreeEnvelope): string | null {
    const { timeline } = this
    const proposedAt = timeline.proposedAt(write) ?? timeline.appliedAt(number)
    const attempts = timeline.attemptsOf(write).filter(({ arrivedAt }) => arrivedAt <= proposedAt)
    const denials = attempts.flatMap(({ priest, replies: [reply] }) =>
      reply?.type === 'error' && reply.outcome === 'none' ? [`${priest} (${reply.code})`] : [],
    )
    if (attempts.length === 0 || denials.length < attempts.length) return null
    return `applies ${shown(write.body)}, which was said to have no effect by ${denials.join(', ')}`
  }

  /**
   * Whether a priest has received the write with this mark, and it is neither refused nor given up. That it was applied
   * is mere luck, which its client cannot know. But one that has lost a race need not be its call's last write.
   */
  isUnsettled(mark: string): boolean {
    const pattern = new RegExp(`${mark}(?!\\d)`)
    const { request } =
      this.timeline.exchanges.find(
        ({ request }) => request.type === 'petition' && pattern.test(textOf(request.body)),
      ) ?? {}
    if (request?.type !== 'petition' || this.ended.has(request.session) || this.isGivenUp(request)) return false
    const first = this.applied.get(idOf(request))
    if (first !== undefined && /"ok":false|"refused"/.test(textOf(first.answer))) return false
    return this.timeline
      .attemptsOf(request)
      .some(({ replies: [reply] }) => reply?.type !== 'error' || reply.outcome !== 'none')
  }

  private isGivenUp(write: Pick<DecreeEnvelope, 'session' | 'seq'>): boolean {
    return write.seq <= (this.acked.get(write.session) ?? 0) || this.voided.has(idOf(write))
  }

  objectionToAnswer(write: Request<'petition'>, { decree, body }: Answer): string | null {
    if (isVoiding(write)) return (this.acked.get(write.session) ?? -1) >= write.acked ? null : 'nothing was voided'
    const first = this.applied.get(idOf(write))
    if (first?.number !== decree) return `the write ${idOf(write)} is decree ${first?.number ?? '(none so far)'}`
    return sameDecree(first.answer, body) ? null : `it says ${shown(body)} instead of ${shown(first.answer)}`
  }

  objectionToOpening({ decree, body }: Answer, outcome: DecreeOutcome | null): string | null {
    const id = decodeSessionId(body) ?? decree
    if (outcome?.kind !== 'session' || (outcome.id ?? decree) !== id) return `that decree does not open session ${id}`
    if (this.opened.has(id)) return `another request has got session ${id} too`
    this.opened.add(id)
    return null
  }
}
