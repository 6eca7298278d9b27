import type { Clock } from '@paxon/messenger'
import { badRequest, type ParliamentError } from '@paxon/wire'
import type { LawCalls } from '../calls/law-calls.ts'
import { LOCKS_AT_ONCE_MAX } from '../defaults-and-limits.ts'
import { abortedError, lockedError, lockLostError } from '../errors.ts'
import type { Ending } from '../keys/attempt.ts'
import { checkFunction } from '../options.ts'
import { PREMISES } from '../premises.ts'
import { anyOf } from '../signals.ts'
import { type HeldLock, OwnLock } from './held-lock.ts'
import type { LeaseRenewer } from './lease-renewer.ts'
import { type LockOptions, type Wish, wishFrom } from './lock-option-checks.ts'
import { lockStatus } from './lock-status.ts'
import type { LockTaker } from './locks.ts'

/** Several locks that this program holds together. Give it to a write as `{ lock }`. */
export interface HeldLocks {
  /** The fencing token of each lock, by its name. */
  readonly tokens: Readonly<Record<string, number>>
  /** Aborts as soon as any of the locks is lost. */
  readonly signal: AbortSignal
}

export interface LockParts {
  readonly calls: LawCalls
  readonly clock: Clock
  readonly leases: LeaseRenewer
  readonly locks: LockTaker
}

export type Work<Held, T> = (held: Held) => T | Promise<T>

/**
 * Selects the overload of `lock` for a name of type `any`: no other type is both a string and an array. Such a name
 * could be one lock or several, so the work's argument is typed as both `HeldLock` and `HeldLocks`.
 */
export type UntypedName = string & readonly string[]

/**
 * The work function for a lock name of type `any`. `& object` lets a subclass override `lock` without repeating this
 * overload.
 */
export type UntypedWork<T> = ((held: HeldLock & HeldLocks) => T | Promise<T>) & object

export async function underLock<T>(
  { calls, locks }: LockParts,
  name: string,
  work: Work<HeldLock, T>,
  options?: LockOptions,
): Promise<T> {
  checkFunction('work', work)
  const held = await locks.take(wishFrom(calls.times(), name, options))
  if (held === null) throw lockedError(name, options?.waitMs ?? 0)
  const ending = await endingOf(work, held)
  return resultOf(ending, (await held.release()) ? undefined : held)
}

export async function underLocks<T>(
  parts: LockParts,
  names: readonly string[],
  work: Work<HeldLocks, T>,
  options?: LockOptions,
): Promise<T> {
  checkFunction('work', work)
  const distinct = new Set(names)
  if (distinct.size === 0 || distinct.size > LOCKS_AT_ONCE_MAX)
    throw badRequest(`The list has ${distinct.size} locks, and must have 1 to ${LOCKS_AT_ONCE_MAX}.`)
  // All programs acquire locks in sorted order, which prevents deadlock.
  const wishes = [...distinct]
    .map((name) => wishFrom(parts.calls.times(), name, options))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  const begunAt = parts.clock.now()
  let all: OwnLock[] | null = null
  while (all === null) all = await takeAll(parts, wishes, begunAt)
  for (const held of all) OwnLock.limit(held, parts.clock, options?.holdMs)
  const tokens = Object.fromEntries(all.map(({ name, token }) => [name, token]))
  const together = { tokens, signal: anyOf(all.map(({ signal }) => signal)).signal }
  Object.defineProperty(together, PREMISES, { value: all.flatMap((held) => held[PREMISES] ?? []) })
  const ending = await endingOf(work, together)
  const wereHeld = await releaseAll(all)
  return resultOf(ending, all[wereHeld.indexOf(false)])
}

/**
 * With a `waitMs` of at least this, a list of locks is requested concurrently; otherwise one by one. With concurrent
 * requests, two callers may each get half of the locks. One must then wait for the other, which a short `waitMs` would
 * not allow.
 */
const AT_ONCE_MS = 1_000

/**
 * Acquires all locks in order. Returns null if an earlier lock was lost while waiting for a later one. The caller must
 * then start over, since retaking the earlier lock out of order could deadlock.
 */
async function takeAll(
  { calls, locks, leases, clock }: LockParts,
  wishes: readonly Wish[],
  begunAt: number,
): Promise<OwnLock[] | null> {
  const all: OwnLock[] = []
  const lost = () => all.find(({ signal }) => signal.aborted)
  const { waitMs = 0, limits } = wishes[0] ?? {}
  const askedAt = clock.now()
  const leftMs = () => Math.max(0, begunAt + waitMs - clock.now())
  try {
    if (wishes.length > 1 && waitMs >= AT_ONCE_MS && leftMs() > AT_ONCE_MS / 2)
      all.push(...(await takeFree(locks, wishes)))
    const rest = wishes.slice(all.length)
    for (const wish of rest) {
      const { signal, detach } = anyOf([limits?.signal, ...all.map((held) => held.signal)])
      const held = await locks
        .take({ ...wish, waitMs: leftMs(), holdMs: undefined, limits: { ...limits, signal } })
        .finally(detach)
      if (held === null) throw lockedError(wish.name, waitMs)
      all.push(held)
    }
    // Check that we still hold the earlier locks: somebody may have freed one while we waited. The next renewal would
    // reveal that too late, after the work has begun.
    const earlier = rest.length > 0 ? all.slice(0, -1) : clock.now() - askedAt < AT_ONCE_MS ? [] : all
    await Promise.all(
      earlier.map(async (held) => {
        const { decree, holders } = await lockStatus(calls, held.name, limits)
        if (!holders.some(({ token }) => token === held.token)) OwnLock.placeOf(held).notHeld(decree, false)
      }),
    )
    for (const held of all) leases.check(OwnLock.placeOf(held).lease)
    if (limits?.signal?.aborted) throw abortedError(limits.signal, 'none')
    lost()?.signal.throwIfAborted()
    return all
  } catch (error) {
    const loss = lost()
    await releaseAll(all)
    if (loss === undefined || limits?.signal?.aborted) throw error
    if (leftMs() === 0) throw loss.signal.reason
    return null
  }
}

/**
 * Tries all locks concurrently, without waiting, and keeps those before the first unavailable one. For example, if it
 * gets a and c but not b, it releases c. Holding c while waiting for b could deadlock.
 * @returns the locks that it keeps
 */
async function takeFree(locks: LockTaker, wishes: readonly Wish[]): Promise<OwnLock[]> {
  const errors: unknown[] = []
  const failed = (error: unknown) => {
    // Ignore a lost lease: there is still time to wait for this lock in the ordinary way.
    if ((error as Partial<ParliamentError>).code !== 'LEASE_ENDED') errors.push(error)
    return null
  }
  const all = await Promise.all(
    wishes.map((wish) => locks.take({ ...wish, waitMs: 0, holdMs: undefined }).catch(failed)),
  )
  const granted = all.filter((held) => held !== null)
  const kept = errors.length > 0 ? 0 : all.includes(null) ? all.indexOf(null) : all.length
  await releaseAll(granted.slice(kept))
  if (errors.length > 0) throw errors[0]
  return granted.slice(0, kept)
}

const releaseAll = (all: readonly HeldLock[]): Promise<boolean[]> => Promise.all(all.map((held) => held.release()))

export async function endingOf<Held, T>(work: Work<Held, T>, held: Held): Promise<Ending<T>> {
  try {
    return { result: await work(held) }
  } catch (error) {
    return { error }
  }
}

/**
 * Returns the work's result or rethrows its error.
 * @param lost a lock that was lost during the work. If given, a lost-lock error is thrown instead.
 */
export function resultOf<T>(ending: Ending<T>, lost?: HeldLock): T {
  if (lost !== undefined) throw lockLostError(lost, 'error' in ending ? ending.error : undefined)
  if ('error' in ending) throw ending.error
  return ending.result
}
