import { randomBytes } from 'node:crypto'

/** This many random bytes of this machine, as hex digits. */
export const nodeRandomHex = (bytes: number): string => randomBytes(bytes).toString('hex')
