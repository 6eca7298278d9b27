import { ACCOUNTS_LEVEL } from '@paxon/law'
import { type Clock, SharedTimer } from '@paxon/messenger'
import type { LawKeeper } from '../law/law-keeper.js'
import type { Requester } from '../requester.js'

export interface AccountCatchUpOptions {
  readonly clock: Clock
  readonly law: Pick<LawKeeper, 'number' | 'level' | 'accounts'>
  readonly hearsPresident: () => boolean
  /** Whether this priest knows that its law lacks decrees, or has none on a new disk. */
  readonly isBehind: () => boolean
  /** Makes a linearizable read, whose reply names a decree. */
  readonly read: (requester: Requester, leftMs: number) => void
  /** How long a read and the law together may take, ms. */
  readonly patienceMs: number
}

/** Anybody can send a wrong proof, so reads begin at most once in this time, ms. */
export const CATCH_UP_PAUSE_MS = 50
/** More that wait for one read are answered as if it had failed. */
const WAITERS_MAX = 4_096

type Waiter = (isCaughtUp: boolean) => void

interface Round {
  readonly waiters: readonly Waiter[]
  readonly endsAt: number
  /** What the president has named; null until it has answered. */
  decree: number | null
}

/**
 * Brings the accounts of this priest up to date before it refuses a secret or a request. The change that allows it may
 * have returned to its caller, and not have reached this law yet.
 */
export class AccountCatchUp {
  private readonly options: AccountCatchUpOptions
  private readonly timer: SharedTimer
  /** They need a read that begins after they have come. */
  private next: Waiter[] = []
  private round: Round | null = null
  private begunAt = Number.NEGATIVE_INFINITY

  constructor(options: AccountCatchUpOptions) {
    this.options = options
    this.timer = new SharedTimer(options.clock, () => this.advance())
  }

  /** Whether somebody waits for this priest's law. */
  get awaitsLaw(): boolean {
    return this.round !== null && this.round.decree !== null
  }

  /** @param done gets whether a refusal is right, as far as this priest can tell */
  catchUp(done: Waiter): void {
    const { law, hearsPresident, isBehind } = this.options
    // The decree that has raised the level may be among those that this law lacks.
    if (law.level < ACCOUNTS_LEVEL && !isBehind()) return done(true)
    if (!hearsPresident() || this.next.length >= WAITERS_MAX) return done(this.seemsWithoutAccounts)
    this.next.push(done)
    this.timer.setBy(this.round?.endsAt ?? this.begunAt + CATCH_UP_PAUSE_MS)
  }

  /** The law has carried out a decree. */
  applied(): void {
    const decree = this.round?.decree ?? Number.POSITIVE_INFINITY
    if (this.options.law.number >= decree) this.end(true)
  }

  stop(): void {
    const waiters = [...(this.round?.waiters ?? []), ...this.next.splice(0)]
    this.round = null
    this.timer.stop()
    for (const done of waiters) done(false)
  }

  /** In a parliament that uses no accounts, a wrong secret must still be called wrong during an outage. */
  private get seemsWithoutAccounts(): boolean {
    const { law, isBehind } = this.options
    return law.accounts.lastVersion === 0 && !isBehind() && !this.awaitsLaw
  }

  private advance(): void {
    const { clock, read, patienceMs } = this.options
    const now = clock.now()
    if (this.round !== null && now >= this.round.endsAt) this.end(this.seemsWithoutAccounts)
    if (this.round === null && this.next.length === 0) return
    const dueAt = this.round?.endsAt ?? this.begunAt + CATCH_UP_PAUSE_MS
    if (now < dueAt) return this.timer.setBy(dueAt)
    const round: Round = { waiters: this.next.splice(0), endsAt: now + patienceMs, decree: null }
    this.round = round
    this.begunAt = now
    this.timer.setBy(round.endsAt)
    const reply: Requester['reply'] = (answer) => {
      if (this.round !== round) return
      if (answer.type !== 'answer') return this.end(this.seemsWithoutAccounts)
      round.decree = answer.decree
      this.applied()
    }
    read({ reply, gone: false, unreadBytes: 0, isCongested: false, isPriest: false }, patienceMs)
  }

  private end(isCaughtUp: boolean): void {
    const waiters = this.round?.waiters ?? []
    this.round = null
    if (this.next.length > 0) this.timer.setBy(this.begunAt + CATCH_UP_PAUSE_MS)
    for (const done of waiters) done(isCaughtUp)
  }
}
