import * as z from 'zod'
import { textOf, utf8 } from './bytes.ts'
import { BadFrame } from './frame.ts'
import { numberSchema, onFirstUse, parseHeadAs } from './schemas.ts'

/** The metrics of its last hour that a priest reports to the console. */

/** The length of one sample, and how long a priest keeps samples. */
export const SAMPLE_MS = 5_000
export const SAMPLED_MS = 3_600_000

/** A priest's metrics for the interval from `from` to `to`, in whole ms of its monotonic clock. */
export interface Sample {
  readonly from: number
  readonly to: number
  /** The last decree applied at the interval's end. `decrees` counts those applied during it. */
  readonly decree: number
  readonly decrees: number
  /** How many of these decrees were writes. Each priest counts all writes of the parliament. */
  readonly writes: number
  /** Reads and refusals count only at the priest that the client is connected to. */
  readonly reads: number
  readonly refusals: number
  /** The most frequent cause of the refusals; empty if there were none. */
  readonly cause: string
  /** The slowest fsync in microseconds, including one still running; 0 if there was none. */
  readonly syncUs: number
  /** The process's memory in bytes. `usedBytes` is that of the keys, or null for a law that does not count it. */
  readonly rss: number
  readonly usedBytes: number | null
}

/** A priest's view of the parliament, valid from `at` until its next view. */
export interface View {
  readonly at: number
  /** The ballot of the president that the priest was in contact with; null if none. */
  readonly ballot: readonly [round: number, by: string] | null
  /** The members that the priest did not see as up and voting. */
  readonly absent: readonly string[]
}

export interface PriestSamples {
  /** The id of this run of the priest. Times from different runs are not comparable. */
  readonly life: string
  /** The priest's monotonic time when it answered. */
  readonly now: number
  /** `samples` and `views` are sorted oldest first. */
  readonly samples: readonly Sample[]
  readonly views: readonly View[]
}

/** A sample is sent as an array of these fields, which takes a third of the bytes. Later releases may append fields. */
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
