import { LOCK_TEXT_BYTES_MAX } from '@paxon/law'
import { hexOf, missingMacReason, platformMac } from '@paxon/messenger'
import { utf8 } from '@paxon/wire'

// The Web Locks API allows some lock names that the law rejects, such as the empty string. We store them as a hyphen
// followed by their JSON. That cannot collide with a real name, since the API forbids names that start with a hyphen.

const LONE_SURROGATE = /\p{Surrogate}/u
const HASH_KEY = utf8('the name of a web lock')

const fits = (name: string): boolean => utf8(JSON.stringify(name)).length - 2 <= LOCK_TEXT_BYTES_MAX

/** Returns the name under which the parliament stores a web lock. A name that is too long is hashed. */
export async function storedName(name: string): Promise<string> {
  const escaped = name === '' || LONE_SURROGATE.test(name) ? `-${JSON.stringify(name)}` : name
  if (fits(escaped)) return escaped
  const lack = missingMacReason()
  if (lack !== null) throw new DOMException(`The name is too long for this page: ${lack}`, 'NotSupportedError')
  return `-#${hexOf(await new Promise<Uint8Array>((done) => platformMac(HASH_KEY, utf8(JSON.stringify(name)), done)))}`
}

/** The inverse of `storedName`. A hashed name is returned unchanged. */
export function givenName(stored: string): string {
  if (!stored.startsWith('-"')) return stored
  try {
    return String(JSON.parse(stored.slice(1)))
  } catch {
    return stored
  }
}
