import { badRequest, nameValue } from '@paxon/wire'
import type { CallOptions } from '../options.ts'

// A lease as programs see it, and as writes take it. locks/lease-renewer.ts keeps leases alive.

/** A lease created by `Citizen.lease`. The library renews it until it is ended or lost. */
export interface Lease {
  /** The number of the decree that created the lease. */
  readonly id: number
  /** The lease expires after this many ms without a renewal. Each new president restarts the countdown. */
  readonly ttlMs: number
  /**
   * Aborts when the lease is lost, or has gone unrenewed for four fifths of `ttlMs`. The last fifth gives the program
   * time to react. Treat the lease as lost from then on, even if a late renewal succeeds. `signal.reason` is a
   * `ParliamentError` with the cause.
   */
  readonly signal: AbortSignal
  /**
   * Ends the lease and deletes its keys. If no majority can be reached, they are deleted after `ttlMs`.
   * @returns whether the lease was still alive
   * @throws ParliamentError as `put`
   */
  end(options?: CallOptions): Promise<boolean>
  /** Ends the lease at the end of an `await using` block. Never rejects, and keeps retrying through an outage. */
  [Symbol.asyncDispose](): Promise<void>
}

/** The key under which a lease refers to itself. Unlike `instanceof`, that survives a copy such as `{ ...lease }`. */
export const IS_LEASE = Symbol.for('paxon.lease')

export const isLease = (given: unknown): given is Lease => Object(given)[IS_LEASE] !== undefined

/** Returns the options that a program has added to a copy of a lease, as in `{ ...lease, deadlineMs }`. */
export function optionsBeside(lease: Lease): object {
  const original: Lease = Reflect.get(lease, IS_LEASE)
  const isAdded = ([name, value]: [string, unknown]) =>
    name === 'ttlMs' ? value !== original.ttlMs : !Object.hasOwn(original, name)
  return Object.fromEntries(Object.entries(lease).filter(isAdded))
}

/**
 * Returns the id from a lease or a lease id. `name` is the argument's name in errors. @throws ParliamentError
 * BAD_REQUEST
 */
export function leaseId(name: string, given: unknown): number {
  const id: unknown = typeof given === 'object' && given !== null && 'id' in given ? given.id : given
  if (Number.isSafeInteger(id) && Number(id) >= 1) return Number(id)
  throw badRequest(`${name} is ${nameValue(given)}: give what citizen.lease() resolves with, or its id.`)
}
