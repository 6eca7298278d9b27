import { FunctionsLaw, isBuiltInLaw, type Law, TERMS_LEVEL } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import type { Messenger } from '@paxon/messenger'
import type { Agreed, LegislatorCore } from '@paxon/synod'
import { type PeerHello, type PriestStatus, SEALS_MAX } from '@paxon/wire'
import type { Log } from '../logging/log.js'
import { StoreLog } from '../logging/notices-and-stalls-log.js'
import type { PriestLoop } from '../loop.js'
import type { AgreedPast } from './agreed-past.js'
import { Amendments, type AmendmentsOptions } from './amendments.js'
import { Confirmations } from './confirmations.js'
import type { LawKeeper } from './law-keeper.js'

export interface OwnLawOptions extends Omit<AmendmentsOptions, 'hellos'> {
  readonly past: AgreedPast
  readonly keeper: LawKeeper
  readonly core: LegislatorCore
  readonly loop: Pick<PriestLoop, 'write' | 'schedule'>
  readonly ledger: Ledger
  readonly messenger: Pick<Messenger, 'incomingHellos' | 'reconnectAll' | 'forward' | 'isConnected'>
  readonly log: Log
}

/** What a member does only for a law of the user's own. It joins the agreed past and the terms to ledger and peers. */
export class OwnLaw {
  readonly past: AgreedPast
  readonly amendments: Amendments
  readonly confirmations: Confirmations
  /** No write is proposed any more, since its answer would stay unbound. */
  isLeaving = false
  private readonly options: OwnLawOptions
  private readonly memoryLog: StoreLog | null
  private written: Agreed
  private loggedAt = 0
  private leaving: { readonly until: number; readonly leave: () => void } | null = null

  /** @param written what the ledger has */
  constructor(options: OwnLawOptions, written: Agreed) {
    const { executor, messenger, log } = options
    this.options = options
    this.past = options.past
    this.written = written
    this.amendments = new Amendments({ ...options, hellos: () => messenger.incomingHellos })
    this.confirmations = new Confirmations(options)
    this.memoryLog = executor.defined && new StoreLog(log, executor.defined)
  }

  get status(): NonNullable<PriestStatus['ownLaw']> {
    const { executor, keeper } = this.options
    const { defined, terms } = executor
    return {
      isPaused: this.amendments.isPaused,
      halted: keeper.halt?.why ?? null,
      boundTo: this.past.boundTo,
      ...(this.confirmations.isUnproven && { isUnproven: true }),
      ...(defined && { commands: [...defined.commands], memory: defined.use }),
      ...(terms.commands && { inForce: [...terms.commands] }),
    }
  }

  /** Calls back once the last answers are binding, so that the next start can check them, or after `ms`. */
  beforeLeaving(ms: number, leave: () => void): void {
    const { clock, keeper, loop } = this.options
    if (keeper.level < TERMS_LEVEL || keeper.state !== 'good') return leave()
    this.isLeaving = true
    this.leaving = { until: clock.now() + ms, leave }
    keeper.compareNow()
    loop.schedule()
  }

  peerMet({ ownLaw }: PeerHello): void {
    if (ownLaw !== undefined) this.past.told(ownLaw)
    this.options.keeper.review()
  }

  tick(): void {
    const { executor, ledger, keeper, log } = this.options
    const { pausedAt, amendedAt, mode, commands } = executor.terms
    const snapshot = ledger.snapshots.all.find(({ number, agreed }) => agreed && number >= pausedAt)
    if (snapshot !== undefined) this.past.raiseBoundary({ number: pausedAt, snapshot: snapshot.digest })
    this.confirmations.tick()
    keeper.review()
    if (keeper.state !== 'good') return
    if (this.isLeaving) keeper.compareNow()
    this.memoryLog?.tick()
    if (amendedAt <= this.loggedAt) return
    this.loggedAt = amendedAt
    const inForce = commands?.length ? `, with the commands ${commands.join(', ')}` : ''
    log.info({ event: 'law amended', decree: amendedAt, mode, commands }, `finds the law ${mode}${inForce}`)
  }

  turnEnds(): void {
    const { core, clock } = this.options
    if (core.presides && !this.isLeaving) this.amendments.prepare([])
    this.confirmations.turnEnds()
    this.write()
    const { leaving } = this
    if (leaving === null) return
    const isBound = this.past.boundTo >= core.knownTo && core.decreesAbove(core.heldTo).next().done
    if (!isBound && clock.now() < leaving.until) return
    this.leaving = null
    leaving.leave()
  }

  private write(): void {
    const { keeper, loop, messenger, ledger } = this.options
    const { agreed } = this.past
    if (agreed === this.written || keeper.level < TERMS_LEVEL) return
    ledger.raiseFormat(TERMS_LEVEL)
    loop.write([{ type: 'Agreed', agreed }])
    // Only a hello tells a halted peer that there is a snapshot for it.
    if (agreed.boundary !== this.written.boundary) messenger.reconnectAll()
    this.written = agreed
  }
}

/** What a priest tells its peers of its law. @param past is missing while the law starts */
export function ownLawHello(
  law: Law,
  loadedAt: number,
  ledger: Ledger,
  past: AgreedPast | undefined,
): Pick<PeerHello, 'ownLaw'> {
  if (isBuiltInLaw(law)) return {}
  const agreed = past?.agreed ?? ledger.durableState.agreed
  const base = past !== undefined && Number.isFinite(past.base) ? past.base : 0
  const hasSeals = law instanceof FunctionsLaw && law.seals.length <= SEALS_MAX
  return { ownLaw: { ...agreed, base, loadedAt, ...(hasSeals && { seals: [...law.seals] }) } }
}
