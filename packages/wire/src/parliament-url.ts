import { utf8 } from './bytes.ts'
import { ParliamentError } from './error-codes.ts'
import { cleanText, listOf } from './user-input/user-text.ts'

/**
 * The URL of a parliament, which holds everything that a citizen needs to connect:
 *
 *     paxon://citizen:SECRET@a.example.org:4701/b.example.org:4701/ca.BASE64/END
 *
 * - It has only letters, digits and `.-_:/@`, so it never needs quoting. Any other byte of a secret, host or path is
 *   written as `_` and two hex digits.
 * - It is a standard URL with one host and the secret as its password, so that other tools can mask the secret.
 * - `path.TEXT` is the path of the preceding address, `plain` means no TLS, and each `ca.` is the certificate of an
 *   authority. No other part begins like `END`, so a truncated URL never looks complete.
 */
export interface ParliamentUrl {
  readonly at: readonly string[]
  readonly secret?: string
  /** The certificate authorities, as PEM. If there are any, all addresses use TLS. */
  readonly ca?: string
}

const SCHEME = 'paxon://'
const END = '/END'
const CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----/g

/**
 * Formats a parliament's URL. `at` must be normalized as by `addressesFrom`. Only the certificates in `ca` are used.
 * @throws ParliamentError USAGE if only some addresses have TLS
 */
export function writeUrl({ at, secret, ca = '' }: ParliamentUrl): string {
  const authorities = [...ca.matchAll(CERTIFICATE)].map(
    ([, body = '']) => `ca.${body.replace(/[\s=]/g, '').replaceAll('+', '-').replaceAll('/', '_')}`,
  )
  const isPlain = authorities.length === 0 && at.some((address) => address.startsWith('ws:'))
  if (isPlain && at.some((address) => address.startsWith('wss:')))
    throw new ParliamentError('USAGE', 'a URL has TLS for all addresses or for none: write wss:// or ws:// in each')
  const addresses = at.flatMap((address) => {
    const [, host = '', port, path] = /^wss?:\/\/([^/]+):(\d+)(\/.*)?$/.exec(address) ?? []
    return [`${escaped(host)}:${port}`, ...(path === undefined ? [] : [`path.${escaped(path)}`])]
  })
  const user = secret === undefined ? '' : `citizen:${escaped(secret)}@`
  return `${SCHEME}${user}${[...addresses, ...(isPlain ? ['plain'] : authorities)].join('/')}${END}`
}

/**
 * Parses a parliament's URL, or a list of `ws://` or `wss://` addresses. The caller validates the addresses.
 * @throws RangeError with a sentence fragment such as "is damaged", which quotes no part of the URL
 */
export function readUrl(given: string): ParliamentUrl {
  const text = cleanText(given)
  if (/^wss?:\/\//i.test(text)) return { at: listOf(text) }
  if (!text.startsWith(SCHEME)) throw broken(`does not begin with ${SCHEME} or ws://`)
  const stray = text.search(/[^\w.:/@-]/)
  if (stray >= 0)
    throw broken(`has a space, a line end or another character that does not belong, at place ${stray + 1}`)
  if (!text.endsWith(END)) throw broken(`does not end with ${END}, so it is cut off or something follows it`)
  const [, secret, rest = ''] = /^(?:citizen:([\w.-]+)@)?(.*)$/.exec(text.slice(SCHEME.length, -END.length)) ?? []
  const addresses: string[] = []
  let ca = ''
  let isPlain = false
  for (const part of rest.split('/')) {
    const [, host, port] = /^([\w.-]+):(\d{1,5})$/.exec(part) ?? []
    if (host !== undefined) addresses.push(`${unescaped(host)}:${port}`)
    else if (addresses.length === 0) throw broken('is damaged')
    else if (/^path\._2f[\w.-]*$/.test(part)) addresses.push(addresses.pop() + unescaped(part.slice('path.'.length)))
    else if (/^ca\.[\w-]+$/.test(part)) ca += pemOf(part.slice('ca.'.length))
    else if (part === 'plain') isPlain = true
    else throw broken('is damaged')
  }
  const at = addresses.map((address) => `${isPlain && ca === '' ? 'ws' : 'wss'}://${address}`)
  return { at, ...(secret !== undefined && { secret: unescaped(secret) }), ...(ca !== '' && { ca }) }
}

const broken = (why: string) => new RangeError(`${why}: copy the whole line that "parliament url" prints`)

const escaped = (text: string): string =>
  text.replace(/[^A-Za-z\d.-]+/g, (others) =>
    Array.from(utf8(others), (byte) => `_${byte.toString(16).padStart(2, '0')}`).join(''),
  )

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('_', '%'))
  } catch {
    throw broken('is damaged')
  }
}

function pemOf(text: string): string {
  const base64 = text.replaceAll('-', '+').replaceAll('_', '/') + '='.repeat(-text.length & 3)
  return `-----BEGIN CERTIFICATE-----\n${base64.replace(/.{1,64}/g, '$&\n')}-----END CERTIFICATE-----\n`
}
