import { decodeUtf8, joined } from '../encoding.ts'
import { VALUE_BYTES_MAX } from '../limits.ts'
import { isKey, isValue, isVersion } from '../operations/fields.ts'
import { LINE_END, parseLine } from './snapshot-lines.ts'

/** A summary of the leases, with their locks and keys, in the snapshot from which a new parliament is founded. */
export interface OldLeases {
  /** Whether the leases were left out of the new parliament, with their locks and keys. */
  readonly ended: boolean
  /** Totals: `holders` and `waiters` cover all locks, and `keys` counts those attached to a lease. */
  readonly count: { readonly leases: number; readonly holders: number; readonly waiters: number; readonly keys: number }
  /** The first {@link OLD_NAMED_MAX} leases, each with its key count and first key. */
  readonly leases: readonly OldLease[]
  /** The first {@link OLD_NAMED_MAX} holders of locks. */
  readonly holders: readonly OldHolder[]
}

interface OldLease {
  readonly lease: number
  readonly ttlMs: number
  readonly keys: number
  readonly firstKey: string | null
}

interface OldHolder {
  readonly lock: string
  readonly lease: number
  readonly token: number
  readonly value: string
}

/** The maximum number of leases or holders that {@link OldLeases} lists. A state may have a million. */
export const OLD_NAMED_MAX = 100

/** An upper bound on a line's length. JSON escapes expand one byte of a value to at most six. */
const LINE_BYTES_MAX = 7 * VALUE_BYTES_MAX
const [QUOTE, COMMA] = [0x22, 0x2c]

/** Finds the leases in a streamed snapshot of the key-value law, and optionally removes them. */
export class LeaseFilter {
  private readonly endsLeases: boolean
  private readonly count = { leases: 0, holders: 0, waiters: 0, keys: 0 }
  private readonly leases = new Map<number, OldLease>()
  private readonly holders: OldHolder[] = []
  private linesWithText = 0

  constructor(endsLeases: boolean) {
    this.endsLeases = endsLeases
  }

  /** The leases found so far. */
  get found(): OldLeases {
    const { endsLeases: ended, count, leases, holders } = this
    return { ended, count, leases: [...leases.values()], holders }
  }

  /** The number of keys seen so far: the snapshot lines that begin with a string, minus the header line. */
  get keys(): number {
    return Math.max(0, this.linesWithText - 1)
  }

  /**
   * Forwards a snapshot's chunks, counting the leases and, if `endsLeases` is set, dropping their lines. Bytes that do
   * not form lines are forwarded unchanged, since a subclass of the store may have added them.
   */
  async *pass(state: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, undefined> {
    const begun: Uint8Array[] = []
    let begunBytes = 0
    for await (const piece of state) {
      const end = piece.lastIndexOf(LINE_END) + 1
      if (end > 0 || begunBytes > LINE_BYTES_MAX) {
        yield* end > 0 ? [this.passLines(joined([...begun.splice(0), piece.subarray(0, end)]))] : begun.splice(0)
        begunBytes = 0
      }
      begun.push(piece.subarray(end))
      begunBytes += piece.length - end
    }
    yield* begun
  }

  /** Filters complete lines in place, and returns those that remain. */
  private passLines(lines: Uint8Array): Uint8Array {
    let length = 0
    for (let from = 0, end = 0; from < lines.length; from = end) {
      end = lines.indexOf(LINE_END, from) + 1
      const line = lines.subarray(from, end)
      if (line[1] === QUOTE) this.linesWithText += 1
      if (!isPlainEntry(line) && this.note(line) && this.endsLeases) continue
      if (length < from) lines.copyWithin(length, from, end)
      length += line.length
    }
    return lines.subarray(0, length)
  }

  /** Counts a line (see `KeyValueLaw.snapshot`), and returns whether it is a lease or belongs to one. */
  private note(line: Uint8Array): boolean {
    const [first, second, third, fourth, value, token] = parseLine(decodeUtf8(line) ?? '')
    const { count, leases, holders } = this
    if (isVersion(first) && isVersion(second)) {
      count.leases += 1
      if (leases.size < OLD_NAMED_MAX) leases.set(first, { lease: first, ttlMs: second, keys: 0, firstKey: null })
    } else if (first === null && isKey(second) && isVersion(third) && isValue(value)) {
      count[isVersion(token) ? 'holders' : 'waiters'] += 1
      if (isVersion(token) && holders.length < OLD_NAMED_MAX) holders.push({ lock: second, lease: third, token, value })
    } else if (isKey(first) && isValue(second) && isVersion(fourth)) {
      count.keys += 1
      const of = leases.get(fourth)
      if (of !== undefined) leases.set(fourth, { ...of, keys: of.keys + 1, firstKey: of.firstKey ?? first })
    } else return first === null && second === null && isVersion(third)
    return true
  }
}

/**
 * Recognises the common line `[key,value,version]` without parsing. Lines of keys with a lease or TTL have a number,
 * not a string, before their last field.
 */
const isPlainEntry = (line: Uint8Array): boolean => line[1] === QUOTE && line[line.lastIndexOf(COMMA) - 1] === QUOTE
