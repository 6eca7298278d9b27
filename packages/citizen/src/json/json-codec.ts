import { exactJson, InexactJson, pathText } from '@paxon/law'
import { badRequest, isThenable, nameValue, ParliamentError, quoted } from '@paxon/wire'
import { type Path, partsOf } from './draft.ts'
import { fingerprint } from './fingerprint.ts'
import { guardRounded, roundedIn } from './large-integers.ts'

/** A schema of zod, valibot, ArkType or any other library that follows Standard Schema, version 1. */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The property that Standard Schema defines. */
  readonly '~standard': {
    readonly validate: (value: unknown) => Verdict<Output> | Promise<Verdict<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

type Verdict<Output> = { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] }
interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/**
 * Thrown when a stored value, or one being written, is not JSON or does not match its schema, or when a stored integer
 * would be rounded. The code is `BAD_REQUEST`.
 */
export class InvalidValue extends ParliamentError {
  /** The whole key, with its prefix. */
  readonly key: string
  /** The property names and indexes that lead to the first invalid part. */
  readonly path: readonly PropertyKey[]

  /** @internal */
  constructor(message: string, key: string, path: readonly PropertyKey[], cause: unknown) {
    super('BAD_REQUEST', message, 'none', { cause })
    this.key = key
    this.path = path
  }
}

/** A value or a promise of one, so that synchronous schemas allocate no promise. */
export type Soon<T> = T | Promise<T>

export const andThen = <T, U>(value: Soon<T>, next: (value: T) => Soon<U>): Soon<U> =>
  isThenable(value) ? Promise.resolve(value).then(next) : next(value)

/**
 * A value's stored JSON and its schema output. The wrapper keeps a thenable value from being mistaken for a promise.
 */
export interface Decoded<Output> {
  readonly text: string
  readonly value: Output
}

/** Converts typed values to JSON strings and back. It throws or rejects only with `InvalidValue`. */
export class JsonCodec<Output> {
  readonly #schema: StandardSchema<unknown, Output> | undefined

  constructor(schema: StandardSchema<unknown, Output> | undefined) {
    this.#schema = schema
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
      throw badRequest(
        `schema is ${nameValue(schema)}: give a Standard Schema, such as one of zod 3.24 or valibot 1, or leave it out.`,
      )
  }

  /**
   * Serializes `value`, and validates the resulting JSON as a reader would, so that it is sure to be readable. The JSON
   * is made from `value` itself, because the schema's output may not be valid input. Later changes to `value` have no
   * effect.
   */
  encode(key: string, value: unknown): Soon<Decoded<Output>> {
    return this.decode(key, jsonOf(key, value), 'The value for')
  }

  /** Whether the schema's output equals the stored JSON. */
  isExact({ text, value }: Decoded<Output>): boolean {
    return this.#schema === undefined || fingerprint(value) === fingerprint(JSON.parse(text))
  }

  /**
   * Whether `expected`, the `if` of a `cas`, matches the stored value. It matches if it equals the stored JSON, or the
   * schema's output for that JSON.
   *
   * An ambiguous match is refused. If the schema converts seconds to ms, a stored 5 is read as 5000. But an expected
   * 5000 could also mean 5000 seconds.
   */
  async matches(key: string, stored: string, expected: string): Promise<boolean> {
    if (roundedIn(stored).size === 0 && isSameJson(stored, expected)) return true
    const wanted = fingerprint(JSON.parse(expected))
    const readsSo = async (text: string) => fingerprint((await this.decode(key, text)).value) === wanted
    return (await readsSo(stored)) && (await readsSo(expected).catch(() => true))
  }

  decode(key: string, text: string, what = 'The stored value of'): Soon<Decoded<Output>> {
    const invalid = (why: string, path: readonly PropertyKey[], cause: unknown) =>
      new InvalidValue(`${what} ${quoted(key)} ${why}`, key, path, cause)
    const roundedAt = (path: Path) => {
      const where = path.length > 0 ? ` at ${pathText(path)}` : ''
      const why = `has an integer above 2^53${where}, which would be rounded: store it as a string.`
      return invalid(why, path, new RangeError('The integer is too large for a number.'))
    }
    const judge = (verdict: Verdict<Output>): Decoded<Output> => {
      if (!verdict.issues) {
        // Read the whole output, which throws at any guard that the schema has passed on unread.
        if (isGuarded) partsOf(verdict.value)
        return { text, value: verdict.value }
      }
      const [issue] = verdict.issues
      const path = Array.from(issue?.path ?? [], (step) => (typeof step === 'object' ? step.key : step))
      const where = path.length > 0 ? ` at ${pathText(path)}` : ''
      throw invalid(`does not fit its schema${where}: ${issue?.message.slice(0, 200)}`, path, verdict.issues)
    }
    const threw = (error: unknown): never => {
      if (isGuarded && error instanceof InvalidValue) throw error
      throw invalid(`makes its schema throw: ${error instanceof Error ? error.message : nameValue(error)}`, [], error)
    }
    let value: unknown
    let verdict: Soon<Verdict<Output>>
    try {
      value = JSON.parse(text)
    } catch {
      // Drop the error of `JSON.parse`: it quotes the value, which may be a password.
      throw invalid('is not JSON: write it again, or delete it.', [], new SyntaxError('The value is not valid JSON.'))
    }
    const isGuarded = guardRounded(text, value, roundedAt)
    try {
      verdict = this.#schema === undefined ? { value: value as Output } : validate(this.#schema, value)
    } catch (error) {
      return threw(error)
    }
    return isThenable(verdict) ? Promise.resolve(verdict).then(judge, threw) : judge(verdict)
  }
}

interface Zod4<Output> {
  readonly _zod?: { run?(payload: object, context: object): Soon<{ value: Output; issues?: readonly unknown[] }> }
  safeParseAsync?(value: unknown): Promise<{ data: Output; error?: { issues: readonly Issue[] } }>
}

/**
 * Validates `value`. Zod 4 needs a workaround: its `validate` ignores the promise of an async refinement, and Node
 * crashes if that promise rejects. So call zod's internal `run` instead. The public `safeParseAsync` is safe too, but
 * would make synchronous schemas asynchronous.
 */
function validate<Output>(
  schema: StandardSchema<unknown, Output> & Zod4<Output>,
  value: unknown,
): Soon<Verdict<Output>> {
  const { _zod: zod } = schema
  if (zod?.run === undefined || schema.safeParseAsync === undefined) return schema['~standard'].validate(value)
  const parse = schema.safeParseAsync.bind(schema)
  const ran = zod.run({ value, issues: [] }, { async: true })
  return andThen(ran, (result): Soon<Verdict<Output>> => {
    if (result.issues?.length === 0) return { value: result.value }
    // Validate again: only zod's public methods give issues their messages.
    if (!isThenable(ran)) return schema['~standard'].validate(value)
    return parse(value).then(({ data, error }) => (error ? { issues: error.issues } : { value: data }))
  })
}

export function jsonOf(key: string, value: unknown): string {
  try {
    // Pass an empty name, and add the key only on an error: quoting the key takes longer than serializing the value.
    return exactJson(value, '')
  } catch (error) {
    if (!(error instanceof InexactJson)) throw error
    throw new InvalidValue(`The value for ${quoted(key)}${error.message}.`, key, error.path, error)
  }
}

/** Whether two strings are the same JSON, ignoring whitespace and property order. */
function isSameJson(one: string, other: string): boolean {
  const sorted = (_: string, value: unknown) =>
    typeof value !== 'object' || value === null || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
  try {
    return JSON.stringify(JSON.parse(one, sorted)) === JSON.stringify(JSON.parse(other, sorted))
  } catch {
    return false
  }
}
