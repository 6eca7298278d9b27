import type { Membership, RollSeat } from '@paxon/law'
import type { Founding } from '@paxon/synod'
import type { LedgerCopy } from '../folders.ts'
import { seatText } from './conditions.ts'
import { CHECKS, type Check, type UnreadFile, type UnreadLines, type Violation } from './findings.ts'
import { changeProse, type RollReport, rollProse } from './roll-tally.ts'

export interface AuditReport {
  readonly priests: readonly PriestReport[]
  /** Folders that hold a copy of another priest's ledger, and were skipped. */
  readonly copies: readonly LedgerCopy[]
  /**
   * The members of the latest roll whose ledger is missing. A different ledger under the same priest name does not
   * count.
   */
  readonly missing: readonly RollSeat[]
  /** The roll for the first decree that was checked, and all later ones. Empty where no roll is known. */
  readonly rolls: readonly RollReport[]
  /** The membership as of the last checked decree; null if no roll is known. */
  readonly membership: Membership | null
  /** The pages, ledgers and messagebooks that could not be read, and so were not checked. */
  readonly unread: readonly UnreadFile[]
  /** The lines of messagebooks that could not be read. Empty where none were replayed. */
  readonly unreadLines: readonly UnreadLines[]
  /** The founding of the first ledger that has one; null where none has. */
  readonly founding: Founding | null
  /** Decrees `from` to `passedTo` have passed and were checked. Earlier ones were truncated. */
  readonly from: number
  readonly passedTo: number
  readonly checked: {
    readonly priests: number
    readonly ballots: number
    readonly decrees: number
    readonly votes: number
    readonly promises: number
  }
  /** How many messagebooks and lines were replayed, possibly zero. Null without the option `trace`. */
  readonly replayed: { readonly books: number; readonly lines: number } | null
  /** The number of messagebooks that there are, replayed or not. */
  readonly books: number
  /** Whether messagebooks mix whole decrees and digests, so that only numbers and ballots were compared. */
  readonly hasBothForms: boolean
  /** For how many decree numbers the invariant was checked. */
  readonly invariantNumbers: number
  /** Whether messagebooks were used to check the invariant, and not only the ledgers. */
  readonly isInvariantByBooks: boolean
  /** The number of ballots whose quorum no ledger records. They are checked by their votes alone. */
  readonly unknownQuorums: number
  /**
   * The number of passed decrees not proved to be held by a majority, because ledgers are missing, damaged or
   * truncated.
   */
  readonly unknownHolders: number
  readonly violations: readonly Violation[]
  /** The total number of violations, including those not listed. */
  readonly violationCount: number
}

export interface PriestReport {
  readonly name: string
  readonly birth: string | null
  /** Whether this ledger has a seat on the latest roll, had one before, or never had one; null if no roll is known. */
  readonly seat: 'present' | 'former' | 'none' | null
  /** The first decree that the ledger still has: 1 if it was never truncated. */
  readonly keptFrom: number
  readonly passedTo: number
  readonly heldTo: number
  readonly findings: readonly string[]
}

/** Describes the range of passed decrees in a ledger, which may be truncated, or empty after a restore. */
export const heldDecreesText = (keptFrom: number, heldTo: number): string => {
  if (keptFrom === 1) return `up to ${heldTo}`
  return keptFrom > heldTo ? 'none of them: its snapshot has them all' : `${keptFrom} to ${heldTo}`
}

/** Formats a report as human-readable lines. */
export function* auditProse(report: AuditReport): Generator<string> {
  const { priests, copies, missing, founding, from, checked, unknownQuorums, violations, violationCount } = report
  if (founding !== null) {
    const roll = (report.rolls.at(-1)?.seats ?? founding.roll).map(({ name }) => name).join(', ')
    yield `Parliament ${founding.parliament} of ${roll}, with the law ${founding.law.name} ${founding.law.version}.`
  }
  for (const { name, birth, seat, keptFrom, passedTo: knownTo, heldTo, findings } of priests) {
    const holds = heldDecreesText(keptFrom, heldTo)
    yield `  ${name} (birth ${birth ?? 'unknown'}) knows decrees up to ${knownTo} as passed, and holds ${holds}.`
    if (seat === 'former') yield '    It has no seat any more.'
    if (seat === 'none') yield '    It never had a seat, and only learns.'
    for (const sentence of findings) yield `    ${sentence}`
  }
  for (const { folder, of } of copies) yield `  ${folder} has a copy of the ledger of ${of}, and is left out.`
  for (const { name, birth } of missing) {
    const isReplaced = priests.some((priest) => priest.name === name)
    yield isReplaced
      ? `  The seat of ${name} belongs to the ledger of birth ${birth}, which is not here.`
      : `  ${name} has a seat, and its ledger is not here.`
  }
  yield* rollsProse(report)
  yield* unreadProse(report)
  const isRollKnown = report.rolls.length > 0
  if (!isRollKnown && founding !== null)
    yield 'Ledgers were cut, and no snapshot here tells the roll. What several ledgers hold was only compared.'
  else if (from > 1)
    yield `Ledgers were cut, so the checks begin at decree ${from}, after a snapshot. What several ledgers hold of the decrees before it was only compared.`
  yield `Checked: ${checked.priests} priests, ${checked.decrees} passed decrees, ${checked.ballots} ballots, ${checked.votes} votes, ${checked.promises} promises.`
  if (unknownQuorums > 0)
    yield `For ${unknownQuorums} ballots no ledger says which LastVotes they rest on. They are checked by their votes alone.`
  const broken = new Set(violations.map(({ check }) => check))
  for (const check of CHECKS) {
    if (check === 'trace' && !hasLines(report)) {
      if (report.replayed !== null) yield `  – trace: ${nothingReplayed(report.replayed.books)}`
      else if (report.books > 0) yield '  – trace: not checked; there are messagebooks, which `--trace` replays'
    } else if (!isRollKnown && NEED_ROLL.includes(check) && !broken.has(check))
      yield `  – ${check}: not checked, since the roll is not known`
    else if (check === 'held by a majority' && report.unknownHolders > 0 && !broken.has(check))
      yield `  – held by a majority: unknown for ${report.unknownHolders} of ${Math.max(checked.decrees, report.unknownHolders)} decrees, since ${lackOf(report)}, and those that hold them are not a majority`
    else if (!broken.has(check)) yield `  ✓ ${check}: ${MEANINGS[check](rangeOf(report), report)}`
  }
  for (const violation of violations) yield* violationProse(violation)
  if (violationCount > violations.length) yield `… and ${violationCount - violations.length} more.`
}

const NEED_ROLL: readonly Check[] = ['no gaps', 'B1', 'B2', 'B3', 'held by a majority', 'exactly once', 'invariant']

function* rollsProse({ rolls, membership, priests }: AuditReport): Generator<string> {
  if (rolls.some(({ from }) => from > 1)) {
    yield 'The roll has changed, and each decree is checked against its own:'
    const isReplaced = (seat: RollSeat) =>
      priests.some(({ name, seat: place }) => name === seat.name && place === 'present')
    for (const roll of rolls) yield `  ${rollProse(roll, roll.missing.filter(isReplaced))}`
  }
  if (membership !== null) yield* changeProse(membership)
}

/** Explains why the evidence is incomplete. Missing ledgers of earlier rolls are normal. */
function lackOf({ missing, unread, priests, rolls }: AuditReport): string {
  const isSound = priests.every(({ findings, keptFrom }) => findings.length === 0 && keptFrom === 1)
  return isSound && missing.length + unread.length === 0 && rolls.some((roll) => roll.missing.length > 0)
    ? 'some ledgers of earlier rolls were replaced or removed, as is usual'
    : 'some ledgers are missing, damaged or cut'
}

/** Counts the checked decrees for which the available ledgers lack a majority of votes. */
const unknownVotersOf = (rolls: readonly RollReport[]): number =>
  rolls.reduce((sum, { decrees, withMajority }) => sum + decrees - withMajority, 0)

function* unreadProse({ unread, unreadLines }: AuditReport): Generator<string> {
  const lines = unreadLines.reduce((sum, { count }) => sum + count, 0)
  if (unread.length + lines === 0) return
  yield `Not checked, since they cannot be read: ${unread.length} files, ${lines} lines of messagebooks.`
  for (const { file, why } of unread) yield `  ${file}: ${why}`
  for (const { file, count, first } of unreadLines) yield `  ${file}: ${count} lines, the first is line ${first}`
}

/** Reports whether any messagebook line was replayed. If not, the trace check proves nothing. */
const hasLines = ({ replayed }: AuditReport): boolean => replayed !== null && replayed.lines > 0

const nothingReplayed = (books: number): string =>
  books === 0
    ? 'not checked; there are no messagebooks: priests that are started with --messagebook keep them'
    : `not checked; the messagebooks (${books}) have no lines`

function* violationProse({ check, decree, text, evidence }: Violation): Generator<string> {
  yield `  ✗ ${check}${decree === null ? '' : `, decree ${decree}`}: ${text}`
  for (const sentence of evidence) yield `      ${sentence}`
}

const rangeOf = ({ from, passedTo }: AuditReport): string => {
  if (from === 1) return `up to ${passedTo}`
  return from > passedTo ? `after ${passedTo}` : `${from} to ${passedTo}`
}

const sampleOf = ({ from, passedTo, invariantNumbers }: AuditReport): string =>
  invariantNumbers < passedTo - from + 1 ? `, a sample of the ${passedTo - from + 1}` : ''

const MEANINGS: Readonly<Record<Check, (range: string, report: AuditReport) => string>> = {
  founding: () => 'all ledgers belong to one founding',
  ledger: (_, { unread }) => `every ledger can be believed${unread.length === 0 ? '' : ', as far as it can be read'}`,
  agreement: (range) => `no two ledgers have different decrees as passed, ${range}`,
  'no gaps': (range) => `every decree ${range} is held`,
  B1: () => 'every ballot has its own number, and one decree for each decree number',
  B2: () => 'the quorums of any two ballots have a priest in common',
  B3: () => 'every ballot has the decree of the latest ballot that its quorum had voted in',
  'never back': () => 'no priest took back a promise, a vote or a ballot of its own',
  'held by a majority': (_, report) =>
    unknownVotersOf(report.rolls) === 0
      ? 'a majority voted for each decree that passed, and holds it'
      : `a majority holds each decree that passed; whether one voted for it is unknown for ${unknownVotersOf(report.rolls)}, since ${lackOf(report)}`,
  'exactly once': () => 'no petition was carried out twice',
  invariant: (_, report) =>
    `${report.isInvariantByBooks ? 'I1 to I5 and I7' : 'I1, I2 and I3'} of the appendix hold for ${report.invariantNumbers} decree numbers${sampleOf(report)}`,
  trace: (_, { hasBothForms }) =>
    `every line of the messagebooks that can be read is a step that its author was allowed${hasBothForms ? '; only numbers and ballots were compared, since some books have decrees whole and some as digests' : ''}`,
}

/** The output of `--json`. Other programs depend on its fields. */
export const auditJson = ({
  from,
  checked,
  priests,
  copies,
  missing,
  rolls,
  unread,
  unreadLines,
  unknownQuorums,
  unknownHolders,
  violations,
  violationCount,
  replayed,
}: AuditReport) => ({
  ok: violationCount === 0,
  from,
  checked: { ...checked, ...replayed },
  violations,
  violationCount,
  unknownQuorums,
  unknownHolders,
  unknownVoters: unknownVotersOf(rolls),
  rolls: rolls.map((roll) => ({ ...roll, seats: roll.seats.map(seatText), missing: roll.missing.map(seatText) })),
  priests,
  copies,
  missing: missing.map(({ name }) => name),
  unread,
  unreadLines,
})
