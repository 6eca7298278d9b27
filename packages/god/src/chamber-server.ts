import { createHash, timingSafeEqual } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { HttpAnswer, HttpPost } from '@paxon/messenger'
import { isName, type Name, nameOf } from '@paxon/synod'
import { nameValue, ParliamentError } from '@paxon/wire'
import type { Pages } from './listen.ts'

/** What the chamber page (web console) can do to a priest. `back` undoes the others. */
export const PRIEST_CHANGES = ['absent', 'freeze', 'kill', 'back'] as const
export type PriestChange = (typeof PRIEST_CHANGES)[number]

/** The data that god serves to the chamber page at `/parliament.json`. */
export interface ChamberFacts {
  readonly priests: readonly { readonly name: string; readonly url: string }[]
  /** Whether the page must ask for the parliament's secret. */
  readonly hasSecret: boolean
  /** The actions that holders of the token may apply to a priest. */
  readonly changes: readonly PriestChange[]
  /** The priests named in the charter (cluster configuration file), if any. */
  readonly founders?: readonly string[]
  /** Whether the home page hides values and housekeeping decrees until the user asks for them. */
  readonly isDiscreet?: boolean
  /**
   * Why a priest process that god manages cannot answer. `ended` means that it exited without being killed from the
   * page.
   */
  readonly troubles?: Readonly<Record<string, 'killed' | 'frozen' | 'ended'>>
}

export interface ChamberOptions {
  /** The folder with the page's files. */
  readonly site: string
  /** The token required to change priests. Null forbids all changes. */
  readonly token: string | null
  /** The page's origin, `http://host:port`. Change requests from other origins are refused. */
  readonly origin: () => string
  readonly facts: () => ChamberFacts
  /**
   * Applies `change` to a priest.
   *
   * @throws ParliamentError
   */
  readonly change: (name: Name, change: PriestChange) => Promise<void>
}

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
}

/** Serves the chamber page (docs/operations/CHAMBER.md). The page queries the priests directly, like any client. */
export function chamberPages(options: ChamberOptions): Pages {
  return {
    onGet: (path) => {
      if (path === '/parliament.json') {
        const body = JSON.stringify({ ...options.facts(), origin: options.origin() })
        return { status: 200, body, headers: headers('application/json', options) }
      }
      return fileAnswer(path === '/' ? '/live.html' : path, options)
    },
    onPost: (path, request) =>
      path === '/priests' ? changePriest(request, options) : Promise.resolve({ status: 404, body: 'not found\n' }),
  }
}

/** Serves a static file. Only plain `name.ext` paths match, which prevents path traversal. */
function fileAnswer(path: string, options: ChamberOptions): HttpAnswer | null {
  const [, file, type = ''] = /^\/([a-z]+\.([a-z]+))$/.exec(path) ?? []
  const contentType = TYPES[type]
  if (file === undefined || contentType === undefined) return null
  try {
    return { status: 200, body: readFileSync(join(options.site, file), 'utf8'), headers: headers(contentType, options) }
  } catch {
    return null
  }
}

/** Returns response headers that restrict the page to its own files, and to connections with god and the priests. */
function headers(contentType: string, { facts }: ChamberOptions): Record<string, string> {
  // Allow HTTP too: the client probes a failed priest over HTTP before reconnecting.
  const urls = facts().priests.flatMap(({ url }) => [url, url.replace(/^ws/, 'http')])
  const priests = urls.map((url) => policySource(new URL(url)))
  const own = "script-src 'self'; style-src 'self'; img-src 'self'"
  return {
    'content-type': contentType,
    'content-security-policy': `default-src 'none'; ${own}; connect-src ${["'self'", ...new Set(priests)].join(' ')}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
    'cross-origin-resource-policy': 'same-origin',
    'x-content-type-options': 'nosniff',
    'referrer-policy': 'no-referrer',
    'cache-control': 'no-store',
  }
}

/**
 * A Content-Security-Policy cannot name IPv6 addresses or hosts with an underscore, so for those allow any host on the
 * port.
 */
const policySource = ({ origin, protocol, hostname, port }: URL): string =>
  /^[a-z0-9.-]+$/.test(hostname) ? origin : `${protocol}//*${port === '' ? '' : `:${port}`}`

/**
 * Handles `POST /priests`. Two checks keep other web pages from forging the request. The body must hold the token,
 * which unlike a cookie is never sent automatically. And `Origin` must match, in case the token leaks.
 */
async function changePriest({ origin, body }: HttpPost, options: ChamberOptions): Promise<HttpAnswer> {
  if (origin !== options.origin())
    return { status: 403, body: `priests are changed only from the page at ${options.origin()}\n` }
  const request = readRequest(body)
  if (options.token === null || !isSame(request?.token, options.token))
    return { status: 403, body: 'open the page with the whole address that god has printed, token included\n' }
  const { priest, change } = request ?? {}
  const known = options.facts()
  if (typeof priest !== 'string' || !isName(priest) || !known.priests.some(({ name }) => name === priest))
    return { status: 400, body: `there is no priest ${nameValue(priest)} here\n` }
  const wanted = known.changes.find((one) => one === change)
  if (wanted === undefined)
    return { status: 400, body: `${nameValue(change)} is none of ${known.changes.join(', ')}\n` }
  try {
    await options.change(nameOf(priest), wanted)
    return { status: 200, body: 'done\n' }
  } catch (error) {
    if (!(error instanceof ParliamentError)) throw error
    return { status: 409, body: `${error.message}\n` }
  }
}

function readRequest(body: string): Partial<Record<'token' | 'priest' | 'change', unknown>> | null {
  try {
    const json: unknown = JSON.parse(body)
    return typeof json === 'object' ? json : null
  } catch {
    return null
  }
}

const digest = (text: string): Buffer => createHash('sha256').update(text).digest()

/** Compares in constant time. */
const isSame = (given: unknown, token: string): boolean =>
  typeof given === 'string' && timingSafeEqual(digest(given), digest(token))
