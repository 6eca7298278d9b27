import { withoutControls } from '@paxon/law'
import { whyText } from '@paxon/synod'
import {
  changeOf,
  counted,
  fullestPrefixes,
  judgeHealth,
  lawTrouble,
  type Problem,
  problemsWithoutVerdict,
  recordsText,
  rollOf,
  showInvisible,
  sizeText,
  standingOf,
} from '@paxon/wire'
import { advice } from '../output/advice.ts'
import { coloured, type Style } from '../output/colours.ts'
import type { StatusLine } from './ask-all-priests.ts'

const HEADS = [
  '',
  'url',
  '',
  'role',
  'president',
  'ballot',
  'passed',
  'applied',
  'lag',
  'level',
  'kept from',
  'history from',
  'snapshot',
  'store',
  'ledger',
  'memory',
  'pid',
  'history since',
]
const RIGHT_ALIGNED: ReadonlySet<string> = new Set([
  'passed',
  'applied',
  'lag',
  'level',
  'kept from',
  'snapshot',
  'store',
  'ledger',
  'memory',
  'pid',
  'history from',
])
/** Name, presence and role are always shown. The other columns are added in this order, where there is room. */
const REQUIRED = ['', 'role']
const OPTIONAL = [
  'president',
  'passed',
  'lag',
  'store',
  'applied',
  'url',
  'ballot',
  'ledger',
  'memory',
  'pid',
  'level',
  'snapshot',
  'kept from',
  'history from',
  'history since',
]

/**
 * Formats the status table, one row per priest: the president in bold, unreachable members in red. If the explanation
 * of a priest's role would crowd out the main columns, it goes below the table.
 * @param columns the terminal's width
 * @param wrap breaks a text below the table into lines
 * @returns lines without newlines
 */
export function statusTable(
  lines: readonly StatusLine[],
  colours: boolean,
  columns: number = Number.POSITIVE_INFINITY,
  wrap = (text: string): string[] => [text],
): string[] {
  const styled = (style: Style, text: string) => (colours ? coloured(style, text) : text)
  const whole = layOut(lines, (line) => roleText(line, lines), columns)
  const briefly = (line: StatusLine) => line.state ?? ''
  const { texts } = whole.hasMainColumns ? whole : layOut(lines, briefly, columns)
  const shortened = whole.hasMainColumns ? [] : lines.filter((line) => roleText(line, lines) !== briefly(line))
  const [heading = '', ...rows] = texts
  return [
    styled('dim', heading),
    ...lines.map((line, index) => {
      const text = rows[index] ?? ''
      if (line.pid === null) return isSpare(line, lines) ? styled('dim', text) : styled('red', text)
      return line.president === line.name ? styled('bold', text) : text
    }),
    ...shortened.flatMap((line) => wrap(withoutControls(`${line.name}: ${roleText(line, lines)}`))),
  ]
}

/** The heading and a row for each priest, with as many columns as fit. */
function layOut(lines: readonly StatusLine[], roleOf: (line: StatusLine) => string, columns: number) {
  const rows = lines.map((line) => cellsOf(line, roleOf(line)).map((cell) => withoutControls(cell)))
  const widths = HEADS.map((head, column) => Math.max(head.length, ...rows.map((row) => (row[column] ?? '').length)))
  // A priest without a name is known only by its URL.
  const isNameless = lines.some(({ name }) => name === null)
  const shown = new Set(isNameless ? [...REQUIRED, 'url'] : REQUIRED)
  const lineOf = (cells: readonly string[]) =>
    HEADS.flatMap((head, column) => {
      const [cell = '', width = 0] = [cells[column], widths[column]]
      if (!shown.has(head)) return []
      return RIGHT_ALIGNED.has(head) ? cell.padStart(width) : cell.padEnd(width)
    })
      .join('  ')
      .trimEnd()
  // A line must not reach the last column: on redraw, clearing the rest of the line would erase the character there.
  const fits = () => [HEADS, ...rows].every((cells) => lineOf(cells).length < columns)
  for (const head of OPTIONAL.filter((each) => !shown.has(each))) {
    shown.add(head)
    if (!fits()) shown.delete(head)
  }
  return { texts: [HEADS, ...rows].map(lineOf), hasMainColumns: shown.has('president') && shown.has('passed') }
}

/** Draws these lines over what the terminal shows. Each line is overwritten in place, so nothing flickers. */
export const redrawn = (lines: readonly string[]): string =>
  `\u001b[H${lines.map((line) => `${line}\u001b[K\n`).join('')}\u001b[J`

/** Describes a priest's role, with its reason, its parliament if there are several, and any trouble with its law. */
function roleText(line: StatusLine, all: readonly StatusLine[]): string {
  if (line.pid === null) return standingText(line, all)
  const { state, why, parliament } = line
  // A learner's own `why` already explains that it is not on the roll.
  const standing = why !== null && isSpare(line, all) ? '' : standingText(line, all)
  const role = `${why === null ? state : `${state} (${whyText(why)})`}${standing === '' ? '' : `, ${standing}`}`
  const areOfOne = new Set(all.flatMap((line) => line.parliament ?? [])).size <= 1
  const whose = areOfOne || parliament === null ? '' : ` of parliament ${parliament.slice(0, 8)}…`
  const trouble = lawTrouble(line)
  return `${role}${whose}${trouble === null ? '' : `, law ${trouble}`}${progressText(line)}`
}

function progressText({ progress }: StatusLine): string {
  if (!progress) return ''
  const { step, done, of } = progress
  return `, ${step} ${step === 'replaying' ? 'decrees' : 'a snapshot'}: ${Math.floor((100 * done) / Math.max(1, of))} %`
}

/** Describes a priest's place on the roll, such as "to be added". Empty for an ordinary voting member. */
function standingText(line: StatusLine, all: readonly StatusLine[]): string {
  const standing = standingOf(line, all)
  return standing === null || standing === 'seat' ? '' : standing
}

function isSpare(line: StatusLine, all: readonly StatusLine[]): boolean {
  const standing = standingOf(line, all)
  return standing === 'removed' || standing === 'no seat'
}

/** Returns a note about an unfinished roll change, or null. */
export function changeText(lines: readonly StatusLine[]): string | null {
  const change = changeOf(rollOf(lines))
  return change && `A ${change.text}: "${advice('roll')}" says why.`
}

/** Returns the feature level of the priest's parliament. */
const levelOf = ({ level }: StatusLine): number => level ?? 0

/** Returns a note naming the priests that run an older release, and the consequence; null if none does. */
export function releaseText(lines: readonly StatusLine[]): string | null {
  const reached = lines.filter(({ pid }) => pid !== null)
  const latestOf = ({ latestLevel }: StatusLine) => latestLevel ?? 0
  const latest = Math.max(...reached.map(latestOf))
  const older = reached.filter((line) => latestOf(line) < latest)
  if (older.length === 0) return null
  const names = older.map(({ name }) => name).join(', ')
  const level = Math.max(...reached.map(levelOf))
  return older.some((line) => latestOf(line) < level)
    ? `Too old for feature level ${level} of the parliament: ${names}. Start a newer release there.`
    : `The feature level stays ${level} until a newer release runs at ${names}.`
}

const snapshotOf = ({ snapshot }: StatusLine): string => (snapshot ? `${snapshot.decree}` : '-')

const storeOf = ({ store }: StatusLine): string => (store ? `${store.usedPercent}%` : '-')

/** Returns the store's status from the priest that has applied the most decrees. */
const latestStoreOf = (lines: readonly StatusLine[]) =>
  lines.filter((line) => line.store).toSorted((a, b) => (b.applied ?? 0) - (a.applied ?? 0))[0]?.store

/**
 * Describes the rights of the account or rights file entry that the caller authenticated as; null for the main secret.
 */
export function rightsText(lines: readonly StatusLine[]): string | null {
  const [latest] = lines.filter((line) => line.rights).toSorted((a, b) => (b.applied ?? 0) - (a.applied ?? 0))
  if (!latest?.rights) return null
  const { isAccount, read, write, rate, bandwidth, backup, operate } = latest.rights
  const named = (prefixes: readonly string[]) =>
    prefixes.map((prefix) => (prefix === '' ? 'all keys' : `"${showInvisible(prefix)}"`)).join(', ') || 'nothing'
  const limits = [rate !== null && counted(rate, 'write'), bandwidth !== null && sizeText(bandwidth)].filter(Boolean)
  const limited = limits.length === 0 ? '' : ` It is limited to ${limits.join(' and ')} a second.`
  const powers = [backup && 'make backups', operate && 'operate the parliament'].filter(Boolean)
  const also = powers.length === 0 ? '' : ` It may ${powers.join(' and ')}.`
  return `The ${isAccount ? 'account' : 'entry'} ${latest.entry} may write ${named(write)}, and read ${named(read)}.${also}${limited}`
}

/** Of very many quotas, only the fullest are shown, so that the table of priests stays on the screen. */
const FULLEST_SHOWN = 10

/** A line for each prefix that has a limit, and for each budget of idempotency records that is in use. */
export function quotaTexts(lines: readonly StatusLine[]): string[] {
  const { prefixes = [], morePrefixes = 0, records = [] } = latestStoreOf(lines) ?? {}
  const listed = morePrefixes > 0 ? fullestPrefixes({ prefixes }).slice(0, FULLEST_SHOWN) : prefixes
  const more = morePrefixes + prefixes.length - listed.length
  return [
    ...listed.map((quota) => `The prefix ${quotaText(quota)}.`),
    ...(more > 0 ? [`${more} more prefixes have a quota, and are no fuller: --json lists them all.`] : []),
    ...records.map((budget) => `${recordsText(budget).replace('the', 'The')}.`),
  ]
}

type Quota = ReturnType<typeof fullestPrefixes>[number]

export function quotaText({ prefix, usedBytes, lockBytes, limitBytes, usedPercent }: Quota): string {
  const locks = lockBytes === undefined ? '' : `, and ${sizeText(lockBytes)} of locks`
  return `"${showInvisible(prefix)}" is ${usedPercent}% full (${sizeText(usedBytes)} of ${sizeText(limitBytes)}${locks})`
}

/** Returns the health verdict and one line per problem, or nothing if all is well. */
export function problemTexts(lines: readonly StatusLine[], founders?: readonly string[]): string[] {
  if (new Set(lines.flatMap(({ parliament }) => parliament ?? [])).size !== 1)
    return problemsWithoutVerdict(lines).map(problemText)
  const { summary, runbook, problems } = judgeHealth(lines, { founders })
  const all = runbook === null ? problems : [{ text: summary, runbook }, ...problems]
  return all.map(problemText)
}

const problemText = ({ text, runbook }: Pick<Problem, 'text' | 'runbook'>): string =>
  withoutControls(`Problem: ${text} (${runbook}).`)

/** Returns a note naming the priests whose state no majority shares, or null. */
export function disputeText(lines: readonly StatusLine[]): string | null {
  const names = lines.filter(({ snapshot }) => snapshot?.state === 'disputed').map(({ name }) => name)
  if (names.length === 0) return null
  return `No majority has the same state as ${names.join(', ')}, so no more decrees are cut from the ledger there.`
}

function cellsOf(line: StatusLine, role: string): string[] {
  const name = line.name ?? '?'
  if (line.pid === null) return [name, line.url, line.absent ? 'absent' : 'unreachable', role]
  return [
    name,
    line.url,
    line.present ? 'present' : 'absent',
    role,
    line.president ?? '-',
    line.ballot === null ? '-' : `${line.ballot[0]}:${line.ballot[1]}`,
    `${line.passed}`,
    `${line.applied}`,
    `${line.lag}`,
    `${levelOf(line)}`,
    `${line.keptFrom ?? 1}`,
    `${line.historyFrom ?? '-'}`,
    snapshotOf(line),
    storeOf(line),
    megabytes(line.ledgerBytes),
    megabytes(line.rss),
    `${line.pid}`,
    line.historySince?.replace(/\.\d+Z$/, 'Z') ?? '-',
  ]
}

/** Always uses MiB, so that the rows of a column can be compared. */
const megabytes = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`

export function lastResortText(lines: readonly StatusLine[]): string | null {
  const names = lines.filter(({ lastResort }) => lastResort === true).map(({ name }) => name)
  return names.length === 0 ? null : `President only as a last resort: ${names.join(', ')}.`
}
