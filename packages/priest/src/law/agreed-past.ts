import { BrokenLawError, type DecreeOutcome, type LawExecutor, RevisionError } from '@paxon/law'
import type { Agreed, BindingDigest, Boundary, Decree } from '@paxon/synod'
import { quoted } from '@paxon/wire'
import { type Digest, digestText } from './digest-comparison.ts'
import { LAST_ANSWERS_FILE } from './digest-file.ts'
import type { Halt, LawGuard } from './law-guard.ts'

/**
 * For how many recent decrees this priest keeps its digest (checksum). A peer may report a digest that a majority
 * agreed on, and we need our own for the same decree to compare. Such a report lags by a few thousand decrees at most.
 */
const KEPT = 16_384
const WORDS = 4
const PAUSE = 'run "parliament law pause" (under "up", press Ctrl-C)'
const CURE = `No data is lost. If no majority is ready, first go back to the old law and the old Node. Then ${PAUSE}, restart all priests with the same law and Node, and resume`
const RECIPE = 'see docs/programs/STATE-MACHINE.md, "Change a law"'

/**
 * Detects that a user-defined law was edited and now answers old decrees differently. A digest (checksum) of the
 * answers becomes binding once a majority has shared it, and the law must reproduce it in every replay. See
 * docs/internals/LAWS.md.
 */
export class AgreedPast implements LawGuard {
  /**
   * What the ledger must remember: the latest checksum of answers that a majority agreed on, and the last decree at
   * which the law's code may have changed. Replaced, never mutated.
   */
  agreed: Agreed
  /** The decree number of the snapshot that the law started from; infinite while one is being read. */
  base = Number.POSITIVE_INFINITY
  private readonly executor: LawExecutor
  readonly replayedTo: number
  private readonly recent = new Uint32Array(KEPT * WORDS)
  /** Digests (checksums of answers) that a majority has shared and this law has yet to reproduce, by decree number. */
  private readonly due = new Map<number, BindingDigest>()
  private missed: BindingDigest | null = null
  /**
   * The digests of the last answers that priests gave before a kill, and that this law has not reproduced. Two
   * priests may have different ones for the same decree. They are not binding, so a binding digest of the same or a
   * later decree overrules them.
   */
  private owed: readonly BindingDigest[] = []
  /** The digests in `owed` for whose decrees this law has given other answers. */
  private readonly contradicted = new Set<BindingDigest>()
  /** The last decree whose digest was owed, and has been reproduced. */
  private paidTo = 0
  /** Whether this process has helped to make a digest binding. A restarted peer's last answers cannot stop it then. */
  private hasBound = false
  private thrown: Error | null = null
  /** The revision mismatch or failed migration that keeps the law from applying the next decree. */
  private unfit: RevisionError | null = null

  /**
   * @param replayedTo the last decree that an earlier run may have applied, possibly with a different law
   * @param answered the digest as of the last answer of an earlier run
   */
  constructor(executor: LawExecutor, agreed: Agreed, replayedTo: number, answered: BindingDigest | null = null) {
    this.executor = executor
    this.agreed = agreed
    this.replayedTo = replayedTo
    this.rewind()
    if (answered !== null) this.owe(answered)
  }

  get boundTo(): number {
    return this.agreed.digest?.number ?? 0
  }

  /** The last decree up to which this law has given the same answers as a majority, or as a priest before a kill. */
  get reproducedTo(): number {
    return this.isChecked ? Math.max(this.boundTo, this.paidTo) : 0
  }

  get boundary(): number {
    return this.agreed.boundary?.number ?? 0
  }

  get isChecked(): boolean {
    return this.due.size === 0
  }

  get owesAnswers(): boolean {
    return this.owed.length > 0
  }

  /** The latest digest in `owed`, which peers must reproduce too. */
  get lastOwed(): BindingDigest | undefined {
    return this.owed.toSorted((one, other) => other.number - one.number)[0]
  }

  get contradiction(): Halt | null {
    const from = this.owed.find((digest) => this.contradicted.has(digest))
    if (from === undefined) return null
    const why = `it answers the decrees up to ${from.number} differently than a priest did just before it was killed: the law was edited without a pause, or it is not deterministic. ${CURE}. If the old answers are to be given up, stop all priests, and delete the file ${LAST_ANSWERS_FILE} in each one's folder; ${RECIPE}`
    return { kind: 'differs', why, from }
  }

  get halt(): Halt | null {
    const { boundary, missed, thrown, executor } = this
    if (this.base > executor.number) return null
    const lacked = executor.lackedCommands[0]
    const ofRevision = this.haltForRevision
    const isStuck = ofRevision !== null || missed !== null || thrown !== null || lacked !== undefined
    // The law's code may have changed at decree `boundary`, and new code must not replay earlier decrees. So a law that
    // started from an older snapshot halts until it gets a newer one. Exception: a healthy law that applied `boundary`
    // live, not in a replay, is still the old code.
    if (this.base < boundary && (isStuck || executor.number < boundary || boundary <= this.replayedTo)) {
      const why = `the law may have been changed at decree ${boundary}, so earlier decrees must not be carried out again: it waits for a snapshot from another priest; ${RECIPE}`
      return { kind: 'needs a snapshot', why, onlyLags: !isStuck && executor.number < boundary }
    }
    if (ofRevision !== null) return ofRevision
    if (missed !== null) {
      const what = `it answers the decrees up to ${missed.number} differently than before: the law or a package of it was edited, perhaps long ago, or Node was upgraded, or it is not deterministic`
      const why = `${what}. ${CURE}. Only if the old law halts too, restore a backup, or run "parliament refound --rewrite-past"; ${RECIPE}`
      return { kind: 'differs', why, from: missed }
    }
    if (thrown !== null) {
      const why = `it throws at decree ${executor.number + 1} of its ledger. If the priest has missed a pause, it recovers once it reaches another priest. Otherwise correct the law, and start it again; ${RECIPE}`
      return { kind: 'throws', why, error: thrown }
    }
    if (lacked === undefined) return null
    const why = `it lacks the command ${quoted(lacked)}, which is in force. Start with a law that has it, and ${PAUSE} before you remove it; ${RECIPE}`
    return { kind: 'lacks a command', why }
  }

  private get haltForRevision(): Halt | null {
    const { unfit, executor } = this
    const { revision, mode, amendedAt } = executor.terms
    const own = executor.defined?.revision ?? 1
    const mayMigrate = own > revision && (mode !== 'running' || amendedAt === 0)
    if (unfit === null && (own === revision || mayMigrate)) return null
    const needed = unfit?.needed ?? revision
    if (unfit !== null && own === needed) {
      const why = `its migrate fails at decree ${unfit.number}, where that of the president did not. Start it with the same law and the same Node as that priest; ${RECIPE}`
      return { kind: 'throws', why, error: unfit }
    }
    const cure =
      own < needed
        ? `Start it with the law of revision ${needed}. To roll back, deploy the old code as revision ${needed + 1}, with a migrate that undoes the change`
        : CURE
    return {
      kind: 'other revision',
      why: `it has revision ${own}, and the state needs revision ${needed}. ${cure}; ${RECIPE}`,
    }
  }

  rewind(): void {
    this.unfit = null
    this.base = Number.POSITIVE_INFINITY
    this.missed = null
    this.contradicted.clear()
    if (this.agreed.digest !== null) this.due.set(this.boundTo, this.agreed.digest)
  }

  restored(): void {
    this.base = this.executor.number
    for (const number of this.due.keys()) if (number < this.base) this.due.delete(number)
    this.owed = this.owed.filter(({ number }) => number >= this.base)
    this.applied()
  }

  apply(number: number, decree: Decree): DecreeOutcome | null {
    try {
      const outcome = this.executor.apply(number, decree)
      this.applied()
      return this.halt === null ? outcome : null
    } catch (error) {
      if (error instanceof RevisionError) this.unfit = error
      else if (!this.threw(error)) throw error
      return null
    }
  }

  private applied(): void {
    const { number } = this.executor
    this.executor.copyDigests(this.recent, (number % KEPT) * WORDS)
    const digest = this.due.get(number)
    if (digest !== undefined) this.check(digest)
    for (const owed of this.owed) if (owed.number === number) this.checkOwed(owed)
  }

  private owe(digest: BindingDigest): void {
    const isPast = digest.number <= this.executor.number && this.base <= this.executor.number
    if (digest.number <= this.boundTo || (isPast && this.digestAt(digest.number) === null)) return
    if (this.owed.some(({ number, answers }) => number === digest.number && answers === digest.answers)) return
    this.owed = [...this.owed, digest]
    this.checkOwed(digest)
  }

  private checkOwed(owed: BindingDigest): void {
    const own = this.digestAt(owed.number)
    if (own === null) return
    if (own.decrees === owed.decrees && own.answers !== owed.answers) this.contradicted.add(owed)
    else this.owed = this.owed.filter((digest) => digest !== owed)
    if (own.answers === owed.answers) this.paidTo = Math.max(this.paidTo, owed.number)
  }

  /**
   * Handles an exception from the law. If a majority has already answered this decree, the law must differ from theirs,
   * so the exception counts as a checksum mismatch.
   * @returns whether it counted
   */
  private threw(error: unknown): boolean {
    const [digest] = this.due.values()
    if (digest === undefined || !(error instanceof BrokenLawError)) return false
    this.missed ??= digest
    return true
  }

  /**
   * Handles an error in the replay at startup. The law's code may have been changed while this priest was away, and the
   * new code may throw on old decrees. The priest should then stay up, since a peer can report the change and supply a
   * later snapshot.
   * @returns true if only the law halts, false if the error is fatal
   */
  threwAtStart(error: Error): boolean {
    const isRestored = Number.isFinite(this.base)
    if (isRestored && error instanceof BrokenLawError) this.thrown = error
    return this.thrown !== null
  }

  /**
   * Processes a peer's handshake, which reports the latest digest (checksum) that a majority agreed on, and the decree
   * at which the law's code last changed. After a kill it may also report the last answers that were given.
   */
  told({ digest, boundary, owed }: Agreed & { readonly owed?: BindingDigest | undefined }): void {
    if (owed !== undefined && !this.hasBound) this.owe(owed)
    if (boundary !== null) this.raiseBoundary(boundary)
    if (digest === null || digest.number <= this.boundTo || this.halt !== null) return
    const { number } = this.executor
    if (digest.number > number || this.base > number) this.due.set(digest.number, digest)
    else this.check(digest)
  }

  bind(digest: BindingDigest): void {
    this.hasBound = true
    this.keepBinding(digest)
  }

  private keepBinding(digest: BindingDigest): void {
    if (digest.number > this.boundTo) this.agreed = { ...this.agreed, digest }
    this.owed = this.owed.filter(({ number }) => number > digest.number)
  }

  raiseBoundary(boundary: Boundary): void {
    if (boundary.number > this.boundary) this.agreed = { ...this.agreed, boundary }
  }

  /** Returns the digest as of decree `number`; null unless the law applied that decree recently. */
  digestAt(number: number): Digest | null {
    if (number < this.base || number > this.executor.number || number <= this.executor.number - KEPT) return null
    const at = (number % KEPT) * WORDS
    const own = [...this.recent.subarray(at, at + WORDS)].map((word) => word.toString(16).padStart(8, '0')).join('')
    return { number, decrees: digestText(own.slice(0, 16)), answers: digestText(own.slice(16)) }
  }

  private check(digest: BindingDigest): void {
    const own = this.digestAt(digest.number)
    if (own === null) return
    this.due.delete(digest.number)
    // If even the decrees differ, a ledger is at fault, not the law. The regular comparison with peers will find out
    // which ledger.
    if (own.decrees !== digest.decrees) return
    if (own.answers === digest.answers) return this.keepBinding(digest)
    this.due.set(digest.number, digest)
    this.missed ??= digest
  }
}
