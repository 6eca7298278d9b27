import { type Birth, type Decree, type Founding, legislatorText, sameDecree, sameIdentity } from '@paxon/synod'
import type { PriestStatus } from '@paxon/wire'
import type { Verdict } from '../outcome.ts'

/**
 * Checks that each decree number has only one decree (the paper, section 2.1), across all ledgers, restarts and laws,
 * and that no petition is applied under two numbers.
 */
export class AgreementChecker {
  private readonly verdict: Verdict
  private readonly passed = new Map<number, { readonly decree: Decree; readonly where: string }>()
  private readonly executed = new Map<number, { readonly body: Uint8Array; readonly where: string }>()
  private readonly numbers = new Map<string, number>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  /** The highest decree number that any priest knows to have passed. */
  get last(): number {
    return Math.max(0, ...this.passed.keys())
  }

  /** The decrees that are known to have passed, from number 1 up to the first gap. */
  get withoutGaps(): Decree[] {
    const decrees: Decree[] = []
    for (let next = this.passed.get(1); next !== undefined; next = this.passed.get(decrees.length + 1))
      decrees.push(next.decree)
    return decrees
  }

  decree(number: number): Decree | null {
    return this.passed.get(number)?.decree ?? null
  }

  /** Maps each petition's token (unique id) to the decree number under which it was applied. */
  get executedAs(): ReadonlyMap<string, number> {
    return this.numbers
  }

  /** Records that a ledger or a message shows `decree` as passed. */
  hasPassed(number: number, decree: Decree, where: string): void {
    const before = this.passed.get(number)
    if (before === undefined) this.passed.set(number, { decree, where })
    else if (!sameDecree(before.decree, decree))
      this.verdict.wrong(`two decrees passed as number ${number}: one in ${before.where}, another in ${where}`)
  }

  /** Whether any law has applied this decree, so that its token is already recorded. */
  wasExecuted(number: number): boolean {
    return this.executed.has(number)
  }

  /**
   * Records that a law has applied a petition. A restarted priest replays its ledger, so the same petition may be
   * reported again under the same number.
   *
   * @param token the petition's unique id; null if it has none or is already recorded
   */
  lawExecuted(number: number, body: Uint8Array, token: string | null, where: string): void {
    const before = this.executed.get(number)
    if (before === undefined) this.executed.set(number, { body: body.slice(), where })
    else if (!sameDecree(before.body, body))
      return this.verdict.wrong(`${before.where} and ${where} executed different petitions as decree ${number}`)
    if (token === null) return
    const earlier = this.numbers.get(token)
    if (earlier === undefined) this.numbers.set(token, number)
    else if (earlier !== number)
      this.verdict.wrong(`${where} executed the petition ${token} as decree ${number}, though it was decree ${earlier}`)
  }
}

interface KnownFounding {
  readonly founding: Founding
  readonly where: string
}

/**
 * Checks that each parliament has one founding (decree 0), and that no priest is on the first roll of two parliaments,
 * even if two gods race to found one.
 */
export class FoundingChecker {
  private readonly verdict: Verdict
  private readonly byParliament = new Map<string, KnownFounding>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  get first(): Founding | null {
    const [known] = this.byParliament.values()
    return known?.founding ?? null
  }

  /**
   * Whether the ledger with this `birth` (storage id) is on the roll of any founding. There may be two foundings, with
   * different priests.
   */
  hasSeated(birth: Birth): boolean {
    for (const { founding } of this.byParliament.values())
      if (founding.roll.some((seat) => seat.birth === birth)) return true
    return false
  }

  hasPassed(founding: Founding, where: string): void {
    const before = this.byParliament.get(founding.parliament)
    if (before === undefined) this.add({ founding, where })
    else if (foundingText(before.founding) !== foundingText(founding))
      this.verdict.wrong(`${before.where} and ${where} have different foundings of parliament ${founding.parliament}`)
  }

  private add(known: KnownFounding): void {
    for (const other of this.byParliament.values()) {
      const both = other.founding.roll.find((seat) => known.founding.roll.some((mine) => sameIdentity(mine, seat)))
      if (both === undefined) continue
      const parliaments = `${other.founding.parliament} (${other.where}) and ${known.founding.parliament} (${known.where})`
      this.verdict.wrong(`${legislatorText(both)} has a seat in two parliaments: ${parliaments}`)
    }
    this.byParliament.set(known.founding.parliament, known)
  }
}

/** Returns a string for comparing foundings, independent of the order of their priests. */
const foundingText = ({ roll, alpha, law, format }: Founding): string =>
  [
    ...roll.map((seat) => `${legislatorText(seat)}@${seat.birth}*${seat.weight}`).sort(),
    alpha,
    law.name,
    law.version,
    format,
  ].join()

/**
 * Checks at the end of a run that laws at the same decree have the same digests, and that no priest considers its law
 * wrong.
 */
export function checkDigests(statuses: readonly PriestStatus[], verdict: Verdict): void {
  const byNumber = new Map<number, { readonly name: string; readonly digests: string }>()
  for (const { name, applied, law } of statuses) {
    if (law === null) continue
    if (law.state !== 'good') verdict.wrong(`the law of ${name} is ${law.state}, though nothing damaged it`)
    const digests = `${law.decrees} ${law.answers}`
    const before = byNumber.get(applied)
    if (before === undefined) byNumber.set(applied, { name, digests })
    else if (before.digests !== digests)
      verdict.wrong(
        `after decree ${applied} the digests of ${before.name} are ${before.digests}, but those of ${name} are ${digests}`,
      )
  }
}
