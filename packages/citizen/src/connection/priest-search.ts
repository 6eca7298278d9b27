import { isOfTls } from '@paxon/messenger'
import { type ErrorCode, ParliamentError } from '@paxon/wire'
import { FULL_ROUNDS, LEARNT_MAX } from '../defaults-and-limits.js'
import { AFTER_RESET, fullError } from '../errors.js'
import { retryPauseMs } from '../retry-backoff.js'
import type { Times } from '../scaled-timeouts.js'
import type { AddressBook } from './addresses.js'
import { type Environment, PriestConnection, type PriestConnectionOwner } from './priest-connection.js'

/** What the calls and the watches of a citizen share. */
export interface SearchOptions extends Environment {
  readonly times: Times
  /** A random number from [0, 1). */
  readonly chance: () => number
  /** From [0, 1): at which of the given addresses each round begins, and at which record of a name the first one. */
  readonly first: number
  readonly book: AddressBook
  /** Whether addresses that priests name are used besides the given ones. */
  readonly learn: boolean
  /** Whether to go on with another parliament where only that one answers. */
  readonly followRestore: boolean
  /** Why a priest is of no use for this link. */
  readonly objectionTo?: (priest: PriestConnection) => ParliamentError | null
}

/**
 * The search for a priest of the citizen's parliament. It goes in rounds, in which every address has one turn.
 * After each round there is a pause, and its errors say whether going on is useless.
 */
export class PriestSearch {
  readonly #options: SearchOptions
  readonly #owner: PriestConnectionOwner
  /** How often each given address was dialled. The next dial begins with the next record of its name. */
  readonly #dials = new Map<string, number>()
  readonly #tried = new Set<string>()
  /** Why the addresses of this round have failed. Null once a priest has let the citizen in during this round. */
  #errors: Map<string, ParliamentError> | null = new Map()
  /** Rounds since a priest last helped. */
  #failedRounds = 0
  /** The last connection that was welcomed, and how long the one before it took. */
  #found: { readonly connection: PriestConnection; readonly earlierMs: number } | null = null
  #roundsSinceFound = 0
  #wasWelcome = false
  #lastError: ParliamentError | null = null
  /** A priest has refused the citizen in each round since then, and none has let it in. */
  #refusal: { readonly why: ParliamentError; readonly since: number } | null = null
  /**
   * The last address at which TLS has failed or the secret was not known, until it fails in another way or a priest
   * lets the citizen in.
   */
  #obstacle: { readonly url: string; readonly why: ParliamentError } | null = null
  /**
   * The given address that has worked last, if no priest has it as its own, as with a load balancer. The learnt ones
   * are then often out of reach, and each costs a timeout. So this one gets a turn before each of them, once a
   * connection through it is left after it had helped, or one of them has failed.
   */
  #front: string | null = null
  #isFrontDue = false
  #stopPause: (() => void) | null = null

  constructor(options: SearchOptions, owner: PriestConnectionOwner) {
    this.#options = options
    this.#owner = owner
  }

  /** Why no priest was found. A refusal says more than an address at which nobody answers. */
  get lastError(): ParliamentError | null {
    return this.#refusal?.why ?? this.#obstacle?.why ?? this.#lastError
  }

  /** Whether a priest has ever let the citizen in. */
  get wasWelcome(): boolean {
    return this.#wasWelcome
  }

  get isPausing(): boolean {
    return this.#stopPause !== null
  }

  /** Takes the next address of this round; null when all have had their turn. */
  next(): string | null {
    const url = this.#options.book.all(this.#options.first).find((each) => !this.#tried.has(each))
    if (url === undefined) return null
    const front = this.#isFrontDue && !this.#options.book.isGiven(url) ? this.#front : null
    if ((front ?? url) === this.#front) this.#isFrontDue = false
    if (front !== null) return front
    this.#tried.add(url)
    return url
  }

  isFront(url: string): boolean {
    return url === this.#front
  }

  /** The address has had its turn in this round. */
  leave(connection: PriestConnection): void {
    this.#tried.add(connection.url)
    this.#isFrontDue ||= connection.url === this.#front && connection.hasHelped
    connection.hasHelped = false
  }

  /**
   * Where to go first from a priest that cannot help.
   * @param lacksPresident then the president has probably failed, and trying it would take a timeout. If it is next,
   * another priest comes before it. That happens once, since it may also be the only one that can help
   */
  firstInsteadOf(from: PriestConnection, lacksPresident: boolean): string {
    this.leave(from)
    const url = this.nextInsteadOf(from, []) ?? from.url
    if (!lacksPresident || url !== this.presidentUrl(from)) return url
    from.president = null
    const other = this.nextInsteadOf(from, [url])
    return other === null || other === from.url ? url : other
  }

  /** Each other address has one turn, and then the present one, which may be a balancer or have several records. */
  nextInsteadOf(from: PriestConnection, tried: readonly string[]): string | null {
    const url = this.next()
    if (url !== null) return url
    this.#tried.clear()
    for (const each of [from.url, ...tried]) this.#tried.add(each)
    return this.next() ?? (tried.includes(from.url) ? null : from.url)
  }

  /** All other addresses. A shared one leads to any priest by chance, so it gets two turns for each of the others. */
  elsewhere(from: PriestConnection | null): string[] {
    const { book } = this.#options
    const others = book.all().filter((each) => each !== from?.url)
    const named = Object.values(from?.welcome.priests ?? {})
    const isShared = from !== null && named.filter((each) => book.dialledAs(each) === from.url).length !== 1
    return isShared ? [...others, ...named.slice(1).flatMap(() => [from.url, from.url])] : others
  }

  dial(url: string, slackMs = 0): PriestConnection {
    return this.#dial(url, this.#options.book.parliamentOf(url), this.#connectMs + Math.floor(slackMs / 2))
  }

  /** The address of the president, unless this connection leads there or may lead there. */
  presidentUrl(from: PriestConnection): string | null {
    const { book } = this.#options
    const named = from.president === null || from.presides ? undefined : from.welcome.priests[from.president]
    const url = named === undefined ? undefined : book.dialledAs(named)
    // If several priests share one address, another connection to it could lead to any of them.
    return url === undefined || url === from.url || !book.knows(url) ? null : url
  }

  /** The citizen has a priest that could serve it, so this connection may take as long as any. */
  dialPresident(url: string, parliament: string | null): PriestConnection {
    return this.#dial(url, parliament, this.#options.times.connectMsMax)
  }

  /** The priest that was dialled last has let the citizen in. */
  found(connection: PriestConnection): void {
    this.#found = { connection, earlierMs: this.#found?.connection.dialMs ?? 0 }
    this.#roundsSinceFound = 0
    this.#wasWelcome = true
    this.#errors = this.#refusal = this.#obstacle = null
  }

  /** Takes over the addresses that a priest names, in its first welcome or a later one, once its parliament is known. */
  learnFrom({ url, parliament, welcome: { priests, president } }: PriestConnection): void {
    const { learn, book } = this.#options
    if (!learn || parliament === null) return
    // The book keeps only the first ones, and a priest of an older release may name many that are gone.
    const first = president === null ? undefined : priests[president]
    const all = Object.values(priests)
    this.#front = book.isGiven(url) && !all.some((named) => book.dialledAs(named) === url) ? url : null
    if (this.#front === null) this.#isFrontDue = false
    book.learn(all.length > LEARNT_MAX && first !== undefined ? [first, ...all] : all, parliament, president !== null)
  }

  /** A priest has done what it was asked for, so the next pause is short again. */
  helped(): void {
    this.#failedRounds = 0
  }

  /** A connection could not be made, or has ended. */
  failed({ url }: PriestConnection, why: ParliamentError): void {
    this.#isFrontDue ||= !this.#options.book.isGiven(url)
    this.#lastError = why
    if (isOfTls(why) || why.reason === 'secret-unknown') this.#obstacle = { url, why }
    else if (this.#obstacle?.url === url) this.#obstacle = null
    this.#errors?.set(url, why)
  }

  /**
   * Ends a round in which no address is left.
   * @param resume is called after the pause, when a new round may begin
   * @returns why it is useless to go on; null if it may help
   */
  pause(resume: () => void): ParliamentError | null {
    const { clock, chance } = this.#options
    const errors = this.#errors ?? new Map<string, ParliamentError>()
    this.#stopPause = clock.after(retryPauseMs(this.#failedRounds, chance()), () => {
      this.#beginRound()
      resume()
    })
    this.#failedRounds += 1
    this.#roundsSinceFound += 1
    return this.#followsRestore(errors) ? null : this.#reasonToGiveUp([...errors.values()])
  }

  stop(): void {
    this.#stopPause?.()
  }

  /**
   * How long a connection may take: twice the usual time, and doubled after each round. One slow dial is not the usual
   * time unless the answers are slow too, but two are, as with a slow name server.
   */
  get #connectMs(): number {
    const { connectMsMin, connectMsMax } = this.#options.times
    const { connection, earlierMs = 0 } = this.#found ?? {}
    const usualMs = connection ? Math.max(connection.welcomeMs, Math.min(connection.dialMs, earlierMs)) : 0
    return Math.min(connectMsMax, Math.max(connectMsMin, 2 * usualMs) * 2 ** this.#roundsSinceFound)
  }

  #beginRound(): void {
    this.#stopPause = null
    this.#tried.clear()
    this.#errors = new Map()
  }

  /** Only given addresses count, since a learnt one may lead to an unrelated parliament from this network. */
  #followsRestore(errors: ReadonlyMap<string, ParliamentError>): boolean {
    const { followRestore, book, lastSeen } = this.#options
    if (!followRestore) return false
    for (const [url, why] of errors) {
      if (why.code !== 'WRONG_PARLIAMENT' || book.parliamentOf(url) !== null) continue
      this.#refusal = null
      lastSeen.forget(why)
      return true
    }
    return false
  }

  /**
   * A refusal counts at once if all priests agree, or if none has ever let the citizen in. Where some addresses are
   * dead it counts after a while, since the citizen's own priests may be starting there.
   */
  #reasonToGiveUp(errors: readonly ParliamentError[]): ParliamentError | null {
    const { clock, lastSeen, times } = this.#options
    const now = clock.now()
    const isBound = lastSeen.parliament !== null
    const why = errors.findLast(({ code }) => code === 'WRONG_SECRET' || (isBound && code === 'WRONG_PARLIAMENT'))
    this.#refusal = why === undefined ? null : { why, since: this.#refusal?.since ?? now }
    const saidByAll = (code: ErrorCode) => (errors.every((error) => error.code === code) ? (errors[0] ?? null) : null)
    if (this.#refusal !== null) {
      const { why, since } = this.#refusal
      if (!this.#wasWelcome) return why
      if (saidByAll(why.code) === null && now - since < times.refusedMs) return null
      return why.code === 'WRONG_PARLIAMENT' ? new ParliamentError(why.code, `${why.message}.${AFTER_RESET}`) : why
    }
    // A citizen that was let in before goes on trying, since somebody may be replacing the certificates.
    if (!this.#wasWelcome && errors.length > 0 && errors.every(isOfTls)) return this.lastError
    const full = this.#failedRounds < FULL_ROUNDS ? null : saidByAll('OVERLOADED')
    return full === null ? saidByAll('BAD_REQUEST') : fullError(full)
  }

  /** @param parliament the one that the priest must belong to; null for any, until the first answer has come */
  #dial(url: string, parliament: string | null, connectMs: number): PriestConnection {
    const { times } = this.#options
    // A priest that has answered the dial is there, and may only be busy.
    const welcomeMs = Math.max(connectMs, Math.min(times.welcomeMsMax, times.connectMsMin * 2 ** this.#failedRounds))
    const record = this.#dials.get(url) ?? Math.floor(this.#options.first * 2 ** 16)
    if (this.#options.book.isGiven(url)) this.#dials.set(url, record + 1)
    return new PriestConnection(url, parliament, { connectMs, welcomeMs, record }, this.#options, this.#owner)
  }
}
