import { bookOfTexts, Findings, type NamedBook, replay } from '@paxon/archive'
import type { PriestOptions } from '@paxon/priest'
import { nameOf } from '@paxon/synod'
import type { Plan } from '../faults/plan.ts'
import type { Verdict } from '../outcome.ts'
import { Chance } from '../world/chance.ts'

/** Priests keep messagebooks (message traces) for one seed in eight. */
const SHARE = 8

const decoder = new TextDecoder()

/**
 * Collects the priests' messagebooks (message traces), and checks at the end that the protocol allowed each step in
 * them. The check is skipped after a ledger rollback, since that priest has forgotten its promises and only its peers
 * notice. Runs with large values have no messagebooks, because each value would fill many lines.
 */
export class Messagebooks {
  /** Each priest's messagebook lines. */
  private readonly lines = new Map<string, string[]>()
  /** How many of each priest's lines are safe from later power losses. */
  private readonly safeLines = new Map<string, number>()
  private readonly areKept: boolean
  private readonly chance: Chance
  private hasRollback = false

  constructor({ seed, faults, largeValues }: Pick<Plan, 'seed' | 'faults' | 'largeValues'>) {
    this.chance = new Chance(`${seed}/books`)
    this.areKept = seed % SHARE === 0 && faults['put back'] === undefined && largeValues === null
  }

  /**
   * Returns the options that make a priest write its messagebook here.
   *
   * @param hasStopped whether its machine is down, so that writes are dropped
   */
  optionsOf(name: string, hasStopped: () => boolean): Pick<PriestOptions, 'messagebook' | 'openBookFile'> {
    if (!this.areKept) return {}
    const lines = this.lines.getOrInsert(name, [])
    const append = (parts: readonly Uint8Array[]) => {
      if (!hasStopped()) lines.push(...decoder.decode(Buffer.concat(parts)).split('\n').slice(0, -1))
    }
    return {
      messagebook: 'whole',
      openBookFile: () => ({ seq: lines.length, at: () => 0, append, close: () => {} }),
    }
  }

  /** Simulates a power loss. Messagebooks are never synced, so any number of the last lines since boot may be lost. */
  losePower(name: string): void {
    const lines = this.lines.get(name) ?? []
    const safe = this.safeLines.get(name) ?? 0
    if (this.chance.happens(0.7)) lines.length = this.chance.integer(safe, lines.length)
    this.safeLines.set(name, lines.length)
  }

  /** Disables the check, since the priest has forgotten promises that its trace shows. */
  ledgerRolledBack(): void {
    this.hasRollback = true
  }

  /**
   * Replays the message traces, and reports each step that the protocol forbids.
   *
   * @param destroyed priests that never restarted, so that their traces may lack the last lines without showing it
   */
  check(verdict: Verdict, destroyed: readonly string[] = []): void {
    if (!this.areKept || this.hasRollback) return
    const books = [...this.lines].map(
      ([name, lines]): NamedBook => ({ name: nameOf(name), book: bookOfTexts(name, () => lines) }),
    )
    const findings = new Findings()
    replay({ books, senders: books.filter(({ name }) => !destroyed.includes(name)), boot: null }, findings)
    for (const { text, evidence } of findings.listed) verdict.wrong([`messagebooks: ${text}`, ...evidence].join('\n'))
  }
}
