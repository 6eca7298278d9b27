import * as z from 'zod'
import { utf8 } from './bytes.js'
import { BadFrame, decodeFrame, encodeFrame, type FrameParts, SUBPROTOCOL } from './frame.js'
import { onFirstUse, parseHeadAs } from './schemas.js'
import { object } from './without-eval.js'

/**
 * How two programs prove to each other that they know the same secret, before they exchange anything else
 * (docs/operations/SECURITY.md). The dialler names a nonce in its request, and the listener answers with a nonce of its
 * own (`challenge`). Then each sends a `proof` over both nonces. The dialler goes first, so that a stranger gets no
 * proof from which it could guess the secret.
 */
const hex = (bytes: number) => z.string().regex(new RegExp(`^[0-9a-f]{${2 * bytes}}$`))

export const NONCE_BYTES = 16
const nonceSchema = hex(NONCE_BYTES)
const challengeSchema = () => object({ type: z.literal('challenge'), nonce: nonceSchema })
const proofSchema = () => object({ type: z.literal('proof'), mac: hex(32) })

export type ProofMessage = z.infer<ReturnType<typeof messageSchema>>
const messageSchema = onFirstUse(() => z.discriminatedUnion('type', [challengeSchema(), proofSchema()]))

/** The side of the connection that makes the proof. */
export type ProofRole = 'dialler' | 'listener'

/** What a proof is made for: it holds for this connection, door and side only. */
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
 * The HMAC of this text by the secret is the key of a door. Each door has its own, so that no proof holds at another
 * door.
 */
export const doorKeyText = (door: string): Uint8Array => utf8(`${SUBPROTOCOL} key of door ${door}`)

/** The HMAC of this text by the main secret is a secret of that account. No door has such a text. */
export const accountSecretText = (name: string, salt: string): Uint8Array =>
  utf8(`${SUBPROTOCOL} secret of account\n${name}\n${salt}`)

/**
 * The HMAC of this text by the door's key is the proof. No part can contain a line break, so different facts give
 * different texts.
 */
export const proofText = ({ door, role, diallerNonce, listenerNonce }: ProofFacts): Uint8Array =>
  utf8(`${SUBPROTOCOL} proof\n${door}\n${role}\n${diallerNonce}\n${listenerNonce}`)
