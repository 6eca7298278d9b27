import { learntAddress } from '@paxon/messenger'
import { hideCredentials, listOf, nameValue, ParliamentError } from '@paxon/wire'
import { LEARNT_MAX } from '../defaults-and-limits.js'

/**
 * Checks a list of priests' addresses, `ws://host:port` or `wss://host:port`, as a flag or an environment variable
 * gives it. Each text may hold several, with commas between them.
 * @returns the addresses in the same order and in one spelling, without repeats
 * @throws ParliamentError `USAGE`; the message names the address that is invalid and says what to write instead
 * @example addressesFrom('ws://alpha:4701/, ws://beta:4701') // → ['ws://alpha:4701', 'ws://beta:4701']
 */
export function addressesFrom(list: string | readonly string[]): readonly string[] {
  // In a program without types this may be anything, such as a variable that is not set.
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
  // `URL` drops the scheme's own port, which a proxy has. Without TLS or a path the port was rather forgotten.
  const isProxy = url.protocol === 'wss:' || path !== '' || /^\w+:\/\/[^/\\]*:\d/.test(text)
  const port = url.port === '' && isProxy ? SCHEME_PORTS[url.protocol] : url.port
  if (port === undefined || port === '' || port === '0')
    throw wrong(`The address "${shown}" has no port: write it as ${url.protocol}//${url.hostname}:4701.`)
  return `${url.protocol}//${url.hostname}:${port}${path}`
}

const SCHEME_PORTS: Readonly<Record<string, string>> = { 'ws:': '80', 'wss:': '443' }

/** A dial adds this to an address, so errors and logs show it. */
const ENDPOINT = /\/(?:citizen|peer|god)$/

const wrong = (message: string): ParliamentError => new ParliamentError('USAGE', message)

/**
 * The addresses at which priests may be reached: the given ones, and those that priests have named. A given address is
 * never replaced by a learnt one. Calls and watches share the book, since either may have had no connection for long.
 */
export class AddressBook {
  readonly #given: readonly string[]
  #learnt: readonly string[] = []
  /** Those of them that the last priest with a president has named. No other priest's word displaces them. */
  #confirmed: readonly string[] = []
  /** The parliament whose priest named the learnt addresses. */
  #parliament: string | null = null

  constructor(given: readonly string[]) {
    this.#given = given
  }

  /**
   * Replaces the learnt addresses by those that a priest names. Invalid ones are left out without an error: they are
   * the priest's mistake and not the user's.
   * @param isUpToDate whether the priest hears a president. Otherwise it may name only priests that are long gone, so
   * the addresses that were learnt before stay too.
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
   * The parliament that the priest at this address must belong to; null for any. It holds for learnt addresses, which
   * may lead to another parliament from where the citizen is. A given address is never bound to one: after the user has
   * founded a new parliament there, a priest that is left of the old one could otherwise keep the citizen from it.
   */
  parliamentOf(address: string): string | null {
    return this.#given.includes(address) ? null : this.#parliament
  }

  /** An address that a priest has named, as this citizen dials it. */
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
   * First the given addresses in their order, then the learnt ones.
   * @param first from [0, 1): which of the given ones comes first, and which second, so that the clients of a priest
   * that fails do not all go to the same one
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
