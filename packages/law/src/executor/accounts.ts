import { KEY_BYTES_MAX } from '../limits.js'
import { type Fields, fieldsOf, fits, isVersion, isWhole, type Reason } from '../operations/fields.js'
import { isOwner } from './owner.js'

// The accounts of a parliament, from feature level 9 on. docs/internals/ACCOUNTS.md has the rules.

/** A priest tries the proof of each client against the secrets of all accounts, so their number is limited. */
export const ACCOUNTS_MAX = 64
/** The most prefixes in each list of an account, or of an entry of the rights file. */
export const PREFIXES_MAX = 256
/** The most bytes that the prefixes of an account have together, as JSON. All accounts must fit into one answer. */
export const ACCOUNT_BYTES_MAX = 16 * 1024
/** The random bytes from which a secret is derived. */
export const SALT_BYTES = 32

/** What an account may do. */
export interface AccountRights {
  /** The prefixes that it may read, besides those that it may write. The empty one stands for everything. */
  readonly read: readonly string[]
  /** The prefixes of the keys and locks that it may write. */
  readonly write: readonly string[]
  /** The most writes in a second; null for no limit. */
  readonly rate: number | null
  /** The most bytes of writes in a second; null for no limit. */
  readonly bandwidth: number | null
}

/** What a decree says of an account. It has two salts during a rotation, the older one first. */
export interface AccountTerms extends AccountRights {
  readonly salts: readonly string[]
}

export interface Account extends AccountRights {
  readonly name: string
  /** The last decree that has changed it. */
  readonly changedAt: number
  /** The older one first. Requests are stamped with the version, which ends when any of its access is taken away. */
  readonly secrets: readonly { readonly salt: string; readonly version: number }[]
}

/** Adds, replaces or removes an account. It has no time. */
export interface AccountEnvelope {
  readonly kind: 'account'
  /** The decree as of which its caller has read the accounts. */
  readonly after: number
  readonly name: string
  /** Null removes the account. */
  readonly terms: AccountTerms | null
}

/** All accounts as of one decree. A change makes a new object. */
export class Accounts {
  static readonly NONE = new Accounts([], 0, 0)

  /** In the order of their names. */
  readonly all: readonly Account[]
  /** The last version that was given out; 0 if there never was an account. */
  readonly lastVersion: number
  /** The last decree that has removed an account. */
  private readonly removedAt: number
  private readonly byVersion: ReadonlyMap<number, Account>

  private constructor(all: readonly Account[], lastVersion: number, removedAt: number) {
    this.all = all
    this.lastVersion = lastVersion
    this.removedAt = removedAt
    this.byVersion = new Map(all.flatMap((account) => account.secrets.map(({ version }) => [version, account])))
  }

  named(name: string): Account | undefined {
    return this.all.find((account) => account.name === name)
  }

  /** The account that has this version. Undefined once the version has ended, and before it is given out. */
  withVersion(version: number): Account | undefined {
    return this.byVersion.get(version)
  }

  /** Whether a request with this stamp may be served. One without a stamp is not from an account. */
  admits(stamp: number | undefined): boolean {
    return stamp === undefined || this.byVersion.has(stamp)
  }

  /** The accounts after decree `number`. Null if it is out of turn, or would add one too many. */
  changedBy(number: number, { after, name, terms }: AccountEnvelope): Accounts | null {
    const before = this.named(name)
    if (after < (before?.changedAt ?? this.removedAt)) return null
    const others = this.all.filter((account) => account !== before)
    if (terms === null) return before === undefined ? null : new Accounts(others, this.lastVersion, number)
    if (others.length >= ACCOUNTS_MAX) return null
    const { salts, ...rights } = terms
    const kept = before === undefined || narrows(before, rights) ? [] : before.secrets
    let { lastVersion } = this
    const secrets = salts.map((salt) => kept.find((old) => old.salt === salt) ?? { salt, version: ++lastVersion })
    const all = [...others, { name, changedAt: number, ...rights, secrets }].sort((a, b) => (a.name < b.name ? -1 : 1))
    return new Accounts(all, lastVersion, this.removedAt)
  }

  /** As snapshots and answers have them. */
  toJSON(): unknown[] {
    const rows = this.all.map(({ name, changedAt, secrets, ...rights }) => [
      name,
      changedAt,
      secrets.map(({ version }) => version),
      termsJson({ ...rights, salts: secrets.map(({ salt }) => salt) }),
    ])
    return [rows, this.lastVersion, this.removedAt]
  }

  /** @throws RangeError */
  static fromJson(json: unknown): Accounts {
    const [rows, lastVersion, removedAt] = itemsOf(json)
    if (!Array.isArray(rows) || !isWhole(lastVersion) || !isWhole(removedAt)) throw malformed()
    return new Accounts(rows.map(accountFrom), lastVersion, removedAt)
  }
}

/** The prefixes of each list that were allowed before, and are not any more, or only in part. */
export function lostPrefixes(before: AccountRights, after: AccountRights): Pick<AccountRights, 'read' | 'write'> {
  const outside = (prefixes: readonly string[]) => (old: string) => !prefixes.some((prefix) => old.startsWith(prefix))
  return {
    read: before.read.filter(outside([...after.read, ...after.write])),
    write: before.write.filter(outside(after.write)),
  }
}

/** Whether some key could be read or written before, and cannot any more. */
export function narrows(before: AccountRights, after: AccountRights): boolean {
  const { read, write } = lostPrefixes(before, after)
  return read.length + write.length > 0
}

/** Whether an account may write some key with this prefix. */
export const reachesInto = ({ write }: Pick<AccountRights, 'write'>, prefix: string): boolean =>
  write.some((own) => own.startsWith(prefix) || prefix.startsWith(own))

/** Keys that begin with half of a character do not stand together, so a range could not be checked against it. */
export const isRightsPrefix = (prefix: unknown): prefix is string =>
  typeof prefix === 'string' && fits(prefix, KEY_BYTES_MAX) && !/\p{Cs}/u.test(prefix)

/** Why no account can have these rights; null if one can. */
export function objectionToRights({ read, write, rate, bandwidth }: Fields<AccountRights>): Reason | null {
  for (const [field, list] of Object.entries({ read, write }))
    if (!Array.isArray(list) || list.length > PREFIXES_MAX || !Array.from(list).every(isRightsPrefix))
      return `${field} must be a list of up to ${PREFIXES_MAX} prefixes, each a text of up to ${KEY_BYTES_MAX} bytes`
  if (!fits(JSON.stringify([read, write]), ACCOUNT_BYTES_MAX))
    return `the prefixes of an account may have ${ACCOUNT_BYTES_MAX} bytes together, as JSON`
  for (const [field, limit] of Object.entries({ rate, bandwidth }))
    if (limit !== null && !isVersion(limit)) return `${field} must be a whole number from 1, or null for no limit`
  return null
}

/** What follows the version and the kind of the envelope. A citizen sends the same text. */
export const accountChangeText = ({ after, name, terms }: AccountEnvelope): string =>
  JSON.stringify([after, name, terms && termsJson(terms)])

/** Null unless the text is what {@link accountChangeText} gives for a valid change. */
export function readAccountChange(text: string): AccountEnvelope | null {
  if (text.length > 2 * ACCOUNT_BYTES_MAX) return null
  try {
    const [after, name, terms] = itemsOf(JSON.parse(text))
    if (!isWhole(after) || !isOwner(name)) return null
    const envelope: AccountEnvelope = { kind: 'account', after, name, terms: terms === null ? null : termsFrom(terms) }
    return accountChangeText(envelope) === text ? envelope : null
  } catch {
    return null
  }
}

const termsJson = ({ read, write, rate, bandwidth, salts }: AccountTerms) => ({ read, write, rate, bandwidth, salts })

const SALT = new RegExp(`^[0-9a-f]{${2 * SALT_BYTES}}$`)

/** @throws RangeError */
function termsFrom(json: unknown): AccountTerms {
  const fields = fieldsOf<AccountTerms>(json) ?? {}
  const salts = itemsOf(fields.salts)
  const areSalts = salts.every((salt) => typeof salt === 'string' && SALT.test(salt))
  if (objectionToRights(fields) !== null || !areSalts || salts.length > 2 || salts[0] === salts[1]) throw malformed()
  return termsJson(fields as AccountTerms)
}

/** @throws RangeError */
function accountFrom(row: unknown): Account {
  const [name, changedAt, versions, terms] = itemsOf(row)
  if (!isOwner(name) || !isVersion(changedAt)) throw malformed()
  const { salts, ...rights } = termsFrom(terms)
  const secrets = salts.map((salt, at) => {
    const version = itemsOf(versions)[at]
    if (!isVersion(version)) throw malformed()
    return { salt, version }
  })
  return { name, changedAt, ...rights, secrets }
}

const itemsOf = (json: unknown): readonly unknown[] => (Array.isArray(json) ? json : [])

const malformed = (): RangeError => new RangeError('the accounts are malformed')
