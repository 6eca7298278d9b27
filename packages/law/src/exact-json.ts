/** A fixed nesting limit, so that a machine's stack size never decides whether a value is refused. */
const DEPTH_MAX = 256
/**
 * The most values that validation visits; no decree can hold more. Without it, a few objects that reference each other
 * many times could take exponential time.
 */
const VALUES_MAX = 2_000_000

/** Thrown if JSON would change or drop part of a value. */
export class InexactJson extends TypeError {
  /** The property names and indexes that lead to the offending part; empty for the value itself. */
  readonly path: readonly (string | number)[]

  constructor(message: string, path: readonly (string | number)[]) {
    super(message)
    this.path = path
  }
}

/**
 * Returns the JSON of a value, provided that `JSON.parse` would restore it exactly. Two changes are allowed, since
 * `===` sees neither when the field is read: `-0` becomes `0`, and an `undefined` property is omitted. What this
 * function accepts must never change, because `defineLaw` answers depend on it and ledgers are replayed.
 * @param what the start of the error's message, such as `the value of "flags/dark"`
 * @throws InexactJson for anything else that JSON would change or drop
 */
export function exactJson(value: unknown, what: string): string {
  checkedLength(value, what)
  return JSON.stringify(value)
}

/**
 * Like {@link exactJson}, but returns null, without serialising, if the JSON is certain to exceed `lengthMax`
 * characters.
 */
export const exactJsonUpTo = (lengthMax: number, value: unknown, what: string): string | null =>
  checkedLength(value, what) > lengthMax ? null : JSON.stringify(value)

/** Validates `value`, and returns a lower bound on the length of its JSON. @throws InexactJson */
function checkedLength(value: unknown, what: string): number {
  const walk: Walk = { parents: [], path: [], valuesLeft: VALUES_MAX, length: 0 }
  const fault = faultOf(value, walk)
  if (fault === null) return walk.length
  const path = walk.path.reverse()
  throw new InexactJson(`${what} cannot be written as JSON: ${pathText(path) || 'it'} ${fault}`, path)
}

/** Formats a path in JavaScript syntax, such as `users[0].name`. A long path is truncated. */
export function pathText(path: readonly PropertyKey[]): string {
  const steps = path.slice(0, 12).map((step, i) => {
    if (typeof step !== 'string') return `[${String(step)}]`
    return /^[a-z_$][\w$]{0,63}$/i.test(step)
      ? `${i === 0 ? '' : '.'}${step}`
      : `[${JSON.stringify(step.slice(0, 64))}]`
  })
  return steps.join('') + (path.length > steps.length ? '…' : '')
}

interface Walk {
  readonly parents: object[]
  /** The path to the offending value, in reverse, since it is filled while the recursion unwinds. */
  readonly path: (string | number)[]
  valuesLeft: number
  length: number
}

/** Describes the first part of `value` that JSON cannot represent, such as "is undefined". Null if there is none. */
function faultOf(value: unknown, walk: Walk): string | null {
  if (--walk.valuesLeft < 0) return `comes after ${VALUES_MAX} other values, which is too many`
  walk.length += typeof value === 'string' ? value.length + 2 : 1
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return null
  if (typeof value === 'number') return Number.isFinite(value) ? null : `is ${value}`
  if (value === undefined) return 'is undefined'
  if (typeof value !== 'object') return `is a ${typeof value === 'bigint' ? 'BigInt' : typeof value}`
  if (walk.parents.includes(value)) return 'refers to an object that contains it, which makes a circle'
  if (walk.parents.length === DEPTH_MAX) return `is nested more than ${DEPTH_MAX} levels deep`
  if (!isPlain(value)) return `is an instance of ${Object.getPrototypeOf(value).constructor?.name || 'a class'}`
  if ('toJSON' in value && typeof value.toJSON === 'function') return 'has a method toJSON'
  for (const symbol of Object.getOwnPropertySymbols(value)) {
    if (Object.prototype.propertyIsEnumerable.call(value, symbol)) return 'has a symbol as a key'
  }
  walk.parents.push(value)
  const fault = Array.isArray(value) ? faultInList(value, walk) : faultInObject(value as Record<string, unknown>, walk)
  walk.parents.pop()
  return fault
}

/**
 * Whether `value` is a plain object or array. Checks the prototype's shape, not its identity, since another realm (as
 * under jest) has its own prototypes.
 */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  if (Array.isArray(value)) return Array.isArray(prototype)
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null
}

function faultInList(list: readonly unknown[], walk: Walk): string | null {
  for (let i = 0; i < list.length; i++) {
    const fault = faultOf(list[i], walk)
    if (fault === null) continue
    walk.path.push(i)
    return fault
  }
  return Object.values(list).length > list.length ? 'is a list that also has named properties' : null
}

function faultInObject(object: Record<string, unknown>, walk: Walk): string | null {
  for (const name of Object.keys(object)) {
    const field = object[name]
    if (field !== undefined) walk.length += name.length + 3
    const fault = field === undefined ? null : faultOf(field, walk)
    if (fault === null) continue
    walk.path.push(name)
    return fault
  }
  return null
}
