import { FIRST_LEVEL, LEASES_LEVEL } from '../feature-level.ts'
import type { Law } from '../law.ts'
import { isKey, isValue, isVersion, isWhole } from '../operations/fields.ts'
import { bytesOf, Entries, entryOf } from './entries.ts'
import { IdempotencyRecords } from './idempotency-records.ts'
import { isBefore } from './key-order.ts'
import { Leases } from './leases.ts'
import { PrefixLimits, type PrefixUse } from './prefix-limits.ts'
import { LineReader, notASnapshot } from './snapshot-lines.ts'

type Line = readonly unknown[]
type Named = Pick<Law, 'name' | 'version'>

/**
 * Builds the key-value law's state from the chunks of a snapshot (see `KeyValueLaw.snapshot`). Each method throws a
 * RangeError if the bytes are not such a snapshot.
 */
export class StoreReader {
  private readonly law: Named
  private readonly lines = new LineReader()
  private readonly entries = Entries.loading()
  private readonly records = new IdempotencyRecords()
  private head: Head | null = null
  /** Empty before the first key. */
  private lastKey = ''
  private units = 0
  private bytes = 0

  constructor(law: Named) {
    this.law = law
  }

  add(piece: Uint8Array): void {
    for (const line of this.lines.linesIn(piece))
      if (this.head === null) {
        this.head = headOf(line, this.law)
        this.records.setLevel(this.head.level)
      } else this.addLine(line, this.head)
  }

  finish() {
    this.lines.finish()
    const { head, records, units, bytes } = this
    if (head === null) throw notASnapshot('its header is missing')
    const entries = this.entries.finish()
    if (entries === null) throw notASnapshot('a key occurs twice')
    return { ...head, entries, records, units, bytes }
  }

  private addLine(line: Line, { level, prefixes, leases }: Head): void {
    const [key, value, version, lease = 0, endsAt = 0] = line
    if (this.lastKey === '' && level >= LEASES_LEVEL && (key === null || typeof key === 'number')) {
      if (!leases.read(line)) throw notASnapshot('a lease or a lock is malformed')
      return
    }
    if (this.lastKey === '' && key === true) {
      if (!this.records.read(line)) throw notASnapshot('an idempotency record is malformed')
      return
    }
    if (!isKey(key) || !isValue(value) || !isVersion(version) || !isWhole(lease) || !isWhole(endsAt))
      throw notASnapshot('an entry is malformed')
    // Accept both UTF-8 order and UTF-16 order, in which the first release wrote the keys.
    if (key <= this.lastKey && !isBefore(this.lastKey, key)) throw notASnapshot('its keys are not in order')
    const bytes = bytesOf(key, value, endsAt)
    const entry = entryOf(key, value, version, bytes, lease, endsAt)
    this.entries.add(entry)
    if (lease !== 0) leases.own(lease, entry.sortKey)
    this.units += key.length + value.length
    this.bytes += bytes
    prefixes.count(key, bytes)
    this.lastKey = key
  }
}

type Head = ReturnType<typeof headOf>

function headOf(line: Line, law: Named) {
  const [name, version, level = FIRST_LEVEL, bytesMax = null, at = 0, sweptAt = 0, ...limits] = line
  if (name !== law.name || version !== law.version) throw notASnapshot('its header names another law or version')
  if (!isVersion(level) || (bytesMax !== null && !isVersion(bytesMax)) || !isWhole(at) || !isWhole(sweptAt))
    throw notASnapshot('its header is malformed')
  const prefixes = new PrefixLimits(limits.map(prefixLimitOf))
  return { level, bytesMax, clock: { at, sweptAt }, prefixes, leases: new Leases(prefixes) }
}

/** Parses a prefix limit. Its usage starts at 0, and is counted as the locks and keys are read. */
function prefixLimitOf(json: unknown): PrefixUse {
  const [prefix, limitBytes]: Line = Array.isArray(json) ? json : []
  if (!isKey(prefix) || !isVersion(limitBytes)) throw notASnapshot('the limit of a prefix is malformed')
  return { prefix, limitBytes, usedBytes: 0, lockBytes: 0 }
}
