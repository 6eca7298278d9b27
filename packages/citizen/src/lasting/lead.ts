import { warn } from '@paxon/messenger'
import { ParliamentError, quoted } from '@paxon/wire'
import { abortedError, lockedError, lockLostError } from '../errors.ts'
import { OwnLock } from '../locks/held-lock.ts'
import { wishFrom } from '../locks/lock-option-checks.ts'
import { endingOf, type LockParts, resultOf, type Work } from '../locks/work-under-locks.ts'
import { checkFunction } from '../options.ts'
import { whenAborted } from '../signals.ts'
import { checkLasting, type LastingOptions, type LoopParts, listenerOf, report, retrying } from './retry-loop.ts'

/** Options of `lead`. */
export interface LeadOptions extends LastingOptions {
  /** The value that `leaders` reports for this program, such as its address. Default: empty. */
  readonly value?: string | undefined
}

export async function lead<T>(
  parts: LockParts & LoopParts,
  name: string,
  work: Work<OwnLock, T>,
  options: LeadOptions = {},
  call: 'lead' | 'consume' = 'lead',
): Promise<T | undefined> {
  checkFunction('work', work)
  checkLasting(parts, 'lead', options, { value: true })
  const wish = wishFrom(parts.calls.times(), name, { ttlMs: options.ttlMs, value: options.value })
  const onError = listenerOf(parts, `The candidate for the lock ${quoted(name)}`, options)
  const onQueued = () => {
    const other = parts.leases.claimsTo(name).find((claim) => claim.call !== call)?.call
    if (other !== undefined) report({ onError }, ownLockError(call, other, name))
  }
  const last = await retrying(parts, { ...options, onError }, async (limits) => {
    const { signal } = limits
    const held = await parts.locks.take({ ...wish, limits, lasting: { call, onQueued } })
    if (held === null) throw lockedError(name, wish.waitMs)
    const place = OwnLock.placeOf(held)
    // If the caller aborts, abort the lock's signal but keep the lock. Its lease is renewed until the work has
    // returned, so that no other leader starts before then.
    const stopListening = whenAborted(signal, () => place.lost(abortedError(signal, 'none')))
    let loss: ParliamentError | undefined
    const stopReporting = whenAborted(held.signal, () => {
      if (held.signal.reason.code !== 'LEASE_ENDED') return
      loss = lockLostError(held)
      report({ onError }, loss)
    })
    const ending = held.signal.aborted ? { result: undefined } : await endingOf(work, held)
    stopListening()
    stopReporting()
    // Abort the lock's signal before releasing: anything the work left running, such as a timer, must stop before the
    // next leader begins.
    place.finish(new ParliamentError('ABORTED', `The work of ${quoted(name)} has ended, and so has its term.`, 'none'))
    if (await held.release()) return ending
    if ('error' in ending && !isOfLoss(ending.error)) {
      const message = `The work of ${quoted(name)} has thrown after its term had ended: ${String(ending.error)}`
      if (options.onError === undefined) warn('PAXON_LATE_ERROR', message)
      else
        report(
          options,
          new ParliamentError(signal.aborted ? 'ABORTED' : 'LEASE_ENDED', message, 'unknown', { cause: ending.error }),
        )
    }
    throw loss ?? lockLostError({ name, signal: place.lossSignal }, 'error' in ending ? ending.error : undefined)
  })
  await parts.locks.whenLeft(name, options.deadlineMs)
  return last && resultOf<T | undefined>(last)
}

const ownLockError = (call: string, other: string, name: string): ParliamentError =>
  new ParliamentError(
    'LOCKED',
    `${call} waits for the lock ${quoted(name)}, which ${other} of this same citizen uses too. If both should run at once, give them different names.`,
  )

/** Whether `error` is what work normally throws after its signal has aborted. */
const isOfLoss = (error: unknown): boolean =>
  error instanceof ParliamentError
    ? ['ABORTED', 'CLOSED', 'LEASE_ENDED'].includes(error.code)
    : Object(error).name === 'AbortError'
