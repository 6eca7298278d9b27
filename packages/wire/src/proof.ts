import * as z from 'zod'
import { utf8 } from './bytes.ts'
import { BadFrame, decodeFrame, encodeFrame, type FrameParts, SUBPROTOCOL } from './frame.ts'
import { numberSchema, onFirstUse, parseHeadAs } from './schemas.ts'
import { object } from './without-eval.ts'

/**
 * Mutual authentication with a shared secret, before any other message (docs/operations/SECURITY.md). The dialler sends
 * a nonce in its request, and the listener replies with its own (`challenge`). Each then sends a `proof` over both
 * nonces. The dialler goes first, so that an attacker who connects gets no proof to brute-force.
 */
const hex = (bytes: number) => z.string().regex(new RegExp(`^[0-9a-f]{${2 * bytes}}$`))

export const NONCE_BYTES = 16
const nonceSchema = hex(NONCE_BYTES)
/**
 * With `room`, the listener keeps a frame of up to that many bytes behind the proof, and reads it if the proof holds.
 */
const challengeSchema = () =>
  object({ type: z.literal('challenge'), nonce: nonceSchema, room: numberSchema.optional() })
export const TAG_BYTES = 16
/** A dialler adds the `tag` of its secret, so that the listener need not try every secret that it accepts. */
const proofSchema = () => object({ type: z.literal('proof'), mac: hex(32), tag: hex(TAG_BYTES).optional() })

export type ProofMessage = z.infer<ReturnType<typeof messageSchema>>
const messageSchema = onFirstUse(() => z.discriminatedUnion('type', [challengeSchema(), proofSchema()]))

/** The side of the connection that makes the proof. */
export type ProofRole = 'dialler' | 'listener'

/** The inputs that bind a proof to one connection, endpoint (door) and side. */
export interface ProofFacts {
  readonly door: string
  readonly role: ProofRole
  /** Hex, as sent. */
  readonly diallerNonce: string
  readonly listenerNonce: string
}

export const isNonce = (text: string): boolean => nonceSchema.safeParse(text).success

export const encodeProofMessage = (message: ProofMessage): FrameParts => encodeFrame(message, [])

/** @throws BadFrame */
export function decodeProofMessage(frame: Uint8Array): ProofMessage {
  const { head, bytes } = decodeFrame(frame)
  if (bytes.length > 0) throw new BadFrame('the frame is longer than its head says')
  return parseHeadAs(messageSchema(), head, 'challenge or proof')
}

/**
 * Returns the bytes whose HMAC under the secret is an endpoint's key. Separate keys make a proof invalid at other
 * endpoints.
 */
export const doorKeyText = (door: string): Uint8Array => utf8(`${SUBPROTOCOL} key of door ${door}`)

/** Returns the bytes whose HMAC under a secret begins with its tag. They never equal a `doorKeyText`. */
export const secretTagText = (): Uint8Array => utf8(`${SUBPROTOCOL} tag of secret`)

/** Returns the bytes whose HMAC under the main secret is an account's secret. They never equal a `doorKeyText`. */
export const accountSecretText = (name: string, salt: string): Uint8Array =>
  utf8(`${SUBPROTOCOL} secret of account\n${name}\n${salt}`)

/**
 * Returns the bytes whose HMAC under the endpoint's key is the proof. No part can contain a newline, so the encoding is
 * unambiguous.
 */
export const proofText = ({ door, role, diallerNonce, listenerNonce }: ProofFacts): Uint8Array =>
  utf8(`${SUBPROTOCOL} proof\n${door}\n${role}\n${diallerNonce}\n${listenerNonce}`)
