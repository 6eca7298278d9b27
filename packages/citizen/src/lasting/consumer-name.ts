import { KEY_BYTES_MAX } from '@paxon/law'
import { badRequest, commandLine, cursorOf, ParliamentError, quoted, utf8 } from '@paxon/wire'
import { lockLostError } from '../errors.ts'
import { get } from '../keys/get-and-delete.ts'
import { cas } from '../keys/put-cas-increment.ts'
import { wishFrom } from '../locks/lock-option-checks.ts'
import { lockStatus } from '../locks/lock-status.ts'
import type { Watched } from '../options.ts'
import type { Parts } from '../parts.ts'
import { anyOf, whenAborted } from '../signals.ts'
import type { Order } from './job.ts'
import { type AttemptLimits, type LastingOptions, retrying } from './retry-loop.ts'

// Keeps two consumers of different keys from using one name. They would share one cursor, and skip each other's changes.
// A record beside the cursor says which keys it belongs to. A shared lock says which keys the running instances consume,
// so that the record cannot be replaced under them.

/** The cursor cannot hold the keys itself, since released clients refuse any other text there. */
const RECORD_SUFFIX = '#consumed-keys'
/** Each running consumer holds the shared lock `NAME#consumers`. The lock's value says which keys it consumes. */
const SUFFIX = '#consumers'
/** This many characters of a prefix always fit in a lock's value. */
const SHOWN_MAX = 150

/** Each citizen's running `consume` calls, with their signals. */
const running = new WeakMap<Parts, Map<Order, AbortSignal>>()

/** Whether `key` records which keys a consumer consumes. */
export const isKeysRecord = (key: string): boolean => key.endsWith(RECORD_SUFFIX)

/** Returns the key of a consumer's record, or null if the name leaves no room for one. */
export const recordOf = (name: string): string | null =>
  utf8(name + RECORD_SUFFIX).length > KEY_BYTES_MAX ? null : name + RECORD_SUFFIX

/**
 * Checks that the consumer's cursor belongs to its keys, and writes the record if there is none.
 * @throws ParliamentError BAD_REQUEST
 */
export async function checkRecord(
  { calls, search }: Parts,
  { name, topic }: Order,
  limits: AttemptLimits,
): Promise<void> {
  const [record, own] = [recordOf(name), textOf(topic)]
  if (record === null) return
  // A full store must not stop a consumer, which may be what empties it. Its next term writes the record.
  const write = () =>
    cas(calls, record, { ifAbsent: true, to: own }, limits).catch((error: ParliamentError) =>
      error.code === 'REFUSED_BY_LAW' ? { value: own } : Promise.reject(error),
    )
  const recorded = (await get(calls, record, limits)).value ?? (await write()).value
  if (recorded === own) return
  const [forget, rebuild] = [
    commandLine('delete', [record]),
    commandLine('put', [name, cursorOf(search.lastSeen.parliament, null)]),
  ]
  throw badRequest(
    `The cursor ${quoted(name)} belongs to other keys (${quoted(recorded ?? '')}), whose changes this consumer would skip: give it another name. To change the keys of a consumer, stop all its instances, and run this with your URL or charter: ${forget}\nThe new keys are then handled from its cursor on. To have onGap rebuild the results from all of them, also run: ${rebuild}`,
  )
}

/**
 * Checks that no other consumer of this citizen uses the same name for different keys, and notes this one.
 * @returns a function that removes the note
 * @throws ParliamentError BAD_REQUEST
 */
export function claimInCitizen(parts: Parts, order: Order, signal: AbortSignal): () => void {
  const others = running.get(parts) ?? new Map<Order, AbortSignal>()
  for (const [{ name, topic }, { aborted }] of others)
    if (!aborted && name === order.name && textOf(topic) !== textOf(order.topic)) throw takenError(name, textOf(topic))
  running.set(parts, others.set(order, signal))
  return () => others.delete(order)
}

/**
 * Announces which keys this consumer reads, by holding a shared lock with those keys as its value, until the signal
 * aborts. Each time it takes the lock, it compares its keys with those of the other holders.
 * @param onChecked may be called more than once
 * @throws ParliamentError BAD_REQUEST if an earlier instance has other keys
 */
export async function claimInParliament(
  parts: Parts,
  { name, topic, listener }: Order,
  options: LastingOptions,
  onChecked: () => void,
): Promise<void> {
  const { calls, locks } = parts
  const [lock, value] = [name + SUFFIX, textOf(topic)]
  let isChecked = false
  const checked = () => {
    isChecked = true
    onChecked()
  }
  /**
   * Holds the shared lock until it is lost.
   * @returns the keys of the lock's first holder, if they differ from ours
   */
  const hold = async (limits: AttemptLimits) => {
    const wish = wishFrom(calls.times(), lock, { ttlMs: options.ttlMs, mode: 'shared', value })
    const held = await locks.take({ ...wish, limits })
    if (held === null) return undefined
    const { signal, detach } = anyOf([limits.signal, held.signal])
    try {
      const earlier = (await lockStatus(calls, lock, limits)).holders.filter(({ token }) => token <= held.token)
      const other = earlier.findIndex((holder) => holder.value !== value)
      if (other === 0) return earlier[0]?.value
      // The first holder consumes our keys, but another holder ahead of us does not. Normally that one notices the
      // mismatch and leaves, but it stays if the first holder leaves sooner. So throw a transient error, to check again
      // later.
      if (other > 0)
        throw new ParliamentError('LOCKED', `An instance for other keys also uses the name ${quoted(name)}.`)
      checked()
      const over = Promise.withResolvers<void>()
      whenAborted(signal, over.resolve)
      await over.promise
      throw lockLostError(held)
    } finally {
      detach()
      await held.release()
    }
  }
  // Report errors only until the first check is done. Later ones would duplicate the errors of the consumer's main
  // lock.
  const onError = (error: ParliamentError) => void (isChecked || listener(error))
  const theirs = await retrying(parts, { ...options, onError }, hold).catch((error) => {
    if (!(error instanceof ParliamentError)) throw error
    // Go on without the check if the shared lock is unavailable: its name may be too long. Other errors can be
    // ignored here, since the consumer itself will fail with them too.
    checked()
  })
  await locks.whenLeft(lock, options.deadlineMs)
  if (theirs !== undefined) throw takenError(name, theirs)
}

/** Describes the consumed keys. Other releases compare this string, so its format must not change. */
function textOf({ key, prefix }: Watched): string {
  const [kind, text] = key === undefined ? ['prefix', prefix] : ['key', key]
  if (text.length <= SHOWN_MAX) return `${kind} ${text}`
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 65_599) + text.charCodeAt(i)) >>> 0
  return `${kind} ${text.slice(0, SHOWN_MAX)}…${hash}`
}

const takenError = (name: string, theirs: string): ParliamentError =>
  badRequest(
    `The consumer ${quoted(name)} already runs for other keys (${quoted(theirs)}), and each would skip the changes of the other: give this one another name. To change the keys of a consumer, let its old instances catch up and stop them all first. An instance that was killed counts until its ttlMs is over.`,
  )
