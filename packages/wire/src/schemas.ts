import { type Address, isBirth, isName, SEATS_MAX } from '@paxon/synod'
import * as z from 'zod'
import { BadFrame } from './frame.js'
import { object } from './without-eval.js'

/** @param what the head should be, for the error text @throws BadFrame with the first thing that is wrong */
export function parseHeadAs<T>(schema: z.ZodType<T>, head: unknown, what: string): T {
  const parsed = schema.safeParse(head)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  const wrong = issue === undefined ? 'unknown' : `${issue.path.join('.') || 'head'}: ${issue.message}`
  throw new BadFrame(`invalid ${what}: ${wrong}`)
}

/** Decree numbers, counts and batches: whole numbers from 0 to 2^53 - 1. */
export const numberSchema = z.number().int().min(0)

/** The lowest and the highest version that somebody speaks. */
export const versionsSchema = z.tuple([z.number().int().min(1), z.number().int().min(1)])

/**
 * A list with a whole number for each of many messages, or for each decree of a run. It is checked in one pass,
 * because a schema for each number would cost more than everything else that is done with the number.
 */
export const columnSchema = (valueMax: number, lengthMax: number) =>
  z.custom<number[]>((json) => isColumn(json, valueMax, lengthMax), {
    message: `expected a list of up to ${lengthMax} whole numbers from 0 to ${valueMax}`,
  })

export function isColumn(json: unknown, valueMax: number, lengthMax: number): json is readonly number[] {
  if (!Array.isArray(json) || json.length > lengthMax) return false
  for (const value of json) {
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0 || value > valueMax) return false
  }
  return true
}

/**
 * An object with any names, read up to the first thing that is wrong in it. zod's own record would read on and keep
 * an issue for each of the half a million wrong values that a frame can hold.
 */
export const recordSchema = <T extends z.ZodType>(schema: T) =>
  z
    .custom<Readonly<Record<string, z.input<T>>>>(
      (json) => typeof json === 'object' && json !== null && !Array.isArray(json),
      { message: 'expected an object' },
    )
    .transform((json, context): Record<string, z.output<T>> => {
      const read: [string, z.output<T>][] = []
      for (const [key, value] of Object.entries(json)) {
        const parsed = schema.safeParse(value)
        if (parsed.success) {
          read.push([key, parsed.data])
          continue
        }
        const [issue] = parsed.error.issues
        context.addIssue({ code: 'custom', message: issue?.message ?? 'invalid', path: [key, ...(issue?.path ?? [])] })
        break
      }
      return Object.fromEntries(read)
    })

export const nameSchema = z.string().refine(isName)
export const birthSchema = z.string().refine(isBirth)
export const parliamentSchema = z.string().regex(/^[0-9a-f]{32}$/)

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

/** The id that god draws at each start. */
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
 * Whether both can be dialled. No other address is kept or handed on, because a priest sends all addresses that it
 * knows in its hello, which has to stay below {@link HELLO_BYTES_MAX} whatever others have told it.
 */
export const isAddress = ({ peer, citizens }: Address): boolean =>
  [peer, citizens].every((url) => url.length <= URL_CHARS_MAX && URL_FORM.test(url))
