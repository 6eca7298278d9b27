import { decodeEnvelope, KeyValueLaw, LawExecutor } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import { CLOCK_RATES } from '../faults/plan.ts'
import type { Verdict } from '../outcome.ts'
import { readJson } from '../world/law.ts'
import { LIMITED } from './prefix-limits.ts'

/** A put of the value `id`, or an increment by `id`. The unique `id` links a decree to its call. */
export interface Write {
  readonly id: number
  readonly by: string
  readonly ttlMs: number | undefined
  /** When the write was sent, in virtual time. */
  readonly sentAt: number
  told: { readonly decree: number; readonly value: number } | 'none' | 'unknown'
}

interface Step {
  readonly put?: string
  readonly value?: string
  readonly increment?: string
  readonly by?: number
}

/** The checker's model of a key. `timedBy` is the write that determined its TTL, if any. */
interface Key {
  readonly value: number
  readonly timedBy: Write
}

/**
 * Checks expiring keys and counters. No key may expire without a TTL, or before its TTL has elapsed since its write was
 * sent. Every key with a TTL must expire. Each increment counts once, with the sum that its caller received.
 */
export class ExpiryChecker {
  private readonly verdict: Verdict
  private readonly writes: Write[] = []
  /** The virtual time at which each sweep (deletion of expired keys) was first applied, by decree number. */
  private readonly sweptAt = new Map<number, number>()
  private readonly keys = new Map<string, Key>()
  private readonly executed = new Map<Write, Write['told']>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  /** Registers a write and returns its record. The caller later stores the reply in the record's `told`. */
  sent(by: string, ttlMs: number | undefined, sentAt: number): Write {
    const write: Write = { id: this.writes.length + 1, by, ttlMs, sentAt, told: 'unknown' }
    this.writes.push(write)
    return write
  }

  swept(decree: number, now: number): void {
    if (!this.sweptAt.has(decree)) this.sweptAt.set(decree, now)
  }

  /** Compares the writers' replies with the decrees. @param level the feature level of the founding */
  check(decrees: readonly Decree[], level: number): void {
    this.replay(decrees, level)
    for (const write of this.writes) {
      const [told, was] = [write.told, this.executed.get(write) ?? 'none'].map(toldText)
      if (write.told !== 'unknown' && told !== was)
        this.verdict.wrong(`${write.by} was told of write ${write.id}: ${told}; the ledgers say: ${was}`)
    }
    for (const [key, { timedBy }] of this.keys)
      if (timedBy.ttlMs !== undefined) this.verdict.wrong(`${key} has not ended, although its TTL is long over`)
  }

  private replay(decrees: readonly Decree[], level: number): void {
    const law = new KeyValueLaw()
    const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
    for (const [index, decree] of decrees.entries()) {
      const [number, envelope] = [index + 1, decodeEnvelope(decree)]
      law.onChanges = (_, changes) => {
        if (envelope?.kind === 'decree') return this.written(number, envelope.body)
        for (const change of changes) if (envelope?.kind === 'sweep' && 'key' in change) this.ended(number, change.key)
      }
      executor.apply(number, decree)
    }
  }

  private written(decree: number, body: Uint8Array): void {
    const { then, key: plainKey, value: plainValue } = readJson<{ then?: Step[]; key?: string; value?: string }>(body)
    const { put = plainKey, value: text = plainValue, increment, by } = then?.[0] ?? {}
    const key = increment ?? put
    const write = this.writes[(by ?? Number(text)) - 1]
    if (key === undefined || !key.startsWith('t/') || write === undefined) return
    if (this.executed.has(write)) this.verdict.wrong(`decree ${decree} carries out write ${write.id} a second time`)
    const before = increment === undefined ? undefined : this.keys.get(key)
    const value = (before?.value ?? 0) + write.id
    this.keys.set(key, { value, timedBy: before?.timedBy ?? write })
    this.executed.set(write, { decree, value })
  }

  private ended(decree: number, key: string): void {
    if (key.startsWith(LIMITED)) return
    const write = this.keys.get(key)?.timedBy
    this.keys.delete(key)
    if (write?.ttlMs === undefined) return this.verdict.wrong(`decree ${decree} sweeps ${key}, which has no TTL`)
    const livedMs = (this.sweptAt.get(decree) ?? Number.POSITIVE_INFINITY) - write.sentAt
    // Measure the lifetime on the fastest clock that a president may have.
    if (livedMs * CLOCK_RATES[1] < write.ttlMs)
      this.verdict.wrong(`decree ${decree} sweeps ${key} ${livedMs} ms after it was written for ${write.ttlMs} ms`)
  }
}

const toldText = (told: Write['told']): string =>
  typeof told === 'string' ? `outcome ${told}` : `${told.value} by decree ${told.decree}`
