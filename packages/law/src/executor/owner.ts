import { INTEGER_BYTES, readInteger, writeInteger } from '../encoding.js'
import { isVersion } from '../operations/fields.js'

/**
 * Who asked for a decree. Rights are checked by the priest that a citizen is connected to, and only the name of their
 * entry reaches the law, as the owner of sessions and leases. It stands before the envelope of a petition or a session:
 * the version of envelopes, {@link OWNED}, the length of the name, and the name in ASCII. For an account it has
 * {@link STAMPED} in that place, and the stamp behind the name.
 */
export interface Owned {
  /** From feature level 4 on: the entry of the rights whose secret the citizen has. None for the shared secret. */
  readonly owner?: string
  /** From feature level 9 on, where the owner is an account: the version whose secret the citizen has proved. */
  readonly stamp?: number
}

/** Stands where other envelopes have their kind. */
const OWNED = 14
const STAMPED = 17
const LENGTH_AT = 2
const NAME_AT = 3

const OWNER = /^[A-Za-z0-9][\w.-]{0,62}$/

/** Whether an entry of the rights may have this name. */
export const isOwner = (name: unknown): name is string => typeof name === 'string' && OWNER.test(name)

/** How many bytes an owner adds to an envelope. */
export const ownerBytesOf = (owner: string | null | undefined, stamp?: number): number =>
  owner ? NAME_AT + owner.length + (stamp === undefined ? 0 : INTEGER_BYTES) : 0

/** Whether these bytes begin with an owner. */
export const isOwned = (bytes: Uint8Array): boolean => bytes[1] === OWNED || bytes[1] === STAMPED

/** The last valid name that was written or read. Most decrees have that of the one before, which needs no check. */
let last: string | null = null

/** Writes all but the version. @returns the offset of the envelope that follows @throws RangeError for a wrong name */
export function writeOwner(bytes: Uint8Array, at: number, owner: string, stamp?: number): number {
  if (owner !== last && !isOwner(owner)) throw new RangeError(`"${owner}" is not a valid owner name`)
  last = owner
  bytes[at + 1] = stamp === undefined ? OWNED : STAMPED
  bytes[at + LENGTH_AT] = owner.length
  for (let i = 0; i < owner.length; i++) bytes[at + NAME_AT + i] = owner.charCodeAt(i)
  if (stamp !== undefined) writeInteger(bytes, at + NAME_AT + owner.length, stamp)
  return at + ownerBytesOf(owner, stamp)
}

/** Null if the bytes have no name where the owner stands. */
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
