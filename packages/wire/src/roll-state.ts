import { type Name, SEATS_MAX } from '@paxon/synod'
import * as z from 'zod'
import { textOf, utf8 } from './bytes.ts'
import { BadFrame } from './frame.ts'
import { nameSchema, numberSchema, onFirstUse, parseHeadAs } from './schemas.ts'
import { object } from './without-eval.ts'

/** How many former members are reported: the most recently removed ones. */
export const FORMER_MAX = 64

export const wantedSchema = z.array(nameSchema).min(1).max(SEATS_MAX)

/**
 * The schema of the current and wanted membership, as one priest's law has it. `Membership` in `law` explains the
 * fields.
 */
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

/** Whether the wanted membership differs from the current one. */
export const isChangeWaiting = ({ seats, wanted }: RollState): boolean =>
  seats.length !== wanted.length || seats.some(({ name }) => !wanted.includes(name))

/**
 * Returns the priests that must keep running: current members, members to be added, and those whose removal is not
 * complete yet.
 */
export function neededNames({ seats, wanted, isSettled, changedAt, former }: RollState): Set<Name> {
  const leaving = isSettled ? [] : former.filter(({ until }) => until >= changedAt)
  return new Set([...seats.map(({ name }) => name), ...wanted, ...leaving.map(({ name }) => name)])
}

/** The president's answer to requests about the roll. */
const rollAnswerSchema = onFirstUse(() =>
  object({
    ...makeRollStateSchema().shape,
    /** The connected priests that are not voting members. */
    learners: z.array(nameSchema),
    /**
     * The current or wanted members that are not ready. `why` is a sentence fragment that follows the name, and `lag`
     * is how many decrees the priest's law is behind.
     */
    unready: z.array(object({ name: nameSchema, why: z.string(), lag: numberSchema })),
    /** The priest names under which two processes dial the president; omitted if there are none. */
    doubled: z.array(nameSchema).optional(),
  }),
)
export type RollAnswer = z.infer<ReturnType<typeof rollAnswerSchema>>

/** The error text that follows a priest name listed in `doubled`. */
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

/** How many of a roll's seats are a majority. */
export const majorityOf = (seats: number): number => Math.floor(seats / 2) + 1
