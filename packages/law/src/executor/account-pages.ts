import { decodeUtf8, encodeUtf8 } from '../encoding.ts'
import { MANY_TEAMS_LEVEL } from '../feature-level.ts'
import { fieldsOf, isWhole } from '../operations/fields.ts'
import { type Account, type Accounts, accountFrom, accountRow, FEW_ACCOUNTS_MAX, HIDDEN_SALT } from './accounts.ts'

// The answer to a read of accounts. It has the form of `Accounts.toJSON` with only some rows, and then the totals.

/** Asks for the account `name`, or for the page that begins at the name `from`. */
export interface AccountsQuestion {
  readonly name?: string | undefined
  readonly from?: string | undefined
  /** Asks for the accounts without their salts, which only the main secret may read. */
  readonly hidesSalts?: true | undefined
}

/** Facts about all accounts, whichever of them a page has. */
export interface AccountTotals {
  readonly count: number
  /** The parliament's feature level. */
  readonly level: number
  /** The size of all prefixes. */
  readonly bytes: number
  /** The number of the last decree that added, changed or removed an account. */
  readonly changedAt: number
}

export interface AccountPage {
  /** Sorted by name. A priest of an older release ignores the question, and sends all accounts. */
  readonly accounts: readonly Account[]
  readonly totals: AccountTotals
  /** The name at which the next page begins; null if there is none. */
  readonly next: string | null
}

/** A page ends at this many characters, once it has `FEW_ACCOUNTS_MAX` accounts. */
const PAGE_CHARS = 256 * 1024

export function encodeAccountPage(
  accounts: Accounts,
  { name, from = '', hidesSalts }: AccountsQuestion,
  level: number,
): Uint8Array {
  const { all, lastVersion, removedAt, bytes } = accounts
  const wanted = name === undefined ? all.slice(accounts.placeOf(from)) : [accounts.named(name) ?? []].flat()
  const rows: string[] = []
  let chars = 0
  for (const account of wanted) {
    if (rows.length >= FEW_ACCOUNTS_MAX && chars >= PAGE_CHARS) break
    const row = JSON.stringify(accountRow(hidesSalts ? withoutSalts(account) : account))
    rows.push(row)
    chars += row.length
  }
  const totals = { count: all.length, level, bytes, changedAt: lastChangeOf(all, removedAt) }
  const rest = JSON.stringify([lastVersion, removedAt, totals, wanted[rows.length]?.name ?? null])
  return encodeUtf8(`[[${rows.join()}],${rest.slice(1)}`)
}

/** @throws RangeError or SyntaxError if the answer is malformed */
export function decodeAccountPage(body: Uint8Array): AccountPage {
  const json: unknown = JSON.parse(decodeUtf8(body) ?? '')
  const [rows, , removedAt, given, next]: unknown[] = Array.isArray(json) ? json : []
  if (!Array.isArray(rows) || !isWhole(removedAt)) throw new RangeError('the page of accounts is malformed')
  const accounts = rows.map((row) => accountFrom(row, true))
  const { count, level, bytes, changedAt } = fieldsOf<AccountTotals>(given) ?? {}
  const totals =
    isWhole(count) && isWhole(level) && isWhole(bytes) && isWhole(changedAt)
      ? { count, level, bytes, changedAt }
      : // A priest that sends no totals is below feature level 11, where the size of all accounts cannot reach its limit.
        { count: accounts.length, level: MANY_TEAMS_LEVEL - 1, bytes: 0, changedAt: lastChangeOf(accounts, removedAt) }
  return { accounts, totals, next: typeof next === 'string' ? next : null }
}

const withoutSalts = (account: Account): Account => ({
  ...account,
  secrets: account.secrets.map(({ version }) => ({ salt: HIDDEN_SALT, version })),
})

const lastChangeOf = (all: readonly Account[], removedAt: number): number =>
  all.reduce((last, { changedAt }) => Math.max(last, changedAt), removedAt)
