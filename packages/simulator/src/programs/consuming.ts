import type { ConsumeOptions, Consuming, HeldLock, KeyChange, Tx } from '@paxon/citizen'
import { ParliamentError, placeOf } from '@paxon/wire'
import type { Chance } from '../world/chance.ts'
import { Attempt } from './attempts.ts'
import { type Call, callOf, type Goal, OwnError, type Program } from './program.ts'
import { checkGone } from './reading.ts'
import type { Replay } from './replay.ts'
import { ORDERS, tolerating, writeOnce } from './writing.ts'

const NAME = 'consumer'
/** Each batch reads and writes this key, like a running total. */
const SUM = 'sum'
/** The consumer's result: the number of orders. Each is put once, so a change that counts twice or never shows. */
const COUNT = 'count'
/** The probabilities that an operator asks for a rebuild during a call, and that a program ends at a step of one. */
const [REBUILD_SHARE, INTERRUPT_SHARE] = [0.4, 0.4]
/** A handler writes extra keys only in this many batches. Otherwise a large decree takes minutes to simulate. */
const COPYING_BATCHES = 60
const KEYS = { prefix: ORDERS }
/**
 * One decree's changes may be split over several batches. This is the probability that a program exits during any but
 * the first of them.
 */
const END_WITHIN_SHARE = 0.75
/**
 * The probabilities, per batch, that the handler provokes a conflict by writing `SUM` outside its transaction, and that
 * it calls `end`. The conflicting value ends in `RIVAL`.
 */
const [CONFLICT_SHARE, END_SHARE] = [0.05, 0.05]
/** A drill has few batches. */
const DRILL_END_SHARE = 0.2
const RIVAL = '-rival'

type OnGap = NonNullable<ConsumeOptions['onGap']>

/** Returns the key that a handler writes to mark a change as handled. */
const markOf = ({ version, key }: KeyChange): string => `handled/${version}/${key.slice(ORDERS.length)}`

const growthBy = (changes: readonly KeyChange[]): number =>
  changes.reduce((sum, { value }) => sum + (value === null ? -1 : 1), 0)

/** The instances of one consumer. Together they must commit each change once, in order, and keep `COUNT` right. */
export class Consumers {
  /** The decree numbers up to which `onGap` was told that changes were skipped. */
  private readonly gaps: number[] = []
  /** The decree that the cursor must reach by the end of the run. */
  private upTo = 0
  /** The number of calls begun before the first instance was ready. */
  private readyAfter = Number.POSITIVE_INFINITY
  /** Whether an operator has asked for a rebuild, so that a gap needs no lost history. */
  private isRebuildAsked = false

  /** Starts one instance in `program`, and returns the check that it has caught up. */
  consume(program: Program, chance: Chance): Goal {
    void program.repeat(chance, () => this.callOnce(program, chance), { lasts: true })
    return async ({ citizen, decree }) => {
      this.upTo = decree
      const { value } = await citizen.get(NAME)
      const [cursor = ''] = value?.split('+') ?? []
      return (placeOf(cursor)?.decree ?? 0) >= decree ? null : `the consumer stands at ${value ?? 'no cursor'}`
    }
  }

  private async callOnce(program: Program, chance: Chance): Promise<void> {
    const instance = new Instance(program, chance)
    const hasOnGap = program.scene.isCalm || chance.happens(0.7)
    const consume = (call: Call) => {
      const consuming = program.citizen.consume(NAME, KEYS, (...given) => instance.handle(call, ...given), {
        ...program.lasting(call),
        maxBatch: instance.maxBatch,
        retryMs: program.scene.isDrill && chance.happens(0.3) ? chance.integer(1, 500) : undefined,
        onGap: hasOnGap ? (state, lock) => this.onGap(program, chance, call, state, lock) : undefined,
      })
      instance.consuming = consuming
      if (chance.happens(0.7)) void this.writeWhenReady(program, chance, consuming)
      void this.askForRebuild(program, chance.split(call.tag))
      return consuming
    }
    const call = await program.call('consume', consume, { lasts: true })
    const { error } = call
    if (!this.isRebuildAsked) checkGone(program, call)
    if (error === undefined && !program.isEnding && !instance.isEnding) program.wrong(call, 'it has ended by itself')
    if (error === undefined || error instanceof GapError) return
    if (error instanceof ParliamentError && error.code === 'STATE_GONE' && !hasOnGap) return
    const why = instance.objectionToEnd(error, call.reports)
    if (why !== null) program.wrong(call, why)
  }

  private async writeWhenReady(program: Program, chance: Chance, { ready }: Consuming): Promise<void> {
    const { outcome } = await program.call('ready', async () => await ready)
    if (outcome !== 'done') return
    this.readyAfter = Math.min(this.readyAfter, program.scene.calls)
    if (!program.isEnding) await writeOnce(program, chance)
  }

  /** Sometimes stores the duty to rebuild without the lock and at any moment, as a priest's correction does. */
  private async askForRebuild(program: Program, chance: Chance): Promise<void> {
    if (!chance.happens(REBUILD_SHARE)) return
    await program.wait(chance.logBetween(300, 5_000))
    if (program.isEnding || program.scene.isCalm) return
    await program.call('ask for a rebuild', async () => {
      const { value } = await program.citizen.get(NAME)
      if (value === null) return
      this.isRebuildAsked = true
      await program.citizen.put(NAME, value.replace(/\..*/, '.state'))
    })
  }

  /** Rebuilds `COUNT` in two writes, and may stall, throw or end its program before, between and after them. */
  private async onGap(program: Program, chance: Chance, call: Call, ...[{ decree, entries }, lock]: Parameters<OnGap>) {
    program.note(`${call.tag} has a gap up to decree ${decree}`)
    if (!this.isRebuildAsked) program.reaches('a consumer has a gap')
    if (!this.isRebuildAsked && program.scene.hasWholeHistory)
      program.wrong(call, 'it has a gap, and no history has one')
    const state = new Map(entries.map(({ key, value }) => [key, value]))
    program.check(call, (replay) => (replay.hadState(decree, KEYS, state) ? null : 'onGap got a wrong state'))
    let [hasWritten, hasFinished] = [false, false]
    program.reaches('a rebuild is interrupted after a write', () => hasWritten && !hasFinished)
    const mayFail = async () => {
      // With a delay, the program also ends during the next write, or during the commit that clears the duty.
      if (chance.happens(INTERRUPT_SHARE)) void program.wait(chance.logBetween(0.01, 100)).then(program.endEarly)
      await program.stumble(chance, lock.signal).catch(() => Promise.reject(new GapError('a planned failure')))
    }
    for (const count of [0, entries.length]) {
      await mayFail()
      await program.citizen.put(COUNT, `${count}`, { lock })
      hasWritten = true
    }
    await mayFail()
    hasFinished = true
    this.gaps.push(decree)
  }

  objection(replay: Replay): string | null {
    const changes = replay.changesOf(KEYS)
    const commitsOf = (change: KeyChange) => replay.changesOf({ key: markOf(change) }).map(({ version }) => version)
    const handled = changes.filter((change) => commitsOf(change).length > 0)
    const promised = changes.find(({ value }) => value !== null && callOf(value) > this.readyAfter)
    const from = Math.min(...[handled[0], promised].map((change) => change?.version ?? Number.POSITIVE_INFINITY))
    const to = Math.max(this.upTo, (handled.at(-1)?.version ?? 0) - 1)
    let before = 0
    for (const change of changes) {
      const { version, key } = change
      const [commit, again] = commitsOf(change)
      const what = `the change of ${key} by decree ${version}`
      if (again !== undefined) return `the consumer has committed ${what} twice, as decrees ${commit} and ${again}`
      if (commit !== undefined && commit < before) return `the consumer has committed ${what} before an earlier one`
      before = commit ?? before
      if (commit !== undefined || version < from || version > to) continue
      const next = handled.find((each) => each.version > version)?.version ?? Number.POSITIVE_INFINITY
      if (!this.gaps.some((gap) => gap >= version && gap < next)) return `the consumer has skipped ${what}`
    }
    return objectionToCount(replay)
  }
}

/** Checks after each write of the cursor or of `COUNT` that the two fit, unless the cursor holds the duty to rebuild. */
function objectionToCount(replay: Replay): string | null {
  const [orders, cursors] = [replay.changesOf(KEYS), replay.changesOf({ key: NAME })]
  const countAt = (text: string | null) => {
    const [cursor, more = 0] = text?.split('+') ?? []
    const decree = placeOf(cursor)?.decree ?? null
    if (decree === null) return null
    return growthBy(orders.slice(0, orders.findLastIndex(({ version }) => version <= decree) + 1 + Number(more)))
  }
  // Until its first rebuild, the consumer does not count the orders from before its start.
  const before = countAt(cursors[0]?.value ?? null) ?? 0
  const firstDuty = cursors.find(({ value }) => value?.endsWith('.state'))?.version ?? Number.POSITIVE_INFINITY
  for (const { version } of [...cursors, ...replay.changesOf({ key: COUNT })]) {
    const [cursor, count] = [replay.valueAfter(version, NAME), Number(replay.valueAfter(version, COUNT))]
    const all = countAt(cursor)
    const right = all === null ? count : all - (version < firstDuty ? before : 0)
    if (count !== right) return `after decree ${version} the consumer at ${cursor} counts ${count} orders, not ${right}`
  }
  return null
}

/** What `onGap` throws. */
class GapError extends OwnError {}

/** One run of a handler. */
interface Run {
  readonly attempt: Attempt
  readonly lock: HeldLock
  /** The number of `onError` calls before this run began. */
  readonly reports: number
  /** Whether the handler or a step of its transaction has thrown. */
  hasFailed: boolean
}

/** The handler for one call of `consume`. Its deliberate flaws are fixed for the whole call. */
class Instance {
  readonly maxBatch: number | undefined
  consuming: Consuming | null = null
  /** Whether `end` was called. */
  isEnding = false
  private readonly program: Program
  private readonly chance: Chance
  /** How the handler treats an error from the transaction. */
  private readonly atError: 'passes it on' | 'swallows it' | 'wraps it'
  /** The number of extra keys written for each change. */
  private readonly copies: number
  /** The handler throws on changes whose decree number is a multiple of this. */
  private readonly badEvery: number
  private batch: readonly KeyChange[] = []
  private batches = 0
  /** The last run that received each change, keyed by `markOf`. */
  private readonly runs = new Map<string, Run>()

  constructor(program: Program, chance: Chance) {
    this.program = program
    this.chance = chance
    this.maxBatch = chance.happens(0.6) ? Math.round(chance.logBetween(2, 10)) : undefined
    const catches = program.draws('catches everything', chance)
    this.atError = catches ? chance.pick(['swallows it', 'swallows it', 'wraps it'] as const) : 'passes it on'
    this.copies = program.draws('writes too much', chance) ? chance.pick([2, 10, 30, 500]) : 0
    this.badEvery = program.draws('throws', chance) ? chance.integer(5, 50) : Number.POSITIVE_INFINITY
  }

  async handle(call: Call, changes: readonly KeyChange[], tx: Tx, lock: HeldLock): Promise<void> {
    const attempt = new Attempt(`${call.tag}-${++this.batches}`, lock)
    const run = { attempt, lock, reports: call.reports.length, hasFailed: false }
    if (this.isEnding) this.program.wrong(call, 'a batch begins after end')
    for (const earlier of new Set(changes.map((change) => this.runs.get(markOf(change)))))
      if (earlier !== undefined) this.checkRepeat(call, earlier)
    for (const change of changes) this.runs.set(markOf(change), run)
    await this.work(call, changes, tx, run).catch((error: unknown) => {
      run.hasFailed = true
      throw error
    })
  }

  /**
   * Checks that the changes of an earlier handler run are redelivered for a reason: a lost lock, an abort, an error or
   * a conflict. `onError` must have been called since that run.
   */
  private checkRepeat(call: Call, { attempt, lock, reports, hasFailed }: Run): void {
    const what = `the changes of ${attempt.value} are handled again`
    if (call.reports.length === reports) this.program.wrong(call, `${what}, and onError has heard nothing`)
    if (hasFailed || lock.signal.aborted) return
    const hasConflict = (replay: Replay) => {
      const sums = replay.changesOf({ key: SUM })
      return sums[sums.findIndex(({ value }) => value === attempt.reads.get(SUM)) + 1]?.value?.endsWith(RIVAL)
    }
    this.program.check(call, (replay) => (hasConflict(replay) ? null : `${what} without a reason`))
  }

  /** Calls `end`, or disposes of the consumer. If that resolves, the batch that was in flight must have passed. */
  private async end(attempt: Attempt, how: 'end' | typeof Symbol.asyncDispose): Promise<void> {
    this.isEnding = true
    const call = await this.program.call('end', async () => await this.consuming?.[how]?.(), { lasts: true })
    const hasPassed = (replay: Replay) => attempt.decreesIn(replay).length > 0
    if (call.outcome === 'done') this.program.check(call, (replay) => (hasPassed(replay) ? null : 'its batch is lost'))
  }

  private async work(call: Call, changes: readonly KeyChange[], tx: Tx, run: Run): Promise<void> {
    const { program, chance } = this
    const { attempt, lock } = run
    const guarded = (step: () => unknown) => this.guarded(run, step)
    const [first] = changes
    const beginsWithin = (replay: Replay) =>
      replay.changesOf(KEYS).find(({ version }) => version === first?.version)?.key !== first?.key
    program.reaches('a decree is split between batches of consume', beginsWithin)
    if (this.batches === 1) program.reaches('a consumer resumes within a split decree', beginsWithin)
    const goesOn = this.batch.at(-1)?.version === first?.version
    this.batch = changes
    program.note(`${attempt.value} handles ${changes.length} changes from decree ${changes[0]?.version}`)
    program.check(call, (replay) => objectionToBatch(replay, changes) ?? attempt.objection(replay))
    if (changes.length > (this.maxBatch ?? changes.length)) program.wrong(call, 'a batch is larger than maxBatch')
    const count = async () => tx.put(COUNT, `${Number((await tx.get(COUNT)).value) + growthBy(changes)}`)
    await guarded(() => Promise.all([attempt.get(tx, SUM), count()]))
    await guarded(() => attempt.put(tx, SUM))
    for (const [at, change] of changes.entries()) {
      if (change.version % this.badEvery === 0) throw new OwnError('a bad change')
      // Write extra keys for puts but not for deletions. Transaction sizes then vary, so the library cannot predict
      // them from earlier batches.
      const copies = change.value === null || this.batches > COPYING_BATCHES ? 0 : this.copies
      await guarded(() => {
        for (let copy = 0; copy < copies; copy++) attempt.put(tx, `copies/${at}/${copy}`)
        attempt.put(tx, markOf(change))
      })
    }
    // This batch continues the previous batch's decree. Often exit here, so that the next consumer must resume in the
    // middle of a decree. Random exits would seldom hit this moment.
    if (goesOn && chance.happens(END_WITHIN_SHARE)) program.endEarly()
    const meets = (share: number) => !program.scene.isCalm && chance.happens(share)
    if (meets(CONFLICT_SHARE)) await program.citizen.put(SUM, attempt.value + RIVAL).catch(() => {})
    if (meets(program.scene.isDrill ? DRILL_END_SHARE : END_SHARE))
      // Disposing of a consumer that has already failed resolves, although its batch is lost.
      void this.end(attempt, !lock.signal.aborted && chance.happens(0.5) ? Symbol.asyncDispose : 'end')
    await program.stumble(chance, lock.signal)
    attempt.mayPass = !lock.signal.aborted
  }

  private async guarded(run: Run, step: () => unknown): Promise<void> {
    const noted = async () => {
      try {
        await step()
      } catch (error) {
        run.hasFailed = true
        throw error
      }
    }
    await tolerating(this.atError === 'swallows it', noted).catch((cause: unknown) => {
      throw this.atError === 'wraps it' ? new WrappedError('a step has failed', { cause }) : cause
    })
  }

  /**
   * Returns why `consume` should not have rejected, or null. It may give up only on a batch of one change whose handler
   * fails or is always too slow. It must first name that change to `onError`.
   */
  objectionToEnd(error: ParliamentError | OwnError, reports: readonly string[]): string | null {
    const [change, second] = this.batch
    const isOfChange =
      error instanceof ParliamentError ? error.code === 'BAD_REQUEST' : !(error instanceof WrappedError)
    if (!isOfChange || change === undefined) return 'it should have gone on'
    if (second !== undefined) return `it has given up at a batch of ${this.batch.length} changes`
    const isNamed = reports.some((text) => text.includes(change.key) && text.includes(`decree ${change.version}`))
    return isNamed ? null : `onError was not told of ${change.key} in decree ${change.version}`
  }
}

/**
 * A handler's error that wraps a transaction error. Any single change fits in a transaction, so this error must never
 * end `consume`.
 */
class WrappedError extends OwnError {}

/** Checks that a batch consists of real, consecutive changes. */
function objectionToBatch(replay: Replay, batch: readonly KeyChange[]): string | null {
  const all = replay.changesOf(KEYS)
  const begin = all.findIndex(({ key, version }) => key === batch[0]?.key && version === batch[0].version)
  const isAt = ({ key, value, version }: KeyChange, at: number) =>
    all[at]?.key === key && all[at].value === value && all[at].version === version
  return begin >= 0 && batch.every((change, i) => isAt(change, begin + i))
    ? null
    : `it was given changes that did not happen so: ${JSON.stringify(batch)}`
}
