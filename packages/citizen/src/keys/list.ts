import { attachedQuestion, type ListRange, readListAnswer } from '@paxon/law'
import { badRequest, nameSchema, nameValue, type OptionNames } from '@paxon/wire'
import type { Answer, StateCopy } from '../calls/call.js'
import { checkKeys, decode, encode } from '../calls/law-calls.js'
import { checkCall, type InquiryOptions, OF_INQUIRY } from '../options.js'

/** A key with its value. */
export interface Entry<Value = string> {
  /** The key. */
  readonly key: string
  /** Its value. */
  readonly value: Value
  /** The number of the decree that wrote the value. */
  readonly version: number
}
/** A key without its value. */
export type KeyEntry = Omit<Entry, 'value'>

/** Which keys are meant. Without any of the three it is all of them. */
export interface KeyRange {
  /** Those that begin with this text. */
  readonly prefix?: string | undefined
  /** This one and those after it. */
  readonly from?: string | undefined
  /** Those before this one. */
  readonly to?: string | undefined
}

/** Options of `list`. */
export interface ListOptions extends Omit<InquiryOptions, 'level'> {
  /** With `false` only the keys and their versions are read. */
  readonly values?: boolean | undefined
  /** The most entries; by default all. */
  readonly limit?: number | undefined
  /** How recent the state must be that is listed; as for `get`. */
  readonly level?: Exclude<InquiryOptions['level'], 'decree'>
}

/** Options of `page`. */
export interface PageOptions extends ListOptions {
  /** The `next` of the page before. */
  readonly after?: string | undefined
}

/** The result of `page`. */
export interface Page<E = Entry> {
  /** The page shows the state as of this decree; so do all pages that follow it. */
  readonly decree: number
  /** In the order of the bytes of their keys in UTF-8. */
  readonly entries: readonly E[]
  /** Give it as `after` to get the next page, within 60 s. Null: this was the last one. */
  readonly next: string | null
}

/** Asks for a page. `copy` names the state of a later page; with null the priest keeps the state that answers. */
export type ListInquiry = <T>(
  build: () => Uint8Array,
  options: InquiryOptions,
  copy: StateCopy | null,
  read: (answer: Answer) => T,
) => Promise<T>

const OF_PAGE: OptionNames<PageOptions> = { ...OF_INQUIRY, values: true, limit: true, after: true }
/** A list hands `after` on to its first page. */
const OF_LIST: OptionNames<PageOptions> = { ...OF_PAGE, after: 'rare' }

function checkRange(what: KeyRange): void {
  if (typeof what === 'string') throw badRequest(`The range of keys is ${nameValue(what)}: write it as { prefix: … }.`)
  checkKeys('the range of keys', what, ['prefix', 'from', 'to'])
}

function checkListOptions(call: string, options: PageOptions, names: OptionNames): void {
  checkCall(call, options, names)
  const { values, limit, level } = options
  if (values !== undefined && typeof values !== 'boolean')
    throw badRequest(`values is ${nameValue(values)}: it must be true or false.`)
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 1))
    throw badRequest(`limit is ${nameValue(limit)}: it must be a whole number from 1.`)
  if ((level as string | undefined) === 'decree')
    throw badRequest('A list has no level "decree": leave it out, and the list includes all that has passed.')
}

/** One page of a list, for a program. @throws ParliamentError in its promise */
export async function page(ask: ListInquiry, what: KeyRange, options: PageOptions = {}): Promise<Page> {
  checkRange(what)
  checkListOptions('page', options, OF_PAGE)
  return await readPage(ask, what, options)
}

/** The same, for arguments that are checked already. @param room the most bytes of a later page */
export async function readPage(ask: ListInquiry, what: KeyRange, options: PageOptions, room?: number): Promise<Page> {
  const { after, values, limit, ...inquiry } = options
  const place = after === undefined ? null : placeFrom(after)
  const { prefix, from, to } = what
  const range: ListRange = {
    ...(prefix === undefined ? {} : { prefix }),
    ...(from === undefined ? {} : { from }),
    ...(to === undefined ? {} : { to }),
    ...(place === null ? {} : { after: place.key }),
    ...(limit === undefined ? {} : { limit }),
    ...(values === false ? { keys: true } : {}),
  }
  return await ask(
    () => encode(() => attachedQuestion({ list: range }), {}),
    inquiry,
    place === null ? null : { by: place.by, decree: place.decree, room },
    ({ decree, by, body }) => pageOf(decree, by, body),
  )
}

/** @throws ParliamentError REFUSED_BY_LAW, BAD_REQUEST */
export function pageOf(decree: number, by: string, body: Uint8Array): Page {
  const { entries, next } = decode(readListAnswer, body, 'none')
  return {
    decree,
    entries: entries.map(([key, value, version]) =>
      value === null ? { key, version } : { key, value, version },
    ) as Entry[],
    next: next === null ? null : `${by}/${decree}/${next}`,
  }
}

/** What `next` of a page says: the priest that keeps the state, its decree, and the last key of the page. */
function placeFrom(next: unknown): StateCopy & { readonly key: string } {
  const [, by = '', decree = '', key = ''] =
    /^([^/]*)\/(\d{1,16})\/(.+)$/s.exec(typeof next === 'string' ? next : '') ?? []
  const { data: priest } = nameSchema.safeParse(by)
  if (priest === undefined || !Number.isSafeInteger(Number(decree)))
    throw badRequest(`after is ${nameValue(next)}: it must be the "next" of an earlier page.`)
  return { by: priest, decree: Number(decree), key }
}

/** All entries, page by page. Nothing is read ahead of the program. */
export async function* listEntries(
  ask: ListInquiry,
  what: KeyRange,
  { limit, ...options }: ListOptions,
): AsyncGenerator<Entry, undefined> {
  let left = limit ?? Number.POSITIVE_INFINITY
  let after: string | null | undefined
  while (after !== null && left > 0) {
    const { entries, next }: Page = await readPage(ask, what, {
      ...options,
      ...(after === undefined ? {} : { after }),
      ...(left === Number.POSITIVE_INFINITY ? {} : { limit: left }),
    })
    yield* entries
    left -= entries.length
    after = next
  }
}

/** Checks the arguments at the call, since a generator would only do so when it is read. */
export function list(ask: ListInquiry, what: KeyRange, options: ListOptions = {}): AsyncGenerator<Entry, undefined> {
  checkRange(what)
  checkListOptions('list', options, OF_LIST)
  return listEntries(ask, what, options)
}
