import { isName } from '@paxon/synod'
import * as z from 'zod'
import { BadFrame } from './frame.js'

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
        addFirstIssue(context, parsed.error, [key])
        break
      }
      return Object.fromEntries(read)
    })

/** Calls `make` when its result is first needed. To build a schema takes time, which every start would spend. */
export function onFirstUse<T>(make: () => T): () => T {
  let made: T | undefined
  return () => (made ??= make())
}

export type RareSchema<T extends z.ZodType> = z.ZodType<z.output<T>, z.input<T>>

/** A part that is built when a message first has it. `z.lazy` would be built with the first message of any kind. */
export function rareSchema<T extends z.ZodType>(make: () => T): RareSchema<T> {
  const schema = onFirstUse(make)
  return z.custom<z.input<T>>().transform((json, context): z.output<T> => {
    const parsed = schema().safeParse(json)
    if (parsed.success) return parsed.data
    addFirstIssue(context, parsed.error, [])
    return z.NEVER
  })
}

function addFirstIssue(context: z.RefinementCtx, { issues: [issue] }: z.ZodError, path: readonly string[]): void {
  context.addIssue({ code: 'custom', message: issue?.message ?? 'invalid', path: [...path, ...(issue?.path ?? [])] })
}

export const nameSchema = z.string().refine(isName)
export const parliamentSchema = z.string().regex(/^[0-9a-f]{32}$/)
