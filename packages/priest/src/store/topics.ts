import {
  attachedQuestion,
  type Change,
  effectsOf,
  encodeAttached,
  getQuestion,
  type KeyChange,
  type LockChange,
  listQuestion,
  lockQuestion,
  operationIn,
} from '@paxon/law'
import { causeOf } from '@paxon/ledger'
import { type Topic, utf8 } from '@paxon/wire'

/**
 * Returns the query that reads a topic's current state. @throws RangeError if its key, prefix or lock name is too long
 */
export function questionFor(topic: Topic, attached = false): Uint8Array {
  if (attached && !('lock' in topic))
    return attachedQuestion('key' in topic ? { op: 'get', key: topic.key } : { list: { prefix: topic.prefix } })
  if ('key' in topic) return getQuestion(topic.key)
  return 'prefix' in topic ? listQuestion({ prefix: topic.prefix }) : lockQuestion(topic.lock, topic.lease)
}

export const nameIn = (topic: Topic): string =>
  'key' in topic ? topic.key : 'prefix' in topic ? topic.prefix : topic.lock

export const concerns = (topic: Topic): ((change: Pick<KeyChange, 'key'>) => boolean) =>
  'key' in topic ? ({ key }) => key === topic.key : ({ key }) => 'prefix' in topic && key.startsWith(topic.prefix)

/** Encodes the body of a watch event: `[key, value, version]` for each key, or the holders of the lock. */
export function encodeChanges(changes: readonly Change[], attached = false): Uint8Array {
  const [first] = changes
  if (first !== undefined && 'lock' in first) {
    const { holders } = changes.at(-1) as LockChange
    return utf8(JSON.stringify(holders))
  }
  return encodeIn(
    attached,
    (changes as readonly KeyChange[]).map(({ key, value, version }) => [key, value, version]),
  )
}

/** Encodes an event of a `history` watch: `[cause, changes]`. */
export const encodeWithCause = (changes: readonly KeyChange[], decree: Uint8Array, attached = false): Uint8Array =>
  encodeIn(attached, [causeOf(decree), changes.map(({ key, value }) => [key, value])])

/** Encodes an event of a `past` watch: `[key, value, effect]` for each key. */
export function encodeWithEffects(changes: readonly KeyChange[], decree: Uint8Array, attached = false): Uint8Array {
  const effectOf = effectsOf(operationIn(decree))
  return encodeIn(
    attached,
    changes.map(({ key, value }) => [key, value, value === null ? '-' : effectOf(key, value)]),
  )
}

export const encodeIn = (attached: boolean | undefined, json: object): Uint8Array =>
  attached ? encodeAttached(json) : utf8(JSON.stringify(json))

/** An event body shared by many watches, as plain JSON or with attachments. Each form is encoded at most once. */
export type SharedBody = (attached?: boolean) => Uint8Array

export function sharedBody(changes: readonly Change[]): SharedBody {
  const forms: Uint8Array[] = []
  return (attached = false) => (forms[Number(attached)] ??= encodeChanges(changes, attached))
}

/**
 * The subscribers of one topic. A single one is stored directly: that is the common case, and a Set would be larger
 * than the watch.
 */
type Group<T> = T | Set<T>

/**
 * Finds a change's subscribers with one lookup for its key and one per distinct length of a watched prefix. The cost of
 * a decree that matches nobody thus does not depend on the number of subscribers.
 */
export class TopicIndex<T> {
  private readonly keys = new Map<string, Group<T>>()
  private readonly prefixes = new Map<string, Group<T>>()
  private readonly locks = new Map<string, Group<T>>()
  /** Subscribers that wait for a lock, keyed by {@link placeName}. */
  private readonly places = new Map<string, Group<T>>()
  /** How many watched prefixes have each length. */
  private readonly lengths = new Map<number, number>()

  add(topic: Topic, member: T): void {
    const [groups, name] = this.placeOf(topic)
    const group = groups.get(name)
    if (group instanceof Set) group.add(member)
    else if (group !== undefined) groups.set(name, new Set([group, member]))
    else {
      groups.set(name, member)
      if (groups === this.prefixes) this.lengths.set(name.length, (this.lengths.get(name.length) ?? 0) + 1)
    }
  }

  remove(topic: Topic, member: T): void {
    const [groups, name] = this.placeOf(topic)
    const group = groups.get(name)
    const wasLast = group instanceof Set ? group.delete(member) && group.size === 0 : group === member
    if (!wasLast) return
    groups.delete(name)
    if (groups !== this.prefixes) return
    const count = (this.lengths.get(name.length) ?? 0) - 1
    if (count > 0) this.lengths.set(name.length, count)
    else this.lengths.delete(name.length)
  }

  /**
   * Calls `give` once per subscriber, with an event body of the changes that match its topic.
   * @param number the decree that made the changes
   */
  distribute(changes: readonly Change[], give: (member: T, body: SharedBody) => void, number = 0): void {
    const concerned = new Map<Group<T>, Change[]>()
    for (const change of changes) {
      if ('lock' in change) {
        collect(this.locks.get(change.lock), change, concerned)
        if (this.places.size > 0) this.tellGrants(change, number, give)
      } else {
        if (this.keys.size > 0) collect(this.keys.get(change.key), change, concerned)
        for (const length of this.lengths.keys())
          if (length <= change.key.length) collect(this.prefixes.get(change.key.slice(0, length)), change, concerned)
      }
    }
    // Nearly all decrees make a single change, so all subscribers can share one body.
    const only = changes.length === 1 && concerned.size > 0 ? sharedBody(changes) : null
    for (const [group, own] of concerned) giveTo(group, only ?? sharedBody(own), give)
  }

  /**
   * Tells a waiter that it has been granted the lock. Other waiters are not told: that would make serving a queue of n
   * waiters cost n² events.
   */
  private tellGrants({ lock, holders }: LockChange, number: number, give: (member: T, body: SharedBody) => void): void {
    for (const holder of holders) {
      const group = holder.token === number ? this.places.get(placeName(lock, holder.lease)) : undefined
      if (group !== undefined) giveTo(group, sharedBody([{ lock, holders: [holder] }]), give)
    }
  }

  private placeOf(topic: Topic): [groups: Map<string, Group<T>>, name: string] {
    if ('key' in topic) return [this.keys, topic.key]
    if ('prefix' in topic) return [this.prefixes, topic.prefix]
    return topic.lease === undefined ? [this.locks, topic.lock] : [this.places, placeName(topic.lock, topic.lease)]
  }
}

const placeName = (lock: string, lease: number): string => `${lease} ${lock}`

function giveTo<T>(group: Group<T>, body: SharedBody, give: (member: T, body: SharedBody) => void): void {
  if (group instanceof Set) for (const member of group) give(member, body)
  else give(group, body)
}

function collect<G>(group: G | undefined, change: Change, concerned: Map<G, Change[]>): void {
  if (group === undefined) return
  concerned.getOrInsert(group, []).push(change)
}
