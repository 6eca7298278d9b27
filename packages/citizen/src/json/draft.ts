import { DEPTH_MAX, type Fields, fieldOf, fingerprint, isFields, namesOf } from './fingerprint.ts'
import { type Origin, shapeBelow } from './origins.ts'

export type Path = readonly (string | number)[]

/**
 * A part of a value that the schema converted on reading (say, a string to a `Date`), and that `update`'s function
 * returned unchanged. It must decode to the same thing after the write.
 */
export interface Untouched {
  readonly path: Path
  readonly shape: string
  readonly print: string
  /**
   * The part of the stored JSON that this came from. Without it, the part can only be written as the function returned
   * it.
   */
  readonly origin?: Origin | undefined
}

/**
 * Which parts of the old stored JSON to reuse when writing the result of `update`'s function. Both sets hold shapes
 * (paths without array indexes).
 */
export interface Choice {
  /**
   * Stored fields that the schema hid from the function, and that should be copied into the result so that they are not
   * lost.
   */
  readonly carried: ReadonlySet<string>
  /**
   * Parts that the function left unchanged, and that should be written exactly as they were stored. For example, write
   * the stored string, not the `Date` that the schema made of it.
   */
  readonly restored: ReadonlySet<string>
}

type Writer = (choice: Choice) => unknown

/** The result of `update`'s function, with each part traced to the stored part that it came from. */
export class Draft {
  readonly write: Writer
  readonly untouched: Untouched[] = []
  /**
   * Stored fields that the schema hid from the function, and that the result lacks. Each is given as a shape (a path
   * without array indexes).
   */
  readonly missing = new Set<string>()
  /**
   * Stored fields that the schema hid from the function, and that have no certain place in the result. For example, the
   * function replaced an array item with what may be a copy of it. Maps each field's shape to the path of that possible
   * copy.
   */
  readonly homeless = new Map<string, Path>()
  /**
   * The path of an array that the function changed, although the schema had hidden some of its stored items. Writing
   * the array would lose those items.
   */
  partialList: Path | null = null
  readonly #byIdentity = new Map<unknown, Origin>()
  /** All objects in the result. */
  readonly #returned = new Set<unknown>()
  /** The paths of `untouched`. */
  readonly #expected = new Set<string>()
  readonly #traced = new Set<Origin>()
  readonly #parents = new Set<unknown>()
  /**
   * Objects in the function's result that match no part of the stored value. Each is either new, or a modified copy
   * such as `{ ...item, done: true }`. `near` lists its most likely originals.
   */
  readonly #strangers: { value: unknown; path: Path; near: readonly Origin[] }[] = []

  constructor(root: Origin, result: unknown) {
    for (const origin of root.all()) if (isObject(origin.seen)) this.#byIdentity.set(origin.seen, origin)
    this.#returned.add(result)
    for (const part of this.#returned)
      if (isContainer(part)) for (const inner of Object.values(part)) if (isObject(inner)) this.#returned.add(inner)
    this.write = this.#trace(result, root, [])
    this.#suspectCopies(root)
  }

  /**
   * Finds the stored part that `value`, a part of the function's result, came from. It matches by object identity, and
   * falls back to `atPlace`, the stored part at the same position.
   * @returns a function that builds the value to store
   */
  #trace(value: unknown, atPlace: Origin | undefined, path: Path, near: readonly Origin[] = NONE): Writer {
    // Too deep or cyclic: `exactJson` rejects that later with its own message.
    if (path.length > DEPTH_MAX || this.#parents.has(value)) return () => value
    let origin = atPlace?.seen === value ? atPlace : (this.#byIdentity.get(value) ?? atPlace)
    const isSame = origin !== undefined && fingerprint(value) === origin.seenPrint
    let suspects = near
    if (origin !== undefined) {
      const hasMoved = origin.seen !== value && isFields(origin.seen) && this.#returned.has(origin.seen)
      // `isGuessed` means that an array item was paired with its stored form only by position. That guess can be
      // verified later only for the whole item. So if the function moved a part out of the item, treat that part's
      // origin as unknown.
      const isTakenOut = origin !== atPlace && origin.peers === null
      if (isSame ? origin.isGuessed && isTakenOut : hasMoved || origin.isGuessed)
        [origin, suspects] = [undefined, [origin]]
    }
    if (origin !== undefined) this.#traced.add(origin)
    if (origin !== undefined && isSame) {
      if (origin.isExact && !origin.isGuessed) return () => value
      const hasParts = isFields(value) ? isFields(origin.stored) : Array.isArray(value) && Array.isArray(origin.stored)
      if (!hasParts || origin.hidesItems || origin.isReordered) return this.#keep(value, origin, path)
      if (origin.isGuessed) this.#expect(value, path)
    }
    if (!isContainer(value)) return () => value
    if (origin === undefined) this.#strangers.push({ value, path, near: suspects })
    this.#parents.add(value)
    const writer = isFields(value)
      ? this.#traceFields(value, origin, path)
      : this.#traceItems(value, origin, path, isSame)
    this.#parents.delete(value)
    return writer
  }

  #keep(value: unknown, origin: Origin, path: Path): Writer {
    const shape = this.#expect(value, path, origin)
    for (const part of origin.all()) this.#traced.add(part)
    return ({ restored }) => (restored.has(shape) ? origin.stored : value)
  }

  #expect(value: unknown, path: Path, origin?: Origin): string {
    const shape = path.reduce(shapeBelow, '')
    this.#expected.add(JSON.stringify(path))
    this.untouched.push({ path, shape, print: fingerprint(value), origin })
    return shape
  }

  #traceFields(value: Fields, origin: Origin | undefined, path: Path): Writer {
    const fields = [...(origin?.fields ?? [])]
    const replaced = new Set(
      fields.flatMap(([name, { seen, seenPrint }]) =>
        isFields(seen) && fingerprint(fieldOf(value, name)) !== seenPrint ? [seenPrint] : [],
      ),
    )
    const writers = namesOf(value).map((name): [string, Writer] => {
      const [field, atPlace] = [value[name], origin?.fields.get(name)]
      const print = isFields(field) && replaced.size > 1 ? fingerprint(field) : ''
      // Detect swapped fields, as in `{ a: { ...old.b }, b: { ...old.a } }`. Such a value did not come from the stored
      // field of the same name.
      const isSwapped = atPlace !== undefined && print !== atPlace.seenPrint && replaced.has(print)
      return [name, this.#trace(field, isSwapped ? undefined : atPlace, [...path, name], isSwapped ? [atPlace] : NONE)]
    })
    for (const [name, field] of fields) {
      if (field.seen !== undefined || field.stored === undefined || Object.hasOwn(value, name)) continue
      this.missing.add(field.shape)
      writers.push([name, ({ carried }) => (carried.has(field.shape) ? field.stored : undefined)])
    }
    return (choice) => ({ ...value, ...Object.fromEntries(writers.map(([name, write]) => [name, write(choice)])) })
  }

  /**
   * Matches the items of an array that the function returned to the stored items, by object identity or by equal
   * content. Indexes are not used, since the function may have moved items.
   */
  #traceItems(list: unknown[], origin: Origin | undefined, path: Path, isSame: boolean): Writer {
    if (origin?.hidesItems) this.partialList = path
    const free = (origin?.items ?? []).filter(({ seen }) => !this.#returned.has(seen))
    const seen = Map.groupBy(free.toReversed(), ({ seenPrint }) => seenPrint)
    const stored = new Set(free.map(({ storedPrint }) => storedPrint))
    const prints = list.map((item) => fingerprint(item))
    // The function may return items in stored form (the schema's input) or in converted form (its output). If the
    // schema turned [1, 1000] into [1000, 1000000], a returned 1000 could be either. So see which form the unambiguous
    // items have.
    const hasInput = prints.some((print) => stored.has(print) && !seen.has(print))
    const hasOutput = isSame || prints.some((print) => seen.has(print) && !stored.has(print))
    for (const [print, twins] of seen)
      if (!isSame && twins.some((twin) => isContainer(twin.seen) && twin.storedPrint !== twins[0]?.storedPrint))
        seen.delete(print)
    const origins = prints.map((print, i) => {
      const twin = this.#byIdentity.has(list[i]) ? undefined : seen.get(print)?.pop()
      if (twin === undefined || twin.isExact || !stored.has(print) || (hasOutput && !hasInput)) return twin
      if (hasInput === hasOutput) this.#expect(list[i], [...path, i])
      return undefined
    })
    const taken = new Set(origins)
    const gone = free.filter((item) => !taken.has(item))
    const writers = list.map((item, i) => this.#trace(item, origins[i], [...path, i], gone))
    return (choice) =>
      Object.assign(
        [],
        list,
        writers.map((write) => write(choice)),
      )
  }

  /**
   * A returned object with no known origin may be a modified copy of a stored one. Compares each such object with its
   * likely originals:
   * - the stored parts that it replaced (`near`);
   * - stored objects that are missing from the result, and whose field names it all has.
   */
  #suspectCopies(root: Origin): void {
    for (const [near, strangers] of Map.groupBy(this.#strangers, (stranger) => stranger.near))
      this.#suspect(strangers, near)
    if (this.#strangers.length === 0) return
    const gone = root.all((part) => part.isExact).filter((part) => isFields(part.seen) && !this.#traced.has(part))
    for (const origins of Map.groupBy(gone, ({ seen }) => String(namesOf(seen))).values()) {
      const names = namesOf(origins[0]?.seen)
      const alike = this.#strangers.filter(({ value }) => names.every((name) => fieldOf(value, name) !== undefined))
      if (names.length > 0) this.#suspect(alike, origins)
    }
  }

  /**
   * Assumes the worst: that `strangers`, returned objects of unknown origin, are copies of the stored parts `origins`.
   * A copy would lack the fields that the schema hid, and its converted values would be converted again. Records both,
   * so that the update can check them before writing.
   */
  #suspect(strangers: readonly { value: unknown; path: Path }[], origins: readonly Origin[]): void {
    if (strangers.length === 0 || origins.length === 0) return
    const [seen, stored] = [new Set<string>(), new Set<string>()]
    const unseen = new Map<string, string>()
    // Similar array items (`peers`) may have been paired with the wrong stored items. So use their stored values only
    // if `origins` includes the whole group: a mix-up within it is then harmless.
    const byPeers = Map.groupBy(origins, ({ peers }) => peers)
    const isKnown = ({ isGuessed, peers }: Origin) => !isGuessed || byPeers.get(peers)?.length === peers?.length
    for (const origin of origins)
      for (const part of origin.all((inner) => this.#returned.has(inner.seen))) {
        const within = part.shape.slice(origin.shape.length)
        seen.add(within + part.seenPrint)
        if (isKnown(origin)) stored.add(within + part.storedPrint)
        if (part.hidesItems) this.partialList = strangers[0]?.path ?? []
        if (part.seen === undefined && part.stored !== undefined && within.endsWith('"')) unseen.set(part.shape, within)
      }
    const repeated: { value: unknown; path: Path; shape: string; isInputToo: boolean }[] = []
    for (const stranger of strangers) {
      const written = new Set<string>()
      for (const { value, path, shape } of partsOf(stranger.value)) {
        written.add(shape)
        if (isContainer(value)) continue
        const [print, whole] = [shape + fingerprint(value), [...stranger.path, ...path]]
        if (seen.has(print) && !this.#expected.has(JSON.stringify(whole)))
          repeated.push({ value, path: whole, shape, isInputToo: stored.has(print) })
      }
      for (const [shape, within] of unseen) if (!written.has(within)) this.homeless.set(shape, stranger.path)
    }
    // `repeated` holds values that the function seems to have copied from the schema's output, so they must read back
    // unchanged. Skip a field if all its values also occur in the stored JSON, since they are then already in stored
    // form.
    for (const parts of Map.groupBy(repeated, ({ shape }) => shape).values())
      if (!parts.every(({ isInputToo }) => isInputToo)) for (const { value, path } of parts) this.#expect(value, path)
  }
}

/** Lists a value and all its nested parts. */
export function partsOf(whole: unknown): { value: unknown; path: Path; shape: string }[] {
  const parts: ReturnType<typeof partsOf> = []
  const parents: unknown[] = []
  const visit = (value: unknown, path: Path, shape: string) => {
    parts.push({ value, path, shape })
    if (!isContainer(value) || parents.includes(value) || path.length > DEPTH_MAX) return
    parents.push(value)
    for (const [step, part] of Array.isArray(value) ? value.entries() : Object.entries(value))
      visit(part, [...path, step], shapeBelow(shape, step))
    parents.pop()
  }
  visit(whole, [], '')
  return parts
}

const NONE: readonly Origin[] = []
const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null
const isContainer = (value: unknown): value is Fields | unknown[] => isFields(value) || Array.isArray(value)
