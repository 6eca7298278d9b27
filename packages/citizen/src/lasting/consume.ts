/// <reference lib="esnext.disposable" preserve="true" />
import { badRequest, checkOptionsOf, cursorOf, nameValue, ParliamentError, quoted } from '@paxon/wire'
import { abortedError, closedError } from '../errors.ts'
import { get } from '../keys/get-and-delete.ts'
import { outsideRuns } from '../keys/plain-reads.ts'
import type { Got } from '../keys/results.ts'
import { transact } from '../keys/transactions.ts'
import type { OwnLock } from '../locks/held-lock.ts'
import { wishFrom } from '../locks/lock-option-checks.ts'
import type { Watched } from '../options.ts'
import { checkFunction } from '../options.ts'
import type { Parts } from '../parts.ts'
import { anyOf, atMost, whenAborted } from '../signals.ts'
import { topicFrom } from '../watches/watch.ts'
import { yielding } from '../yielding.ts'
import { Consumer, progressOf } from './consumer.ts'
import { checkRecord, claimInCitizen, claimInParliament, recordOf } from './consumer-name.ts'
import { hearCorrections, storeDuty, untilNoGap } from './gap.ts'
import { type Handle, isWithin, Job, type OnGap, type Order } from './job.ts'
import { type LeadOptions, lead } from './lead.ts'
import { type AttemptLimits, checkLasting, listenerOf, retrying } from './retry-loop.ts'

/** Options of `consume`. */
export interface ConsumeOptions extends LeadOptions {
  /**
   * Called with all keys as of one decree if changes were lost or may have been wrong, as after a restore or a long
   * absence. Replace your results by those of this state, and pass `lock` to those writes. Once it has begun, no
   * instance handles a change until a run of it has finished, even if it throws. Without `onGap`, a gap rejects the
   * call with `STATE_GONE`.
   */
  readonly onGap?: OnGap | undefined
  /**
   * The maximum changes per call of `handle`. A decree with more is split, so set this if `handle` is slow. Default
   * 4,096.
   */
  readonly maxBatch?: number | undefined
  /**
   * If `handle` throws on a single change, that change is retried for this many ms before the call rejects. The pauses
   * grow to 3 s. The lock is kept, and `onError` gets each failure. `Infinity` is allowed, but the priests keep a
   * limited history: later changes are lost if they drop out of it during the retries. Default 0.
   */
  readonly retryMs?: number | undefined
}

/** What `consume` returns. It settles when the call ends. */
export interface Consuming extends Promise<void> {
  /**
   * Resolves once the consumer's starting point is stored, even in an instance that is waiting for the lock. From then
   * on no write is missed: some instance gets it through `handle` or `onGap`.
   *
   * It stays pending while changes are lost and there is no `onGap`. It rejects if the call ends first; you need not
   * handle that.
   *
   * Like `end`, it is always present. It is optional only so that a subclass can omit it.
   */
  readonly ready?: Promise<void>
  /**
   * Finishes and commits the current batch, then releases the lock, so that no change is handled twice.
   * @param options after `deadlineMs` the batch is aborted, as by `signal`. Default: the deadline of `consume`.
   * @throws ParliamentError `ABORTED` if the batch was not committed, or the error that `consume` rejects with
   */
  readonly end?: (options?: { readonly deadlineMs?: number | undefined }) => Promise<void>
  /** Calls `end` at the end of an `await using` block, unless the call has already rejected. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * A batch should take at most `ms`, and at most the fraction `part` of both the deadline and the lock's TTL. The TTL
 * matters because the lock cannot be renewed while `handle` blocks the event loop.
 */
const BATCH_TIME = { ms: 1_000, part: 1 / 8 }

export function consume(
  parts: Parts,
  name: string,
  what: Watched,
  handle: Handle,
  options: ConsumeOptions = {},
): Consuming {
  const [job, ready] = [new Job(), Promise.withResolvers<void>()]
  ready.promise.catch(() => {})
  const checkAndRun = async () =>
    await run(parts, job, orderFrom(parts, name, what, handle, options), options, ready.resolve)
  let hasFailed = false
  const ended = yielding(parts.clock, outsideRuns(checkAndRun)).then(
    () => {
      const signal = [options.signal, job.signal].find((each) => each?.aborted)
      ready.reject(signal === undefined ? closedError('none') : abortedError(signal, 'none'))
    },
    (error) => {
      hasFailed = true
      ready.reject(error)
      throw error
    },
  )
  const end = async (given?: unknown) => {
    // In `process.on('SIGTERM', end)`, the argument is the signal's name.
    const own = typeof given === 'object' && given !== null ? given : {}
    checkOptionsOf('the end of a consumer', own, { deadlineMs: true })
    await finish(parts, job, name, ended, parts.calls.deadlineMs(Object(own).deadlineMs ?? options.deadlineMs))
  }
  // A block that has awaited the failure would otherwise throw it twice, wrapped in a `SuppressedError`.
  const dispose = async () => (hasFailed ? undefined : await end())
  return Object.assign(ended, { ready: ready.promise, end, [Symbol.asyncDispose]: dispose })
}

async function finish({ clock }: Parts, job: Job, name: string, ended: Promise<void>, deadlineMs: number) {
  let isCommitted = null as boolean | null
  let failure = null as { readonly error: unknown } | null
  job.finish((hasPassed) => {
    isCommitted = hasPassed
  })
  // If releasing the lock takes longer than this, it continues in the background.
  await atMost(
    clock,
    deadlineMs,
    ended.catch((error) => {
      failure = { error }
    }),
  )
  job.stop()
  if (failure !== null) throw failure.error
  if (isCommitted) return
  const why = isCommitted === null ? `was not committed within ${deadlineMs} ms` : 'has failed'
  const message = `The last batch of the consumer ${quoted(name)} ${why}, so its changes may be handled again.`
  throw new ParliamentError('ABORTED', message)
}

/** @throws ParliamentError BAD_REQUEST, TOO_LARGE, CLOSED */
function orderFrom(parts: Parts, name: string, what: Watched, handle: Handle, options: ConsumeOptions): Order {
  checkLasting(parts, 'consume', options, { onGap: true, value: true, maxBatch: true, retryMs: true })
  const { onGap, onError, value, deadlineMs, maxBatch = Number.POSITIVE_INFINITY, retryMs = 0 } = options
  const { ttlMs } = wishFrom(parts.calls.times(), name, { ttlMs: options.ttlMs, value })
  const topic = topicFrom(what)
  checkFunction('handle', handle)
  if (onGap !== undefined) checkFunction('onGap', onGap)
  if (!(typeof maxBatch === 'number' && maxBatch >= 1 && maxBatch === Math.floor(maxBatch)))
    throw badRequest(`maxBatch is ${nameValue(maxBatch)}, and must be a whole number from 1 on.`)
  if (!(typeof retryMs === 'number' && retryMs >= 0))
    throw badRequest(`retryMs is ${nameValue(retryMs)}, and must be a number of ms from 0 on, or Infinity.`)
  if (isWithin(topic, name) || isWithin(topic, recordOf(name) ?? name))
    throw badRequest(`The consumer ${quoted(name)} would consume its own cursor: give it a name outside of those keys.`)
  const mostMs = Math.min(ttlMs, parts.calls.deadlineMs(deadlineMs))
  const batchMs = Math.min(BATCH_TIME.ms, BATCH_TIME.part * mostMs)
  const listener = listenerOf(parts, `The consumer ${quoted(name)}`, options)
  return { name, topic, handle, onGap, onError, listener, maxBatch, retryMs, deadlineMs, batchMs }
}

async function run(parts: Parts, job: Job, order: Order, options: ConsumeOptions, onReady: () => void): Promise<void> {
  const [{ name }, { ttlMs, value, deadlineMs }] = [order, options]
  const { signal, detach } = anyOf([options.signal, parts.end.signal, job.signal])
  const lasting = { onError: order.listener, signal, ttlMs, deadlineMs }
  const checked = Promise.withResolvers<void>()
  let [forget, claim] = [() => {}, Promise.resolve()]
  parts.end.consumers.add(job)
  whenAborted(signal, () => parts.end.consumers.delete(job))
  try {
    forget = claimInCitizen(parts, order, signal)
    // Send the first read synchronously, since a new consumer starts at that read's decree. If it were left to
    // `retrying`, the program's next write could overtake it, and the consumer would miss that write.
    const reads = [get(parts.calls, name, { signal, deadlineMs, failFast: false })]
    reads[0]?.catch(() => {})
    claim = claimInParliament(parts, order, lasting, checked.resolve).catch((error) => job.giveUp(error))
    const stored = await retrying(parts, lasting, async (limits) => {
      const read = await (reads.pop() ?? get(parts.calls, name, limits))
      await storeStart(parts, name, read, limits)
      return read.value
    })
    const stopListening = parts.search.lastSeen.onForgotten(() => storeDuty(parts, job, order, 'switch'))
    whenAborted(signal, stopListening)
    await Promise.race([checked.promise, claim])
    await retrying(parts, lasting, (limits) => checkRecord(parts, order, limits))
    const term = (lock: OwnLock) => {
      if (job.lock === null) hearCorrections(parts, job, order, signal).catch(() => {})
      job.lock = lock
      return retrying(parts, { ...lasting, signal: lock.signal }, async (limits) => {
        // The keys may have been changed while this instance was cut off.
        await checkRecord(parts, order, limits)
        await new Consumer(job, { parts, order, lock, limits, failures: 0 }).run()
      })
    }
    const tell = () => signal.aborted || onReady()
    // Become ready even if the gap check fails for good; the consumer reports its own errors.
    if (stored && order.onGap === undefined) void untilNoGap(parts, order, { signal, deadlineMs }).then(tell, tell)
    else tell()
    if (!signal.aborted) await lead(parts, name, term, { ...lasting, value }, 'consume')
  } catch (error) {
    job.giveUp(error)
  }
  job.stop()
  await Promise.all([claim, atMost(parts.clock, parts.calls.deadlineMs(deadlineMs), job.storing)])
  forget()
  detach()
  if (job.failure !== null) throw job.failure.error
}

/**
 * Stores an initial cursor at the decree of `read`, unless a cursor exists. `read` was linearizable, so the consumer
 * misses no write that began after it. The record of an earlier cursor's keys goes in the same decree.
 */
async function storeStart({ calls, search }: Parts, name: string, read: Got, limits: AttemptLimits): Promise<void> {
  if (read.value !== null) return void progressOf(name, read.value)
  const record = recordOf(name)
  const start = { put: name, value: cursorOf(search.lastSeen.parliament, read.decree) }
  const then = record === null ? [start] : [start, { delete: record }]
  const stored = await transact(calls, { if: [{ key: name, is: null }], then, else: [{ get: name }] }, limits)
  if (!stored.ok) progressOf(name, stored.results[0].value ?? '')
}
