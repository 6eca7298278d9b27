import { decodeUtf8, joined } from '../encoding.js'
import { VALUE_BYTES_MAX } from '../limits.js'
import { isKey, isValue, isVersion } from '../operations/fields.js'
import { LINE_END, parseLine } from './snapshot-lines.js'

/** The leases in the state with which another parliament begins, and what belongs to them. */
export interface OldLeases {
  /** Whether they were left out of the new parliament, with their locks and keys. */
  readonly ended: boolean
  /** `holders` and `waiters` are those of all locks together, and `keys` those that end with a lease. */
  readonly count: { readonly leases: number; readonly holders: number; readonly waiters: number; readonly keys: number }
  /** The first {@link OLD_NAMED_MAX} leases, each with the number of its keys and the first of them. */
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

/** A state may have a million leases, of which only so many are named. */
export const OLD_NAMED_MAX = 100

/** JSON takes up to six bytes for one of a value. */
const LINE_BYTES_MAX = 7 * VALUE_BYTES_MAX
const [QUOTE, COMMA] = [0x22, 0x2c]

/** Finds the leases in a snapshot of the key-value law while its bytes pass, and can leave them out. */
export class LeaseFilter {
  private readonly endsLeases: boolean
  private readonly count = { leases: 0, holders: 0, waiters: 0, keys: 0 }
  private readonly leases = new Map<number, OldLease>()
  private readonly holders: OldHolder[] = []
  private linesWithText = 0

  constructor(endsLeases: boolean) {
    this.endsLeases = endsLeases
  }

  /** What was found in the bytes that have passed. */
  get found(): OldLeases {
    const { endsLeases: ended, count, leases, holders } = this
    return { ended, count, leases: [...leases.values()], holders }
  }

  /** How many keys have passed. Only their lines and the head begin with a text. */
  get keys(): number {
    return Math.max(0, this.linesWithText - 1)
  }

  /** Bytes that are not in lines pass unread, since a law that extends the built-in one may have added them. */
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

  /** Moves the lines that stay to the beginning of `lines`. */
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

  /** `KeyValueLaw.snapshot` says which lines there are. @returns whether this one ends with a lease */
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

/** Only `[key,value,version]` has a text before its last field. Most lines are such, and need not be parsed. */
const isPlainEntry = (line: Uint8Array): boolean => line[1] === QUOTE && line[line.lastIndexOf(COMMA) - 1] === QUOTE
