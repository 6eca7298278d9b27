import { INTEGER_BYTES, readInteger, writeInteger } from '../encoding.ts'
import { isVersion } from '../operations/fields.ts'

/**
 * Identifies who sent a decree. The citizen's own priest checks its rights. The law sees only the name of its account
 * or rights-file entry, which owns the sessions and leases that it creates.
 *
 * The owner is encoded as a prefix of a petition or session envelope: the envelope version, {@link OWNED}, the name's
 * length, and the name in ASCII. For an account, {@link STAMPED} replaces `OWNED`, and the version of its secret
 * follows the name.
 */
export interface Owned {
  /**
   * The account or rights-file entry as which the citizen authenticated (feature level 4). Absent if it used the
   * parliament's main secret.
   */
  readonly owner?: string
  /** If the owner is an account, the version of the secret that the citizen has proved (feature level 9). */
  readonly stamp?: number
}

/** Marks an owner prefix. It takes the place of an envelope's kind byte. */
const OWNED = 14
const STAMPED = 17
const LENGTH_AT = 2
const NAME_AT = 3

const OWNER = /^[A-Za-z0-9][\w.-]{0,62}$/

/** Whether `name` is valid for an account or an entry of the rights file. */
export const isOwner = (name: unknown): name is string => typeof name === 'string' && OWNER.test(name)

/** How many bytes an owner adds to an envelope. */
export const ownerBytesOf = (owner: string | null | undefined, stamp?: number): number =>
  owner ? NAME_AT + owner.length + (stamp === undefined ? 0 : INTEGER_BYTES) : 0

/** Whether the decree begins with an owner prefix. */
export const isOwned = (bytes: Uint8Array): boolean => bytes[1] === OWNED || bytes[1] === STAMPED

/** Caches the last valid owner name. Most decrees have the same owner as the previous one, and so skip validation. */
let last: string | null = null

/**
 * Writes an owner prefix except for its version byte, and returns the offset for the envelope that follows.
 * @throws RangeError for an invalid name
 */
export function writeOwner(bytes: Uint8Array, at: number, owner: string, stamp?: number): number {
  if (owner !== last && !isOwner(owner)) throw new RangeError(`"${owner}" is not a valid owner name`)
  last = owner
  bytes[at + 1] = stamp === undefined ? OWNED : STAMPED
  bytes[at + LENGTH_AT] = owner.length
  for (let i = 0; i < owner.length; i++) bytes[at + NAME_AT + i] = owner.charCodeAt(i)
  if (stamp !== undefined) writeInteger(bytes, at + NAME_AT + owner.length, stamp)
  return at + ownerBytesOf(owner, stamp)
}

/**
 * Splits a decree into the prefix that names its sender, and the `inner` envelope. Returns null if the name or the
 * secret's version (`stamp`) is invalid.
 */
export function readOwned(bytes: Uint8Array): (Owned & { readonly owner: string; readonly inner: Uint8Array }) | null {
  const end = NAME_AT + (bytes[LENGTH_AT] ?? 0)
  if (last === null || !hasName(bytes, last)) {
    const owner = String.fromCharCode(...bytes.subarray(NAME_AT, end))
    if (end > bytes.length || !isOwner(owner)) return null
    last = owner
  }
  if (bytes[1] === OWNED) return { owner: last, inner: bytes.subarray(end) }
  const stamp = end + INTEGER_BYTES > bytes.length ? 0 : readInteger(bytes, end)
  return isVersion(stamp) ? { owner: last, stamp, inner: bytes.subarray(end + INTEGER_BYTES) } : null
}

function hasName(bytes: Uint8Array, name: string): boolean {
  for (let i = 0; i < name.length; i++) if (bytes[NAME_AT + i] !== name.charCodeAt(i)) return false
  return bytes[LENGTH_AT] === name.length
}
