import { badRequest, ParliamentError, quoted } from '@paxon/wire'
import { lockLostError } from '../errors.js'
import { wishFrom } from '../locks/lock-option-checks.js'
import { lockStatus } from '../locks/lock-status.js'
import type { Parts } from '../parts.js'
import { anyOf, settleable, whenAborted } from '../signals.js'
import type { Watched } from '../watches/watch.js'
import type { Order } from './job.js'
import { type AttemptLimits, type LastingOptions, retrying } from './retry-loop.js'

// A cursor does not name its keys, and released clients read it. So two consumers with one name and different keys,
// which would skip each other's changes, can only be found while both run.

/** Each running instance holds the lock `NAME#consumers` as a reader, with its keys as the value. */
const SUFFIX = '#consumers'
/** So many characters of a prefix fit into the value of a lock, whatever they are. */
const SHOWN_MAX = 150

/** The calls of each citizen, with the signals that end them. */
const running = new WeakMap<Parts, Map<Order, AbortSignal>>()

/** Needs no request, and no feature level. @returns forgets the call @throws ParliamentError BAD_REQUEST */
export function claimInCitizen(parts: Parts, order: Order, signal: AbortSignal): () => void {
  const others = running.get(parts) ?? new Map<Order, AbortSignal>()
  for (const [{ name, topic }, { aborted }] of others)
    if (!aborted && name === order.name && textOf(topic) !== textOf(order.topic)) throw takenError(name, textOf(topic))
  running.set(parts, others.set(order, signal))
  return () => others.delete(order)
}

/**
 * Shows the keys of this consumer to other instances until the signal aborts, and compares them after each loss too.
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
  /** @returns the keys of an instance that has come first, if they differ */
  const hold = async (limits: AttemptLimits) => {
    const wish = wishFrom(calls.times(), lock, { ttlMs: options.ttlMs, mode: 'shared', value })
    const held = await locks.take({ ...wish, limits })
    if (held === null) return undefined
    const { signal, detach } = anyOf([limits.signal, held.signal])
    try {
      const earlier = (await lockStatus(calls, lock, limits)).holders.filter(({ token }) => token <= held.token)
      const other = earlier.findIndex((holder) => holder.value !== value)
      if (other === 0) return earlier[0]?.value
      // That one is about to be refused, unless the first leaves before it looks.
      if (other > 0)
        throw new ParliamentError('LOCKED', `An instance for other keys also uses the name ${quoted(name)}.`)
      checked()
      const over = settleable()
      whenAborted(signal, over.resolve)
      await over.promise
      throw lockLostError(held)
    } finally {
      detach()
      await held.release()
    }
  }
  // Later troubles reach the consumer's own lock too, which reports them.
  const onError = (error: ParliamentError) => void (isChecked || listener(error))
  const theirs = await retrying(parts, { ...options, onError }, hold).catch((error) => {
    if (!(error instanceof ParliamentError)) throw error
    // There are no readers below feature level 4, and the name may be too long. Other errors end the consumer anyway.
    checked()
  })
  await locks.whenLeft(lock, options.deadlineMs)
  if (theirs !== undefined) throw takenError(name, theirs)
}

/** Instances of other releases compare this text, so it never changes. */
function textOf({ key, prefix }: Watched): string {
  const [kind, text] = key === undefined ? ['prefix', prefix] : ['key', key]
  if (text.length <= SHOWN_MAX) return `${kind} ${text}`
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 65_599) + text.charCodeAt(i)) >>> 0
  return `${kind} ${text.slice(0, SHOWN_MAX)}…${hash}`
}

const takenError = (name: string, theirs: string): ParliamentError =>
  badRequest(
    `The consumer ${quoted(name)} already runs for other keys (${quoted(theirs)}), and each would skip the changes of the other: give this one another name. To change the keys of a consumer, let its old instances catch up and stop them all first; the new keys are then handled from its cursor on. An instance that was killed counts until its ttlMs is over.`,
  )
