import { attachedBytes, type KeyChange, TRANSACTION_SIZE_MAX } from '@paxon/law'
import { warn } from '@paxon/messenger'
import {
  badRequest,
  cursorOf,
  mayHeal,
  nameValue,
  ParliamentError,
  placeOf,
  quoted,
  shellWord,
  showInvisible,
} from '@paxon/wire'
import { BODY_BYTES_MAX } from '../defaults-and-limits.js'
import { atomically } from '../keys/atomically.js'
import type { Attempt, Tx, TxCall } from '../keys/attempt.js'
import { get } from '../keys/get-and-delete.js'
import type { Entry } from '../keys/list.js'
import { type HeldLock, OwnLock } from '../locks/held-lock.js'
import { endingOf } from '../locks/work-under-locks.js'
import type { Parts } from '../parts.js'
import type { Watched } from '../watches/watch.js'
import type { WatchEvent } from '../watches/watch-event.js'
import { Backlog, type Batch, type Progress, progressIn, textOfProgress } from './backlog.js'
import type { BatchSize, Load } from './batch-size.js'
import { type AttemptLimits, type LastingOptions, report } from './retry-loop.js'

export type Handle = (changes: readonly KeyChange[], tx: Tx, lock: HeldLock) => unknown
export type OnGap = (state: { readonly decree: number; readonly entries: readonly Entry[] }, lock: HeldLock) => unknown

/** Each commit checks the lock, and reads and writes the cursor. */
const CONSUME: TxCall = { name: 'consume', ownSteps: 3, ifLate: 'give consume a longer deadlineMs' }
/** One change gets so many deadlines, since an outage may have used up most of one. */
const LATE_ATTEMPTS = 3
/**
 * A batch that `handle` has thrown at is repeated in so many pieces. Halves would take fewer decrees, but would repeat
 * the effects of a change again and again.
 */
const PIECES = 32
/** The cursor of a quiet prefix moves after so many decrees, bytes of the ledger or ms, to stay within the history. */
const QUIET = { decrees: 1_000, bytes: 1024 * 1024, ms: 3_600_000 }

/** One call of `consume`: what lasts from one attempt to the next, and from one term to the next. */
export interface Job {
  readonly name: string
  readonly topic: Watched
  readonly handle: Handle
  readonly onGap: OnGap | undefined
  readonly onError: LastingOptions['onError']
  /** That one, or else one that warns of retries. */
  readonly listener: (error: ParliamentError) => void
  readonly maxBatch: number
  /** How long a batch should take. */
  readonly batchMs: number
  readonly size: BatchSize
  /** How often the one change after this cursor has missed its deadline. */
  late: { readonly cursor: string | null; readonly attempts: number } | null
  /** Rejects the call with its reason. To throw does not do that once the term has ended. */
  readonly givenUp: AbortController
}

type Change = WatchEvent & { readonly kind: 'change' }

/** Consumes from the stored cursor on, until the lock is lost or something fails. */
export class Consumer {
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
  /** The search for the change that has caused an error: so many may still have it, and are taken in such pieces. */
  #suspects: { readonly error: unknown; readonly piece: number; left: number } | null = null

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

  /** Reads the cursor. If somebody has deleted it, the consumer goes on at the decree of that read. */
  async #begin(): Promise<Progress> {
    const { calls, search } = this.#parts
    const { name, listener } = this.#job
    const { value, decree } = await get(calls, name, this.#limits)
    const progress = progressOf(name, value ?? cursorOf(search.lastSeen.parliament, decree))
    if (value !== null) this.#note(value, progress)
    else {
      report({ onError: listener }, deletedError(name, decree))
      await this.#commit(progress)
    }
    return progress
  }

  /** Commits one batch, or makes the next one smaller. */
  async #handle(backlog: Backlog, first: Change): Promise<void> {
    const [job, { clock, calls, search }] = [this.#job, this.#parts]
    const most = Math.min(job.maxBatch, this.#suspects?.piece ?? job.maxBatch, this.#suspects?.left ?? job.maxBatch)
    const batch = backlog.batch(first, Math.min(most, job.size.limit), Math.min(most, job.size.wholeUpTo))
    const { changes, progress } = batch
    const deadlineAt = clock.now() + calls.deadlineMs(this.#limits.deadlineMs)
    let used = null as { readonly load: Load; readonly excess: unknown } | null
    const work = async (tx: Attempt) => {
      const begunAt = clock.now()
      const ending = await endingOf(() => job.handle([...changes], tx, this.#lock), null)
      used = { load: loadOf(tx, (clock.now() - begunAt) / job.batchMs), excess: tx.excess }
      // The handler may have caught or wrapped these. It may only pass over a value that one change makes too large.
      if (tx.failure !== null) throw tx.failure.error
      if (tx.excess !== null && (changes.length > 1 || tx.excess.code !== 'TOO_LARGE')) throw tx.excess
      if ('error' in ending) throw ending.error
    }
    try {
      await this.#commit(progress, work)
    } catch (error) {
      if (used === null) throw error
      const code = error instanceof ParliamentError ? error.code : null
      const isLate = code === 'BAD_REQUEST' && clock.now() >= deadlineAt
      const isTooMuch = isLate || code === 'TOO_LARGE' || error === used.excess
      const isRetried = error instanceof ParliamentError && mayHeal(error, search.followRestore)
      if (isRetried || isTooMuch) job.size.failed(changes.length, used.load)
      // The end of the term is not the fault of a change, unless that has taken too long.
      if (this.#limits.signal.aborted && !isLate) throw error
      if (isRetried) throw changes.length === 1 ? failedAt(first, batch, error) : error
      if (changes.length === 1 && (!isLate || this.#countLate() >= LATE_ATTEMPTS)) this.#giveUp(first, batch, error)
      if (!isTooMuch) this.#suspects = { error, piece: Math.ceil(changes.length / PIECES), left: changes.length }
      else if (changes.length > 1) report({ onError: job.listener }, tooMuchError(changes.length, isLate, error))
      else if (error instanceof ParliamentError) report({ onError: job.listener }, failedAt(first, batch, error))
      return
    }
    backlog.drop(batch.events, progress.count)
    if (used !== null) job.size.passed(changes.length, used.load)
    if (used?.excess)
      this.#tell(
        `The consumer ${quoted(job.name)} has committed ${nameOf(first, batch)} without a write whose error its function has caught: ${textOf(used.excess)}`,
        used.excess,
      )
    this.#clear(changes.length)
  }

  #countLate(): number {
    const [job, cursor] = [this.#job, this.#stored.text]
    job.late = { cursor, attempts: job.late?.cursor === cursor ? job.late.attempts + 1 : 1 }
    return job.late.attempts
  }

  /** So many changes have passed, so they were not the cause of an error. */
  #clear(changes: number): void {
    const suspects = this.#suspects
    if (suspects === null) return
    suspects.left -= changes
    if (suspects.left > 0) return
    this.#suspects = null
    const message = `The consumer ${quoted(this.#job.name)} has failed at a batch, and has then handled its changes in smaller ones: ${textOf(suspects.error)}`
    this.#tell(message, suspects.error)
  }

  /** Names the one change of a batch, and ends the call with its error. */
  #giveUp(first: Change, batch: Batch, error: unknown): never {
    const { name, givenUp } = this.#job
    // A flag that the user appends would not count after `--`.
    const key = name.startsWith('-') ? ['--', name] : [name]
    const words = ['--if', this.#stored.text ?? '', ...key, textOfProgress(batch.progress)]
    this.#tell(
      `The consumer ${quoted(name)} stops at ${nameOf(first, batch)}: ${textOf(error)}\nIf that trouble passes, start the consumer again. If the change itself is bad, every instance stops there until you mend the program or skip it. This line skips it alone, with your URL or charter: parliament decree cas ${words.map(shellWord).join(' ')}`,
      error,
    )
    if (this.#limits.signal.aborted) givenUp.abort(error)
    throw error
  }

  #tell(message: string, cause: unknown): void {
    if (this.#job.onError === undefined) warn('PAXON_BAD_CHANGE', message)
    else report(this.#job, new ParliamentError('BAD_REQUEST', message, 'none', { cause }))
  }

  /** Passes the writes of `work` together with the cursor, if the lock is held and the cursor is unchanged. */
  async #commit(progress: Progress, work?: (tx: Attempt) => Promise<void>): Promise<void> {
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
            `The consumer ${quoted(name)} may not write ${quoted(key)}: keep its results apart from its cursor and from the keys that it consumes, and give those a ttlMs if they should go.`,
          )
    }
    try {
      await atomically(this.#parts, attempt, { ...this.#limits, lock: this.#lock }, CONSUME)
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

/** @throws ParliamentError BAD_REQUEST */
export function progressOf(name: string, stored: string): Progress {
  const progress = progressIn(stored)
  if (progress !== null) return progress
  throw badRequest(`The key ${quoted(name)} has a value that is not a cursor: give the consumer another name.`)
}

function loadOf({ size, reads, writes }: Attempt, time: number): Load {
  let bytes = 0
  for (const key of reads.keys()) bytes += attachedBytes(key)
  for (const [key, put] of writes) bytes += attachedBytes(key) + attachedBytes(put?.value ?? null)
  return { steps: size / TRANSACTION_SIZE_MAX, bytes: bytes / BODY_BYTES_MAX, time }
}

const textOf = (error: unknown): string => (typeof error === 'object' && Object(error).message) || nameValue(error)

export const isWithin = (topic: Watched, key: string): boolean =>
  topic.key === undefined ? key.startsWith(topic.prefix) : key === topic.key

const movedError = (name: string): ParliamentError =>
  new ParliamentError('BEHIND', `The cursor ${quoted(name)} was changed meanwhile, so the consumer reads it again.`)

const deletedError = (name: string, decree: number): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `The cursor ${quoted(name)} was deleted, so the consumer skips all changes up to decree ${decree} that it has not handled.`,
  )

const nameOf = ({ decree }: Change, { changes }: Batch): string =>
  `the change of "${showInvisible(changes[0]?.key ?? '')}" in decree ${decree}`

const failedAt = (first: Change, batch: Batch, cause: ParliamentError): ParliamentError =>
  new ParliamentError(cause.code, `It has failed at ${nameOf(first, batch)}: ${cause.message}`, cause.outcome, {
    cause,
  })

const tooMuchError = (changes: number, isLate: boolean, cause: unknown): ParliamentError =>
  new ParliamentError(
    'TOO_LARGE',
    `A batch of ${changes} changes was too ${isLate ? 'slow for its deadline' : 'large for a transaction'}, so they are handled again in smaller ones. A lower maxBatch avoids that, unless one change alone is the cause.`,
    'none',
    { cause },
  )

const gapError = (name: string): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `The history no longer has the changes after the cursor ${quoted(name)}. Give onGap to rebuild your results from the state, or delete that key to skip them.`,
  )
