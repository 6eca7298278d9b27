import { type DecreeOutcome, decreeJson, decreeJsonText, rowOfStep } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import { hasFailed } from '../store/store.js'

/** So many decrees are told. */
const COUNT = 16
/** Of a longer decree only the length is kept, so that it takes neither memory nor time. */
const BYTES_MAX = 4_096
/** A longer text is cut. */
const LETTERS_MAX = 160

/** The last decrees that the law has carried out, for the chamber page. They become text only when it asks. */
export class LastDecrees {
  private readonly law: string
  /** These are rings, with the last decree at the place `(count - 1) % COUNT`. */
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

  /** Of a run of decrees that do nothing only the last is kept. One passes each second while keys can expire. */
  add(number: number, decree: Decree, outcome: DecreeOutcome): void {
    const isIdle = outcome.kind === 'olive-day' || (outcome.kind === 'swept' && outcome.keys === 0)
    // A law that is rebuilt carries its decrees out again.
    if (number <= this.last) this.count = 1
    else if (!(isIdle && this.wasIdle)) this.count += 1
    this.last = number
    this.wasIdle = isIdle
    const place = (this.count - 1) % COUNT
    this.numbers[place] = number
    this.failed[place] = hasFailed(this.law, outcome)
    this.decrees[place] = decree.length > BYTES_MAX ? decree.length : decree
  }

  /** The oldest first. Those for which a snapshot stands are missing. */
  get lines(): [number: number, text: string][] {
    const lines: [number, string][] = []
    for (let index = Math.max(0, this.count - COUNT); index < this.count; index++) {
      const [number = 0, decree = 0] = [this.numbers[index % COUNT], this.decrees[index % COUNT]]
      const what = typeof decree === 'number' ? `a decree of ${decree} bytes` : this.textOf(decree)
      const text = this.failed[index % COUNT] === true ? `failed: ${what}` : what
      lines.push([number, text.length > LETTERS_MAX ? `${text.slice(0, LETTERS_MAX - 1)}…` : text])
    }
    return lines
  }

  /** As `parliament ledger` prints it. The JSON of a transaction would not fit into a line. */
  private textOf(decree: Decree): string {
    const json = decreeJson(decree, this.law)
    if (json === null || !('body' in json) || !('then' in json.body)) return decreeJsonText(json)
    const steps = json.body.then.map((step) => rowOfStep(step).text(step)).join(', ') || 'nothing'
    return json.body.if?.length ? `if … ${steps}` : steps
  }
}
