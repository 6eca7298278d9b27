import {
  type Ballot,
  type Birth,
  ballotText,
  compareBallots,
  type Decree,
  decreeText,
  type Effects,
  type LegislatorCore,
  type Petition,
  type Tag,
} from '../../src/index.ts'
import type { Watcher } from '../support/watcher.ts'

/** The state of the parliament when a read reached its first priest. */
export interface Moment {
  /** The highest decree that any priest had known as passed. */
  readonly passedTo: number
  /** How many messages had been sent. */
  readonly letters: number
  /** The durable promise of each ledger. */
  readonly promises: ReadonlyMap<Birth, Ballot | null>
}

interface OpenPetition {
  readonly core: LegislatorCore
  readonly decree: Decree
  /** The feature level for which it was made; null if the priest's program supports no higher one. */
  readonly level: number | null
  /** The highest decree that any priest had known as passed when it came. */
  readonly passedTo: number
  /** The ballot in which the priest took it. */
  readonly ballot: Ballot | null
  /** The number as which it was proposed. */
  number: number | null
}

interface OpenInquiry {
  readonly core: LegislatorCore
  readonly asked: Moment
}

/**
 * Checks what citizens rely on, and throws if it does not hold. The {@link Watcher} checks the rest: agreement, and
 * that passed decrees and sent promises are durable.
 */
export class Guarantees {
  private readonly watcher: Watcher
  /** The requests that have not ended yet. */
  private readonly petitions = new Map<Tag, OpenPetition>()
  private readonly inquiries = new Map<Tag, OpenInquiry>()
  /** The decrees of all petitions: the number as which each has passed, `refused`, or null while that is open. */
  private readonly fates = new Map<Decree, number | 'refused' | null>()
  /** For each core: the serial number of the newest promise, vote, vouch or heartbeat answer from each ledger. */
  private readonly newest = new Map<LegislatorCore, Map<Birth, number>>()
  /** The numbers of the decrees that have answered a petition. */
  private readonly claimed = new Set<number>()
  private passedTo = 0
  lastTag = 0
  /** The number as which each answered petition has passed, and the number as of which each inquiry is answered. */
  readonly answered = new Map<Tag, number>()

  constructor(watcher: Watcher) {
    this.watcher = watcher
  }

  // Requests.

  /**
   * Returns a new petition for this core. Its decree is `p` and its tag, unless one is given that others may have too.
   */
  petition(core: LegislatorCore, level: number | null, shared?: Decree): Petition {
    const tag = ++this.lastTag
    const decree = shared ?? numbered(tag)
    this.petitions.set(tag, { core, decree, level, passedTo: this.passedTo, ballot: core.lastTried, number: null })
    if (shared === undefined) this.fates.set(decree, null)
    return { tag, decree, isAnonymous: shared !== undefined }
  }

  inquiry(core: LegislatorCore, asked: Moment): Tag {
    this.inquiries.set(++this.lastTag, { core, asked })
    return this.lastTag
  }

  momentOf(cores: readonly LegislatorCore[], letters: number): Moment {
    const promises = new Map(cores.map((core) => [core.me.birth, core.syncedNextBal]))
    return { passedTo: this.passedTo, letters, promises }
  }

  /** The tags of the requests that have been neither answered nor failed. */
  get open(): Tag[] {
    return [...this.petitions.keys(), ...this.inquiries.keys()]
  }

  hasPetitions(core: LegislatorCore): boolean {
    for (const petition of this.petitions.values()) if (petition.core === core) return true
    return false
  }

  hasInquiries(core: LegislatorCore): boolean {
    for (const inquiry of this.inquiries.values()) if (inquiry.core === core) return true
    return false
  }

  /** A priest has stopped, so its citizens have lost their connections. */
  stopped(core: LegislatorCore): void {
    for (const requests of [this.petitions, this.inquiries])
      for (const [tag, request] of requests) if (request.core === core) requests.delete(tag)
  }

  received(core: LegislatorCore, from: Birth, serial: number): void {
    const newest = this.newest.get(core) ?? new Map<Birth, number>()
    this.newest.set(core, newest.set(from, Math.max(serial, newest.get(from) ?? 0)))
  }

  // Outcomes.

  stepped(core: LegislatorCore, { proposed, failed, confirmed, passed }: Effects): void {
    for (const { tag, number } of proposed) {
      const petition = this.petitions.get(tag) ?? fail(`ENDED TWICE: request ${tag} is proposed after its end`)
      petition.number = number
    }
    for (const { tag, why } of failed) {
      const petition = this.petitions.get(tag)
      if (!this.petitions.delete(tag) && !this.inquiries.delete(tag))
        fail(`ENDED TWICE: request ${tag} fails after its end`)
      if (petition !== undefined && why === 'unproposed') this.meetsFate(petition.decree, 'refused')
    }
    for (const { tag, atLeast } of confirmed) this.confirmed(core, tag, atLeast)
    for (const { number, decree } of passed) this.meetsFate(decree, number)
    this.passedTo = Math.max(this.passedTo, core.passedTo)
  }

  /** A refusal is final, and a petition passes at most once. */
  private meetsFate(decree: Decree, fate: number | 'refused'): void {
    const before = this.fates.get(decree)
    if (before === undefined || before === fate) return
    const text = (one: typeof fate) => (one === 'refused' ? 'was refused' : `passed as ${one}`)
    if (before !== null) fail(`TWO FATES: ${decreeText(decree)} ${text(before)}, and then ${text(fate)}`)
    this.fates.set(decree, fate)
  }

  /**
   * A read is current, and not just by luck. So its priest must have heard from a majority since the read came, and
   * that majority must not have promised a higher ballot before. Otherwise another president could have passed a
   * decree.
   */
  private confirmed(core: LegislatorCore, tag: Tag, atLeast: number): void {
    const { me, lastTried } = core
    const { asked } = this.inquiries.get(tag) ?? fail(`ENDED TWICE: request ${tag} is confirmed after its end`)
    this.inquiries.delete(tag)
    this.answered.set(tag, atLeast)
    const confirms = `STALE READ: ${me.name} confirms read ${tag}`
    if (atLeast < asked.passedTo) fail(`${confirms} as of ${atLeast}, but ${asked.passedTo} had passed before it came`)
    const roll = this.watcher.rollOf(atLeast + 1)
    const witnesses = roll.filter(
      ({ birth }) =>
        (birth === me.birth || (this.newest.get(core)?.get(birth) ?? 0) > asked.letters) &&
        compareBallots(asked.promises.get(birth) ?? null, lastTried) <= 0,
    )
    if (2 * witnesses.length <= roll.length)
      fail(`${confirms}, although no majority has stood by ${ballotText(lastTried)} since the read came`)
  }

  /**
   * An answer belongs to its own decree. A priest answers a petition when its law applies the number that the petition
   * was proposed as.
   * @param level the feature level at which the law applies the decree
   */
  applied(core: LegislatorCore, number: number, decree: Decree, level: number): void {
    for (const [tag, petition] of this.petitions) {
      if (petition.core !== core || petition.number !== number) continue
      this.petitions.delete(tag)
      this.answered.set(tag, number)
      if (decreeText(petition.decree) !== decreeText(decree))
        fail(
          `WRONG ANSWER: ${core.me.name} answers ${decreeText(petition.decree)} with the outcome of decree ${number}, which is ${decreeText(decree)}`,
        )
      if (this.claimed.has(number)) fail(`SHARED ANSWER: decree ${number} answers request ${tag}, and another one`)
      this.claimed.add(number)
      if (number <= petition.passedTo)
        fail(
          `EARLY ANSWER: ${core.me.name} answers request ${tag} with decree ${number}, which had passed before it came`,
        )
      if (petition.level !== null && petition.level !== level && !this.wasRaiseUnseenIn(petition.ballot))
        fail(`WRONG LEVEL: ${decreeText(decree)} was made for level ${petition.level}, and is applied at ${level}`)
    }
  }

  /**
   * Whether this ballot proposed another decree for the number of the raise. It then knew nothing of the raise, which a
   * later ballot has put before its petitions by B3. That is a stated limit. A run has only one raise that counts.
   */
  private wasRaiseUnseenIn(ballot: Ballot | null): boolean {
    const isRaise = (decree: Decree) => decreeText(decree).startsWith('raise')
    const number = this.watcher.latestLaw.decrees.findIndex(isRaise) + 1
    const proposal = ballot === null ? undefined : this.watcher.begunAs(number, ballot)
    return proposal !== undefined && !isRaise(proposal.decree)
  }
}

/** All runs share these decrees, since encoding them would take much of a run's time. */
const NUMBERED: Decree[] = []

function numbered(tag: Tag): Decree {
  NUMBERED[tag] ??= new TextEncoder().encode(`p${tag}`)
  return NUMBERED[tag]
}

function fail(text: string): never {
  throw new Error(text)
}
