import { randomBytes } from 'node:crypto'

/** Returns this many random bytes, as hex digits. */
export const nodeRandomHex = (bytes: number): string => randomBytes(bytes).toString('hex')
