import { isIP } from 'node:net'
import { isLoopback } from '@paxon/messenger'
import { ISLAND_NAMES, type Name, SEATS_MAX } from '@paxon/synod'
import { cleanText, hideCredentials, ParliamentError, quoted } from '@paxon/wire'
import { hostPortText, isWildcard, name as nameFrom } from '../input/value-parsers.ts'

// Hosts as users write them for `init` and `serve`: `[NAME=]HOST[:PORT]`.

export const DEFAULT_PORT = 4_701

/** A parsed `[NAME=]HOST[:PORT]`. Omitted parts are null. */
export interface Host {
  readonly name: Name | null
  /** Lowercase. An IPv6 address is in its shortest form, without brackets. */
  readonly host: string
  readonly port: number | null
}

/** A founding priest named in a charter. */
export interface Founder {
  readonly name: Name
  readonly host: string
  readonly port: number
  /** `wss://HOST:PORT` */
  readonly url: string
}

/** Parses `a.example.org`, `delta=10.0.0.4:4711`, `fd00::4` or `[fd00::4]:4711`. @throws RangeError with advice */
export function hostFrom(given: string): Host {
  const text = cleanText(given)
  const at = text.indexOf('=')
  const address = text.slice(at + 1).toLowerCase()
  const [, inBrackets, plain, port] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(address) ?? []
  const host = isIP(address) === 6 ? ipv6From(address) : (ipv6From(inBrackets) ?? nameOrIpv4From(plain))
  if (plain?.endsWith('.')) throw new RangeError('leave out the dot at its end, which a certificate cannot have')
  if (host === null) throw new RangeError('write a name or an IP address, such as a.example.org or delta=10.0.0.4:4711')
  if (isWildcard(host)) throw new RangeError('write the address that others dial, not a wildcard such as 0.0.0.0')
  if (port !== undefined && (Number(port) < 1 || Number(port) > 65_535))
    throw new RangeError('write a port from 1 to 65535')
  return { name: at < 0 ? null : nameFrom(text.slice(0, at)), host, port: port === undefined ? null : Number(port) }
}

export function bareHostFrom(given: string): string {
  if (!/[=/*]/.test(given)) {
    const { host, port } = hostFrom(given)
    if (port === null) return host
  }
  throw new RangeError('write only a name or an IP address, such as paxon.example.org, without a port or a wildcard')
}

const ipv6From = (text = ''): string | null =>
  isIP(text) === 6 && !text.includes('%') ? new URL(`wss://[${text}]`).hostname.slice(1, -1) : null

/** Returns the host, or null if it is invalid or `URL` would rewrite it, as it rewrites `10.1` to 10.0.0.1. */
function nameOrIpv4From(text = ''): string | null {
  const hasLabels = text.length <= 253 && text.split('.').every((label) => /^\w[\w-]{0,62}$/.test(label))
  return hasLabels && URL.canParse(`wss://${text}`) && new URL(`wss://${text}`).hostname === text ? text : null
}

export const founderAt = (name: Name, { host, port }: Pick<Host, 'host' | 'port'>): Founder => {
  const address = { host, port: port ?? DEFAULT_PORT }
  return { name, ...address, url: `wss://${hostPortText(address)}` }
}

/**
 * Returns the shortest `serve --host` value that identifies this founder: the host, plus the port if the host is
 * shared.
 */
export const hostText = (founder: Founder, all: readonly Founder[]): string =>
  all.some((other) => other !== founder && other.host === founder.host) ? hostPortText(founder) : founder.host

/**
 * Parses the founders' hosts. Those without a name get the first unused Greek letters (alpha, beta…).
 * @throws ParliamentError USAGE
 */
export function foundersFrom(texts: readonly string[]): readonly Founder[] {
  if (texts.length === 0 || texts.length > SEATS_MAX)
    throw usage(`there are ${texts.length} hosts: name from 1 to ${SEATS_MAX}, usually three or five`)
  const hosts = texts.map((text) => hostOrRefuse(text, hostFrom))
  const free = ISLAND_NAMES.filter((name) => hosts.every((host) => host.name !== name))
  const founders = hosts.map((host, at) => founderAt(host.name ?? free.shift() ?? nameFrom(`priest-${at + 1}`), host))
  for (const founder of founders) {
    const others = founders.filter((other) => other !== founder)
    if (others.some(({ name }) => name === founder.name))
      throw usage(`the name ${founder.name} occurs twice: give each priest its own`)
    if (others.some(({ url }) => url === founder.url))
      throw usage(`${hostPortText(founder)} occurs twice: give each priest a host or a port of its own`)
    if (isLoopback(founder.host) && others.some(({ host }) => !isLoopback(host)))
      throw usage(`other machines cannot dial ${founder.host}: write the name or address that they know this one by`)
  }
  return founders
}

export function hostOrRefuse<T>(text: string, read: (text: string) => T): T {
  try {
    return read(text)
  } catch (error) {
    throw error instanceof RangeError
      ? usage(`${quoted(hideCredentials(text))} is not a host: ${error.message}`)
      : error
  }
}

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
