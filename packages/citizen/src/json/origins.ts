import { DEPTH_MAX, fieldOf, fingerprint, isFields, namesOf } from './fingerprint.ts'

/**
 * Appends `step` to a shape. A shape is a path without array indexes, so it stays the same if a schema sorts an array.
 */
export const shapeBelow = (shape: string, step: string | number): string =>
  shape + (typeof step === 'number' ? '[]' : `${step.length}"${step}"`)

const NO_FIELDS: ReadonlyMap<string, Origin> = new Map()

/**
 * Pairs a part of a stored value (`stored`) with the schema's output for that part (`seen`). `seen` is undefined if the
 * schema strips the part, and `stored` if the schema adds it. Built before `update`'s function runs, since that
 * function may mutate the output.
 */
export class Origin {
  readonly stored: unknown
  readonly seen: unknown
  readonly shape: string
  readonly storedPrint: string
  readonly seenPrint: string
  readonly fields: ReadonlyMap<string, Origin> = NO_FIELDS
  readonly items: Origin[] = []
  /** Whether the schema omits items of this array. */
  hidesItems = false
  /** Whether the schema reorders this array. */
  isReordered = false
  /** Whether `seen` was paired with `stored` only by array position, which is wrong if the schema sorts the array. */
  isGuessed = false
  /** For an array item: all items, including this one, that look too alike to tell which stored item produced which. */
  peers: readonly Origin[] | null = null

  constructor(stored: unknown, seen: unknown, shape = '', parents: readonly unknown[] = []) {
    this.stored = stored
    this.seen = seen
    this.shape = shape
    this.storedPrint = fingerprint(stored)
    this.seenPrint = fingerprint(seen)
    if (typeof stored !== 'object' && typeof seen !== 'object') return
    if (parents.length > DEPTH_MAX || (seen !== undefined && parents.includes(seen))) return
    const below = (step: string | number, storedPart: unknown, seenPart: unknown) =>
      new Origin(storedPart, seenPart, shapeBelow(shape, step), [...parents, seen])
    const names = [...new Set([...namesOf(stored), ...namesOf(seen)])]
    this.fields = new Map(names.map((name) => [name, below(name, fieldOf(stored, name), fieldOf(seen, name))]))
    if (Array.isArray(seen)) this.#pair(Array.isArray(stored) ? stored : [], seen, (...pair) => below(0, ...pair))
    else if (Array.isArray(stored)) this.items = stored.map((item) => below(0, item, undefined))
  }

  /** Whether the schema's output for this part equals the stored form. */
  get isExact(): boolean {
    return this.storedPrint === this.seenPrint
  }

  /** Lists this part and its descendants. @param skips selects subtrees to omit */
  all(skips?: (part: Origin) => boolean, found: Origin[] = []): Origin[] {
    found.push(this)
    for (const parts of [this.fields.values(), this.items])
      for (const part of parts) if (!skips?.(part)) part.all(skips, found)
    return found
  }

  /**
   * Works out which stored array item produced each item of the schema's output. It matches them by the fields that the
   * schema leaves unchanged, such as ids.
   */
  #pair(stored: unknown[], seen: unknown[], originOf: (stored: unknown, seen: unknown) => Origin): void {
    const names = namesOf(seen.find(isFields))
    const marks = [(item: unknown) => item, ...names.map((name) => (item: unknown) => fieldOf(item, name))].filter(
      (mark) =>
        isAmong(
          seen.map((item) => fingerprint(mark(item))),
          stored.map((item) => fingerprint(mark(item))),
        ),
    )
    const markOf = (item: unknown) => fingerprint(marks.map((mark) => mark(item)))
    this.isReordered = seen.some((item, i) => markOf(item) !== markOf(stored[i]))
    const left = Map.groupBy(stored, markOf)
    for (const [mark, group] of Map.groupBy(seen, markOf)) {
      const sources = left.get(mark) ?? []
      const items = group.map((item, i) => originOf(sources[i], item))
      const isGuessed = sources.length !== group.length || items.some((item) => item.seenPrint !== items[0]?.seenPrint)
      for (const item of items) this.items.push(Object.assign(item, { peers: items }))
      if (isGuessed && !items.every((item) => item.isExact))
        for (const part of items.flatMap((item) => item.all())) part.isGuessed = true
    }
    const paired = new Set(this.items.map((item) => item.storedPrint))
    this.hidesItems = stored.some((item) => !paired.has(fingerprint(item)))
  }
}

/** Whether each string occurs in `others` at least as often as in `prints`. */
export function isAmong(prints: readonly string[], others: readonly string[]): boolean {
  const left = Map.groupBy(others, (print) => print)
  return prints.every((print) => left.get(print)?.pop() !== undefined)
}
