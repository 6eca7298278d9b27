import * as z from 'zod'
import { addressSchema, birthSchema, foundingSchema, lawSchema } from './founding-schemas.ts'
import { decodeFrame, encodeFrame, type FrameParts } from './frame.ts'
import { nameSchema, numberSchema, parliamentSchema, parseHeadAs, recordSchema, versionsSchema } from './schemas.ts'
import { object } from './without-eval.ts'

/** Identifies one run of a priest's process: 16 random hex digits, generated at startup. */
const lifeSchema = z.string().regex(/^[0-9a-f]{16}$/)

const digestSchema = lifeSchema
const digestsSchema = object({ number: numberSchema, decrees: digestSchema, answers: digestSchema })

/**
 * The maximum number of command-name checksums (`seals`) in a handshake. A priest whose law has more commands sends
 * none, and its peers assume that it has every command.
 */
export const SEALS_MAX = 500

/** The handshake that two priests exchange as their first frames. */
export const peerHelloSchema = object({
  type: z.literal('hello'),
  /** The feature level that the sender has reached, and the highest one to which it lets the parliament rise. */
  versions: versionsSchema,
  /**
   * The highest feature level that the sender's release supports, if `--hold-level` caps `versions` below it. The
   * sender can still join a parliament that is already above the cap.
   */
  supports: numberSchema.optional(),
  name: nameSchema,
  /** The priest that the sender meant to dial, since another may have taken over that address. */
  to: nameSchema.optional(),
  incarnation: z.number().int().min(1),
  birth: birthSchema,
  /** The parliament that the sender belongs to; null while it has not been founded. */
  founding: foundingSchema.nullable(),
  /** The parliaments that the sender's has replaced, by `refound` or `adopt`. Omitted if it knows of none. */
  predecessors: z.array(parliamentSchema).max(64).optional(),
  /** The ids of the stops that an operator has lifted for the sender's parliament. Omitted if it knows of none. */
  lifted: z.array(parliamentSchema).max(64).optional(),
  law: lawSchema,
  /** Describes a user-defined law. Omitted with the built-in law (docs/internals/LAWS.md). */
  ownLaw: object({
    digest: digestsSchema.nullable(),
    /** The digest of the last answers that a priest gave before a kill, if the sender has not reproduced it yet. */
    owed: digestsSchema.optional(),
    boundary: object({ number: numberSchema, snapshot: z.string().regex(/^[0-9a-f]{32}$/) }).nullable(),
    /** The decree of the snapshot from which the law has started. */
    base: numberSchema,
    /** The last decree in the sender's ledger when it was given this law. */
    loadedAt: numberSchema,
    /** The decree that had paused the law when the sender was given it. Missing if it was running. */
    loadedInPause: numberSchema.optional(),
    /** Missing for revision 1. */
    revision: numberSchema.optional(),
    /** A checksum of each command name of the law. */
    seals: z.array(digestSchema).max(SEALS_MAX).optional(),
  }).optional(),
  alpha: z.number().int().min(1).nullable(),
  /** How many times the sender's ledger has been opened. */
  start: numberSchema,
  life: lifeSchema,
  /** The number of the last write batch that the sender has synced. */
  batch: numberSchema,
  /**
   * What the sender remembers of other priests' ledgers, so that a priest can detect that its ledger was replaced by an
   * older copy. Each tuple has:
   *
   * 1. The ledger's storage id.
   * 2. The id of the latest process that used the ledger.
   * 3. How many times the ledger had been opened.
   * 4. The highest synced batch that this process reported.
   * 5. The highest that earlier processes reported.
   */
  remembers: z.array(z.tuple([birthSchema, lifeSchema, numberSchema, numberSchema, numberSchema])).max(64),
  /**
   * All priests' addresses known to the sender. A priest that lost its ledger and cannot reach god learns them here.
   */
  addresses: recordSchema(addressSchema),
  /** The priests in `addresses` that are connected to the sender, and reported their addresses first-hand. */
  reaches: z.array(nameSchema).max(64).optional(),
})
export type PeerHello = z.infer<typeof peerHelloSchema>

/** The lowest and the highest version that the sender of a hello speaks. */
export const versionsSpoken = ({ versions, supports }: PeerHello): [number, number] => [
  versions[0],
  supports ?? versions[1],
]

export const encodeHello = (hello: PeerHello): FrameParts => encodeFrame(hello, [])

/** @throws BadFrame */
export const decodeHello = (frame: Uint8Array): PeerHello =>
  parseHeadAs(peerHelloSchema, decodeFrame(frame).head, 'hello of a priest')
