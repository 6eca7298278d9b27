import { type Name, SEATS_MAX } from '@paxon/synod'
import * as z from 'zod'
import { textOf, utf8 } from './bytes.js'
import { BadFrame } from './frame.js'
import { nameSchema, numberSchema, onFirstUse, parseHeadAs } from './schemas.js'
import { object } from './without-eval.js'

/** How many of the names that had a seat once are told; those that were removed last. */
export const FORMER_MAX = 64

export const wantedSchema = z.array(nameSchema).min(1).max(SEATS_MAX)

/** Who has a seat and who shall have one, as the law of one priest says. `Membership` in `law` explains the fields. */
export const makeRollStateSchema = () =>
  object({
    seats: z
      .array(object({ name: nameSchema, incarnation: z.number().int().min(1), since: numberSchema }))
      .max(SEATS_MAX),
    wanted: wantedSchema,
    changedAt: numberSchema,
    isSettled: z.boolean(),
    former: z.array(object({ name: nameSchema, until: numberSchema })).max(FORMER_MAX),
  })
export const rollStateSchema = /* @__PURE__ */ makeRollStateSchema()
export type RollState = z.infer<typeof rollStateSchema>

/** Other names are wanted than those that have seats. */
export const isChangeWaiting = ({ seats, wanted }: RollState): boolean =>
  seats.length !== wanted.length || seats.some(({ name }) => !wanted.includes(name))

/** Those with seats, the wanted ones, and until a change is settled those that it has removed. */
export function neededNames({ seats, wanted, isSettled, changedAt, former }: RollState): Set<Name> {
  const leaving = isSettled ? [] : former.filter(({ until }) => until >= changedAt)
  return new Set([...seats.map(({ name }) => name), ...wanted, ...leaving.map(({ name }) => name)])
}

/** What a president answers to requests about the roll. */
const rollAnswerSchema = onFirstUse(() =>
  object({
    ...makeRollStateSchema().shape,
    /** The priests that are connected and have no seat. */
    learners: z.array(nameSchema),
    /**
     * The priests that have a seat or are wanted, and could not do their part now. `why` follows the name in a
     * sentence, and `lag` is how many decrees its law lacks.
     */
    unready: z.array(object({ name: nameSchema, why: z.string(), lag: numberSchema })),
    /** The names under which two processes dial the president; left out if there are none. */
    doubled: z.array(nameSchema).optional(),
  }),
)
export type RollAnswer = z.infer<ReturnType<typeof rollAnswerSchema>>

/** Follows a name of `doubled` in a sentence. */
export const DOUBLED_TEXT = 'is the name of two processes: end one of them'

export const encodeRollAnswer = (answer: RollAnswer): Uint8Array => utf8(JSON.stringify(answer))

/** @throws BadFrame */
export function decodeRollAnswer(body: Uint8Array): RollAnswer {
  let json: unknown
  try {
    json = JSON.parse(textOf(body))
  } catch {
    throw new BadFrame('the answer about the roll is not JSON')
  }
  return parseHeadAs(rollAnswerSchema(), json, 'answer about the roll')
}
