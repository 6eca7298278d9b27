import { LOCK_TEXT_BYTES_MAX } from '@paxon/law'
import { hexOf, missingMacReason, platformMac } from '@paxon/messenger'
import { utf8 } from '@paxon/wire'

// The Web Locks API allows any text as a name, and the law does not. Other names are stored behind a hyphen: the
// standard reserves it, so no request can name one of these locks by mistake.

const LONE_SURROGATE = /\p{Surrogate}/u
const HASH_KEY = utf8('the name of a web lock')

const fits = (name: string): boolean => utf8(JSON.stringify(name)).length - 2 <= LOCK_TEXT_BYTES_MAX

/** The name of the lock in the parliament. One that is too long is replaced by its hash. */
export async function storedName(name: string): Promise<string> {
  const escaped = name === '' || LONE_SURROGATE.test(name) ? `-${JSON.stringify(name)}` : name
  if (fits(escaped)) return escaped
  const lack = missingMacReason()
  if (lack !== null) throw new DOMException(`The name is too long for this page: ${lack}`, 'NotSupportedError')
  return `-#${hexOf(await new Promise<Uint8Array>((done) => platformMac(HASH_KEY, utf8(JSON.stringify(name)), done)))}`
}

/** The name that was given for a stored one. A hash stays as it is. */
export function givenName(stored: string): string {
  if (!stored.startsWith('-"')) return stored
  try {
    return String(JSON.parse(stored.slice(1)))
  } catch {
    return stored
  }
}
