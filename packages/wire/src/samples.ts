import * as z from 'zod'
import { textOf, utf8 } from './bytes.js'
import { BadFrame } from './frame.js'
import { numberSchema, onFirstUse, parseHeadAs } from './schemas.js'

/** What a priest tells the console of its last hour. */

/** The time of one sample, and the time that a priest keeps them for. */
export const SAMPLE_MS = 5_000
export const SAMPLED_MS = 3_600_000

/** What a priest has counted between two times. Times are whole ms of its monotonic clock. */
export interface Sample {
  readonly from: number
  readonly to: number
  /** The last decree that its law had carried out at the end, and how many it has carried out in this time. */
  readonly decree: number
  readonly decrees: number
  /** How many of these decrees were writes. Each priest counts all writes of the parliament. */
  readonly writes: number
  /** Reads and refusals count only at the priest that the client is connected to. */
  readonly reads: number
  readonly refusals: number
  /** The most frequent cause of the refusals; empty if there were none. */
  readonly cause: string
  /** The slowest sync in microseconds, also if it has not ended; 0 if there was none. */
  readonly syncUs: number
  /** The memory of its process, and of the keys; null for a law that does not count it. */
  readonly rss: number
  readonly usedBytes: number | null
}

/** What a priest has known of the others, from this time until its next view. */
export interface View {
  readonly at: number
  /** The ballot in which it heard somebody preside. */
  readonly ballot: readonly [round: number, by: string] | null
  /** The seats whose priests it did not hear vote. */
  readonly absent: readonly string[]
}

export interface PriestSamples {
  /** It changes with each start of the priest, and so does its clock. */
  readonly life: string
  /** The time of this answer. */
  readonly now: number
  /** Both have the oldest first. */
  readonly samples: readonly Sample[]
  readonly views: readonly View[]
}

/** A sample travels as a list of these fields, which takes a third of the bytes. A later release may add to its end. */
const FIELDS = [
  ...(['from', 'to', 'decree', 'decrees', 'writes', 'reads'] as const),
  ...(['refusals', 'cause', 'syncUs', 'rss', 'usedBytes'] as const),
]

const priestSamplesSchema = onFirstUse((): z.ZodType<PriestSamples> => {
  const [time, count] = [z.number().int(), numberSchema]
  const sample = z.object({
    from: time,
    to: time,
    decree: count,
    decrees: count,
    writes: count,
    reads: count,
    refusals: count,
    cause: z.string(),
    syncUs: count,
    rss: count,
    usedBytes: count.nullable(),
  })
  const named = (row: unknown) => Array.isArray(row) && Object.fromEntries(FIELDS.map((name, at) => [name, row[at]]))
  const view = z.object({ at: time, ballot: z.tuple([count, z.string()]).nullable(), absent: z.array(z.string()) })
  return z.object({ life: z.string(), now: time, samples: z.array(z.preprocess(named, sample)), views: z.array(view) })
})

export const encodeSamples = ({ samples, ...rest }: PriestSamples): Uint8Array =>
  utf8(JSON.stringify({ ...rest, samples: samples.map((sample) => FIELDS.map((name) => sample[name])) }))

/** @throws BadFrame */
export function decodeSamples(body: Uint8Array): PriestSamples {
  let json: unknown
  try {
    json = JSON.parse(textOf(body))
  } catch {
    throw new BadFrame('the samples are not JSON')
  }
  return parseHeadAs(priestSamplesSchema(), json, 'samples')
}
