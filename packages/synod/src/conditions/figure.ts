import { ballotText } from '../ballot.ts'
import { decreeText } from '../message-texts.ts'
import { legislatorText } from '../names.ts'
import { type BallotOnRecord, succeeded } from './conditions.ts'

/**
 * Overrides for {@link figureOf}. By default ballots and decrees are shown in short form, and a ballot has succeeded
 * once its quorum voted.
 */
export interface FigureOptions {
  readonly ballotText?: (ballot: BallotOnRecord) => string
  readonly decreeText?: (ballot: BallotOnRecord) => string
  readonly hasSucceeded?: (ballot: BallotOnRecord) => boolean
  /** The first priest columns, in order. Other participants follow alphabetically. */
  readonly priests?: readonly string[]
}

/**
 * Prints the ballots of one decree number as Figure 1 of the paper does (section 2.1), with a line for each ballot and
 * a column for each priest.
 * - `name` is in the quorum.
 * - `[name]` is in the quorum and voted.
 * - `(name)` voted and is not in the quorum, which never happens in the paper's protocol.
 * - `?` stands for the author of a ballot whose quorum is not recorded. Of such a ballot only the voters are shown.
 *
 * @param ballots in their order
 * @returns lines without line ends: a heading, then one for each ballot
 */
export function figureOf(ballots: readonly BallotOnRecord[], options: FigureOptions = {}): string[] {
  const number = options.ballotText ?? (({ ballot }: BallotOnRecord) => ballotText(ballot))
  const decree = options.decreeText ?? ((ballot: BallotOnRecord) => decreeText(ballot.decree))
  const hasSucceeded = options.hasSucceeded ?? succeeded
  const named = new Set(ballots.flatMap(({ quorum, voters }) => [...(quorum ?? []), ...voters]))
  const known = options.priests ?? []
  const priests = [...known, ...[...named].filter((priest) => !known.includes(priest)).sort()]
  const rows = ballots.map((ballot) => [
    number(ballot),
    decree(ballot),
    ...priests.map((priest) => cellOf(ballot, priest)),
    hasSucceeded(ballot) ? ' succeeded' : '',
  ])
  const heads = ['ballot ', 'decree ', 'quorum and [voters]']
  const texts = rows.map((row) => row.map((cell, column) => (column < 2 ? `${cell} ` : cell)))
  const widths = [0, 1].map((column) => Math.max(...[heads, ...texts].map((row) => row[column]?.length ?? 0)))
  return [heads, ...texts].map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join(' ')
      .trimEnd(),
  )
}

/** The cell of one priest. All cells of a column have the same width. */
function cellOf({ ballot, quorum, voters }: BallotOnRecord, priest: string): string {
  const voted = voters.has(priest)
  if (quorum === null && !voted) {
    const mark = legislatorText(ballot.by) === priest ? ' ?' : ''
    return mark.padEnd(priest.length + 2)
  }
  if (quorum !== null && !quorum.has(priest)) return voted ? `(${priest})` : ' '.repeat(priest.length + 2)
  return voted ? `[${priest}]` : ` ${priest} `
}
