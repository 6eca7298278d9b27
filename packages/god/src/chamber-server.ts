import { createHash, timingSafeEqual } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { HttpAnswer, HttpPost } from '@paxon/messenger'
import { isName, type Name, nameOf } from '@paxon/synod'
import { nameValue, ParliamentError } from '@paxon/wire'
import type { Pages } from './listen.js'

/** What the chamber page can do to a priest. `back` undoes each of the others. */
export const PRIEST_CHANGES = ['absent', 'freeze', 'kill', 'back'] as const
export type PriestChange = (typeof PRIEST_CHANGES)[number]

/** What god tells the chamber page, at `/parliament.json`. */
export interface ChamberFacts {
  readonly priests: readonly { readonly name: string; readonly url: string }[]
  /** Whether the page must ask for the parliament's secret. */
  readonly hasSecret: boolean
  /** What whoever has the token may do to a priest. */
  readonly changes: readonly PriestChange[]
  /** The names in the charter, if there is one. */
  readonly founders?: readonly string[]
  /** Whether the first page shows values and housekeeping only on request. */
  readonly isDiscreet?: boolean
  /** Why processes cannot answer, where god runs them itself. One that has `ended` was not killed from the page. */
  readonly troubles?: Readonly<Record<string, 'killed' | 'frozen' | 'ended'>>
}

export interface ChamberOptions {
  /** The folder with the page's files. */
  readonly site: string
  /** Whoever knows it may change priests; null: nobody may. */
  readonly token: string | null
  /** Where browsers find the page, `http://host:port`. Requests to change something are refused from anywhere else. */
  readonly origin: () => string
  readonly facts: () => ChamberFacts
  /** @throws ParliamentError */
  readonly change: (name: Name, change: PriestChange) => Promise<void>
}

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
}

/** Serves the chamber page (docs/operations/CHAMBER.md). Priests are asked by the page itself, as by any citizen. */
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

/** Only names without a slash or a dot before the type are looked up, so that no path leads out of the folder. */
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

/** The page loads only what comes with it, and talks only to god and to the priests. */
function headers(contentType: string, { facts }: ChamberOptions): Record<string, string> {
  // The client asks a priest that has failed by HTTP whether it is back.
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
 * A policy can name no IPv6 address, and no host with an underscore. Browsers would block these, so the port must do.
 */
const policySource = ({ origin, protocol, hostname, port }: URL): string =>
  /^[a-z0-9.-]+$/.test(hostname) ? origin : `${protocol}//*${port === '' ? '' : `:${port}`}`

/**
 * The token is in the body, and browsers name the page that a request comes from. So another web page can neither send
 * such a request with the token of this one, nor use it if it got to know it.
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

/** Takes as long for a token that is nearly right as for any other. */
const isSame = (given: unknown, token: string): boolean =>
  typeof given === 'string' && timingSafeEqual(digest(given), digest(token))
