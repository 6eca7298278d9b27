import { learntAddress } from '@paxon/messenger'
import { hideCredentials, listOf, nameValue, ParliamentError } from '@paxon/wire'
import { LEARNT_MAX } from '../defaults-and-limits.ts'

/**
 * Parses priests' addresses, `ws://host:port` or `wss://host:port`, as given in a flag or an environment variable. Each
 * string may hold several, separated by commas.
 * @returns the addresses in their original order, normalized and without duplicates
 * @throws ParliamentError `USAGE`; the message names the invalid address and says what to write instead
 * @example addressesFrom('ws://alpha:4701/, ws://beta:4701') // → ['ws://alpha:4701', 'ws://beta:4701']
 */
export function addressesFrom(list: string | readonly string[]): readonly string[] {
  // Plain JavaScript callers may pass anything, such as an unset variable.
  const given: unknown = list ?? []
  const texts = (Array.isArray(given) ? given : [given]).flatMap((text: unknown) => {
    if (typeof text !== 'string')
      throw wrong(`An address is ${nameValue(text)} instead of a string: write it as ws://host:port.`)
    if (text.includes('paxon://'))
      throw wrong(
        'The URL of a parliament is not an address: give it as --url, PARLIAMENT_URL or Citizen.connect(url).',
      )
    return listOf(text)
  })
  if (texts.length === 0) throw wrong('No address was given: name at least one priest, such as ws://127.0.0.1:4701.')
  return [...new Set(texts.map(addressFrom))]
}

function addressFrom(text: string): string {
  const shown = hideCredentials(text)
  const scheme = /^wss?:\/\//i.exec(text)
  const meant = /^https:/i.test(text) ? 'wss://' : 'ws://'
  if (scheme === null)
    throw wrong(`The address "${shown}" does not begin with ${meant}: write it as ${meant}host:port.`)
  let url: URL
  try {
    url = new URL(text)
  } catch {
    throw wrong(`The address "${shown}" cannot be read: write it as ws://host:port, the port from 1 to 65535.`)
  }
  if (url.username !== '' || url.password !== '')
    throw wrong(`The address of ${url.host} holds a name or password: give the secret as a separate setting.`)
  const path = url.pathname.replace(/(?<!\/)\/+$/, '')
  const own = path.includes('@') ? '' : path.replace(ENDPOINT, '')
  if (path !== own || url.search !== '' || url.hash !== '')
    throw wrong(
      `The address "${shown}" has something after its host and port: write it as ${url.protocol}//${url.host}${own}.`,
    )
  // `URL` drops the default ports 80 and 443, so `url.port` may be empty. Use the default port if the address looks
  // like a proxy's: it has TLS, a path or an explicit port. A bare `ws://host` is rejected below, since the user has
  // probably forgotten the port.
  const isProxy = url.protocol === 'wss:' || path !== '' || /^\w+:\/\/[^/\\]*:\d/.test(text)
  const port = url.port === '' && isProxy ? SCHEME_PORTS[url.protocol] : url.port
  if (port === undefined || port === '' || port === '0')
    throw wrong(`The address "${shown}" has no port: write it as ${url.protocol}//${url.hostname}:4701.`)
  return `${url.protocol}//${url.hostname}:${port}${path}`
}

const SCHEME_PORTS: Readonly<Record<string, string>> = { 'ws:': '80', 'wss:': '443' }

/** The endpoint path appended when connecting. Errors and logs show it, so users may copy it into an address. */
const ENDPOINT = /\/(?:citizen|peer|god)$/

const wrong = (message: string): ParliamentError => new ParliamentError('USAGE', message)

/**
 * The known addresses of priests: those given by the user, and those learnt from priests. Learnt addresses never
 * replace given ones. All of a citizen's connections share one book, so each can use the addresses that another has
 * learnt.
 */
export class AddressBook {
  readonly #given: readonly string[]
  #learnt: readonly string[] = []
  /**
   * The last address list that came from a priest with a president. A priest without one may advertise a stale list, so
   * that list is added to these addresses instead of replacing them.
   */
  #confirmed: readonly string[] = []
  /** The parliament whose priest named the learnt addresses. */
  #parliament: string | null = null

  constructor(given: readonly string[]) {
    this.#given = given
  }

  /**
   * Replaces the learnt addresses with those that a priest advertises. Invalid ones are skipped silently, since they
   * are not the user's mistake.
   * @param isUpToDate whether the priest knows a president. If not, its list may be long out of date, so the previously
   * learnt addresses are kept too.
   */
  learn(addresses: readonly string[], parliament: string, isUpToDate: boolean): void {
    const learnt = addresses
      .map((address) => this.dialledAs(address))
      .filter((address) => isAddress(address) && !this.#given.includes(address))
    if (learnt.length === 0) return
    const kept = isUpToDate || parliament !== this.#parliament ? [] : this.#learnt
    const latest = [...new Set([...learnt, ...kept])].slice(0, LEARNT_MAX)
    if (kept.length === 0) this.#confirmed = isUpToDate ? latest : []
    this.#learnt = [...new Set([...latest, ...this.#confirmed])]
    this.#parliament = parliament
  }

  /**
   * Returns the parliament that the priest at `address` must belong to, or null if any will do.
   * - A learnt address must lead to the parliament that advertised it. On the client's network, the same address might
   *   belong to an unrelated one.
   * - An address given by the user may lead to any parliament, since the user may have founded a new one there.
   */
  parliamentOf(address: string): string | null {
    return this.#given.includes(address) ? null : this.#parliament
  }

  /** Converts an advertised address to the form in which this citizen dials it. */
  dialledAs(address: string): string {
    return learntAddress(this.#given, address)
  }

  isGiven(address: string): boolean {
    return this.#given.includes(address)
  }

  knows(address: string): boolean {
    return this.#given.includes(address) || this.#learnt.includes(address)
  }

  /**
   * Returns all addresses, the given ones before the learnt ones.
   * @param first a random number in [0, 1) that orders the given addresses. It varies the second address as well as the
   * first, so that the clients of a failed priest spread over the others.
   */
  all(first = 0): readonly string[] {
    const [head, ...others] = rotated(this.#given, first)
    const rest = [...rotated(others, (first * this.#given.length) % 1), ...this.#learnt]
    return head === undefined ? rest : [head, ...rest]
  }
}

function rotated(list: readonly string[], by: number): string[] {
  const index = Math.floor(by * list.length)
  return [...list.slice(index), ...list.slice(0, index)]
}

function isAddress(text: string): boolean {
  try {
    return addressFrom(text) === text
  } catch {
    return false
  }
}
