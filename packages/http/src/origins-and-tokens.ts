import { isIP } from 'node:net'
import type { HttpExchange } from '@paxon/messenger'
import type { HttpHost } from '@paxon/priest'
import { ParliamentError, quoted } from '@paxon/wire'
import { HttpError } from './error-statuses.ts'

// Access checks. They use only the headers, and run before the body is read.

/**
 * Rejects requests from untrusted web pages:
 * - Any page can POST to its visitor's machine, so we check `Origin`.
 * - With DNS rebinding to 127.0.0.1, a page can also read responses, and its GETs have no `Origin`. So we check `Host`
 *   too, unless the parliament has a secret: the page then lacks the token anyway.
 * @throws HttpError 403
 */
export function refuseForeignPages(exchange: HttpExchange, host: HttpHost): void {
  if (!exchange.isOriginAllowed) {
    const origin = quoted(exchange.header('origin') ?? '')
    throw new HttpError(403, 'FORBIDDEN', `Pages of ${origin} are not allowed: start the priest with --allow-origin.`)
  }
  if (host.hasSecret) return
  const name = hostNameIn(exchange.header('host') ?? 'localhost')
  if (name === 'localhost' || isIP(name) !== 0 || host.urls().some((url) => hostNameIn(new URL(url).host) === name))
    return
  const advice = 'use its IP address, advertise that name, or give the parliament a secret'
  throw new HttpError(403, 'FORBIDDEN', `Without a secret the priest does not answer as ${quoted(name)}: ${advice}.`)
}

/** Strips the port, IPv6 brackets and a trailing dot. */
const hostNameIn = (authority: string): string =>
  authority
    .replace(/\.?(?::\d*)?$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase()

/** Returns the bearer token. Other `Authorization` schemes are ignored, as meant for a proxy. */
export const tokenIn = (exchange: HttpExchange): string | undefined =>
  /^bearer +([^ ].*)$/i.exec(exchange.header('authorization') ?? '')?.[1]

/**
 * Waits for the priest to catch up, in case an unknown token belongs to a new account.
 * @throws HttpError 401, which never includes the token; ParliamentError BEHIND if the priest cannot catch up
 */
export async function awaitBearer(token: string | undefined, host: HttpHost): Promise<void> {
  const mayBeNew = token !== undefined && host.hasSecret
  const isCaughtUp = !mayBeNew || (await new Promise((done) => (host.catchUp ? host.catchUp(done) : done(true))))
  if (host.bearerOf(token) !== null) return
  if (!isCaughtUp)
    throw new ParliamentError(
      'BEHIND',
      `${host.name} does not know the token, which is wrong or of a new account that it has not learnt of yet: ask another priest.`,
    )
  const advice =
    token !== undefined && host.hasOtherLineEnds?.(token)
      ? "its secret file and the priest's differ in their line ends (CRLF and LF), so save both alike"
      : 'send "Authorization: Bearer TOKEN" with what "parliament token" prints, given --charter or --secret-file'
  const why = host.hasSecret
    ? `${token === undefined ? 'The request has no token' : 'The token is not accepted'}: ${advice}.`
    : 'The request has a token, and the priest has no secret: leave the token out, or give the parliament its secret.'
  throw new HttpError(401, 'WRONG_SECRET', why, ['www-authenticate', 'Bearer'])
}
