import type { FoundingMessage } from '@paxon/synod'
import * as z from 'zod'
import {
  addressSchema,
  birthSchema,
  foundingBallotSchema,
  foundingSchema,
  godIdSchema,
  lawSchema,
} from './founding-schemas.js'
import { decodeFrame, encodeFrame, type FrameParts } from './frame.js'
import { rollStateSchema } from './roll-state.js'
import { nameSchema, parseHeadAs, recordSchema } from './schemas.js'
import { object } from './without-eval.js'

/** The ballot for decree 0, which founds the parliament. `synod` declares these messages. */
const foundingMessageSchemas = [
  object({ type: z.literal('NextFounding'), ballot: foundingBallotSchema }),
  object({
    type: z.literal('LastFoundingVote'),
    ballot: foundingBallotSchema,
    vote: object({ ballot: foundingBallotSchema, founding: foundingSchema }).nullable(),
  }),
  object({ type: z.literal('FoundingRefused'), ballot: foundingBallotSchema, promised: foundingBallotSchema }),
  object({ type: z.literal('BeginFounding'), ballot: foundingBallotSchema, founding: foundingSchema }),
  object({ type: z.literal('FoundingVoted'), ballot: foundingBallotSchema }),
  object({ type: z.literal('FoundingSuccess'), founding: foundingSchema }),
] as const

/** What god, priests and command lines send each other. These frames have a head and nothing behind it. */
export const godMessageSchema = z.discriminatedUnion('type', [
  ...foundingMessageSchemas,
  /** The first frame of a priest. It is said again when `roll` changes, to a god that `hearsAgain`. */
  object({
    type: z.literal('hello'),
    versions: z.tuple([z.number().int(), z.number().int()]),
    name: nameSchema,
    incarnation: z.number().int().min(1),
    birth: birthSchema,
    /** The ledger has no page and no STOPPED.json, so this priest may be founded. */
    empty: z.boolean(),
    founding: foundingSchema.nullable(),
    /** The parliament has given this birth a seat, at its founding or later. */
    seated: z.boolean(),
    /** The decree 0 that this priest has voted for, if any. */
    voted: foundingSchema.nullable(),
    /**
     * The present roll. Null while the priest does not know it, since its law is still read or catches up. Left out
     * below feature level 4, where the names are those of the founding.
     */
    roll: rollStateSchema.nullable().optional(),
    law: lawSchema,
    address: addressSchema,
    /** God sends signals to this process. A pid of 0 or below would address many processes, so it is refused. */
    pid: z.number().int().min(1),
  }),
  /**
   * God's answer to a hello. `id` is that of its founding ballots, and tells one god from another that is reached by
   * two addresses.
   */
  object({ type: z.literal('god'), id: godIdSchema, hearsAgain: z.literal(true).optional() }),
  /** Where all priests are: sent after the hello, and whenever it changes. */
  object({ type: z.literal('addresses'), addresses: recordSchema(addressSchema) }),
  /**
   * God tells a priest to leave, to be absent or to be present. With `all` everyone leaves, so no successor is named.
   */
  object({ type: z.literal('leave'), all: z.boolean() }),
  object({ type: z.literal('absent') }),
  object({ type: z.literal('present') }),
  /** A priest's answer to `absent` and `present`, also sent whenever it changes. */
  object({ type: z.literal('presence'), present: z.boolean() }),
  /** The first frame of a command line. With `found`, `names` are the founders that it expects. */
  object({
    type: z.literal('command'),
    command: z.enum(['down', 'absent', 'present', 'found']),
    name: nameSchema.optional(),
    names: z.array(nameSchema).optional(),
  }),
  /**
   * God's answer to a command. `error` is null when it was carried out; with `isDoubtful` it may have been, or may
   * still be. With `isEarly` nothing was done, since priests are missing.
   */
  object({
    type: z.literal('done'),
    error: z.string().nullable(),
    isDoubtful: z.literal(true).optional(),
    isEarly: z.literal(true).optional(),
  }),
])
export type GodMessage = z.infer<typeof godMessageSchema>
export type GodHello = Extract<GodMessage, { type: 'hello' }>

export const encodeGodMessage = (message: GodMessage | FoundingMessage): FrameParts => encodeFrame(message, [])

/** @throws BadFrame */
export const decodeGodMessage = (frame: Uint8Array): GodMessage =>
  parseHeadAs(godMessageSchema, decodeFrame(frame).head, "message at god's door")
