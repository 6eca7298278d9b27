import { bookOfTexts, Findings, type NamedBook, replay } from '@paxon/archive'
import type { PriestOptions } from '@paxon/priest'
import { nameOf } from '@paxon/synod'
import type { Plan } from '../faults/plan.js'
import type { Verdict } from '../outcome.js'
import { Chance } from '../world/chance.js'

/** Priests keep messagebooks in one seed of eight. */
const SHARE = 8

const decoder = new TextDecoder()

/**
 * In some seeds priests keep messagebooks, and at the end each line must be a step that the protocol allowed its
 * author. This does not apply if a ledger was rolled back: its priest has forgotten what it promised, and only its
 * peers notice. Runs with large values have no messagebooks, because each value would be in many lines.
 */
export class Messagebooks {
  /** By priest, the lines of its messagebook. */
  private readonly lines = new Map<string, string[]>()
  /** By priest, how many lines no later power loss can take away. */
  private readonly safeLines = new Map<string, number>()
  private readonly areKept: boolean
  private readonly chance: Chance
  private hasRollback = false

  constructor({ seed, faults, largeValues }: Pick<Plan, 'seed' | 'faults' | 'largeValues'>) {
    this.chance = new Chance(`${seed}/books`)
    this.areKept = seed % SHARE === 0 && faults['put back'] === undefined && largeValues === null
  }

  /**
   * The options of a priest.
   * @param hasStopped whether its machine has gone down, so that nothing is written any more
   */
  optionsOf(name: string, hasStopped: () => boolean): Pick<PriestOptions, 'messagebook' | 'openBookFile'> {
    if (!this.areKept) return {}
    const lines = this.lines.get(name) ?? []
    this.lines.set(name, lines)
    const append = (parts: readonly Uint8Array[]) => {
      if (!hasStopped()) lines.push(...decoder.decode(Buffer.concat(parts)).split('\n').slice(0, -1))
    }
    return {
      messagebook: 'whole',
      openBookFile: () => ({ seq: lines.length, at: () => 0, append, close: () => {} }),
    }
  }

  /** A machine has gone down. Messagebooks are never synced, so it may lose any of the last lines since it came up. */
  losePower(name: string): void {
    const lines = this.lines.get(name) ?? []
    const safe = this.safeLines.get(name) ?? 0
    if (this.chance.happens(0.7)) lines.length = this.chance.integer(safe, lines.length)
    this.safeLines.set(name, lines.length)
  }

  /** A damaged ledger may also be rolled back, if its last page is lost (seed 4001024). */
  ledgerRolledBack(): void {
    this.hasRollback = true
  }

  /** @param destroyed priests whose books may lack their last lines, with no later start that shows it */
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
