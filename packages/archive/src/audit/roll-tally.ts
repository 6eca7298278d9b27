import type { Membership, RollInForce, RollSeat } from '@paxon/law'
import { seatText } from './conditions.ts'
import type { AuditedPriest } from './ledgers.ts'
import type { PassedDecrees } from './passed-decrees.ts'

/** A roll, and the audit's results for the decrees that it voted on. */
export interface RollReport extends RollInForce {
  /** The last decree number that this roll votes on; null for the latest roll. */
  readonly to: number | null
  /** The seats whose ledger is missing. */
  readonly missing: readonly RollSeat[]
  /** How many of its passed decrees were checked. */
  readonly decrees: number
  /** For how many of those `decrees` the available ledgers show a majority's votes in one ballot. */
  readonly withMajority: number
}

/** Counts the checked decrees by their roll. */
export class RollTally {
  private readonly counts = new Map<RollInForce, { decrees: number; withMajority: number }>()

  add(roll: RollInForce, hasMajority: boolean): void {
    const count = this.counts.getOrInsert(roll, { decrees: 0, withMajority: 0 })
    count.decrees += 1
    if (hasMajority) count.withMajority += 1
  }

  reports(rolls: readonly RollInForce[], priests: readonly AuditedPriest[]): RollReport[] {
    return rolls.map((roll, i) => {
      const next = rolls[i + 1]
      return {
        ...roll,
        to: next === undefined ? null : next.from - 1,
        missing: roll.seats.filter((seat) => !priests.some((priest) => isOf(priest, seat))),
        ...this.counts.getOrInsert(roll, { decrees: 0, withMajority: 0 }),
      }
    })
  }
}

/** Reports whether a ledger belongs to `seat`. If damage hides its birth (storage id), the name suffices. */
const isOf = ({ name, birth }: AuditedPriest, seat: RollSeat): boolean =>
  name === seat.name && (birth ?? seat.birth) === seat.birth

/** Whether a ledger has a seat on the latest roll, had one before, or never had one; null where no roll is known. */
export function seatOf(priest: AuditedPriest, decrees: PassedDecrees | null): 'present' | 'former' | 'none' | null {
  if (decrees === null) return null
  if (decrees.rolls.at(-1)?.seats.some((seat) => isOf(priest, seat)) === true) return 'present'
  return priest.birth !== null && decrees.hadSeat(priest.birth) ? 'former' : 'none'
}

/**
 * Describes a roll in the report.
 *
 * @param replaced the members whose ledger has since been replaced by a newer one
 */
export function rollProse(report: RollReport, replaced: readonly RollSeat[]): string {
  const { from, to, seats, missing, decrees, withMajority } = report
  const roll = `${to === null ? `From decree ${from} on` : `Decrees ${from} to ${to}`}: ${seats.map(seatText).join(', ')}`
  const named = (what: string, some: readonly RollSeat[]) =>
    some.length === 0 ? '' : ` ${what}: ${some.map(seatText).join(', ')}.`
  const gone = missing.filter((seat) => !replaced.includes(seat))
  const absent = named('Begun anew since, without the votes of that time', replaced) + named('Not here', gone)
  if (decrees === 0) return `${roll}. No passed decree of it was checked.${absent}`
  const uncounted = withMajority === 0 ? 'them' : `${decrees - withMajority} of them`
  const votes =
    withMajority === decrees
      ? 'each has the votes of a majority'
      : `too few ledgers are left to count votes for ${uncounted}`
  return `${roll}. Checked decrees: ${decrees}; ${votes}.${absent}`
}

/** Yields a sentence about an unfinished membership change, if there is one. */
export function* changeProse({ seats, wanted, isSettled }: Membership): Generator<string> {
  if (!isSettled) yield 'The last change of the roll is not settled: the priests that it removed may still be needed.'
  else if (wanted.length !== seats.length || seats.some(({ name }) => !wanted.includes(name)))
    yield `A change of the roll to ${wanted.join(', ')} waits.`
}
