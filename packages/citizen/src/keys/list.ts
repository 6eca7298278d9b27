import { attachedQuestion, drawable, KEY_BYTES_MAX, type ListRange, readListAnswer } from '@paxon/law'
import { badRequest, nameSchema, nameValue, type OptionNames, ParliamentError, utf8 } from '@paxon/wire'
import type { StateCopy } from '../calls/call.ts'
import type { Caller } from '../calls/caller.ts'
import { checkKeys, decode, encode, type ListInquiry } from '../calls/law-calls.ts'
import { HELD_VIEW, LIFETIMES } from '../internal-options.ts'
import { checkCall, type InquiryOptions, OF_INQUIRY } from '../options.ts'
import { restingOn } from '../premises.ts'
import { keepingView } from './kept-view.ts'
import { notePage } from './plain-reads.ts'

/** A key with its value. */
export interface Entry<Value = string> {
  /** The key. */
  readonly key: string
  /** The key's value. */
  readonly value: Value
  /** The number of the decree that wrote the value. */
  readonly version: number
}
/** A key without its value. */
export type KeyEntry = Omit<Entry, 'value'>

/** A range of keys. An empty object selects all keys. */
export interface KeyRange {
  /** Only keys that begin with this string. */
  readonly prefix?: string | undefined
  /** The start of the range, inclusive. */
  readonly from?: string | undefined
  /** The end of the range, exclusive. */
  readonly to?: string | undefined
}

/** Options of `list`. */
export interface ListOptions extends Omit<InquiryOptions, 'level'> {
  /** With `false` only the keys and their versions are read. */
  readonly values?: boolean | undefined
  /** The maximum number of entries; by default all. */
  readonly limit?: number | undefined
  /** The consistency level, as for `get`. */
  readonly level?: Exclude<InquiryOptions['level'], 'decree'>
}

/** Options of `page`. */
export interface PageOptions extends ListOptions {
  /** The `next` of the previous page. */
  readonly after?: string | undefined
}

/** The result of `page`. */
export interface Page<E = Entry> {
  /** The page shows the state as of this decree; so do all pages that follow it. */
  readonly decree: number
  /** The entries, sorted by their keys' UTF-8 bytes. */
  readonly entries: readonly E[]
  /** Pass this as `after` within 60 s to get the next page. Null on the last page. */
  readonly next: string | null
}

/** `list` has the same options, with `after` for its first page. */
const OF_PAGE: OptionNames<PageOptions> = { ...OF_INQUIRY, values: true, limit: true, after: true }

export function checkRange(what: KeyRange): void {
  if (typeof what === 'string') throw badRequest(`The range of keys is ${nameValue(what)}: write it as { prefix: … }.`)
  const last = longestKeyBefore(what?.from)
  checkKeys('the range of keys', last === null ? what : { ...what, from: last }, ['prefix', 'from', 'to'])
}

export function checkListOptions(call: string, options: PageOptions, names: OptionNames): void {
  checkCall(call, options, names)
  const { values, limit, level } = options
  if (values !== undefined && typeof values !== 'boolean')
    throw badRequest(`values is ${nameValue(values)}: it must be true or false.`)
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 1))
    throw badRequest(`limit is ${nameValue(limit)}: it must be a whole number from 1.`)
  if ((level as string | undefined) === 'decree')
    throw badRequest('A list has no level "decree": leave it out, and the list includes all that has passed.')
}

/** Checks the arguments and reads one page. Errors reject the promise. */
export async function page(reader: ListReader, what: KeyRange, options: PageOptions = {}): Promise<Page> {
  checkRange(what)
  checkListOptions('page', options, OF_PAGE)
  const { cursors } = reader.calls
  const premise = cursors.premiseOf(options.after)
  const found = await plainPage(reader, what, restingOn(options, [premise]))
  if (found.next !== null) cursors.add(found.next, premise)
  return found
}

/** Reads one page for a program, which may be doing so within the function of a transaction. */
function plainPage(reader: ListReader, what: KeyRange, options: PageOptions): Promise<Page> {
  const from = options.after === undefined ? what.from : `${placeFrom(options.after).key}\0`
  const paging = readPage(reader.ask ?? reader.calls.list, what, options)
  return notePage(reader, { ...what, from }, options.limit, paging)
}

/** Reads one page without checking the arguments. @param room the maximum bytes of a later page */
export async function readPage(ask: ListInquiry, what: KeyRange, options: PageOptions, room?: number): Promise<Page> {
  const { after, values, limit, ...inquiry } = options
  const place = after === undefined ? null : placeFrom(after)
  const range: ListRange = {
    ...rangeOf(what),
    ...(place === null ? {} : { after: place.key }),
    ...(limit === undefined ? {} : { limit }),
    ...(values === false ? { keys: true } : {}),
    ...(LIFETIMES in options ? { lifetimes: true } : {}),
  }
  return await ask(
    () => encode(() => attachedQuestion({ list: range }), {}),
    inquiry,
    place === null ? null : { by: place.by, decree: place.decree, room },
    ({ decree, by, body }) => pageOf(decree, by, body),
  )
}

function rangeOf({ prefix, from, to }: KeyRange): ListRange {
  const last = longestKeyBefore(from)
  return {
    ...(prefix === undefined ? {} : { prefix }),
    ...(from === undefined ? {} : { from }),
    ...(last === null ? {} : { from: last, after: last }),
    ...(to === undefined ? {} : { to }),
  }
}

/**
 * If `from` is a key of the maximum length followed by NUL, returns that key; otherwise null. Programs append NUL to
 * resume a list after a key, but a priest would reject this `from` as too long.
 */
function longestKeyBefore(from: unknown): string | null {
  const key = typeof from === 'string' && from.endsWith('\0') ? from.slice(0, -1) : ''
  return utf8(key).length === KEY_BYTES_MAX ? key : null
}

/** @throws ParliamentError REFUSED_BY_LAW, BAD_REQUEST */
export function pageOf(decree: number, by: string, body: Uint8Array): Page {
  const { entries, next } = decode(readListAnswer, body, 'none')
  return {
    decree,
    entries: entries.map(([key, value, version, lifetime]) => {
      const entry = value === null ? { key, version } : { key, value, version }
      return lifetime === undefined ? entry : { ...entry, lifetime }
    }) as Entry[],
    next: next === null ? null : `${by}/${decree}/${next}`,
  }
}

/**
 * Parses a page's `next`: the priest that keeps the list's snapshot, the snapshot's decree, and the page's last key.
 */
function placeFrom(next: unknown): StateCopy & { readonly key: string } {
  const [, by = '', decree = '', key = ''] =
    /^([^/]*)\/(\d{1,16})\/(.+)$/s.exec(typeof next === 'string' ? next : '') ?? []
  const { data: priest } = nameSchema.safeParse(by)
  if (priest === undefined || !Number.isSafeInteger(Number(decree)))
    throw badRequest(`after is ${nameValue(next)}: it must be the "next" of an earlier page.`)
  return { by: priest, decree: Number(decree), key }
}

export interface ListReader {
  readonly calls: Caller
  /** Replaces `calls.list`. */
  readonly ask?: ListInquiry
  /** For a typed list (`JsonKeys`): the prefix that is stripped from the keys that the program sees. */
  readonly prefix?: string
}

/**
 * How often to refresh the priest's snapshot, which expires after a minute without requests. Refreshes happen only
 * between entries, so a short interval leaves the reader nearly a minute for each entry.
 */
let REFRESH_MS = 1_000

/** Yields all entries, page by page, without reading ahead. */
async function* listEntries(
  reader: ListReader,
  what: KeyRange,
  options: ListOptions,
): AsyncGenerator<Entry, undefined> {
  const { calls, ask = calls.list, prefix = '' } = reader
  let { limit } = options
  let { entries, next } = await plainPage(reader, what, options)
  for (let isFirstPage = true; next !== null && entries.length !== limit; isFirstPage = false) {
    const { key, ...copy } = placeFrom(next)
    yield* keepingView(entries, {
      clock: calls.clock,
      ask: (question, limits) => ask(question, limits, copy, () => {}),
      beginning: () => attachedQuestion({ list: { ...rangeOf(what), limit: 1, keys: true } }),
      isFirstPage,
      everyMs: REFRESH_MS,
      isHeld: HELD_VIEW in options,
    })
    if (limit !== undefined) limit -= entries.length
    try {
      ;({ entries, next } = await plainPage(reader, what, { ...options, limit, after: next }))
    } catch (cause) {
      if (!(cause instanceof ParliamentError && cause.code === 'STATE_GONE')) throw cause
      const from = JSON.stringify(`${key.slice(prefix.length)}\0`)
      const message = `${copy.by} does not keep this list's state as of decree ${copy.decree} any more, or cannot be reached. To go on after the last key in the present state, list again with from: ${from} in the range. If all keys must be of one state, begin again.`
      throw new ParliamentError('STATE_GONE', message, 'none', { cause })
    }
  }
  yield* entries
}

/** Checks the arguments eagerly; a generator would do so only when iterated. */
export function list(reader: ListReader, what: KeyRange, options: ListOptions = {}): AsyncGenerator<Entry, undefined> {
  checkRange(what)
  checkListOptions('list', options, OF_PAGE)
  return listEntries(reader, what, restingOn(options, [reader.calls.cursors.premiseOf((options as PageOptions).after)]))
}

drawable((draw) => {
  REFRESH_MS = draw('REFRESH_MS', REFRESH_MS)
})
