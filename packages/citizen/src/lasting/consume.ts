import type { KeyChange } from '@paxon/law'
import { badRequest, cursorOf, ParliamentError, placeOf, quoted } from '@paxon/wire'
import { atomically } from '../keys/atomically.js'
import type { Attempt, Tx } from '../keys/attempt.js'
import { get } from '../keys/get-and-delete.js'
import type { Entry } from '../keys/list.js'
import { type HeldLock, OwnLock } from '../locks/held-lock.js'
import { checkLockName } from '../locks/lock-option-checks.js'
import { checkFunction } from '../options.js'
import type { Parts } from '../parts.js'
import { topicFrom, type Watched } from '../watches/watch.js'
import type { WatchEvent } from '../watches/watch-event.js'
import { BACKLOG_CHANGES, Backlog, type Progress, progressIn, textOfProgress } from './backlog.js'
import { type LeadOptions, lead } from './lead.js'
import { type AttemptLimits, checkLasting, report, retrying } from './retry-loop.js'

/** Options of `consume`. */
export interface ConsumeOptions extends LeadOptions {
  /**
   * Gets all keys as of one decree if changes are lost, as after a restore or a long absence. Rebuild your results from
   * them, and give `lock` to those writes. The cursor moves only after it has resolved, so it may run again. Without
   * it, a gap rejects the call with `STATE_GONE`.
   */
  readonly onGap?:
    | ((state: { readonly decree: number; readonly entries: readonly Entry[] }, lock: HeldLock) => unknown)
    | undefined
}

export type Handle = (changes: readonly KeyChange[], tx: Tx, lock: HeldLock) => unknown

/** A batch grows only while it takes less than this, ms, so that a `handle` that blocks does not cost the lock. */
const BATCH_MS = 250
/** One change gets so many deadlines, since an outage may have used up most of one. */
const LATE_ATTEMPTS = 3
const FIRST_BATCH_CHANGES = 16
/** The cursor of a quiet prefix moves after so many decrees, bytes of the ledger or ms, to stay within the history. */
const QUIET = { decrees: 1_000, bytes: 1024 * 1024, ms: 3_600_000 }

export async function consume(
  parts: Parts,
  name: string,
  what: Watched,
  handle: Handle,
  options: ConsumeOptions = {},
): Promise<void> {
  checkLockName(name)
  const topic = topicFrom(what)
  checkFunction('handle', handle)
  checkLasting(parts, 'consume', options, { onGap: true, value: true })
  const { onGap, onError, signal, ttlMs, value, deadlineMs } = options
  const ofLead = { onError, signal, ttlMs, value, deadlineMs }
  if (onGap !== undefined) checkFunction('onGap', onGap)
  if (isWithin(topic, name))
    throw badRequest(`The consumer ${quoted(name)} would consume its own cursor: give it a name outside of those keys.`)
  const job: Job = { name, topic, handle, onGap, onError, limit: FIRST_BATCH_CHANGES, hasFailed: false }
  const term = (lock: OwnLock) =>
    retrying(parts, { ...ofLead, signal: lock.signal }, (limits) => new Consumer(parts, job, lock, limits).run())
  await lead(parts, name, term, ofLead)
}

/** What lasts from one attempt to the next. */
interface Job {
  readonly name: string
  readonly topic: Watched
  readonly handle: Handle
  readonly onGap: ConsumeOptions['onGap']
  readonly onError: ConsumeOptions['onError']
  /** The most changes in the next batch. */
  limit: number
  /** The last batch has failed, so the next may end within a decree. */
  hasFailed: boolean
}

/** Consumes from the stored cursor on, until the lock is lost or something fails. */
class Consumer {
  readonly #parts: Parts
  readonly #job: Job
  readonly #lock: OwnLock
  readonly #limits: AttemptLimits
  /** The value of the cursor's key, the decree that it names, and when it was written or read. */
  #stored: { readonly text: string | null; readonly decree: number; readonly at: number } = {
    text: null,
    decree: 0,
    at: 0,
  }
  /** The size of the priest's ledger, as it was first heard after the cursor had moved. */
  #ledgerBytes: number | null = null
  #lateAttempts = 0

  constructor(parts: Parts, job: Job, lock: OwnLock, limits: AttemptLimits) {
    this.#parts = parts
    this.#job = job
    this.#lock = lock
    this.#limits = limits
  }

  async run(): Promise<void> {
    const { cursor: after, count } = await this.#begin()
    const backlog = new Backlog(
      this.#parts.watches.watch(this.#job.topic, { after, signal: this.#limits.signal }),
      count,
    )
    try {
      let pieces: (readonly Entry[])[] = []
      for (
        let event = await backlog.first();
        event !== null && !this.#limits.signal.aborted;
        event = await backlog.first()
      ) {
        if (event.kind === 'change') await this.#handle(backlog, event)
        else if (event.kind === 'seen') {
          if (await this.#isAgeing(event.decree)) await this.#commit({ cursor: event.cursor, count: 0 })
          backlog.drop(1)
        } else {
          const { onGap, name } = this.#job
          if (onGap === undefined) throw gapError(name)
          pieces = event.first ? [event.entries] : [...pieces, event.entries]
          backlog.drop(1, 0)
          if (event.more) continue
          await onGap({ decree: event.decree, entries: pieces.splice(0).flat() }, this.#lock)
          await this.#commit({ cursor: event.cursor, count: 0 })
        }
      }
    } finally {
      backlog.close()
    }
  }

  /** Reads the cursor. A majority confirms that read, so a consumer without one can begin at its decree. */
  async #begin(): Promise<Progress> {
    const { calls, search } = this.#parts
    const { name } = this.#job
    const { value, decree } = await get(calls, name, this.#limits)
    const progress = progressIn(value ?? cursorOf(search.lastSeen.parliament, decree))
    if (progress === null)
      throw badRequest(`The key ${quoted(name)} has a value that is not a cursor: give the consumer another name.`)
    if (value === null) await this.#commit(progress)
    else this.#note(value, progress)
    return progress
  }

  /** Commits one batch, or halves the next if this one is too much for a transaction. */
  async #handle(backlog: Backlog, first: WatchEvent & { readonly kind: 'change' }): Promise<void> {
    const [job, { clock }] = [this.#job, this.#parts]
    const { changes, progress, events } = backlog.batch(first, job.limit, job.hasFailed)
    const half = Math.ceil(changes.length / 2)
    const deadlineAt = clock.now() + this.#parts.calls.deadlineMs(this.#limits.deadlineMs)
    try {
      let tookMs = 0
      await this.#commit(progress, async (tx) => {
        const begunAt = clock.now()
        await job.handle([...changes], tx, this.#lock)
        tookMs = clock.now() - begunAt
      })
      backlog.drop(events, progress.count)
      if (tookMs > 4 * BATCH_MS) job.limit = half
      else if (tookMs < BATCH_MS && !job.hasFailed)
        job.limit = Math.min(BACKLOG_CHANGES, Math.max(job.limit, Math.ceil(1.5 * changes.length)))
      job.hasFailed = false
      this.#lateAttempts = 0
    } catch (error) {
      job.limit = half
      job.hasFailed = true
      const maybeTooMuch =
        error instanceof ParliamentError && (error.code === 'BAD_REQUEST' || error.code === 'TOO_LARGE')
      if (!maybeTooMuch) throw error
      if (changes.length === 1 && (clock.now() < deadlineAt || ++this.#lateAttempts === LATE_ATTEMPTS)) throw error
    }
  }

  /** Passes the writes of `work` together with the cursor, if the lock is held and the cursor is unchanged. */
  async #commit(progress: Progress, work?: (tx: Tx) => Promise<void>): Promise<void> {
    const { name, topic } = this.#job
    const text = textOfProgress(progress)
    let working: Promise<void> | undefined
    const attempt = async (tx: Attempt) => {
      if ((await tx.get(name)).value !== this.#stored.text) throw movedError(name)
      tx.put(name, text)
      const own = tx.writes.get(name)
      working = work?.(tx)
      await working
      for (const [key, step] of tx.writes)
        if (key === name ? step !== own : isWithin(topic, key))
          throw badRequest(
            `The consumer ${quoted(name)} may not write ${quoted(key)}: keep its results apart from its cursor and from the keys that it consumes.`,
          )
    }
    try {
      await atomically(this.#parts, attempt, { ...this.#limits, lock: this.#lock })
    } catch (error) {
      await this.#outlast(working)
      throw error
    }
    this.#note(text, progress)
  }

  /** A deadline or a signal ends a transaction before its function, which must not run beside the next one. */
  async #outlast(working: Promise<void> | undefined): Promise<void> {
    const { clock, calls } = this.#parts
    const stopTimer = clock.after(calls.deadlineMs(this.#limits.deadlineMs), () => {
      const why = new ParliamentError(
        'LEASE_ENDED',
        `The consumer ${quoted(this.#job.name)} has given up its lock, since its function does not end.`,
      )
      report(this.#job, why)
      OwnLock.placeOf(this.#lock).lost(why)
      void this.#lock.release()
    })
    await working?.catch(() => {})
    stopTimer()
  }

  #note(text: string, { cursor }: Progress): void {
    this.#stored = { text, decree: placeOf(cursor)?.decree ?? 0, at: this.#parts.clock.now() }
    this.#ledgerBytes = null
  }

  /** Whether the cursor should move up to a decree although nothing has changed for this consumer. */
  async #isAgeing(seen: number): Promise<boolean> {
    const { clock, calls } = this.#parts
    const { decree, at } = this.#stored
    if (seen <= decree) return false
    if (seen - decree > QUIET.decrees) return true
    // One of these decrees has written the cursor.
    if (seen - decree > 1 && clock.now() - at >= QUIET.ms) return true
    const { ledgerBytes, snapshot } = await calls.status(this.#limits)
    this.#ledgerBytes ??= ledgerBytes
    // The history is only cut at a snapshot, so a cursor behind the last one is safe whatever its size.
    return (snapshot?.decree ?? 0) > decree || Math.abs(ledgerBytes - this.#ledgerBytes) >= QUIET.bytes
  }
}

const isWithin = (topic: Watched, key: string): boolean =>
  topic.key === undefined ? key.startsWith(topic.prefix) : key === topic.key

const movedError = (name: string): ParliamentError =>
  new ParliamentError('BEHIND', `The cursor ${quoted(name)} was written meanwhile, so the consumer goes on from there.`)

const gapError = (name: string): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `The history no longer has the changes after the cursor ${quoted(name)}. Give onGap to rebuild your results from the state, or delete that key to skip them.`,
  )
