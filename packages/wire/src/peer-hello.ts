import * as z from 'zod'
import { addressSchema, birthSchema, foundingSchema, lawSchema } from './founding-schemas.js'
import { decodeFrame, encodeFrame, type FrameParts } from './frame.js'
import { nameSchema, numberSchema, parseHeadAs, recordSchema, versionsSchema } from './schemas.js'
import { object } from './without-eval.js'

/** Identifies one run of a priest's process: 16 random hex digits, generated at startup. */
const lifeSchema = z.string().regex(/^[0-9a-f]{16}$/)

const digestSchema = lifeSchema

/**
 * The maximum number of command checksums in a hello. A priest whose law has more sends none, and is assumed to have
 * all commands.
 */
export const SEALS_MAX = 500

/** The handshake that two priests exchange as their first frames. */
export const peerHelloSchema = object({
  type: z.literal('hello'),
  /** The feature level that the sender has reached, and the highest one to which it lets the parliament rise. */
  versions: versionsSchema,
  /**
   * The sender's highest supported level, if it holds the level lower. It still follows a parliament that is already
   * higher.
   */
  supports: numberSchema.optional(),
  name: nameSchema,
  /** The priest that the sender meant to dial, since another may have taken over that address. */
  to: nameSchema.optional(),
  incarnation: z.number().int().min(1),
  birth: birthSchema,
  /** The parliament that the sender belongs to; null while it has not been founded. */
  founding: foundingSchema.nullable(),
  law: lawSchema,
  /** Describes a user-defined law. Omitted with the built-in law, and by older releases (docs/internals/LAWS.md). */
  ownLaw: object({
    digest: object({ number: numberSchema, decrees: digestSchema, answers: digestSchema }).nullable(),
    boundary: object({ number: numberSchema, snapshot: z.string().regex(/^[0-9a-f]{32}$/) }).nullable(),
    /** The decree of the snapshot from which the law has started. */
    base: numberSchema,
    /** The last decree in the sender's ledger when it was given this law. */
    loadedAt: numberSchema,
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
   * For each ledger (birth) that the sender has met: its latest `life` and `start`, the highest batch seen in that
   * life, and the highest before it. A priest remembered with a higher batch than its ledger holds knows that the
   * ledger was restored from an older copy.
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
