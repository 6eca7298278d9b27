import { RollHistory } from '../../packages/law/src/executor/roll-history.ts'
import type { Birth, Decree, Name, RollChange, RollPlan, RollStep, Seat } from '../../packages/synod/src/index.ts'

const encoded = (...words: (string | number)[]): Decree => new TextEncoder().encode(words.join(' '))

/** The decree that gives the seat of a name to another ledger. */
export const readmission = (name: Name, birth: string): Decree => encoded('readmit', name, birth)

/** The decree that raises the feature level. */
export const raise = (level: number): Decree => encoded('raise', level)

/** The decree that asks for a roll with these names. `after` is the last decree about the roll. */
export const want = (after: number, names: readonly Name[]): Decree => encoded('want', after, ...names)

/** The president's decrees that complete a change of the roll. */
export function rollStep(step: RollStep): Decree {
  const newcomers = step.kind === 'enrol' ? step.newcomers.map(({ name, birth }) => `${name}@${birth}`) : []
  return encoded(step.kind, step.after, ...newcomers)
}

/** The first letters of the decrees above. Other decrees are passed over without decoding them. */
const INITIALS = new Set(encoded('rwes'))

/**
 * A law for tests of the core. It knows only the decrees that the core depends on: those about the roll (section 3.3.6)
 * and the feature level. They are plain text, so that transcripts can show them.
 */
export class RollLaw {
  /** The decrees that it has applied, from 1. */
  readonly decrees: Decree[] = []
  level: number
  private readonly history: RollHistory

  constructor(founding: readonly Seat[], alpha: number, level = 1) {
    this.history = new RollHistory({ seats: founding, alpha })
    this.level = level
  }

  /** Applies the next decrees, and returns the changes of the roll that they make. */
  apply(decrees: readonly Decree[]): RollChange[] {
    const before = this.rolls.length
    for (const decree of decrees) {
      const number = this.decrees.push(decree)
      if (INITIALS.has(decree[0] ?? 0)) this.carryOut(number, String.fromCharCode(...decree).split(' '))
    }
    return this.rolls.slice(before)
  }

  private carryOut(number: number, [kind, first = '', ...rest]: string[]): void {
    const after = Number(first)
    if (kind === 'raise') this.level = Math.max(this.level, Number(first))
    else if (kind === 'readmit') this.history.readmit(number, first, rest.join())
    else if (kind === 'want') this.history.want(number, { kind, after, names: rest })
    else if (kind === 'settle') this.history.settle({ kind, after })
    else if (kind === 'enrol') {
      const newcomers = rest.map((word) => word.split('@')).map(([name = '', birth = '']) => ({ name, birth }))
      this.history.enrol(number, { kind, after, newcomers })
    }
  }

  /** The founding roll, and all later ones. */
  get rolls(): readonly RollChange[] {
    return this.history.inForce as readonly RollChange[]
  }

  get plan(): RollPlan {
    return this.history.membership as unknown as RollPlan
  }

  hadSeat(birth: Birth): boolean {
    return this.history.hadSeat(birth)
  }
}
