import { createHash } from 'node:crypto'
import type { LawExecutor } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type { Birth, LegislatorCore } from '@paxon/synod'
import { ParliamentError, type PeerHello } from '@paxon/wire'
import type { AgreedPast } from './agreed-past.ts'
import { type Digest, digestText } from './digest-comparison.ts'
import type { DigestFile } from './digest-file.ts'
import type { LawKeeper } from './law-keeper.ts'
import { errorOf } from './restore-law.ts'
import { tally } from './tally.ts'

/** A larger state gets no checksum, since computing it blocks the priest. */
const STATE_BYTES_MAX = 4 * 1024 * 1024
/** After computing a checksum, a running priest waits this many times as long before it computes the next. */
const REST_FACTOR = 100

export interface ReplayCheckOptions {
  readonly me: Birth
  readonly executor: LawExecutor
  readonly past: Pick<AgreedPast, 'base' | 'reproducedTo' | 'isChecked'>
  readonly keeper: Pick<LawKeeper, 'verdict'>
  readonly core: Pick<LegislatorCore, 'roll' | 'presides' | 'me'>
  readonly ledger: { readonly snapshots: Pick<Ledger['snapshots'], 'all'> }
  readonly clock: Clock
  /** Holds a digest whose `answers` is the checksum of the whole state. */
  readonly lastState: DigestFile
  /** Returns the hellos of the connected peers. */
  readonly hellos: () => readonly PeerHello[]
}

/**
 * Decides whether a restarted priest may answer from its own state. It may have missed a pause, and have replayed old
 * decrees with new code. Either of two facts rules that out:
 * - It has met a majority, of which at least one priest would have reported the pause.
 * - Its state is known to have existed before: it is a snapshot, or has the same checksum as in an earlier run.
 */
export class ReplayCheck {
  private readonly options: ReplayCheckOptions
  private metMajority = false
  /** The last decree as of which `lastState` is known to have this law's state. */
  private recordedTo = 0
  /** When the state may be serialized again; never, once it has been too large. */
  private dueAt = Number.NEGATIVE_INFINITY
  private numberAtTick = 0

  constructor(options: ReplayCheckOptions) {
    this.options = options
    const last = options.lastState.read()
    if (last?.number === options.executor.number && last.answers === this.digestOfState()?.answers)
      this.recordedTo = last.number
  }

  get isPassed(): boolean {
    const { executor, past } = this.options
    // With `defineLaw`, the digest of the answers also covers all that the commands wrote.
    const knownTo = executor.defined === null ? this.recordedTo : past.reproducedTo
    return this.hasMetMajority || executor.number <= Math.max(past.base, knownTo)
  }

  /** The error for a read or watch that this priest would serve alone; null if it may. */
  get refusal(): ParliamentError | null {
    return this.isPassed ? null : this.refusalOfPast
  }

  /** The error for a watch of earlier changes, which the checksum of the last state does not cover; null if it may. */
  get refusalOfPast(): ParliamentError | null {
    if (this.hasMetMajority) return null
    const why = 'has not reached a majority since its start, so it cannot tell whether the law was changed meanwhile'
    return new ParliamentError('BEHIND', `${this.options.core.me.name} ${why}`)
  }

  private get hasMetMajority(): boolean {
    const { me, core, executor, past, hellos } = this.options
    // The roll may be outdated until the law has reached the digests that the peers have reported.
    if (this.metMajority || !past.isChecked) return this.metMajority
    // A peer that is starting may have a pause in its ledger that its hello does not report yet.
    const peers = hellos().filter(({ ownLaw }) => ownLaw !== undefined && ownLaw.loadedAt <= executor.number)
    const met = (birth: Birth) => (birth === me || peers.some((peer) => peer.birth === birth) ? 'met' : undefined)
    this.metMajority = core.presides || tally(core.roll, 'met', met).kind === 'agreed'
    return this.metMajority
  }

  /** Records the state if no decree has been applied since the last tick. */
  tick(): void {
    const { executor, clock } = this.options
    if (executor.number === this.numberAtTick && clock.now() >= this.dueAt) this.record()
    this.numberAtTick = executor.number
  }

  /** Stores the checksum of the state for the next start. */
  record(): void {
    const { executor, keeper, lastState } = this.options
    if (executor.number === this.recordedTo || !keeper.verdict.isReady || !this.isPassed) return
    this.recordedTo = executor.number
    lastState.write(executor.number, () => this.digestOfState())
  }

  /** @returns null if the state is too large or cannot be serialized, and with `defineLaw`, which needs no checksum */
  private digestOfState(): Digest | null {
    const { executor, ledger, clock } = this.options
    const isLarge = (ledger.snapshots.all.at(-1)?.bytes ?? 0) > STATE_BYTES_MAX
    if (executor.defined !== null || isLarge || this.dueAt === Number.POSITIVE_INFINITY) return null
    const startedAt = clock.now()
    const hash = createHash('sha256')
    let bytes = 0
    const error = errorOf(() => {
      for (const piece of executor.snapshotInPieces()) {
        bytes += piece.length
        if (bytes > STATE_BYTES_MAX) break
        hash.update(piece)
      }
    })
    const hasFailed = error !== null || bytes > STATE_BYTES_MAX
    this.dueAt = hasFailed ? Number.POSITIVE_INFINITY : clock.now() + (clock.now() - startedAt) * REST_FACTOR
    if (hasFailed) return null
    const answers = digestText(hash.digest('hex').slice(0, 16))
    return { number: executor.number, decrees: digestText(executor.decreesDigest), answers }
  }
}
