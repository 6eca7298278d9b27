import { badRequest, cursorOf, nameValue, quoted } from '@paxon/wire'
import { abortedError, closedError } from '../errors.js'
import { get } from '../keys/get-and-delete.js'
import { cas } from '../keys/put-cas-increment.js'
import type { Got } from '../keys/results.js'
import type { OwnLock } from '../locks/held-lock.js'
import { wishFrom } from '../locks/lock-option-checks.js'
import { checkFunction } from '../options.js'
import type { Parts } from '../parts.js'
import { anyOf, settleable } from '../signals.js'
import { topicFrom, type Watched } from '../watches/watch.js'
import { yielding } from '../yielding.js'
import { BatchSize } from './batch-size.js'
import { Consumer, type Handle, isWithin, type Job, type OnGap, progressOf } from './consumer.js'
import { type LeadOptions, lead } from './lead.js'
import { type AttemptLimits, checkLasting, listenerOf, retrying } from './retry-loop.js'

/** Options of `consume`. */
export interface ConsumeOptions extends LeadOptions {
  /**
   * Gets all keys as of one decree if changes are lost, as after a restore or a long absence. Rebuild your results from
   * them, and give `lock` to those writes. The cursor moves only after it has resolved, so it may run again. Without
   * it, a gap rejects the call with `STATE_GONE`.
   */
  readonly onGap?: OnGap | undefined
  /**
   * The most changes that `handle` gets at once. It also splits a decree that has more, so give it if `handle` is
   * slow. Default 4,096.
   */
  readonly maxBatch?: number | undefined
}

/** What `consume` returns. It settles when the call ends. */
export interface Consuming extends Promise<void> {
  /**
   * Resolves once the cursor is stored, also in an instance that waits for the lock. Every write that begins afterwards
   * is handled by some instance. It rejects if the call ends first, which you may ignore. It is always there, and is
   * optional only so that a subclass can return a plain promise.
   */
  readonly ready?: Promise<void>
}

/** A batch aims at this time, ms, and at this part of its deadline and of the lock's TTL, since `handle` may block. */
const BATCH_TIME = { ms: 1_000, part: 1 / 8 }

/** The calls of each citizen, with the signals that end them. */
const running = new WeakMap<Parts, Map<Job, AbortSignal>>()

export function consume(
  parts: Parts,
  name: string,
  what: Watched,
  handle: Handle,
  options: ConsumeOptions = {},
): Consuming {
  const ready = settleable()
  ready.promise.catch(() => {})
  const checkAndRun = async () => await run(parts, jobFrom(parts, name, what, handle, options), options, ready.resolve)
  const ended = yielding(parts.clock, checkAndRun()).then(
    () => ready.reject(options.signal?.aborted ? abortedError(options.signal, 'none') : closedError('none')),
    (error) => {
      ready.reject(error)
      throw error
    },
  )
  return Object.assign(ended, { ready: ready.promise })
}

/** @throws ParliamentError BAD_REQUEST, TOO_LARGE, CLOSED */
function jobFrom(parts: Parts, name: string, what: Watched, handle: Handle, options: ConsumeOptions): Job {
  checkLasting(parts, 'consume', options, { onGap: true, value: true, maxBatch: 'rare' })
  const { onGap, onError, value, maxBatch = Number.POSITIVE_INFINITY } = options
  const { ttlMs } = wishFrom(parts.calls.times(), name, { ttlMs: options.ttlMs, value })
  const topic = topicFrom(what)
  checkFunction('handle', handle)
  if (onGap !== undefined) checkFunction('onGap', onGap)
  if (!(typeof maxBatch === 'number' && maxBatch >= 1 && maxBatch === Math.floor(maxBatch)))
    throw badRequest(`maxBatch is ${nameValue(maxBatch)}, and must be a whole number from 1 on.`)
  if (isWithin(topic, name))
    throw badRequest(`The consumer ${quoted(name)} would consume its own cursor: give it a name outside of those keys.`)
  const mostMs = Math.min(ttlMs, parts.calls.deadlineMs(options.deadlineMs))
  const batchMs = Math.min(BATCH_TIME.ms, BATCH_TIME.part * mostMs)
  const givenUp = new AbortController()
  const listener = listenerOf(parts, `The consumer ${quoted(name)}`, options)
  return {
    name,
    topic,
    handle,
    onGap,
    onError,
    listener,
    maxBatch,
    batchMs,
    size: new BatchSize(),
    late: null,
    givenUp,
  }
}

async function run(parts: Parts, job: Job, options: ConsumeOptions, onReady: () => void): Promise<void> {
  const { ttlMs, value, deadlineMs } = options
  const others = running.get(parts) ?? new Map<Job, AbortSignal>()
  for (const [other, { aborted }] of others) if (!aborted) refuseSharedCursor(job, other)
  const { signal, detach } = anyOf([options.signal, parts.end.signal, job.givenUp.signal])
  running.set(parts, others.set(job, signal))
  const ofLead = { onError: job.listener, signal, ttlMs, value, deadlineMs }
  try {
    // The loop of retries begins a moment later, which would be after the program's next write.
    const reads = [get(parts.calls, job.name, { signal, deadlineMs, failFast: false })]
    reads[0]?.catch(() => {})
    await retrying(parts, ofLead, async (limits) => {
      await storeStart(parts, job.name, await (reads.pop() ?? get(parts.calls, job.name, limits)), limits)
      onReady()
    })
    const term = (lock: OwnLock) =>
      retrying(parts, { ...ofLead, signal: lock.signal }, (limits) => new Consumer(parts, job, lock, limits).run())
    if (!signal.aborted) await lead(parts, job.name, term, ofLead)
    job.givenUp.signal.throwIfAborted()
  } finally {
    others.delete(job)
    detach()
  }
}

/** A cursor does not name its keys, so only the calls of one citizen can be compared. */
function refuseSharedCursor({ name, topic }: Job, other: Job): void {
  if (name === other.name && (topic.key !== other.topic.key || topic.prefix !== other.topic.prefix))
    throw badRequest(
      `The consumer ${quoted(name)} already runs for other keys, and each would skip the changes of the other: give this one another name.`,
    )
}

/** A majority has confirmed the read, so a consumer without a cursor can begin at its decree. */
async function storeStart({ calls, search }: Parts, name: string, read: Got, limits: AttemptLimits): Promise<void> {
  const start = { ifAbsent: true, to: cursorOf(search.lastSeen.parliament, read.decree) } as const
  progressOf(name, read.value ?? (await cas(calls, name, start, limits)).value ?? '')
}
