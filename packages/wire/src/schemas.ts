import { isName } from '@paxon/synod'
import * as z from 'zod'
import { BadFrame } from './frame.ts'

/**
 * Validates a header.
 *
 * @param what describes the header in the error message
 * @throws BadFrame with the first issue
 */
export function parseHeadAs<T>(schema: z.ZodType<T>, head: unknown, what: string): T {
  const parsed = schema.safeParse(head)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  const wrong = issue === undefined ? 'unknown' : `${issue.path.join('.') || 'head'}: ${issue.message}`
  throw new BadFrame(`invalid ${what}: ${wrong}`)
}

/** Decree numbers, counts and batches: whole numbers from 0 to 2^53 - 1. */
export const numberSchema = z.number().int().min(0)

/** A range of supported protocol versions: lowest and highest. */
export const versionsSchema = z.tuple([z.number().int().min(1), z.number().int().min(1)])

/**
 * A list of integers, one per message or decree. It is validated in one loop, because a schema per element would cost
 * more than all other work on the element.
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
 * Like `z.record`, but stops at the first invalid value. `z.record` would keep an issue for each of the half a million
 * invalid values that a frame can hold.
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

/** Calls `make` when its result is first needed, so that building schemas does not slow down every startup. */
export function onFirstUse<T>(make: () => T): () => T {
  let made: T | undefined
  return () => (made ??= make())
}

export type RareSchema<T extends z.ZodType> = z.ZodType<z.output<T>, z.input<T>>

/**
 * A nested schema that is built when a message first contains it. `z.lazy` would be built with the first message of any
 * kind.
 */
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
