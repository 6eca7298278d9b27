import { decreeText, type RollInForce, type RollSeat } from '@paxon/law'
import { type Disk, type RecordReader, readLedger, type WrittenRecord } from '@paxon/ledger'
import {
  type Ballot,
  type BallotOnRecord,
  compareBallots,
  type Decree,
  figureOf,
  type Legislator,
  legislatorText,
  type Name,
  sameBallot,
  sameDecree,
} from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { ledgersIn } from '../folders.ts'
import { onOneLine } from '../text.ts'
import { seatText } from './conditions.ts'
import { decreesInLedger } from './cut-ledgers.ts'

interface Row {
  readonly ballot: Ballot
  readonly decree: Decree
  quorum: readonly Legislator[] | null
  readonly voters: Set<string>
}

/** A decree that some ledgers hold as passed. Two of these for one number mean that the ledgers disagree. */
interface Passed {
  readonly decree: Decree
  readonly holders: Name[]
}

/**
 * Renders the recorded ballots for one decree number like Figure 1 of the paper. A ballot has succeeded if a majority
 * of the roll has voted in it.
 * @throws ParliamentError USAGE if no ledger has a ballot for the number
 */
export function figure(disk: Disk, dir: string, number: number): string[] {
  const rows: Row[] = []
  const names = ledgersIn(disk, dir)
  let law = ''
  const passed: Passed[] = []
  let known: RollInForce | null = null
  for (const name of names) {
    const reading = readLedger(disk, `${dir}/${name}`, new BallotReader(name, number, rows))
    if (reading === null || reading.durableState.founding === null) continue
    const { founding } = reading.durableState
    law = founding.law.name
    for (const held of reading.decrees()) {
      if (held.number > number || !held.passed) break
      if (held.number === number) addHolder(passed, held.decree, name)
    }
    known ??= decreesInLedger(disk, `${dir}/${name}`, reading, number - 1)?.rollFor(number) ?? null
  }
  if (rows.length === 0) throw new ParliamentError('USAGE', `no ledger in ${dir} has a ballot for decree ${number}`)
  rows.sort((a, b) => compareBallots(a.ballot, b.ballot))
  const roll = known?.seats ?? []
  const seats = roll.map(seatText)
  const ballots = rows.map((row) => onRecord(row, roll))
  const lines = figureOf(ballots, {
    decreeText: ({ decree }) => onOneLine(decreeText(decree, law)),
    hasSucceeded: ({ voters }) => 2 * seats.filter((seat) => voters.has(seat)).length > seats.length,
    priests: seats,
  })
  const unknown =
    known === null ? ['No ledger tells the roll for this decree, so no ballot is marked as succeeded.'] : []
  return [...headingOf(number, passed, law), ...lines, ...notesOn(ballots), ...unknown]
}

function addHolder(passed: Passed[], decree: Decree, holder: Name): void {
  const same = passed.find((one) => sameDecree(one.decree, decree))
  if (same === undefined) passed.push({ decree, holders: [holder] })
  else same.holders.push(holder)
}

function headingOf(number: number, passed: readonly Passed[], law: string): string[] {
  const held = passed.map(({ decree, holders }) => ({ text: onOneLine(decreeText(decree, law)), holders }))
  const [first, ...others] = held
  if (first === undefined) return [`Decree ${number}, not known to have passed`]
  if (others.length === 0) return [`Decree ${number}, passed: ${first.text}`]
  return [
    `Decree ${number}, passed as different decrees:`,
    ...held.map(({ text, holders }) => `  ${text}, held by ${holders.join(', ')}`),
  ]
}

function notesOn(ballots: readonly BallotOnRecord[]): string[] {
  const isOutside = ({ quorum, voters }: BallotOnRecord) =>
    quorum !== null && [...voters].some((voter) => !quorum.has(voter))
  const outside = ballots.some(isOutside) ? ['(name): voted, and is not of the quorum'] : []
  const unknown = ballots.some(({ quorum }) => quorum === null)
    ? ['?: no ledger says which LastVotes this ballot rests on']
    : []
  return [...outside, ...unknown]
}

/** Converts a row for rendering, labelling voters by seat (name and incarnation) if they have one. */
function onRecord({ ballot, decree, quorum, voters }: Row, roll: readonly RollSeat[]): BallotOnRecord {
  const seatOf = (voter: string) => roll.find(({ name }) => name === voter)
  const named = [...voters].map((voter) => {
    const seat = seatOf(voter)
    return seat === undefined ? voter : seatText(seat)
  })
  return { ballot, decree, quorum: quorum && new Set(quorum.map(legislatorText)), voters: new Set(named) }
}

/** Collects one ledger's votes for a decree number, and the quorums that its priest recorded for its own ballots. */
class BallotReader implements RecordReader {
  private readonly name: string
  private readonly number: number
  private readonly rows: Row[]
  private begun: { readonly ballot: Ballot; readonly quorum: readonly Legislator[] } | null = null

  constructor(name: string, number: number, rows: Row[]) {
    this.name = name
    this.number = number
    this.rows = rows
  }

  begin(): void {
    this.begun = null
  }

  /** Called at a gap in the ledger. Forgets the last quorum read, since a lost record may have replaced it. */
  missing(): void {
    this.begun = null
  }

  see({ record }: WrittenRecord): void {
    if (record.type === 'Begun') this.begun = record
    if (record.type !== 'Voted') return
    const decree = record.decrees[this.number - record.from]
    if (decree === undefined) return
    const { ballot } = record
    let row = this.rows.find((one) => sameBallot(one.ballot, ballot) && sameDecree(one.decree, decree))
    if (row === undefined) {
      row = { ballot, decree: Uint8Array.from(decree), quorum: null, voters: new Set() }
      this.rows.push(row)
    }
    row.voters.add(this.name)
    if (this.begun !== null && sameBallot(this.begun.ballot, ballot)) row.quorum = this.begun.quorum
  }
}
