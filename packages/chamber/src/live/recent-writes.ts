import type { Citizen, HistoryChange } from '@paxon/citizen'

/** So many writes are shown. */
export const WRITES_MAX = 12
/** So many decrees are searched for them, in turn. A small window is enough under load, when reading costs most. */
const WINDOWS = [16, 256, 4_096, 65_536]
/** What the parliament does by itself. */
export const HOUSEKEEPING = ['ttl', 'leaseEnd']

/** A decree of a user that has changed keys. It has no value, so that none can get onto the screen. */
export interface Write extends Pick<HistoryChange, 'decree' | 'time' | 'who' | 'key'> {
  readonly isDeletion: boolean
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
  for (const window of WINDOWS) {
    const after = Math.max(floor, to - window)
    if (after >= last || writes.length >= WRITES_MAX) break
    const found = await Promise.all(prefixes.map((prefix) => writesIn(citizen, prefix, after, last)))
    writes = [...merged(found.flat()), ...writes]
    last = after
  }
  return { writes: [...(before?.writes ?? []), ...writes].slice(-WRITES_MAX), to: Math.max(to, floor) }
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

async function writesIn(citizen: Citizen, prefix: string, after: number, to: number): Promise<Write[]> {
  const writes: Write[] = []
  for await (const { decree, time, who, key, value, operation } of citizen.history({ prefix }, { after })) {
    if (decree > to) break
    if (HOUSEKEEPING.includes(operation)) continue
    const last = writes.at(-1)
    if (last?.decree === decree) writes[writes.length - 1] = { ...last, more: last.more + 1 }
    else writes.push({ decree, time, who, key, isDeletion: value === null, more: 0 })
    if (writes.length > WRITES_MAX) writes.shift()
  }
  return writes
}

export const writeText = ({ key, isDeletion, more }: Write): string =>
  `${isDeletion ? 'delete' : 'put'} ${key}${more === 0 ? '' : ` and ${more} more`}`
