import { isUtf8 } from 'node:buffer'
import { countJsonFields } from '@paxon/law'
import { badRequest, encodingOf, nameValue, quoted, showInvisible } from '@paxon/wire'
import * as z from 'zod'
// Imported directly: going through `z.core` would pull all of zod, with its locales, into a bundle.
import { toDotPath } from 'zod/v4/core'
import { JSON_DEPTH_MAX, JSON_VALUES_MAX } from './limits.ts'

// Parses and validates request arguments. Invalid input throws ParliamentError BAD_REQUEST.

/** Percent-decodes a URL component once. */
export function unescaped(what: string, text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw badRequest(`${what} is not percent-encoded UTF-8: write a percent sign as %25.`)
  }
}

/** Parses a query string, converting values to numbers where the schema expects them. */
export function queryFields(query: string, { shape }: z.ZodObject): Record<string, unknown> {
  const fields = new Map<string, unknown>()
  for (const pair of query.split('&')) {
    if (pair === '') continue
    const [name = '', text = ''] = pair
      .split(/=(.*)/s, 2)
      .map((part) => unescaped('The query', part.replaceAll('+', ' ')))
    if (fields.has(name)) throw badRequest(`The query has ${quoted(name)} twice.`)
    const field: unknown = shape[name]
    const isNumber = takesNumbers(field instanceof z.ZodOptional ? field.unwrap() : field) && /^-?\d+$/.test(text)
    fields.set(name, isNumber ? Number(text) : text)
  }
  return Object.fromEntries(fields)
}

const takesNumbers = (schema: unknown): boolean =>
  schema instanceof z.ZodNumber || (schema instanceof z.ZodUnion && schema.options.some(takesNumbers))

/** Decodes a body as UTF-8, keeping any byte order mark as part of the value. */
export function bodyText(body: Buffer): string {
  if (isUtf8(body)) return body.toString()
  const cause = encodingOf(body) === 'utf-8' ? 'not UTF-8' : 'UTF-16'
  throw badRequest(`The body is ${cause}: send text as UTF-8, and other bytes as base64.`)
}

/** Parses a JSON body. An empty body means no arguments. */
export function bodyJson(body: Buffer): unknown {
  const text = bodyText(body).replace(/^\uFEFF/, '')
  if (text === '') return {}
  // Check depth and size before parsing, since a million brackets would cost the parser a hundred MB.
  const written = countJsonFields(body, JSON_DEPTH_MAX, JSON_VALUES_MAX, text)
  if (written === 'too deep') throw badRequest(`The body is nested more than ${JSON_DEPTH_MAX} deep.`)
  if (written === 'too many values') throw badRequest(`The body has more than ${JSON_VALUES_MAX} values.`)
  const json = parsed(text)
  // Reject duplicate fields: `JSON.parse` keeps only the last, which could silently drop a condition.
  if (fieldsIn(json) < written) throw badRequest('The body has a field twice in one object.')
  return json
}

function fieldsIn(json: unknown): number {
  const parts = typeof json === 'object' && json !== null ? Object.values(json) : []
  return parts.reduce<number>((sum, part) => sum + fieldsIn(part), Array.isArray(json) ? 0 : parts.length)
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw badRequest(`The body is not JSON: ${showInvisible((error as Error).message)}.`)
  }
}

/** @param what the name of the input in error messages, such as `The body` */
export function checked<Schema extends z.ZodType>(what: string, schema: Schema, given: unknown): z.output<Schema> {
  const result = schema.safeParse(given)
  if (result.success) return result.data
  throw badRequest(`${objection(what, given, result.error.issues, [])}.`)
}

type Issues = readonly z.core.$ZodIssue[]

/** Describes one validation issue. Prefers an unknown field, which is often a misspelling of a missing one. */
function objection(what: string, all: unknown, issues: Issues, within: readonly PropertyKey[]): string {
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0]
  const path = [...within, ...(issue?.path ?? [])]
  const place = path.length === 0 ? what : toDotPath(path)
  const given = path.reduce<unknown>((part, name) => Reflect.get(Object(part), name), all)
  const is = `${place} is ${given === undefined ? 'missing' : nameValue(given)}`
  switch (issue?.code) {
    case 'unrecognized_keys':
      return `${place} has the unknown field ${quoted(issue.keys[0] ?? '')}: /v1/openapi.json lists the known ones`
    case 'invalid_union':
      return objection(what, all, issue.errors.toSorted((a, b) => weightOf(a) - weightOf(b))[0] ?? [], path)
    case 'invalid_type':
      return `${is}, and must be ${TYPE_NAMES[issue.expected] ?? issue.expected}`
    case 'invalid_value':
      return `${is}, and must be ${issue.values.join(' or ')}`
    case 'too_small':
      return `${is}, and must be at least ${issue.minimum}`
    case 'too_big':
      return `${is}, and must be at most ${issue.maximum}`
    default:
      return `${is}: ${issue?.message}`
  }
}

/**
 * Scores a mismatch with one alternative of a union. The alternative that knows most of the given fields is assumed to
 * be meant.
 */
const weightOf = (issues: Issues): number =>
  issues.reduce((sum, issue) => sum + (issue.code === 'unrecognized_keys' ? 10 * issue.keys.length : 1), 0)

const TYPE_NAMES: Readonly<Record<string, string>> = {
  string: 'a text',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
}
