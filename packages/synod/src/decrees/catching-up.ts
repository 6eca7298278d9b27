import type { PresidentWatch } from '../election/president-watch.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { Page, PageWanted } from '../messages.ts'
import type { Identity, Name } from '../names.ts'
import { isArriving } from '../transit.ts'
import type { DecreeLog } from './decree-log.ts'

/** An outstanding request for a page (a chunk of passed decrees). */
interface Request {
  readonly after: number
  /** The priest that was asked last, and when. */
  readonly from: Name
  readonly at: number
  /** The request is retried after this long. Extended while a large frame is arriving from that priest. */
  timeoutMs: number
}

/**
 * Fetches passed decrees that this priest is missing (section 3.3.2, without sending the law). Requests one page
 * (chunk) at a time, and tries another priest on timeout. Decrees that survive after a damaged part of the local ledger
 * are read from there.
 */
export class CatchingUp {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly presidentWatch: PresidentWatch
  private request: Request | null = null
  private tickedAt = 0
  /** Unreachable priests, skipped in the round-robin. */
  private readonly lost = new Set<Name>()
  /** Round-robin index of the next priest to ask. */
  private nextIndex = 0
  /** The last priest to send a page or report having more decrees. Asked first while there is no president. */
  private lastGiver: Name | null = null
  /**
   * The president's name, if it could not supply a passed decree during this catch-up, for example after compacting its
   * ledger. It is then no longer asked first.
   */
  private lacking: Name | null = null
  /** The last decree number that could not be read from the local ledger, and must come from peers. */
  private unreadable = 0
  /**
   * Ledger write positions after storing the last two fetched chunks of decrees. The next chunk is requested only once
   * `previous` is synced.
   */
  private learntAt = { last: 0, previous: 0 }

  constructor(context: LegislatorContext, log: DecreeLog, presidentWatch: PresidentWatch) {
    this.context = context
    this.log = log
    this.presidentWatch = presidentWatch
  }

  /** Whether this priest is missing a decree that is known to have passed. */
  get isBehind(): boolean {
    return this.log.knownTo > this.log.missingAfter
  }

  /** Requests the next page if decrees are missing and no request is in flight. */
  askForPage(): void {
    if (!this.isBehind) {
      this.request = this.lacking = null
      return
    }
    // Fetch nothing while an election is likely. It may need this priest's promise, which would queue behind the
    // fetched decrees in the socket, event loop and disk.
    if (this.presidentWatch.expectsSuccessor) return
    const { now, me, synced, effects } = this.context
    // Fetch no more until the last-but-one chunk is synced. Otherwise writes would pile up, stall the disk and block
    // voting.
    if (this.request === null && synced < this.learntAt.previous) return
    if (this.request !== null && now - this.request.at < this.request.timeoutMs) return
    const after = this.log.missingAfter
    const isInOwnLedger = this.log.isInPages(after + 1) && this.unreadable !== after + 1
    const from = isInOwnLedger ? me.name : this.nextGiver()
    if (from === null) return
    this.request = { after, from, at: now, timeoutMs: this.context.electionTime.usualMs }
    if (isInOwnLedger) effects.pages.push({ to: from, after })
    else this.context.send(from, { type: 'PageWanted', after })
  }

  tick(): void {
    const { request } = this
    const { now, transitOf } = this.context
    if (request !== null && isArriving(transitOf(request.from), now))
      request.timeoutMs += now - Math.max(this.tickedAt, request.at)
    this.tickedAt = now
  }

  /**
   * Remembers a peer that has decrees which this priest lacks, to fetch from it. `heldTo` must come from a reply, which
   * proves that messages get through both ways.
   */
  heldBy(name: Name, heldTo: number): void {
    if (heldTo > this.log.missingAfter && name !== this.context.me.name) this.lastGiver = name
  }

  /**
   * Picks the priest to ask: the president or, without one, the last priest known to have more decrees. After a
   * timeout, tries the others round-robin.
   */
  private nextGiver(): Name | null {
    const president = this.presidentWatch.president()
    const otherPresident = president === this.context.me.name || president === this.lacking ? null : president
    return (this.request === null ? (otherPresident ?? this.lastGiver) : null) ?? this.nextInRotation()
  }

  private nextInRotation(): Name | null {
    const { context } = this
    const possible = context.others().filter((name) => !this.lost.has(name))
    // Prefer connected priests: a priest that is far behind knows only old rolls, whose members may have been removed
    // long ago.
    const connected = possible.filter((name) => context.isConnected(name))
    const others = connected.length > 0 ? connected : possible
    const name = others[this.nextIndex % Math.max(1, others.length)]
    this.nextIndex += 1
    return name ?? null
  }

  /** Handles a new or lost connection. Drops a pending request to that priest, since its reply may never arrive. */
  linkChanged(name: Name, isLost: boolean): void {
    if (!isLost) this.lost.delete(name)
    else if (this.context.rolls.knows(name)) this.lost.add(name)
    if (isLost && this.lastGiver === name) this.lastGiver = null
    if (this.request?.from === name) this.request = null
  }

  pageWanted(from: Identity, message: PageWanted): void {
    // Write the commit index (`passedTo`) first: the ledger serves decrees only up to the index recorded in it.
    this.log.writePassedTo(true)
    this.context.effects.pages.push({ to: from.name, after: message.after })
  }

  /**
   * Handles a page from a peer or the local ledger. An empty page means that the source does not have the decrees.
   * Another priest is then asked after `pageMs`, or immediately if the source was the local ledger.
   */
  page(from: Identity, message: Page): void {
    if (message.passedTo > this.log.knownTo) this.log.knownTo = message.passedTo
    const isOwn = from.name === this.context.me.name
    if (message.decrees.length === 0) {
      if (from.name === this.presidentWatch.president() && message.passedTo >= message.from) this.lacking = from.name
      if (isOwn) this.cannotRead(message.from)
      // The peer lacks the decrees, so ask another sooner. The long timeout only allowed for a large reply in transit.
      else if (this.request?.from === from.name)
        this.request = { ...this.request, timeoutMs: this.context.timing.pageMs }
      return
    }
    if (!isOwn) this.lastGiver = from.name
    // When the buffer is full, drop decrees that would only wait in it behind a gap.
    if (this.log.isBufferFull && message.from > this.log.missingAfter + 1) return
    this.log.learn(message)
    this.learntAt = { last: this.context.position, previous: this.learntAt.last }
    if (this.request !== null && this.log.missingAfter > this.request.after) {
      this.request = null
      this.askForPage()
    }
  }

  private cannotRead(number: number): void {
    this.unreadable = number
    if (this.request?.from === this.context.me.name) this.request = null
    this.askForPage()
  }
}
