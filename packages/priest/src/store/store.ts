import {
  asPlainJson,
  type DecreeOutcome,
  FIRST_LEVEL,
  isBuiltInLaw,
  jsonPartOf,
  KeyValueLaw,
  type Law,
  levelOfOperation,
  levelOfQuestion,
  maySetTtl,
  nameOfOperation,
  startsWith,
} from '@paxon/law'
import type { LegislatorCore, Name } from '@paxon/synod'
import { type Level, utf8 } from '@paxon/wire'
import type { LawKeeper } from '../law/law-keeper.js'
import { refusalBelow } from '../law/level-refusal.js'
import type { Log } from '../logging/log.js'
import { logExtendedStore, StoreLog } from '../logging/notices-and-stalls-log.js'
import type { PriestLoop } from '../loop.js'
import type { Rights } from '../rights/rights.js'
import type { BodyRule } from '../rights/rules.js'
import type { ChangeHistory } from './change-history.js'
import type { KeptCopies } from './kept-copies.js'
import { Sweeper, type SweeperOptions } from './key-expiry-sweeper.js'
import { LeaseKeeper, type LeaseKeeperOptions, type ReadEffect } from './lease-keeper.js'
import { bodyRuleOf, freedBy, withoutForbiddenLeases } from './lease-rights.js'
import { Watches, type WatchesOptions } from './watches.js'

export interface StoreOptions extends WatchesOptions, LeaseKeeperOptions, SweeperOptions {
  readonly me: Name
  readonly core: LegislatorCore
  readonly keeper: LawKeeper
  readonly loop: PriestLoop
  readonly log: Log
  readonly history: ChangeHistory
}

/**
 * All that a priest does for the key-value law besides carrying out its decrees: it serves watches and the later pages
 * of lists, and as president it ends leases and sweeps keys. A priest with a law of the user's own has no store.
 *
 * A law that extends the key-value law is only counted and watched. It is never told the feature level, because that
 * would change its answers, so it has no leases and no keys that expire.
 */
export class Store {
  readonly law: KeyValueLaw
  readonly history: ChangeHistory
  readonly watches: Watches
  readonly copies: KeptCopies
  /** What the log calls the operation in a body. */
  readonly nameOf = nameOfOperation
  /** A law that extends the key-value law has none of these three. */
  readonly bodyRule: BodyRule | undefined
  private readonly leases: LeaseKeeper | null = null
  private readonly sweeper: Sweeper | null = null
  private readonly options: StoreOptions
  private readonly log: StoreLog

  constructor(options: StoreOptions) {
    const { law } = options.history
    this.history = options.history
    this.law = law
    this.options = options
    const facts = { ...options, law: options.keeper }
    this.watches = new Watches(law, options, (question) => refusalBelow(this.levelOf('inquiry', question), facts))
    this.copies = this.watches.copies
    this.log = new StoreLog(options.log, law)
    if (isBuiltInLaw(law)) {
      this.bodyRule = bodyRuleOf(law)
      this.leases = new LeaseKeeper(law, options)
      this.sweeper = new Sweeper(law, options)
    } else logExtendedStore(options.log)
  }

  /** The feature level that a request with this body needs. */
  levelOf(type: 'petition' | 'inquiry', body: Uint8Array): number {
    if (!isBuiltInLaw(this.law)) return FIRST_LEVEL
    return type === 'inquiry' ? levelOfQuestion(body) : levelOfOperation(body)
  }

  /** A request as all priests can read it at the present feature level. A subclass may have forms of its own. */
  inFormOfLevel(body: Uint8Array): Uint8Array {
    return isBuiltInLaw(this.law) && !this.law.takesAttached ? asPlainJson(body) : body
  }

  /** The part of a question that these rights allow; null if they allow all of it. */
  narrowed(question: Uint8Array, rights: Pick<Rights, 'name' | 'write'>): Uint8Array | null {
    return this.leases && withoutForbiddenLeases(question, rights, this.law)
  }

  /** Names the lock or the lease of this owner that a body gives back; null if it frees nothing. */
  freedBy(body: Uint8Array, owner: string): string | null {
    return this.leases && freedBy(body, owner, this.law)
  }

  /** What the president does for an inquiry besides answering it; null for all but renewals of leases. */
  effectOf(asked: { readonly body: Uint8Array; readonly level: Level }, owner: string | null): ReadEffect | null {
    return this.leases?.renewalBy(asked.body, asked.level, owner) ?? null
  }

  /** Whether the president may propose this body only after {@link prepare}. */
  needsPreparing(body: Uint8Array): boolean {
    return this.sweeper !== null && maySetTtl(body)
  }

  /**
   * It spares plain increments a sweep. A body that spells the field with escapes only risks that its key ends later.
   */
  namesTtl(body: Uint8Array): boolean {
    return Buffer.from(body.buffer, body.byteOffset, jsonPartOf(body).length).includes('"ttlMs"')
  }

  /**
   * @param hasTtl one of the writes names a TTL
   * @returns false while the president still waits for its first sweep
   */
  prepare(hasTtl: boolean): boolean {
    if (this.sweeper?.prepare() === false) return false
    if (hasTtl) this.sweeper?.sweepBeforeWrite()
    return true
  }

  /** The law has carried out this decree. */
  applied(number: number): void {
    this.watches.applied(number)
    // Renewals may have waited for this decree, and so may writes with a TTL.
    if (this.leases?.applied(number)) this.options.loop.schedule()
    if (this.sweeper?.applied(number)) this.options.loop.schedule()
  }

  /** Called at the end of each turn, before the requests are dispatched. */
  proposeDue(): void {
    this.leases?.advance()
    this.sweeper?.advance()
  }

  /** Called after the requests were dispatched. */
  turnEnds(): void {
    this.watches.turnEnds()
  }

  tick(now: number): void {
    this.watches.tick(now)
    this.history.findDate(this.options.keeper.number)
    if (this.options.keeper.verdict.mayRead) this.log.tick()
  }
}

export const hasKeys = (law: Law): boolean => law instanceof KeyValueLaw

/** What tells how much memory a law and its copies take; null for a law of the user's own. */
export const memoryOfLaw = (law: Law): Pick<KeyValueLaw, 'use' | 'replacedBytes'> | null =>
  isBuiltInLaw(law) ? law : null

/** How the built-in law's answer begins if a condition has failed, or it has refused the decree. */
const FAILURES = ['{"ok":false', '{"refused":'].map(utf8)

/** False for a law of the user's own, whose answers mean nothing to a priest. */
export function hasFailed(lawName: string, outcome: DecreeOutcome): boolean {
  if (lawName !== KeyValueLaw.NAME || outcome.kind !== 'answered') return false
  for (const start of FAILURES) if (startsWith(outcome.bytes, start)) return true
  return false
}
