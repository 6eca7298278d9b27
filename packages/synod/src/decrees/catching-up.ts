import type { PresidentWatch } from '../election/president-watch.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Page, PageWanted } from '../messages.js'
import type { Identity, Name } from '../names.js'
import { isArriving } from '../transit.js'
import type { DecreeLog } from './decree-log.js'

/** A page that has been asked for. */
interface Request {
  readonly after: number
  /** Who was asked last, and when. */
  readonly from: Name
  readonly at: number
  /** After this time the page is asked for again. Time in which a long frame arrives from that priest is added. */
  timeoutMs: number
}

/**
 * Fetches decrees that this priest lacks (section 3.3.2, without sending the law). It asks for one page at a time, and
 * asks another priest if none comes. Decrees that its own ledger holds behind damaged ones are read from there.
 */
export class CatchingUp {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly presidentWatch: PresidentWatch
  private request: Request | null = null
  private tickedAt = 0
  /** Priests that cannot be reached: a question to one of them would be waited for in vain. */
  private readonly lost = new Set<Name>()
  /** Which of the other priests is asked next, when they are asked in turn. */
  private nextIndex = 0
  /** Who sent the last page, or last said that it holds more. It is asked first while no president is heard. */
  private lastGiver: Name | null = null
  /** The president, if it could not give a decree that has passed since this priest fell behind, as after a cut. */
  private lacking: Name | null = null
  /** The last number that this priest's own ledger holds but could not read, so that others are asked for it. */
  private unreadable = 0
  /**
   * The last position in the ledger after the last page was learnt, and after the page before it. The next page is
   * asked for only once the latter is synced.
   */
  private learntAt = { last: 0, previous: 0 }

  constructor(context: LegislatorContext, log: DecreeLog, presidentWatch: PresidentWatch) {
    this.context = context
    this.log = log
    this.presidentWatch = presidentWatch
  }

  /** A decree is known to have passed that this priest does not have. */
  get isBehind(): boolean {
    return this.log.knownTo > this.log.missingAfter
  }

  /** Asks for the next page if one is lacking and none is on its way. */
  askForPage(): void {
    if (!this.isBehind) {
      this.request = this.lacking = null
      return
    }
    // The election may need this priest's promise, which would wait behind pages in the socket, the loop and the disk.
    if (this.presidentWatch.expectsSuccessor) return
    const { now, me, synced, effects } = this.context
    // Pages that arrive faster than the disk takes them would stall it, and the priest could not vote any more.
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

  /** A priest has answered this one, so it can be reached in both directions. */
  heldBy(name: Name, heldTo: number): void {
    if (heldTo > this.log.missingAfter && name !== this.context.me.name) this.lastGiver = name
  }

  /** Whom to ask: the president, then who gave the last page; after a timeout the others in turn. */
  private nextGiver(): Name | null {
    const president = this.presidentWatch.president()
    const otherPresident = president === this.context.me.name || president === this.lacking ? null : president
    return (this.request === null ? (otherPresident ?? this.lastGiver) : null) ?? this.nextInTurn()
  }

  private nextInTurn(): Name | null {
    const { context } = this
    const possible = context.others().filter((name) => !this.lost.has(name))
    // The rolls that a priest knows while it catches up may have only names that are long gone.
    const connected = possible.filter((name) => context.isConnected(name))
    const others = connected.length > 0 ? connected : possible
    const name = others[this.nextIndex % Math.max(1, others.length)]
    this.nextIndex += 1
    return name ?? null
  }

  /**
   * The connection to a priest is new, or is lost. A page that was asked for over the old one may never come, so it is
   * not waited for.
   */
  linkChanged(name: Name, isLost: boolean): void {
    if (!isLost) this.lost.delete(name)
    else if (this.context.rolls.knows(name)) this.lost.add(name)
    if (isLost && this.lastGiver === name) this.lastGiver = null
    if (this.request?.from === name) this.request = null
  }

  /** Another priest asks for a page. */
  pageWanted(from: Identity, message: PageWanted): void {
    // The ledger gives only what its PassedTo records say has passed.
    this.log.writePassedTo(true)
    this.context.effects.pages.push({ to: from.name, after: message.after })
  }

  /**
   * A page has come, from another priest or from this one's own ledger. An empty page means that its sender does not
   * have the decrees. Another priest is then asked after a short time, or at once if the page was of the own ledger.
   */
  page(from: Identity, message: Page): void {
    if (message.passedTo > this.log.knownTo) this.log.knownTo = message.passedTo
    const isOwn = from.name === this.context.me.name
    if (message.decrees.length === 0) {
      if (from.name === this.presidentWatch.president() && message.passedTo >= message.from) this.lacking = from.name
      if (isOwn) this.cannotRead(message.from)
      // No page is on its way that a copy could delay.
      else if (this.request?.from === from.name)
        this.request = { ...this.request, timeoutMs: this.context.timing.pageMs }
      return
    }
    if (!isOwn) this.lastGiver = from.name
    // With a full buffer only a page that closes the gap is of use.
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
