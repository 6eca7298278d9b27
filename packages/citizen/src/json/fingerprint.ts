export type Fields = Record<string, unknown>

/** Whether `value` is a plain object, from any realm. */
export function isFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null
}

export const fieldOf = (value: unknown, name: string): unknown =>
  isFields(value) && Object.hasOwn(value, name) ? value[name] : undefined

export const namesOf = (value: unknown): string[] => (isFields(value) ? Object.keys(value) : [])

/** The maximum nesting depth of a writable value. */
export const DEPTH_MAX = 256

let opaqueCount = 0

/**
 * Returns a string for comparing values deeply, including `Date`, `Map` and other instances. An object with no visible
 * state gets a new string each time, so it always counts as changed.
 */
export function fingerprint(value: unknown, parents: unknown[] = []): string {
  if (typeof value === 'string') return `${value.length}"${value}`
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'function' || parents.length > DEPTH_MAX) return `?${++opaqueCount}`
  if (typeof value !== 'object' || value === null) return String(value)
  if (parents.includes(value)) return `^${parents.indexOf(value)}`
  parents.push(value)
  const print = Array.isArray(value) ? `[${value.map((item) => fingerprint(item, parents))}]` : printOf(value, parents)
  parents.pop()
  return print
}

function printOf(object: object, parents: unknown[]): string {
  let fields = ''
  for (const name of Object.keys(object).sort()) {
    const field = (object as Fields)[name]
    if (field !== undefined) fields += `${name.length}"${name}${fingerprint(field, parents)},`
  }
  if (isFields(object)) return `{${fields}}`
  const state = stateOf(object)
  if (state === '[object Object]' && fields === '') return `?${++opaqueCount}`
  return `${object.constructor?.name}(${fingerprint(state, parents)}){${fields}}`
}

function stateOf(instance: object): unknown {
  if ('toJSON' in instance && typeof instance.toJSON === 'function') return instance.toJSON()
  return 'size' in instance && Symbol.iterator in instance ? [...(instance as Iterable<unknown>)] : String(instance)
}

/**
 * Whether `other` equals `first`, ignoring parts that the schema generates on each decoding, such as random ids.
 * @param again a second decoding of the same JSON as `first`. Wherever the two differ, the part is generated.
 */
export function agrees(first: unknown, other: unknown, again: unknown): boolean {
  if (fingerprint(first) === fingerprint(again)) return fingerprint(first) === fingerprint(other)
  if (Array.isArray(first) && Array.isArray(again))
    return (
      Array.isArray(other) &&
      other.length === first.length &&
      first.every((item, i) => agrees(item, other[i], again[i]))
    )
  // The schema generates this part anew on each decoding, so it cannot be compared. Accept it if it is a primitive or a
  // date.
  if (!isFields(first)) return other !== undefined && (typeof first !== 'object' || 'getTime' in Object(first))
  return [...namesOf(first), ...namesOf(other)].every((name) =>
    agrees(fieldOf(first, name), fieldOf(other, name), fieldOf(again, name)),
  )
}
