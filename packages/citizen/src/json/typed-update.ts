import { pathText } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { quoted } from '@paxon/wire'
import { type Choice, Draft, type Path, partsOf, type Untouched } from './draft.ts'
import { agrees, fingerprint, isFields } from './fingerprint.ts'
import { type Decoded, InvalidValue, type JsonCodec, jsonOf } from './json-codec.ts'
import { isAmong, Origin, shapeBelow } from './origins.ts'

/** The maximum characters of JSON that one update decodes while probing which fields the schema ignores. */
const PROBED_MAX = 32 * 1024 * 1024
/**
 * For JSON longer than this, an update yields to the event loop between its steps. Otherwise it could delay lock
 * renewals.
 */
const LARGE = 32 * 1024
const COPY_ADVICE = 'Give the items of a list ids and change them in place, or replace the whole value with cas.'

/**
 * Keeps a typed `update` from changing what its function has not touched. The function gets the schema's output, but
 * its result is stored as the schema's input. Storing that result as it is could lose fields that the schema strips. It
 * could also convert a value twice, such as seconds to ms.
 *
 * A Standard Schema cannot be inspected or inverted, so this class tests each candidate JSON by decoding it.
 */
export class TypedUpdate<Output> {
  readonly #codec: JsonCodec<Output>
  readonly #key: string
  readonly #text: string
  readonly #root: Origin
  readonly #pause: () => Promise<void>
  #probed = 0

  /** Must be called before `update`'s function, which may mutate `old.value`. */
  constructor(codec: JsonCodec<Output>, key: string, old: Decoded<Output>, clock: Clock) {
    this.#pause = async () => {
      if (old.text.length > LARGE) await new Promise<void>((resolve) => clock.after(0, resolve))
    }
    this.#codec = codec
    this.#key = key
    this.#text = old.text
    this.#root = new Origin(JSON.parse(old.text), old.value)
  }

  /** @throws InvalidValue if `result` is invalid, or storing it would cause an unintended change */
  async encode(result: unknown): Promise<Decoded<Output>> {
    await this.#pause()
    const draft = new Draft(this.#root, result)
    if (draft.partialList !== null)
      throw this.#refusal(
        draft.partialList,
        'would lose stored items that the schema leaves out. To drop them, use cas.',
      )
    const carried = new Set(await this.#ignoredAmong([...new Set([...draft.missing, ...draft.homeless.keys()])]))
    for (const [shape, path] of draft.homeless)
      if (carried.has(shape))
        throw this.#refusal(
          path,
          `may be a copy that would lose stored fields which the schema does not know. ${COPY_ADVICE}`,
        )
    if ([...draft.missing].every((shape) => carried.has(shape))) return await this.#write(draft, carried, true)
    // The schema probably renames some stored fields: they affect its output, but their names are not in the result.
    // First try writing without these fields. If that fails, write with them, and check that the value reads back as
    // the function's result.
    return await this.#write(draft, carried, false).catch(async (error) => {
      const whole = await this.#write(draft, draft.missing, false).catch(() => null)
      if (whole === null || fingerprint(whole.value) !== fingerprint(result)) throw error
      const restored = new Set(draft.untouched.map(({ shape }) => shape))
      return (await this.#readsAs(whole, draft.write({ carried: draft.missing, restored }))) ?? whole
    })
  }

  /**
   * Returns those stored fields in `shapes` that the schema ignores, that is, the value decodes the same without them.
   * It tests all at once, and bisects if that fails.
   */
  async #ignoredAmong(shapes: readonly string[]): Promise<readonly string[]> {
    if (shapes.length === 0) return []
    this.#probed += this.#text.length
    if (this.#probed > PROBED_MAX)
      throw this.#refusal([], 'has too many fields that the schema renames. Replace the whole value with cas.')
    const whole = await this.#codec.decode(this.#key, this.#text)
    if (await this.#readsAs(whole, without(this.#root.stored, new Set(shapes)))) return shapes
    if (shapes.length === 1) return []
    const half = shapes.length >> 1
    return [...(await this.#ignoredAmong(shapes.slice(0, half))), ...(await this.#ignoredAmong(shapes.slice(half)))]
  }

  /**
   * Encodes the function's result. Each part that the function left unchanged can be written in two forms: as returned,
   * or as it was stored.
   *
   * Start with the returned forms where possible, since a stored form can affect other parts. For example, an old
   * `version` field would make a migrating schema migrate the new data again. Then switch to the stored forms if the
   * value still decodes the same.
   * @param mayDerive whether an unchanged field may read differently, if the schema computes it from others
   */
  async #write(draft: Draft, carried: Choice['carried'], mayDerive: boolean): Promise<Decoded<Output>> {
    const shapesWhere = (holds: (origin: Origin) => boolean) =>
      new Set(draft.untouched.filter(({ origin }) => origin && holds(origin)).map(({ shape }) => shape))
    const encode = async (restored: Choice['restored']) => {
      await this.#pause()
      return { restored, ...(await this.#codec.encode(this.#key, draft.write({ carried, restored }))) }
    }
    const needed = (origin: Origin) =>
      origin.hidesItems || (origin.isReordered && Array.isArray(origin.stored)) || !isJson(origin.seen)
    let best = await encode(shapesWhere(needed))
      .catch(() => encode(shapesWhere((origin) => needed(origin) || typeof origin.seen !== typeof origin.stored)))
      .catch(() => encode(shapesWhere(() => true)))
    let changed = changedIn(best.value, draft.untouched)
    if (changed.length > 0) {
      const others = new Set(best.restored)
      for (const { shape, origin } of changed)
        if ((origin && needed(origin)) || !others.delete(shape)) others.add(shape)
      best = await encode(others).catch(() => best)
      changed = changedIn(best.value, draft.untouched)
    }
    const culprit = changed.find(({ origin }) => origin === undefined) ?? changed[0]
    if (culprit !== undefined) {
      const omitted = new Set(changed.map(({ shape }) => shape))
      const bare = without(JSON.parse(best.text), omitted)
      const areFields = changed.every(({ path }) => typeof path.at(-1) === 'string')
      if (!(mayDerive && areFields && (await this.#readsAs(best, bare))))
        throw this.#refusal(culprit.path, `was handed back unchanged, but would read differently. ${COPY_ADVICE}`)
    }
    const restored = new Set([...best.restored, ...shapesWhere(({ stored }) => stored !== undefined)])
    if (restored.size === best.restored.size) return best
    return (await this.#readsAs(best, draft.write({ carried, restored }))) ?? best
  }

  /** Encodes `input`. Returns null unless it decodes to the same output as `text`. */
  async #readsAs({ text, value }: Decoded<Output>, input: unknown): Promise<Decoded<Output> | null> {
    await this.#pause()
    try {
      const read = await this.#codec.encode(this.#key, input)
      if (fingerprint(read.value) === fingerprint(value)) return read
      return agrees(value, read.value, (await this.#codec.decode(this.#key, text)).value) ? read : null
    } catch {
      return null
    }
  }

  #refusal(path: Path, why: string): InvalidValue {
    return updateRefusal(this.#key, path, why)
  }
}

export function updateRefusal(key: string, path: Path, why: string): InvalidValue {
  const message = `The update of ${quoted(key)} was not written: ${pathText(path) || 'the value'} ${why}`
  return new InvalidValue(message, key, path, undefined)
}

/**
 * Finds the parts that the function left untouched, but that read back differently in `output`. Returns one example per
 * shape (a path without array indexes).
 */
function changedIn(output: unknown, untouched: readonly Untouched[]): Untouched[] {
  if (untouched.length === 0) return []
  const found = Map.groupBy(partsOf(output), ({ shape }) => shape)
  return [...Map.groupBy(untouched, ({ shape }) => shape)].flatMap(([shape, parts]) => {
    const prints = (found.get(shape) ?? []).map(({ value }) => fingerprint(value))
    const expected = parts.map(({ print }) => print).filter((print) => print !== 'undefined')
    const present = new Set(prints)
    return isAmong(expected, prints) ? [] : (parts.find(({ print }) => !present.has(print)) ?? parts.slice(0, 1))
  })
}

/** Copies `json`, omitting the fields with these `shapes`. */
function without(json: unknown, shapes: ReadonlySet<string>, shape = ''): unknown {
  if (Array.isArray(json)) return json.map((item) => without(item, shapes, shapeBelow(shape, 0)))
  if (!isFields(json)) return json
  const kept = Object.entries(json).filter(([name]) => !shapes.has(shapeBelow(shape, name)))
  return Object.fromEntries(kept.map(([name, field]) => [name, without(field, shapes, shapeBelow(shape, name))]))
}

function isJson(value: unknown): boolean {
  try {
    jsonOf('', value)
    return true
  } catch {
    return false
  }
}
