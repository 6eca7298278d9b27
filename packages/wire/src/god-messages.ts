import type { FoundingMessage } from '@paxon/synod'
import * as z from 'zod'
import {
  addressSchema,
  birthSchema,
  foundingBallotSchema,
  foundingSchema,
  godIdSchema,
  lawSchema,
} from './founding-schemas.ts'
import { decodeFrame, encodeFrame, type FrameParts } from './frame.ts'
import { rollStateSchema } from './roll-state.ts'
import { nameSchema, parseHeadAs, recordSchema } from './schemas.ts'
import { object } from './without-eval.ts'

/** The Paxos messages for decree 0, which founds the parliament. `synod` declares their types. */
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

/** The messages between god (the supervisor) and priests or the command line. They have a JSON header and no body. */
export const godMessageSchema = z.discriminatedUnion('type', [
  ...foundingMessageSchemas,
  /** A priest's handshake. It is resent when `roll` changes, if god has announced `hearsAgain`. */
  object({
    type: z.literal('hello'),
    versions: z.tuple([z.number().int(), z.number().int()]),
    name: nameSchema,
    incarnation: z.number().int().min(1),
    birth: birthSchema,
    /** The priest's ledger is unused, so it may take part in founding a parliament. */
    empty: z.boolean(),
    founding: foundingSchema.nullable(),
    /** Whether this `birth` (storage id) was made a voting member, at the founding or later. */
    seated: z.boolean(),
    /** The decree 0 that this priest has voted for, if any. */
    voted: foundingSchema.nullable(),
    /**
     * The current roll. Null while the priest's law is still loading or catching up. Omitted below feature level 4,
     * where the names are those of the founding.
     */
    roll: rollStateSchema.nullable().optional(),
    law: lawSchema,
    address: addressSchema,
    /** God sends signals to this process. A pid of 0 or below would address many processes, so it is refused. */
    pid: z.number().int().min(1),
  }),
  /**
   * God's reply to a hello. `id` lets a priest notice that two addresses lead to the same god. `hearsAgain` means that
   * god accepts repeated hellos.
   */
  object({ type: z.literal('god'), id: godIdSchema, hearsAgain: z.literal(true).optional() }),
  /** The addresses of all priests, sent after the hello and whenever they change. */
  object({ type: z.literal('addresses'), addresses: recordSchema(addressSchema) }),
  /**
   * God orders a priest to shut down (`leave`), disconnect (`absent`) or reconnect (`present`). `all` means that every
   * priest shuts down, so the president need not transfer leadership.
   */
  object({ type: z.literal('leave'), all: z.boolean() }),
  object({ type: z.literal('absent') }),
  object({ type: z.literal('present') }),
  /** A priest's reply to `absent` and `present`, also sent whenever its presence changes. */
  object({ type: z.literal('presence'), present: z.boolean() }),
  /** The first frame from the command line. With `found`, `names` are the expected founders. */
  object({
    type: z.literal('command'),
    command: z.enum(['down', 'absent', 'present', 'found']),
    name: nameSchema.optional(),
    names: z.array(nameSchema).optional(),
  }),
  /**
   * God's reply to a command. `error` is null on success. With `isDoubtful`, the command may have taken effect or still
   * may. With `isEarly`, nothing was done, since priests are missing.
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
