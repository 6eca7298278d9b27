import type { Citizen, HistoryChange } from '@paxon/citizen'

/** How many writes are shown. */
export const WRITES_MAX = 12
/**
 * How many decrees back to search for writes, tried in order until enough are found. Under load, when reading costs
 * most, the smallest range suffices.
 */
const WINDOWS = [16, 256, 4_096, 65_536]
/**
 * Repeated writes of one key show as one line, so a hot key could prolong the search. After reading about this many
 * characters, repeats count towards `WRITES_MAX` too.
 */
const HOT_CHARS_MAX = 16_384
/** The most writes to keep from one read of the history. */
const COUNTED_MAX = 256
/** The operations that the parliament performs on its own. */
export const HOUSEKEEPING = ['ttl', 'leaseEnd']

/** A user's decree that changed keys. Values are omitted so that they cannot appear on screen. */
export interface Write extends Pick<HistoryChange, 'decree' | 'time' | 'who' | 'key'> {
  readonly verb: string
  /** How many such writes to the key were seen, including this latest one. Under load the page reads only some. */
  readonly times: number
  /** How many other keys the decree changed. */
  readonly more: number
}

export interface RecentWrites {
  /** Sorted oldest first. */
  readonly writes: readonly Write[]
  /** The last decree that was read. */
  readonly to: number
}

/**
 * Reads the latest writes from the priests' change history, which covers decrees `from` through at least `to`.
 *
 * @param before the previous result, which is extended
 * @param prefixes must not overlap
 */
export async function readWrites(
  citizen: Citizen,
  { from, to }: { readonly from: number; readonly to: number },
  before: RecentWrites | null,
  prefixes: readonly string[] = [''],
): Promise<RecentWrites> {
  const floor = Math.max(from - 1, before?.to ?? 0)
  let writes: Write[] = []
  let last = to
  const cost = { chars: 0 }
  for (const window of WINDOWS) {
    const after = Math.max(floor, to - window)
    const count = cost.chars > HOT_CHARS_MAX ? writes.reduce((sum, { times }) => sum + times, 0) : writes.length
    if (after >= last || count >= WRITES_MAX) break
    const found = await Promise.all(prefixes.map((prefix) => writesIn(citizen, prefix, after, last, cost)))
    writes = [...merged(found.flat()), ...writes].reduce(withWrite, [])
    last = after
  }
  return { writes: [...(before?.writes ?? []), ...writes].reduce(withWrite, []), to: Math.max(to, floor) }
}

/** Appends `write`, replacing an earlier one with the same author and text. */
function withWrite(writes: Write[], write: Write): Write[] {
  const same = writes.find((one) => one.who === write.who && writeText(one) === writeText(write))
  const others = writes.filter((one) => one !== same)
  return [...others, { ...write, times: write.times + (same?.times ?? 0) }].slice(-WRITES_MAX)
}

/** Merges writes by decree, since a transaction may write under several prefixes. */
function merged(writes: readonly Write[]): Write[] {
  const byDecree = new Map<number, Write>()
  for (const write of writes.toSorted((a, b) => a.decree - b.decree)) {
    const first = byDecree.get(write.decree)
    byDecree.set(write.decree, first === undefined ? write : { ...first, more: first.more + 1 + write.more })
  }
  return [...byDecree.values()]
}

async function writesIn(
  citizen: Citizen,
  prefix: string,
  after: number,
  to: number,
  cost: { chars: number },
): Promise<Write[]> {
  const writes: Write[] = []
  for await (const { decree, time, who, key, value, operation } of citizen.history({ prefix }, { after })) {
    if (decree > to) break
    if (HOUSEKEEPING.includes(operation)) continue
    cost.chars += 100 + (value?.length ?? 0)
    const last = writes.at(-1)
    if (last?.decree === decree) writes[writes.length - 1] = { ...last, more: last.more + 1 }
    else writes.push({ decree, time, who, key, verb: verbOf({ value, operation }), times: 1, more: 0 })
  }
  return writes.slice(-COUNTED_MAX)
}

export const verbOf = ({ value, operation }: Pick<HistoryChange, 'value' | 'operation'>): string =>
  value === null ? 'delete' : operation === 'increment' ? operation : 'put'

export const writeText = ({ key, verb, more }: Write): string =>
  `${verb} ${key}${more === 0 ? '' : ` and ${more} more`}`
