import { decodeEnvelope, type Envelope, isRenewal, nameOfOperation, type RenewAnswer } from '@paxon/law'
import type { Connection } from '@paxon/messenger'
import type { Ballot, Decree } from '@paxon/synod'
import { BadFrame, type CitizenReply, type CitizenRequest, decodeReplies, decodeRequests } from '@paxon/wire'
import { Pairs, type RareCase } from '../rare-cases.ts'
import { readJson } from '../world/law.ts'
import type { Tap } from '../world/process.ts'
import type { Scheduler } from '../world/scheduler.ts'

export type Asked = Extract<CitizenRequest, { type: 'petition' | 'inquiry' | 'session' }>
type Reply = Extract<CitizenReply, { type: 'answer' | 'error' }>

/** One request as a priest has received it, and that priest's reply. A retry is another exchange. */
export interface Exchange<Request extends Asked = Asked> {
  readonly priest: string
  /** The number of the client's connection. */
  readonly connection: number
  readonly request: Request
  readonly arrivedAt: number
  /** The highest decree that any priest had named in an answer when the request arrived. */
  readonly after: number
  readonly replies: Reply[]
}

/** How a write was first sent to another priest. */
interface Proposal {
  readonly by: string
  readonly ballot: string
  /** When the first decree of that ballot was proposed, and when this one was. */
  readonly proposesSince: number
  readonly at: number
  /** The decree's number. A lower one may be sent later, if its first frame was lost or its link was full. */
  readonly number: number
}

/** A point in the handling of a request or a decree, at which a fault may be aimed. */
export interface Moment {
  /** What happens, without names or numbers, such as `answers lock`. */
  readonly kind: string
  readonly priest: string
  /** The host of the client, if the moment concerns one. */
  readonly client?: string
}

/** Something that a program believes it has, such as a lock. */
export interface Reliance {
  /** Aborts when the program stops believing it. */
  readonly signal: AbortSignal
  /** Whether the program is running, so that it would notice an abort. */
  readonly isAwake: () => boolean
  /** The last decree that had been applied while the program relied on it, and when that was. */
  last: { readonly decree: number; readonly at: number } | null
}

/**
 * Records when requests arrived, what the priests replied, and when decrees were proposed and first applied. The
 * ledgers say only what has passed, so the checks of replies, leases and TTLs need this too.
 */
export class Timeline {
  readonly exchanges: Exchange[] = []
  /** The writes of unknown outcome that must have been given up by some decree, each by a text in its body. */
  readonly uncertain: { readonly mark: string; readonly decree: number }[] = []
  /** The host of each client's connection, oldest first. */
  readonly clients: string[] = []
  /** The last decree that has changed a law at any priest. */
  applied = 0
  onMoment: ((moment: Moment) => void) | null = null
  private readonly pairs: Pairs
  private readonly clock: Pick<Scheduler, 'now'>
  private readonly appliedTimes = new Map<number, number>()
  private readonly proposedTimes = new Map<string, number>()
  private readonly firstProposals = new Map<string, Proposal>()
  private readonly ballotTimes = new Map<string, number>()
  private readonly attempts = new Map<string, Exchange[]>()
  private readonly reliances = new Set<Reliance>()
  private answeredTo = 0

  constructor(clock: Pick<Scheduler, 'now'>, reached = new Set<RareCase>()) {
    this.pairs = new Pairs(reached)
    this.clock = clock
  }

  /** Returns the observer of one priest's connections. */
  tapOf(priest: string): Tap {
    const open = new WeakMap<Connection, Map<number, Exchange[]>>()
    const numbers = new WeakMap<Connection, number>()
    const tell = (kind: string, { remote }: Connection) => this.onMoment?.({ kind, priest, client: remote })
    return {
      received: (on, frame) => {
        for (const request of messagesIn(decodeRequests, frame)) {
          if (request.type === 'hello') {
            open.set(on, new Map())
            numbers.set(on, this.clients.push(on.remote))
          }
          this.pairs.received(request)
          if (this.onMoment !== null) tell(`receives ${kindOf(request)}`, on)
          if (request.type !== 'petition' && request.type !== 'inquiry' && request.type !== 'session') continue
          const earlier = open.get(on)?.get(request.id)?.filter(isOpen) ?? []
          open.get(on)?.set(request.id, [...earlier, this.arrived(priest, numbers.get(on) ?? 0, request, earlier[0])])
        }
      },
      sent: (on, frame) => {
        const exchanges = open.get(on)
        for (const reply of exchanges === undefined ? [] : messagesIn(decodeReplies, frame)) {
          const isReply = reply.type === 'answer' || reply.type === 'error'
          const attempts = isReply ? exchanges?.get(reply.id) : undefined
          const exchange = attempts?.find(isOpen) ?? attempts?.at(-1)
          if (isReply) exchange?.replies.push(reply)
          this.pairs.sent(reply, exchange?.request, this.clock.now)
          if (reply.type === 'answer' && exchange !== undefined)
            this.answeredTo = Math.max(this.answeredTo, reply.decree)
          if (this.onMoment !== null)
            tell(`sends ${reply.type}${exchange ? ` to ${kindOf(exchange.request)}` : ''}`, on)
        }
      },
    }
  }

  /** @param twin an open attempt with the same id. Their replies cannot be told apart, so both count as that one. */
  private arrived(priest: string, connection: number, request: Asked, twin?: Exchange): Exchange {
    const exchange = {
      priest,
      connection,
      request,
      arrivedAt: this.clock.now,
      after: this.answeredTo,
      ...twin,
      replies: [],
    }
    this.exchanges.push(exchange)
    if (request.type === 'petition') this.attempts.set(idOf(request), [...this.attemptsOf(request), exchange])
    return exchange
  }

  /** When the last request arrived, up to `at`, by which a priest has begun a lease or confirmed its renewal. */
  renewedAt(lease: number, at = Number.POSITIVE_INFINITY): number {
    const renews = ({ request, replies: [reply], arrivedAt }: Exchange) => {
      if (arrivedAt > at || reply?.type !== 'answer') return false
      if (request.type !== 'inquiry' || !isRenewal(request.body)) return false
      return readJson<Partial<RenewAnswer>>(reply.body).leases?.some((each) => each?.lease === lease)
    }
    const [begun] = this.exchanges.flatMap(({ request, replies: [reply] }) =>
      request.type === 'petition' && reply?.type === 'answer' && reply.decree === lease ? this.attemptsOf(request) : [],
    )
    return Math.max(begun?.arrivedAt ?? 0, ...this.exchanges.filter(renews).map(({ arrivedAt }) => arrivedAt))
  }

  /** Returns all attempts of one write, in the order of their arrival. */
  attemptsOf(write: Numbered): readonly Exchange[] {
    return this.attempts.get(idOf(write)) ?? []
  }

  proposed(inBallot: Ballot, from: number, decrees: readonly Decree[]): void {
    const [priest, ballot, at] = [inBallot.by.name, JSON.stringify(inBallot), this.clock.now]
    const proposesSince = this.ballotTimes.getOrInsert(ballot, at)
    for (const [index, decree] of decrees.entries()) {
      const envelope = decree.length === 0 ? null : decodeEnvelope(decree)
      if (envelope === null) continue
      this.onMoment?.({ kind: `proposes ${kindOfDecree(envelope)}`, priest })
      if (envelope.kind !== 'decree') continue
      this.proposedTimes.getOrInsert(`${idOf(envelope)} ${envelope.time}`, at)
      this.firstProposals.getOrInsert(idOf(envelope), { by: priest, ballot, proposesSince, at, number: from + index })
    }
  }

  firstProposalOf(write: Numbered): Proposal | undefined {
    return this.firstProposals.get(idOf(write))
  }

  /** When a write's decree was first sent to another priest; undefined if it never was. */
  proposedAt(write: Numbered & { readonly time: number }): number | undefined {
    return this.proposedTimes.get(`${idOf(write)} ${write.time}`)
  }

  /** Records that a law applies a write, a sweep or an expiry. */
  applies(priest: string, decree: number, kind: string): void {
    if (this.appliedTimes.has(decree)) return
    this.appliedTimes.set(decree, this.clock.now)
    this.applied = Math.max(this.applied, decree)
    for (const reliance of this.reliances) this.look(reliance)
    this.onMoment?.({ kind: `applies ${kind}`, priest })
  }

  /** When a decree first took effect at any priest; infinite if it never has. */
  appliedAt(decree: number): number {
    return this.appliedTimes.get(decree) ?? Number.POSITIVE_INFINITY
  }

  /** Keeps `last` of the reliance up to date while `during` runs. */
  async whileRelying<T>(reliance: Reliance, during: () => Promise<T>): Promise<T> {
    this.look(reliance)
    this.reliances.add(reliance)
    const untilNow = () => this.look(reliance, true)
    reliance.signal.addEventListener('abort', untilNow)
    try {
      return await during()
    } finally {
      this.look(reliance)
      this.reliances.delete(reliance)
      reliance.signal.removeEventListener('abort', untilNow)
    }
  }

  private look(reliance: Reliance, relies = !reliance.signal.aborted): void {
    if (relies && reliance.isAwake()) reliance.last = { decree: this.applied, at: this.clock.now }
  }
}

const isOpen = ({ replies }: Exchange): boolean => replies.length === 0

interface Numbered {
  readonly session: number
  readonly seq: number
}

export const idOf = ({ session, seq }: Numbered): string => `${session}/${seq}`

/** Decodes a frame. A priest also exchanges proofs of secrets and frames with god, which give no messages. */
function messagesIn<M>(decode: (frame: Uint8Array) => M[], frame: Uint8Array): M[] {
  try {
    return decode(frame)
  } catch (error) {
    if (error instanceof BadFrame) return []
    throw error
  }
}

export const kindOfBody = (body: Uint8Array): string => nameOfOperation(body) ?? 'another write'

const kindOfDecree = (envelope: Envelope): string =>
  envelope.kind === 'decree' ? kindOfBody(envelope.body) : envelope.kind

function kindOf(request: CitizenRequest): string {
  if (request.type === 'petition') return kindOfBody(request.body)
  if (request.type !== 'inquiry') return request.type
  return isRenewal(request.body) ? 'renewal' : request.turn ? 'turn' : request.copy ? 'page' : `${request.level} read`
}
