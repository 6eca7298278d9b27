import { KEY_BYTES_MAX } from '../limits.ts'
import type { KeyBounds } from '../operations/range-condition.ts'
import { compare } from '../sorted.ts'
import { sortKeyOf } from './key-order.ts'
import { Tree } from './tree.ts'

/** The keys from `start` up to `end`, which is excluded. Both are sort keys (key-order.ts). */
export interface KeySpan {
  readonly start: string
  readonly end: string
}

const LAST_UNIT = '\uffff'
const AFTER_ALL_KEYS = LAST_UNIT.repeat(KEY_BYTES_MAX + 1)

export function spanOfKey(key: string): KeySpan {
  const start = sortKeyOf(key)
  return { start, end: `${start}\0` }
}

export function spanOfRange({ prefix = '', from = '', to }: KeyBounds): KeySpan {
  const first = sortKeyOf(prefix)
  const end = afterPrefix(first)
  return { start: later(first, sortKeyOf(from)), end: to === undefined ? end : earlier(end, sortKeyOf(to)) }
}

/** Returns a string that sorts after the keys with a prefix, and before all further ones. */
function afterPrefix(prefix: string): string {
  let last = prefix.length - 1
  while (prefix[last] === LAST_UNIT) last--
  return last < 0 ? AFTER_ALL_KEYS : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1)
}

const earlier = (a: string, b: string): string => (a < b ? a : b)
const later = (a: string, b: string): string => (a < b ? b : a)

type Held<T> = KeySpan & { readonly value: T }

/** A map from spans of keys to values. Its spans never overlap, so one search finds those that meet a key or range. */
export class KeySpans<T> {
  private readonly byStart = new Tree<string, Held<T>>(compare)

  /** Adds a span. Those that overlap it become part of it, and so get its value. */
  set(span: KeySpan, value: T): void {
    const last = this.lastMeeting(span)
    if (last !== undefined && last.value === value && last.start <= span.start && span.end <= last.end) return
    let { start, end } = span
    for (const other of this.overlapping(span)) {
      start = earlier(start, other.start)
      end = later(end, other.end)
      this.byStart.delete(other.start)
    }
    if (start < end) this.byStart.set(start, { start, end, value })
  }

  /** Removes all of each span that overlaps `span`. */
  delete(span: KeySpan): void {
    for (const { start } of this.overlapping(span)) this.byStart.delete(start)
  }

  clear(): void {
    this.byStart.clear()
  }

  [Symbol.iterator](): Iterator<KeySpan> {
    return this.byStart.values()
  }

  meets(span: KeySpan): boolean {
    return this.lastMeeting(span) !== undefined
  }

  /** Returns the spans that overlap `span`, in their order. */
  overlapping(span: KeySpan): Held<T>[] {
    const found: Held<T>[] = []
    for (let other = this.lastMeeting(span); other; other = this.lastMeeting({ start: span.start, end: other.start }))
      found.push(other)
    return found.reverse()
  }

  /** The president asks this for every waiting turn after each commit, so it is one search without an iterator. */
  private lastMeeting({ start, end }: KeySpan): Held<T> | undefined {
    const last = start < end ? this.byStart.nextLowerPair(end)?.[1] : undefined
    return last !== undefined && last.end > start ? last : undefined
  }
}
