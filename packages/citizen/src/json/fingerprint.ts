export type Fields = Record<string, unknown>

/** Whether it is a plain object, also of another realm. */
export function isFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null
}

export const fieldOf = (value: unknown, name: string): unknown =>
  isFields(value) && Object.hasOwn(value, name) ? value[name] : undefined

export const namesOf = (value: unknown): string[] => (isFields(value) ? Object.keys(value) : [])

/** No value that can be written is nested more deeply. */
export const DEPTH_MAX = 256

let opaqueCount = 0

/**
 * A string that is equal for equal outputs of a schema, which may hold a `Date`, a `Map` or any other instance. What
 * shows nothing of its state equals nothing, so that a change of it is never overlooked.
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

/** Whether `other` equals `first` wherever `again` does. Two reads of one value differ in random ids and in times. */
export function agrees(first: unknown, other: unknown, again: unknown): boolean {
  if (fingerprint(first) === fingerprint(again)) return fingerprint(first) === fingerprint(other)
  if (Array.isArray(first) && Array.isArray(again))
    return (
      Array.isArray(other) &&
      other.length === first.length &&
      first.every((item, i) => agrees(item, other[i], again[i]))
    )
  // Of an instance that differs each time nothing can be said, unless it is a time.
  if (!isFields(first)) return other !== undefined && (typeof first !== 'object' || 'getTime' in Object(first))
  return [...namesOf(first), ...namesOf(other)].every((name) =>
    agrees(fieldOf(first, name), fieldOf(other, name), fieldOf(again, name)),
  )
}
