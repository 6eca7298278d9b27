import type { Citizen, HistoryChange } from '@paxon/citizen'

/** So many writes are shown. */
export const WRITES_MAX = 12
/** So many decrees are searched for them, in turn. A small window is enough under load, when reading costs most. */
const WINDOWS = [16, 256, 4_096, 65_536]
/** Behind a hot key, others are searched for only until about so many characters were read. */
const HOT_CHARS_MAX = 16_384
/** Of one window, so many of the last writes count. */
const COUNTED_MAX = 256
/** What the parliament does by itself. */
export const HOUSEKEEPING = ['ttl', 'leaseEnd']

/** A decree of a user that has changed keys. It has no value, so that none can get onto the screen. */
export interface Write extends Pick<HistoryChange, 'decree' | 'time' | 'who' | 'key'> {
  readonly verb: string
  /** How many such writes of this key were seen, of which this is the last. Under load the page reads only some. */
  readonly times: number
  /** How many further keys it has changed. */
  readonly more: number
}

export interface RecentWrites {
  /** The oldest first. */
  readonly writes: readonly Write[]
  /** The last decree that was read. */
  readonly to: number
}

/**
 * Reads the end of the history, which has the decrees `from` to at least `to`.
 * @param prefixes of which none begins with another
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

/** Adds a later write, which takes the place of an equal one. */
function withWrite(writes: Write[], write: Write): Write[] {
  const same = writes.find((one) => one.who === write.who && writeText(one) === writeText(write))
  const others = writes.filter((one) => one !== same)
  return [...others, { ...write, times: write.times + (same?.times ?? 0) }].slice(-WRITES_MAX)
}

/** A transaction may have written under several prefixes. */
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
