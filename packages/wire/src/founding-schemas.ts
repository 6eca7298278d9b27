import { type Address, isBirth, SEATS_MAX } from '@paxon/synod'
import * as z from 'zod'
import { nameSchema, parliamentSchema } from './schemas.ts'
import { object } from './without-eval.ts'

// Schemas that only priests and god use. They have their own module so that clients do not build them.

export const birthSchema = z.string().refine(isBirth)

export const seatSchema = object({
  name: nameSchema,
  incarnation: z.number().int().min(1),
  birth: birthSchema,
  weight: z.number().int().min(1),
})

export const lawSchema = object({ name: z.string().min(1).max(200), version: z.number().int().min(1) })

export const foundingSchema = object({
  parliament: parliamentSchema,
  roll: z.array(seatSchema).min(1).max(SEATS_MAX),
  alpha: z.number().int().min(1).max(65_536),
  law: lawSchema,
  format: z.number().int().min(1),
})

/** The random id that god (the supervisor) generates at each start. */
export const godIdSchema = z.string().min(1).max(64)

export const foundingBallotSchema = object({ round: z.number().int().min(1), god: godIdSchema })

const URL_CHARS_MAX = 300

/**
 * Where a priest listens, `ws://host:port`, for peers and for citizens. Check it with {@link isAddress} before
 * keeping it.
 */
export const addressSchema = object({
  peer: z.string().max(URL_CHARS_MAX),
  citizens: z.string().max(URL_CHARS_MAX),
})

/** A host, a port and a path, in characters that JSON does not escape. */
const URL_FORM = /^wss?:\/\/(?:[\w.-]+|\[[\da-fA-F:.]+\])(?::\d{1,5})?(?:\/[\w.~:@!$&'()*+,;=%/?-]*)?$/

/**
 * Whether both URLs are valid. Priests neither store nor forward invalid addresses. A priest's handshake lists all
 * addresses that it knows, so an oversized one from a peer could push that handshake beyond {@link HELLO_BYTES_MAX}.
 */
export const isAddress = ({ peer, citizens }: Address): boolean =>
  [peer, citizens].every((url) => url.length <= URL_CHARS_MAX && URL_FORM.test(url))
