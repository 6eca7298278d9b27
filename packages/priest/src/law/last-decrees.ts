import { cutText, type DecreeOutcome, decreeJson, decreeJsonText, rowOfStep } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import { hasFailed } from '../store/store.ts'

/** How many decrees are kept. */
const COUNT = 16
/** For a larger decree only the length is kept, to save memory and time. */
const BYTES_MAX = 4_096
/** Longer lines are truncated. */
const LETTERS_MAX = 160

/** The most recently applied decrees, for the web console. They are formatted only on request. */
export class LastDecrees {
  private readonly law: string
  /** Three parallel ring buffers, with the latest decree at index `(count - 1) % COUNT`. */
  private readonly numbers = new Float64Array(COUNT)
  private readonly decrees: (Decree | number)[] = Array.from({ length: COUNT }, () => 0)
  private readonly failed = new Array<boolean>(COUNT).fill(false)
  private count = 0
  private last = 0
  private wasIdle = false

  /** @param law the name of the law */
  constructor(law: string) {
    this.law = law
  }

  /**
   * Records an applied decree. A no-op replaces a no-op directly before it. Otherwise no-ops would fill the list, since
   * one passes each second while any key has a TTL.
   */
  add(number: number, decree: Decree, outcome: DecreeOutcome): void {
    const isIdle = outcome.kind === 'olive-day' || (outcome.kind === 'swept' && outcome.keys === 0)
    // The number went back, so the law is being rebuilt from the ledger. Forget the old entries.
    if (number <= this.last) this.count = 1
    else if (!(isIdle && this.wasIdle)) this.count += 1
    this.last = number
    this.wasIdle = isIdle
    const place = (this.count - 1) % COUNT
    this.numbers[place] = number
    this.failed[place] = hasFailed(this.law, outcome)
    this.decrees[place] = decree.length > BYTES_MAX ? decree.length : decree
  }

  /** The decrees as text, oldest first. Those covered by a restored snapshot are missing. */
  get lines(): [number: number, text: string][] {
    const lines: [number, string][] = []
    for (let index = Math.max(0, this.count - COUNT); index < this.count; index++) {
      const [number = 0, decree = 0] = [this.numbers[index % COUNT], this.decrees[index % COUNT]]
      const what = typeof decree === 'number' ? `a decree of ${decree} bytes` : this.textOf(decree)
      const text = this.failed[index % COUNT] === true ? `failed: ${what}` : what
      lines.push([number, text.length > LETTERS_MAX ? `${cutText(text, LETTERS_MAX - 1)}…` : text])
    }
    return lines
  }

  /**
   * Formats a decree as `parliament ledger` does. Transactions are summarized, since their JSON would not fit on a
   * line.
   */
  private textOf(decree: Decree): string {
    const json = decreeJson(decree, this.law)
    if (json === null || !('body' in json) || !('then' in json.body)) return decreeJsonText(json)
    const steps = json.body.then.map((step) => rowOfStep(step).text(step)).join(', ') || 'nothing'
    return json.body.if?.length ? `if … ${steps}` : steps
  }
}
