import { decreeOf } from '../../../../testing/synod/transcript.js'
import { birthOf, type Decree, decreeText, type Name, nameOf, type RollChange, type Seat } from '../../src/index.js'

/**
 * A law that knows only one kind of decree (section 3.3.6): `readmit NAME BIRTH` gives the seat of a
 * name to another ledger.
 */
export const readmission = (name: Name, birth: string): Decree => decreeOf(`readmit ${name} ${birth}`)

export const isReadmission = (decree: Decree): boolean => decreeText(decree).startsWith('readmit ')

const R = 'r'.charCodeAt(0)

/** The whole law is read after each decree, so those that cannot be `readmit` or `raise` are passed over quickly. */
const isPlain = (decree: Decree): boolean => decree[0] !== R

/** The changes of the roll that these decrees make, which are numbered from 1. */
export function rollChanges(decrees: readonly Decree[], founding: readonly Seat[], alpha: number): RollChange[] {
  const changes: RollChange[] = []
  const births = new Set<string>(founding.map(({ birth }) => birth))
  let seats = founding
  let number = 0
  for (const decree of decrees) {
    number++
    if (isPlain(decree)) continue
    const [op, name, birth] = decreeText(decree).split(' ')
    if (op !== 'readmit' || name === undefined || birth === undefined || births.has(birth)) continue
    births.add(birth)
    seats = seats.map((seat) =>
      seat.name === name
        ? { ...seat, name: nameOf(name), incarnation: seat.incarnation + 1, birth: birthOf(birth) }
        : seat,
    )
    changes.push({ from: number + alpha, seats })
  }
  return changes
}

/** The decree that raises the feature level. */
export const raise = (level: number): Decree => decreeOf(`raise ${level}`)

/** The feature level after these decrees. */
export function levelAfter(decrees: readonly Decree[]): number {
  let highest = 1
  for (const decree of decrees) {
    if (isPlain(decree)) continue
    const [op, level] = decreeText(decree).split(' ')
    if (op === 'raise') highest = Math.max(highest, Number(level))
  }
  return highest
}
