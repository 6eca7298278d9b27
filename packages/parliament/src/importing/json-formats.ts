import { isUtf8 } from 'node:buffer'
import { quoted } from '@paxon/wire'
import { refuseWindowsPath } from '../input/json-input.ts'
import type { ImportEntries } from './entries.ts'
import { type Field, type FlatObject, JsonObjects } from './json-objects.ts'

// Converts the objects of the JSON-based import formats into keys and values.

export type JsonFormat = 'list' | 'object' | 'consul' | 'etcd'

/**
 * Parses JSON into `entries`.
 * @param given the format, or null to detect it from the first object
 * @returns the format that was read
 * @throws RangeError as {@link ImportEntries} does
 */
export function readJson(entries: ImportEntries, given: JsonFormat | null, separator: string | null): JsonFormat {
  let format = given
  for (const object of new JsonObjects(entries, separator)) {
    format ??= formatOf(entries, object)
    if (given === null && format !== 'etcd' && isOfEtcd(object))
      throw entries.fault(object.at, 'changes to the format of etcd', 'import each part by itself')
    if (format === 'object') addFields(entries, object, separator !== null)
    else addRecord(entries, object, format)
  }
  // etcd omits empty values, so a `--keys-only` dump looks as if all values were empty.
  if (format === 'etcd' && given === null && [...entries.all.values()].every((value) => value === ''))
    throw new RangeError('has no values: dump them without --keys-only, or give --format etcd if all are empty')
  return format ?? 'list'
}

const isOfEtcd = (object: FlatObject): boolean =>
  object.stands === 'in a dump' ||
  (object.fields.some(({ name }) => /^(?:create|mod)_?revision$/i.test(name)) && fieldOf(object, 'key') !== undefined)

/** Detects the format from the first object. Throws if it is ambiguous, since a wrong guess would write wrong data. */
function formatOf(entries: ImportEntries, object: FlatObject): JsonFormat {
  const has = (name: string) => fieldOf(object, name) !== undefined
  const isNumber = (name: string) => typeof fieldOf(object, name)?.value === 'number'
  if (isOfEtcd(object)) return 'etcd'
  if (has('key') && isNumber('flags')) return 'consul'
  if (has('key') && (isNumber('version') || object.stands === 'in a row')) return 'list'
  if (object.stands === 'in a list') {
    const advice =
      'give --format list if its objects have "key" and "value", --format consul if the values are base64, or --format etcd if the keys are too'
    throw entries.fault(object.at, 'is a list whose format is not certain, with an object', advice)
  }
  if (!has('key') || !has('value')) return 'object'
  const advice = 'give --format list if that is one key with its value, or --format object if these are two keys'
  throw entries.fault(object.at, 'has the fields "key" and "value"', advice)
}

function addFields(entries: ImportEntries, { fields, at, stands }: FlatObject, takesLiterals: boolean): void {
  if (stands !== 'alone') throw entries.fault(at, 'has more than the object', 'write one object only')
  for (const field of fields) {
    if (takesLiterals && field.value === null) {
      entries.skip(field.name)
      continue
    }
    refuseWindowsPath(entries.text, field.from, field.to)
    const isLiteral = takesLiterals && ['number', 'boolean'].includes(typeof field.value)
    // Keep a literal's source text, since JSON.parse would alter numbers such as 1.10 or a long id.
    const value = isLiteral ? entries.text.slice(field.from, field.to) : textIn(entries, field, field.name)
    entries.add(field.name, value, field.at)
  }
}

/**
 * Adds an object with `key` and `value`. Other fields, such as the version, belong to the source store and are not
 * imported.
 */
function addRecord(entries: ImportEntries, object: FlatObject, format: Exclude<JsonFormat, 'object'>): void {
  const only = (name: string): Field => {
    const [field, second] = object.fields.filter((each) => each.name.toLowerCase() === name)
    if (field === undefined)
      throw entries.fault(object.at, `has no "${name}" in the object`, 'each needs a key and a value')
    if (second !== undefined) throw entries.fault(second.at, `has a second "${name}"`, 'remove one of them')
    return field
  }
  const key = (format === 'etcd' ? base64In : textIn)(entries, only('key'), 'key')
  const isEmpty = format === 'etcd' && fieldOf(object, 'value') === undefined
  const value = isEmpty ? '' : (format === 'list' ? textIn : base64In)(entries, only('value'), key)
  const added = entries.add(key, value, object.at)
  if (object.fields.some(endsKey)) entries.expiring.push(added)
}

/** Whether a field marks its key as expiring. Consul calls a lease a session, and etcd may write lease 0 for none. */
const endsKey = ({ name, value }: Field): boolean =>
  name === 'lifetime'
    ? value !== 'permanent'
    : /^(?:ttlMs|lease|session)$/i.test(name) && Boolean(value) && value !== '0'

/** Finds a field ignoring case, since Consul's HTTP API capitalizes field names. */
const fieldOf = ({ fields }: FlatObject, name: string): Field | undefined =>
  fields.find((field) => field.name.toLowerCase() === name)

function textIn(entries: ImportEntries, { value, from }: Field, key: string): string {
  if (typeof value === 'string') return value
  const what = value === null ? 'null' : `a ${typeof value}`
  throw entries.fault(from, `has ${what} for ${quoted(key)}`, 'values are strings, so write one in quotation marks')
}

function base64In(entries: ImportEntries, field: Field, key: string): string {
  // Consul has null for an empty value.
  const base64 = field.value === null ? '' : textIn(entries, field, key)
  const bytes = Buffer.from(base64, 'base64')
  // Node silently skips invalid base64 characters, so validate by encoding again.
  if (bytes.toString('base64') !== base64)
    throw entries.fault(
      field.from,
      `has no base64 for ${quoted(key)}`,
      'give --format list if keys and values are plain texts',
    )
  if (isUtf8(bytes)) return bytes.toString()
  const advice = 'keys and values are strings, so remove it, or give --format list to keep all base64 as it is'
  throw entries.fault(field.from, `has bytes that are not UTF-8 for ${quoted(key)}`, advice)
}
