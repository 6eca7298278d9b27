import { type Clock, type Network, type Secret, type TlsTrust, withTls } from '@paxon/messenger'
import {
  badRequest,
  checkFields,
  checkMs,
  checkOptionsOf,
  cleanText,
  LEVELS,
  type Level,
  nameValue,
  type OptionAdvice,
  type OptionNames,
  ParliamentError,
  type ParliamentUrl,
  parliamentSchema,
  readUrl,
} from '@paxon/wire'
import { addressesFrom } from './connection/addresses.ts'
import { DEADLINE_MS_MAX } from './defaults-and-limits.ts'

/** A priest in the same program, such as an embedded `Priest`. */
export interface PriestHere {
  readonly here: { readonly url: string; readonly network: Network }
}

/** Options of a `Citizen`. Only `at` is required. */
export interface CitizenOptions {
  /**
   * The addresses of priests, `ws://host:port` or `wss://host:port`, with a path if a reverse proxy needs one. One
   * reachable address is enough; with several, the citizen can start while one priest is absent. A string may hold
   * several, separated by commas.
   */
  readonly at: string | readonly string[] | PriestHere
  /**
   * How long a call may take in ms, unless it sets its own `deadlineMs`. Default 10,000, or more with `roundTripMs`;
   * above 0 and at most 3,600,000 (an hour).
   */
  readonly deadlineMs?: number | undefined
  /** The `failFast` of calls that do not set their own. Default false. */
  readonly failFast?: boolean | undefined
  /**
   * The longest round trip to expect, to the priests and between them, in ms. Default 300; at most 2,000. Network
   * timeouts and the defaults of `deadlineMs` and `ttlMs` grow in proportion; a smaller value does not shorten them.
   * Above 300, the `ttlMs` of a lease or lock must be at least 12 times this value.
   */
  readonly roundTripMs?: number | undefined
  /**
   * Whether to also use the addresses that priests advertise, besides those in `at`. Default true. Set it to false if
   * those addresses cannot be reached, as behind port forwarding.
   */
  readonly learn?: boolean | undefined
  /**
   * Whether to start at a random address of `at`, so that clients spread over the priests. Default true. Set it to
   * false to try them in order, for example if the first is the nearest.
   */
  readonly spread?: boolean | undefined
  /**
   * The id of the parliament, as `parliament status --json` shows it. Priests of any other parliament are not used; if
   * only such priests answer, calls fail immediately with `WRONG_PARLIAMENT`. Default: the parliament that answers
   * first.
   */
  readonly parliament?: string | undefined
  /**
   * Whether to switch to a parliament that has replaced the original one, as after `parliament restore`. Default false:
   * calls then fail with `WRONG_PARLIAMENT`. The citizen switches when no priest of the original answers, but a priest
   * of another parliament does. The new parliament's data may be older than what this citizen has seen.
   */
  readonly followRestore?: boolean | undefined
  /**
   * The main secret (the content of the priests' `--secret-file`), or the secret of an account or entry. A trailing
   * newline is ignored. The citizen proves that it knows the secret without sending it. Omit it if the priests have
   * none.
   */
  readonly secret?: Secret | undefined
  /**
   * For `wss://`: `{ ca }` is the content of a PEM file with the certificate authorities to trust. Default: Node's. If
   * all addresses in `at` are `wss://`, the citizen makes no unencrypted connection, whatever priests advertise.
   */
  readonly tls?: TlsTrust | undefined
  /**
   * This program's name in `parliament clients`, the list of locks and the priests' logs. It is truncated to 80
   * characters, and shown with the host, process id and release. `false` sends none of this information. Default: the
   * names of its package and script, such as `billing/worker.js`, and in a browser the site. With a custom `clock`, no
   * host, process id or default name is sent.
   */
  readonly name?: string | false | undefined
  /** How connections are made. Default: WebSocket. Another network is for tests. */
  readonly network?: Network | undefined
  /** The clock for deadlines and pauses. Default: the system's. Another clock is for tests. */
  readonly clock?: Clock | undefined
  /** Returns random numbers in [0, 1), to choose the first address and retry delays. Default: `Math.random`. */
  readonly chance?: (() => number) | undefined
  /** Returns `bytes` random bytes as hex digits, for authentication. Default: the platform's `crypto`. */
  readonly randomHex?: ((bytes: number) => string) | undefined
}

/** Options that accompany a URL. `secret` and `tls` override the URL's. */
export interface UrlOptions extends Omit<CitizenOptions, 'at'> {
  /** Addresses to use instead of the URL's, as behind port forwarding. If the URL uses TLS, so do these. */
  readonly at?: string | readonly string[] | undefined
}

/** Options of every call. */
export interface CallOptions {
  /** Rejects the call with `ABORTED` when it aborts. A write that was already sent may still pass. */
  readonly signal?: AbortSignal | undefined
  /** How long this call may take in ms, up to 3,600,000 (an hour). Default: the citizen's `deadlineMs`. */
  readonly deadlineMs?: number | undefined
  /**
   * If true, a call that needs a majority fails immediately during a known outage, instead of waiting for its deadline.
   * This applies only if the call was never sent, so the outcome is `none`. Watches, mirrors, renewals and releases
   * ignore it. Default: the citizen's `failFast`.
   */
  readonly failFast?: boolean | undefined
}

/** Options of `get` and `inquire`. */
export interface InquiryOptions extends CallOptions {
  /**
   * How recent the answer must be. Default `linearizable`, or `at-least` if `atLeast` is given. At every level, a
   * citizen never sees an older state than it has seen before.
   * - `linearizable`: includes everything that had passed when the call was made. The president checks with a majority
   *   that it still presides; many inquiries share one check.
   * - `decree`: the same guarantee, by a decree that is written into the ledgers. It costs as much as a write.
   * - `at-least`: includes all decrees up to `atLeast`. Any priest answers by itself, once it has applied them.
   * - `local`: the priest's current state, which may be stale. This is the fastest, and works without a majority.
   */
  readonly level?: Level | undefined
  /** A decree number that an earlier call returned. The answer includes that decree. */
  readonly atLeast?: number | undefined
}

export const OF_EVERY_CALL: OptionNames<CallOptions> = { deadlineMs: true, signal: true, failFast: true }
export const OF_INQUIRY: OptionNames<InquiryOptions> = { ...OF_EVERY_CALL, level: true, atLeast: true }
export const OF_CITIZEN: OptionNames<CitizenOptions> = {
  at: true,
  failFast: true,
  deadlineMs: true,
  roundTripMs: true,
  learn: true,
  spread: true,
  parliament: true,
  followRestore: true,
  secret: true,
  tls: true,
  name: true,
  network: true,
  clock: true,
  chance: true,
  randomHex: true,
}

/** Validates the options that are not validated where they are used. @throws ParliamentError BAD_REQUEST */
export function checkCitizenOptions(options: CitizenOptions): void {
  checkOptionsOf('a Citizen', options, OF_CITIZEN)
  checkFailFast(options)
  if (typeof options.name !== 'string' && options.name)
    throw badRequest(
      `name is ${nameValue(options.name)}: give a string, or false to tell priests nothing of this program.`,
    )
  // Reject strings other than "true". Otherwise "false", as read from an environment variable, would count as true.
  for (const name of ['learn', 'spread', 'followRestore'] as const) {
    const given: unknown = options[name]
    if (typeof given === 'string' && given !== 'true')
      throw badRequest(`${name} is ${nameValue(given)}: write true or false, without quotation marks.`)
  }
}

/**
 * Normalizes the arguments of `new Citizen` and `Citizen.connect` (a URL plus options, or options alone) into one
 * object.
 * @throws ParliamentError USAGE, which shows no part of the URL; BAD_REQUEST
 */
export function optionsFrom(
  first: string | UrlObject | undefined | (CitizenOptions & CallOptions),
  options: UrlOptions & CallOptions = {},
): CitizenOptions & CallOptions {
  if (isUrlObject(first)) return optionsFrom(first.href, options)
  if (typeof first !== 'string' && first !== undefined && first !== null) {
    checkFields('the options after the settings of a Citizen', options, {}, () => 'Put it into the first argument.')
    return first
  }
  const { at, secret, ca } = urlFrom(first ?? '')
  checkOptionsOf('a Citizen', options, { ...OF_CITIZEN, signal: true })
  const addresses = addressesFrom(options.at ?? at)
  return {
    ...options,
    at: at.every((address) => address.startsWith('wss:')) ? addresses.map(withTls) : addresses,
    secret: options.secret ?? secret,
    tls: ca === undefined ? options.tls : { ...options.tls, ca: options.tls?.ca ?? ca },
  }
}

type UrlObject = { readonly href: string }

/** Recognizes a `URL` by its `href`. `instanceof` would fail under jsdom, which has its own `URL` class. */
const isUrlObject = (given: unknown): given is UrlObject =>
  typeof Reflect.get(Object(given), 'href') === 'string' && !('at' in Object(given))

function urlFrom(text: string): ParliamentUrl {
  if (cleanText(text) === '')
    throw new ParliamentError(
      'BAD_REQUEST',
      'No URL was given, so its variable, such as PARLIAMENT_URL, is probably not set: set it to what "parliament url" prints.',
    )
  try {
    return readUrl(text)
  } catch (error) {
    throw error instanceof RangeError ? new ParliamentError('USAGE', `The URL ${error.message}.`) : error
  }
}

const isPriestHere = (at: CitizenOptions['at']): at is PriestHere =>
  typeof at === 'object' && at !== null && 'here' in at

/** If `at` is a priest in the same program, replaces it with that priest's address and network. */
export function withPriestHere(options: CitizenOptions): CitizenOptions & { readonly at: string | readonly string[] } {
  const { at, secret, ...rest } = options
  // `secret` is dropped, since an in-process priest requires no authentication.
  if (isPriestHere(at)) return { ...rest, at: at.here.url, network: at.here.network, learn: false }
  return { ...options, at }
}

/** Validates a call's options against the allowed `names`. @throws ParliamentError BAD_REQUEST */
export function checkCall(
  call: string,
  options: CallOptions | undefined,
  names: OptionNames = OF_EVERY_CALL,
  advice?: OptionAdvice,
): void {
  if (options === undefined) return
  checkOptionsOf(call, options, names, advice)
  checkSignal(options.signal)
  checkFailFast(options)
}

function checkFailFast({ failFast }: CallOptions): void {
  if (failFast !== undefined && typeof failFast !== 'boolean')
    throw badRequest(`failFast is ${nameValue(failFast)}: it must be true or false.`)
}

export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal !== undefined && typeof signal?.addEventListener !== 'function')
    throw badRequest(`signal is ${nameValue(signal)}: give the signal of an AbortController, or leave it out.`)
}

export function checkFunction(name: string, given: unknown): void {
  if (typeof given !== 'function') throw badRequest(`${name} is ${nameValue(given)}: it must be a function.`)
  if (/GeneratorFunction$/.test(Object(given)[Symbol.toStringTag]))
    throw badRequest(`${name} is a generator, so calling it would not run its body: leave out the * after "function".`)
}

/** Checks a deadline. @throws ParliamentError BAD_REQUEST */
export const deadlineFrom = (deadlineMs: number): number => checkMs('deadlineMs', deadlineMs, DEADLINE_MS_MAX)

/** Checks the id of a parliament. @throws ParliamentError USAGE */
export function parliamentFrom(text: string | undefined): string | null {
  if (text === undefined) return null
  const { data } = parliamentSchema.safeParse(typeof text === 'string' ? text.trim().toLowerCase() : text)
  if (data !== undefined) return data
  throw new ParliamentError(
    'USAGE',
    `parliament is ${nameValue(text)}, which is not the id of one: copy it from "parliament status --json".`,
  )
}

/** Validates and returns an inquiry's consistency level. @throws ParliamentError BAD_REQUEST */
export function levelFrom({ level, atLeast }: InquiryOptions = {}): Level {
  if (atLeast !== undefined && !(Number.isSafeInteger(atLeast) && atLeast >= 0))
    throw badRequest(`atLeast is ${nameValue(atLeast)}: it must be the number of a decree.`)
  if (level === undefined) return atLeast === undefined ? 'linearizable' : 'at-least'
  if (LEVELS.includes(level)) return level
  throw badRequest(`level is ${nameValue(level)}: it must be one of ${LEVELS.join(', ')}.`)
}

/** What `watch` follows: one key, or all keys with a prefix. */
export type Watched =
  { readonly key: string; readonly prefix?: undefined } | { readonly prefix: string; readonly key?: undefined }
