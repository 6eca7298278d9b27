import {
  type DecreeEnvelope,
  decodeEnvelope,
  isVoiding,
  KeyValueLaw,
  type Law,
  LawExecutor,
  type Membership,
  type RollInForce,
  SESSIONS_MAX,
} from '@paxon/law'
import type { Founding } from '@paxon/synod'
import { RecentMap } from '../recent-map.ts'
import type { Findings } from './findings.ts'
import { decreeKey } from './votes.ts'

const NOTHING = new Uint8Array(0)

/** A stub law that only records the number of the last decree applied. */
class RecordingLaw implements Law {
  readonly name = KeyValueLaw.NAME
  readonly version = 1
  last = 0
  apply(_decree: Uint8Array, number: number): Uint8Array {
    this.last = number
    return NOTHING
  }
  query(): Uint8Array {
    return NOTHING
  }
  snapshot(): Uint8Array {
    return NOTHING
  }
  restore(): void {}
}

interface Session {
  readonly owner: string | undefined
  /** That of its offer; 0 if a decree of its own has opened it, and undefined if that is not known. */
  readonly opensFrom: number | undefined
  acked: number
  readonly petitions: Map<number, Petition>
}

/** A petition (write request) that was applied, and may be retried. */
interface Petition {
  /** The decree number at which it was applied. */
  readonly number: number
  readonly body: string
}

/**
 * Replays the passed decrees in order, to track the roll for later decrees (section 3.3.6 of the paper) and to check
 * that each petition was applied only once despite retries.
 */
export class PassedDecrees {
  private readonly law = new RecordingLaw()
  private readonly executor: LawExecutor
  private readonly alpha: number
  private readonly known: RollInForce[]
  /** The client sessions by id. Those unused for longest are dropped. */
  private readonly sessions = new RecentMap<number, Session>()
  private readonly findings: Findings
  /** Whether replay starts from a snapshot, so that sessions opened before it may be in use. */
  private readonly mayKnowSessions: boolean

  /**
   * @param snapshot replaces the initial decrees if they were truncated
   * @throws RangeError if `snapshot` is invalid
   */
  constructor({ roll, alpha, format }: Founding, findings: Findings, snapshot: Uint8Array | null = null) {
    this.executor = new LawExecutor(this.law, { seats: roll, alpha, level: format })
    if (snapshot !== null) this.executor.restore(snapshot)
    this.mayKnowSessions = snapshot !== null
    this.alpha = alpha
    this.known = [...this.executor.rolls]
    this.findings = findings
  }

  /** The number of the last decree. */
  get last(): number {
    return this.executor.number
  }

  /** All rolls that are known, in order. The last may not be in force yet. */
  get rolls(): readonly RollInForce[] {
    return this.known
  }

  get membership(): Membership {
    return this.executor.membership
  }

  /** Reports whether the ledger with this birth (storage id) has ever had a seat. */
  hadSeat(birth: string): boolean {
    return this.executor.hadSeat(birth)
  }

  /**
   * Returns the roll that votes on decree `number`. Null if it is unknown: either it predates the snapshot that replay
   * started from, or replay has not come far enough to rule out a change.
   */
  rollFor(number: number): RollInForce | null {
    return number > this.last + this.alpha ? null : (this.known.findLast(({ from }) => from <= number) ?? null)
  }

  /** Adds the decree that passed as the next number. */
  add(number: number, decree: Uint8Array): void {
    const ruling = this.executor.apply(number, decree)
    if (ruling.kind === 'readmitted' || ruling.kind === 'enrolled')
      this.known.push({ from: ruling.from, seats: ruling.seats })
    const envelope = decodeEnvelope(decree)
    if (ruling.kind === 'session' && envelope?.kind === 'session')
      this.useSession(ruling.id ?? number, { owner: envelope.owner, opensFrom: 0, acked: 0, petitions: new Map() })
    if (envelope?.kind === 'decree' && ruling.kind !== 'stale')
      this.checkPetition(number, envelope, ruling.kind === 'ended')
  }

  private useSession(id: number, session: Session): void {
    this.sessions.set(id, session)
    // Drop old sessions, but keep at least the SESSIONS_MAX most recently used. The law keeps no more than those, so no
    // live session is forgotten.
    if (this.sessions.size >= SESSIONS_MAX) this.sessions.beginGeneration()
  }

  private checkPetition(number: number, envelope: DecreeEnvelope, hasEnded: boolean): void {
    const { session: id, seq, acked, owner, opensFrom, body: bytes } = envelope
    const isCarriedOut = this.law.last === number
    const body = decreeKey(bytes)
    const petition = `petition ${seq} of session ${id}`
    const find = (text: string, evidence?: () => readonly string[]) =>
      this.findings.add('exactly once', number, `${petition} ${text}`, evidence)
    let session = this.sessions.get(id)
    const opens = opensFrom !== undefined && !hasEnded
    // A client can name any id, so another offer may take that of an ended session.
    if (opens && opensFrom !== (session?.opensFrom ?? opensFrom)) session = undefined
    if (session === undefined && (opens || (this.mayKnowSessions && isCarriedOut))) {
      session = { owner, opensFrom, acked: 0, petitions: new Map() }
      this.useSession(id, session)
    }
    // A session used by anyone but its owner is treated as ended.
    if (session === undefined || session.owner !== owner) {
      if (isCarriedOut) find(`was carried out as decree ${number}, though its session had ended`)
      return
    }
    if (!hasEnded) this.useSession(id, session)
    const before = session.petitions.get(seq)
    if (before !== undefined) {
      const evidence = () => [`it is decree ${before.number}`, `and decree ${number}`]
      if (isCarriedOut) find(`was carried out twice, as decrees ${before.number} and ${number}`, evidence)
      else if (before.body !== body && !isVoiding(envelope))
        find(`has other content in decree ${number} than in decree ${before.number}`, evidence)
    } else if (isCarriedOut && seq <= session.acked)
      find(`was carried out as decree ${number}, though its citizen had acknowledged an answer before`)
    else if (isCarriedOut) session.petitions.set(seq, { number, body })
    acknowledge(session, acked)
  }
}

/** Forgets the petitions up to `upTo`: a client never retries what it has acknowledged. */
function acknowledge(session: Session, upTo: number): void {
  const { acked, petitions } = session
  if (upTo <= acked) return
  session.acked = upTo
  // The acknowledged range may be huge, so iterate over the petitions if there are fewer.
  if (upTo - acked > petitions.size) {
    for (const seq of petitions.keys()) if (seq <= upTo) petitions.delete(seq)
  } else for (let seq = acked + 1; seq <= upTo; seq++) petitions.delete(seq)
}
