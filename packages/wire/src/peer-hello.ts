import * as z from 'zod'
import { addressSchema, birthSchema, foundingSchema, lawSchema } from './founding-schemas.js'
import { decodeFrame, encodeFrame, type FrameParts } from './frame.js'
import { nameSchema, numberSchema, parseHeadAs, recordSchema, versionsSchema } from './schemas.js'
import { object } from './without-eval.js'

/** One run of a priest's process: 16 hex digits, drawn at its start. */
const lifeSchema = z.string().regex(/^[0-9a-f]{16}$/)

const digestSchema = lifeSchema

/** A hello has no room for more commands. The priest of a larger law names none, and is taken to have all. */
export const SEALS_MAX = 500

/** The first frame that each of two priests sends the other: who it is, and what it needs to be told. */
export const peerHelloSchema = object({
  type: z.literal('hello'),
  /** The feature level that the sender has reached, and the highest one to which it lets the parliament rise. */
  versions: versionsSchema,
  /** The highest level that it supports, where it holds the level lower. It follows a parliament that has risen. */
  supports: numberSchema.optional(),
  name: nameSchema,
  /** Whom the sender has dialled. Another priest may listen at that address by now. */
  to: nameSchema.optional(),
  incarnation: z.number().int().min(1),
  birth: birthSchema,
  /** The parliament that the sender belongs to; null while it has not been founded. */
  founding: foundingSchema.nullable(),
  law: lawSchema,
  /** Left out with the built-in law, and by older releases (docs/internals/LAWS.md). */
  ownLaw: object({
    digest: object({ number: numberSchema, decrees: digestSchema, answers: digestSchema }).nullable(),
    boundary: object({ number: numberSchema, snapshot: z.string().regex(/^[0-9a-f]{32}$/) }).nullable(),
    /** The decree of the snapshot from which the law has started. */
    base: numberSchema,
    /** The last decree that its ledger held when the priest was given this law. */
    loadedAt: numberSchema,
    /** Missing for revision 1. */
    revision: numberSchema.optional(),
    /** A checksum of the name of each of its commands. */
    seals: z.array(digestSchema).max(SEALS_MAX).optional(),
  }).optional(),
  alpha: z.number().int().min(1).nullable(),
  /** How often this ledger was opened. */
  start: numberSchema,
  life: lifeSchema,
  /** The last batch that the sender's disk has synced. */
  batch: numberSchema,
  /**
   * For each birth that the sender has met: its last life and start, the largest batch heard of in that life, and the
   * largest one before it. A priest that is remembered with a larger batch than its ledger holds notices that its
   * ledger was restored from an older copy.
   */
  remembers: z.array(z.tuple([birthSchema, lifeSchema, numberSchema, numberSchema, numberSchema])).max(64),
  /** Where the sender finds everyone: a priest that lost its ledger learns it from here when it reaches no god. */
  addresses: recordSchema(addressSchema),
  /** Those of them that are connected to the sender, and have told it their addresses themselves. */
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
