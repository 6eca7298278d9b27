import { badRequest, nameValue, type OptionNames, ParliamentError, quoted } from '@paxon/wire'
import type { LawCalls } from '../calls/law-calls.js'
import { limitsIn } from '../deadline.js'
import { lockStatus } from '../locks/lock-status.js'
import { type CallOptions, OF_EVERY_CALL } from '../options.js'

/** Options of every call that writes keys. */
export interface WriteOptions extends CallOptions {
  /**
   * What `lock`, `acquire` or `lead` has given you. The write passes only while that is held, and otherwise rejects
   * with `LEASE_ENDED`. In a transaction, each lock counts as one condition.
   */
  readonly lock?:
    | { readonly name: string; readonly token: number }
    | { readonly tokens: Readonly<Record<string, number>> }
    | undefined
}

export const OF_WRITE: OptionNames<WriteOptions> = { ...OF_EVERY_CALL, lock: 'rare' }

/** The conditions that the option `lock` adds to a decree. */
export type Fence = readonly { readonly held: string; readonly token: number }[]

/** Whether a write must be a transaction, since only that can check a lock. */
export const isFenced = (options: WriteOptions | undefined): boolean =>
  options?.lock !== undefined || fenceIn(options).length > 0

/** @throws ParliamentError BAD_REQUEST, since an ignored lock would let a program write that has lost it */
export function fenceIn(options: (WriteOptions & { readonly locks?: unknown }) | undefined): Fence {
  if (options?.lock === undefined) {
    if (options?.locks === undefined || fenceOf(options.locks) === null) return []
    throw badRequest('A write has no option "locks": give them as { lock: locks }.')
  }
  const fence = fenceOf(options.lock)
  if (fence !== null) return fence
  throw badRequest(`lock is ${nameValue(options.lock)}: it must be a lock that is held, with its name and token.`)
}

function fenceOf(lock: unknown): Fence | null {
  const { name, token, tokens } = Object(lock)
  const pairs = tokens === undefined ? [[name, token]] : Object.entries(Object(tokens))
  const fence = pairs.map(([held, token]) => ({ held, token }))
  const isValid = fence.every(({ held, token }) => typeof held === 'string' && Number.isSafeInteger(token))
  return isValid && fence.length > 0 ? fence : null
}

/** For a part of a write that cannot check a lock. @throws ParliamentError BAD_REQUEST */
export function refuseFence(place: string, given: unknown, advice: string): void {
  const { lock } = Object(given)
  if (lock !== undefined && fenceOf(lock) !== null) throw badRequest(`${place} cannot check a lock: ${advice}.`)
}

/** Only what each decree of a write needs of its options. */
export const fencedLimitsIn = (options: WriteOptions | undefined): WriteOptions => ({
  ...limitsIn(options),
  ...(isFenced(options) && { lock: options?.lock }),
})

/**
 * A token is never granted again, so a lock that is held now was also held at an earlier decree.
 * @throws ParliamentError LEASE_ENDED
 */
export async function checkHeld(calls: LawCalls, fence: Fence, limits: CallOptions): Promise<void> {
  await Promise.all(
    fence.map(async (condition) => {
      const { holders } = await lockStatus(calls, condition.held, limits)
      if (!holders.some(({ token }) => token === condition.token)) throw notHeldError([condition])
    }),
  )
}

export const notHeldError = (fence: Fence): ParliamentError =>
  new ParliamentError(
    'LEASE_ENDED',
    `The lock ${fence.map(({ held }) => quoted(held)).join(' or ')} is not held any more, so this write was refused.`,
  )
