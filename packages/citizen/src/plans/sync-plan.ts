import type { Citizen } from '../citizen.js'
import {
  isExpiring,
  levelOf,
  type Plan,
  type PlannedChange,
  type PlanOptions,
  progressKind,
  readEach,
  type SeenKey,
} from './plan.js'

/**
 * Keys that already have the target value are normally read one by one, to report their leases and TTLs. With more such
 * keys than this, that is skipped, since it takes several times as long as listing them.
 */
export const EQUAL_KEYS_READ_MAX = 10_000

interface SyncOptions extends PlanOptions {
  /** The keys whose entries were taken out of the input because they expire. They are not deleted. */
  readonly skipped?: Iterable<string>
}

/**
 * Plans the changes that make the permanent keys under `prefix` equal to `input`. Skips consumer cursors and `runOnce`
 * records, both in the store and in the input.
 * @param input all of its keys begin with the prefix
 */
export async function planSync(
  citizen: Pick<Citizen, 'get' | 'page' | 'status'>,
  prefix: string,
  input: ReadonlyMap<string, string>,
  { signal, skipped = [] }: SyncOptions = {},
): Promise<Plan> {
  const leftOut = new Map<string, Plan['leftOut'][number]['why']>()
  for (const key of skipped) if (!input.has(key)) leftOut.set(key, 'expiringInInput')
  for (const [key, value] of input) {
    const kind = progressKind(key, value)
    if (kind !== null) leftOut.set(key, kind)
  }
  const wanted = leftOut.size === 0 ? input : new Map([...input].filter(([key]) => !leftOut.has(key)))
  const differing = new Map<string, number>()
  const unchanged: SeenKey[] = []
  for (let after: string | null | undefined; after !== null; ) {
    const { entries, next } = await citizen.page({ prefix }, { after, signal })
    for (const { key, value, version } of entries)
      if (value === wanted.get(key)) unchanged.push({ key, version })
      else if (!leftOut.has(key)) differing.set(key, value.length)
    after = next
  }
  const changes: PlannedChange[] = []
  if (unchanged.length < wanted.size) {
    const equal = new Set(unchanged.map(({ key }) => key))
    for (const [key, after] of wanted)
      if (!equal.has(key) && !differing.has(key)) changes.push({ key, version: null, before: null, after })
  }
  const equalToRead = unchanged.length <= EQUAL_KEYS_READ_MAX ? unchanged.splice(0) : []
  const lengths = [...differing, ...equalToRead.map(({ key }) => [key, wanted.get(key)?.length ?? 0] as const)]
  for await (const [key, got] of readEach(citizen, lengths, { signal })) {
    const [{ value: before, version }, after] = [got, wanted.get(key) ?? null]
    const why = isExpiring(got) ? 'expiring' : progressKind(key, before)
    if (why !== null) leftOut.set(key, why)
    else if (before !== after) changes.push({ key, version, before, after })
    else if (before !== null) unchanged.push({ key, version })
  }
  const level = await levelOf(citizen, { signal })
  return { changes, unchanged, level, leftOut: Array.from(leftOut, ([key, why]) => ({ key, why })) }
}
