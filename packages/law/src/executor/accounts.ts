import { encodeUtf8 } from '../encoding.ts'
import { ACCOUNTS_LEVEL, MANY_TEAMS_LEVEL, OPERATORS_LEVEL } from '../feature-level.ts'
import { KEY_BYTES_MAX } from '../limits.ts'
import { type Fields, fieldsOf, fits, isVersion, isWhole, type Reason } from '../operations/fields.ts'
import { firstAtLeast } from '../sorted.ts'
import { isOwner, type Owned } from './owner.ts'

// The accounts of a parliament, from feature level 9 on. docs/internals/ACCOUNTS.md has the rules.

/** The maximum number of accounts. */
export const ACCOUNTS_MAX = 4_096
/**
 * The same below feature level 11. It is also how many accounts serve a client that sends no tag with its proof, since
 * a priest must try the secrets of them all.
 */
export const FEW_ACCOUNTS_MAX = 64
/** The maximum total size of the prefixes of all accounts, as JSON. Every priest keeps them in memory. */
export const ALL_ACCOUNTS_BYTES_MAX = 2 * 1024 * 1024
/** The maximum number of prefixes in each list of an account, or of an entry of the rights file. */
export const PREFIXES_MAX = 256
/** The maximum total size of an account's prefixes, as JSON. */
export const ACCOUNT_BYTES_MAX = 16 * 1024
/** The size of a salt: the random bytes from which an account's secret is derived. */
export const SALT_BYTES = 32
/** Stands for each salt in an answer without salts. No decree may carry it. */
export const HIDDEN_SALT = ''

/** The rights of an account that concern the whole parliament, from feature level 11 on. */
export const POWERS = ['backup', 'operate'] as const
export type Power = (typeof POWERS)[number]

/** What an account may do. It has only the powers that are true. */
export interface AccountRights extends Readonly<Partial<Record<Power, boolean>>> {
  /** The prefixes that the account may read, besides those that it may write. The empty prefix matches everything. */
  readonly read: readonly string[]
  /** The prefixes of the keys and locks that the account may write. */
  readonly write: readonly string[]
  /** The maximum writes per second; null for no limit. */
  readonly rate: number | null
  /** The maximum bytes written per second; null for no limit. */
  readonly bandwidth: number | null
}

/**
 * An account's settings as a decree carries them. Each salt yields one secret. While the secret is being rotated there
 * are two salts, the older one first. A power that is absent stays as it is, since older clients do not know powers.
 */
export interface AccountTerms extends AccountRights {
  readonly salts: readonly string[]
}

export interface Account extends AccountRights {
  readonly name: string
  /** The number of the last decree that changed the account. */
  readonly changedAt: number
  /** The same, without the decrees that set only limits. */
  readonly termsAt: number
  /** The number of the decree that added the account; 0 if that was below feature level 11. */
  readonly addedAt: number
  /**
   * The secrets, older one first. Each request carries the `version` of the secret that it used. Narrowing the
   * account's rights assigns new versions, so requests authorised before are refused.
   */
  readonly secrets: readonly { readonly salt: string; readonly version: number }[]
}

/** A decree that adds, replaces or removes an account. It carries no timestamp. */
export interface AccountEnvelope {
  readonly kind: 'account'
  /** The decree number as of which the caller read the accounts. Guards against overwriting a later change. */
  readonly after: number
  readonly name: string
  /** Null removes the account. */
  readonly terms: AccountTerms | null
  /** Leaves the account's limits as they are, whatever `terms` say. From feature level 11 on. */
  readonly keepsLimits?: true
}

export type AccountLimits = Pick<AccountRights, 'rate' | 'bandwidth'>

/**
 * A decree that sets an account's limits. It can change nothing else, so an account with the power `operate` may send
 * it, and is then named as its owner.
 */
export interface LimitsEnvelope extends Omit<AccountEnvelope, 'terms' | 'keepsLimits'>, Owned {
  readonly limits: AccountLimits
}

/** The feature level that a change needs. */
export function levelOfChange(change: AccountEnvelope | LimitsEnvelope): number {
  const isNew = 'limits' in change || change.keepsLimits || POWERS.some((power) => change.terms?.[power] !== undefined)
  return isNew ? OPERATORS_LEVEL : ACCOUNTS_LEVEL
}

/** Returns the powers that `rights` have, without those that are false. */
export const powersOf = (rights: Pick<AccountRights, Power> | undefined): Partial<Record<Power, true>> =>
  Object.fromEntries(POWERS.flatMap((power) => (rights?.[power] ? [[power, true]] : [])))

/** An account that differs between two sets. It has no `before` if it was added, and no `now` if it was removed. */
export interface AccountChange {
  readonly name: string
  readonly before: Account | undefined
  readonly now: Account | undefined
}

/** An immutable set of all accounts as of one decree. An account stays the same object until it changes. */
export class Accounts {
  static readonly NONE = new Accounts([], 0, 0)

  /** Sorted by name. */
  readonly all: readonly Account[]
  /** The last secret version assigned; 0 if there never was an account. */
  readonly lastVersion: number
  /** The number of the last decree that removed an account. */
  readonly removedAt: number
  /** The size of all prefixes, which {@link ALL_ACCOUNTS_BYTES_MAX} limits. */
  readonly bytes: number
  /** Built on first use, since most sets are replaced unread when many accounts change in a row. */
  private versions: Map<number, Account> | undefined

  private constructor(
    all: readonly Account[],
    lastVersion: number,
    removedAt: number,
    bytes = all.reduce((sum, account) => sum + prefixBytesOf(account), 0),
  ) {
    this.all = all
    this.lastVersion = lastVersion
    this.removedAt = removedAt
    this.bytes = bytes
  }

  private get byVersion(): ReadonlyMap<number, Account> {
    if (this.versions !== undefined) return this.versions
    this.versions = new Map()
    for (const account of this.all) for (const { version } of account.secrets) this.versions.set(version, account)
    return this.versions
  }

  /** The first {@link FEW_ACCOUNTS_MAX} accounts to be added. An account stays among them until it is removed. */
  get oldest(): readonly Account[] {
    if (this.all.length <= FEW_ACCOUNTS_MAX) return this.all
    const last = Float64Array.from(this.all, ({ addedAt }) => addedAt).sort()[FEW_ACCOUNTS_MAX - 1] ?? 0
    return this.all.filter(({ addedAt }) => addedAt <= last)
  }

  named(name: string): Account | undefined {
    const account = this.all[this.placeOf(name)]
    return account?.name === name ? account : undefined
  }

  /** Returns the index in `all` at which an account with this name is, or would be inserted. */
  placeOf(name: string): number {
    return firstAtLeast(this.all, name, (account) => account.name)
  }

  /** Returns the accounts that differ from those in `earlier`. */
  changesSince(earlier: Accounts): AccountChange[] {
    const changes: AccountChange[] = []
    for (let [from, to] = [0, 0]; from < earlier.all.length || to < this.all.length;) {
      let before = earlier.all[from]
      let now = this.all[to]
      if (before !== undefined && now !== undefined && before !== now) {
        if (before.name < now.name) now = undefined
        else if (now.name < before.name) before = undefined
      }
      if (before !== undefined) from++
      if (now !== undefined) to++
      if (before !== now) changes.push({ name: (now ?? before)?.name ?? '', before, now })
    }
    return changes
  }

  /** Returns the account with this secret version, or undefined if the version is revoked or not yet assigned. */
  withVersion(version: number): Account | undefined {
    return this.byVersion.get(version)
  }

  /**
   * Whether a request may be served. `stamp` is the version of the account secret that it used, which must not be
   * revoked. Requests from outside accounts have none, and pass.
   */
  admits(stamp: number | undefined): boolean {
    return stamp === undefined || this.byVersion.has(stamp)
  }

  /**
   * Returns the accounts after applying decree `number` at feature level `level`. Returns null if the change is based
   * on an outdated read, removes an unknown account, or would exceed the number or the total size of accounts.
   */
  changedBy(number: number, change: AccountEnvelope | LimitsEnvelope, level: number): Accounts | null {
    const { after, name } = change
    const before = this.named(name)
    // A change that leaves the limits alone does not conflict with new limits. Otherwise an operator could fend off its
    // own removal, by setting its limits all the time.
    const setsLimits = 'limits' in change || (change.terms !== null && !change.keepsLimits)
    const conflictAt = (setsLimits ? before?.changedAt : before?.termsAt) ?? this.removedAt
    if (after < conflictAt) return null
    const at = this.placeOf(name)
    if ('limits' in change) {
      const limited = before && this.all.with(at, { ...before, ...change.limits, changedAt: number })
      return limited ? new Accounts(limited, this.lastVersion, this.removedAt, this.bytes) : null
    }
    const { terms } = change
    const bytes = this.bytes - prefixBytesOf(before) + prefixBytesOf(terms)
    if (terms === null) return before ? new Accounts(this.all.toSpliced(at, 1), this.lastVersion, number, bytes) : null
    if ((before === undefined && this.all.length >= accountsMaxAt(level)) || bytes > ALL_ACCOUNTS_BYTES_MAX) return null
    const { read, write, salts } = terms
    const { rate, bandwidth } = setsLimits ? terms : (before ?? terms)
    const rights = { read, write, rate, bandwidth, ...powersOf({ ...powersOf(before), ...terms }) }
    const kept = before === undefined || narrows(before, rights) ? [] : before.secrets
    let { lastVersion } = this
    const secrets = salts.map((salt) => kept.find((old) => old.salt === salt) ?? { salt, version: ++lastVersion })
    const addedAt = before?.addedAt ?? (level < MANY_TEAMS_LEVEL ? 0 : number)
    const account = { name, changedAt: number, termsAt: number, addedAt, ...rights, secrets }
    return new Accounts(this.all.toSpliced(at, before ? 1 : 0, account), lastVersion, this.removedAt, bytes)
  }

  /** Returns the accounts with one new secret in place of those that each has, as of decree `number`. */
  withNewSecrets(number: number, drawSalt: () => string): Accounts {
    let { lastVersion } = this
    const all = this.all.map((account) => ({
      ...account,
      changedAt: number,
      termsAt: number,
      secrets: account.secrets.slice(0, 1).map(() => ({ salt: drawSalt(), version: ++lastVersion })),
    }))
    return new Accounts(all, lastVersion, this.removedAt)
  }

  /** Returns the form used in snapshots and answers. */
  toJSON(): unknown[] {
    return [this.all.map(accountRow), this.lastVersion, this.removedAt]
  }

  /** @throws RangeError */
  static fromJson(json: unknown): Accounts {
    const [rows, lastVersion, removedAt] = itemsOf(json)
    if (!Array.isArray(rows) || !isWhole(lastVersion) || !isWhole(removedAt)) throw malformed()
    return new Accounts(
      rows.map((row) => accountFrom(row)),
      lastVersion,
      removedAt,
    )
  }
}

const NAMES_SHOWN_MAX = 10

/** Lists accounts in a message. Of many, it names the first few. */
export function namesOfAccounts(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN_MAX
  return `${names.slice(0, NAMES_SHOWN_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

export const accountsMaxAt = (level: number): number => (level < MANY_TEAMS_LEVEL ? FEW_ACCOUNTS_MAX : ACCOUNTS_MAX)

/** The size of an account's prefixes as JSON; 0 without an account. */
export const prefixBytesOf = (rights: Pick<AccountRights, 'read' | 'write'> | null | undefined): number =>
  rights ? encodeUtf8(JSON.stringify([rights.read, rights.write])).length : 0

/** Returns the prefixes of `before` that `after` does not fully cover, and the powers that `after` lacks. */
export function lostRights(before: AccountRights, after: AccountRights): Omit<AccountRights, keyof AccountLimits> {
  const outside = (prefixes: readonly string[]) => (old: string) => !prefixes.some((prefix) => old.startsWith(prefix))
  return {
    read: before.read.filter(outside([...after.read, ...after.write])),
    write: before.write.filter(outside(after.write)),
    ...powersOf(Object.fromEntries(POWERS.map((power) => [power, before[power] && !after[power]]))),
  }
}

/** Whether `after` takes away a power, or access to some key that `before` allowed. */
export function narrows(before: AccountRights, after: AccountRights): boolean {
  const { read, write, ...powers } = lostRights(before, after)
  return read.length + write.length + Object.keys(powers).length > 0
}

/** Whether an account may write some key with this prefix. */
export const reachesInto = ({ write }: Pick<AccountRights, 'write'>, prefix: string): boolean =>
  write.some((own) => own.startsWith(prefix) || prefix.startsWith(own))

/**
 * Whether `prefix` may be used in an account's rights. Lone surrogates are refused: the keys with such a prefix do not
 * sort next to each other, so a read of a key range could not be checked against it.
 */
export const isRightsPrefix = (prefix: unknown): prefix is string =>
  typeof prefix === 'string' && fits(prefix, KEY_BYTES_MAX) && !/\p{Cs}/u.test(prefix)

/** Returns why these rights are invalid for an account, or null if they are valid. */
export function objectionToRights(rights: Fields<AccountRights>): Reason | null {
  const { read, write, rate, bandwidth } = rights
  for (const power of POWERS)
    if (rights[power] !== undefined && typeof rights[power] !== 'boolean') return `${power} must be true or false`
  for (const [field, list] of Object.entries({ read, write }))
    if (!Array.isArray(list) || list.length > PREFIXES_MAX || !Array.from(list).every(isRightsPrefix))
      return `${field} must be a list of up to ${PREFIXES_MAX} prefixes, each a text of up to ${KEY_BYTES_MAX} bytes`
  if (!fits(JSON.stringify([read, write]), ACCOUNT_BYTES_MAX))
    return `the prefixes of an account may have ${ACCOUNT_BYTES_MAX} bytes together, as JSON`
  for (const [field, limit] of Object.entries({ rate, bandwidth }))
    if (limit !== null && !isVersion(limit)) return `${field} must be a whole number from 1, or null for no limit`
  return null
}

/** Encodes the part of an account envelope after its version and kind bytes. A citizen sends the same string. */
export function accountChangeText(change: AccountEnvelope | LimitsEnvelope): string {
  const { after, name } = change
  if (!('limits' in change))
    return JSON.stringify([after, name, change.terms && termsJson(change.terms), ...(change.keepsLimits ? [true] : [])])
  const { limits, owner, stamp } = change
  return JSON.stringify([after, name, [limits.rate, limits.bandwidth], ...(owner === undefined ? [] : [owner, stamp])])
}

/**
 * Parses an account change. Returns null unless `text` is exactly what {@link accountChangeText} gives for a valid one.
 */
export function readAccountChange(text: string): AccountEnvelope | LimitsEnvelope | null {
  if (text.length > 2 * ACCOUNT_BYTES_MAX) return null
  try {
    const [after, name, terms, ...rest] = itemsOf(JSON.parse(text))
    const [owner, stamp] = rest
    if (!isWhole(after) || !isOwner(name)) return null
    const head = { kind: 'account', after, name } as const
    const envelope: AccountEnvelope | LimitsEnvelope = Array.isArray(terms)
      ? { ...head, limits: limitsFrom(terms), ...(isOwner(owner) && isVersion(stamp) && { owner, stamp }) }
      : { ...head, terms: terms === null ? null : termsFrom(terms), ...(rest.length > 0 && { keepsLimits: true }) }
    return accountChangeText(envelope) === text ? envelope : null
  } catch {
    return null
  }
}

function termsJson(terms: AccountTerms): AccountTerms {
  const { read, write, rate, bandwidth, salts } = terms
  const powers = POWERS.flatMap((power) => (terms[power] === undefined ? [] : [[power, terms[power]] as const]))
  return { read, write, rate, bandwidth, salts, ...Object.fromEntries(powers) }
}

/** @throws RangeError */
function limitsFrom([rate, bandwidth]: readonly unknown[]): AccountLimits {
  if (objectionToRights({ read: [], write: [], rate, bandwidth }) !== null) throw malformed()
  return { rate, bandwidth } as AccountLimits
}

const SALT = new RegExp(`^[0-9a-f]{${2 * SALT_BYTES}}$`)

/** @throws RangeError */
function termsFrom(json: unknown, mayLackSalts = false): AccountTerms {
  const fields = fieldsOf<AccountTerms>(json) ?? {}
  const salts = itemsOf(fields.salts)
  const areSalts = salts.every((salt) => typeof salt === 'string' && SALT.test(salt)) && salts[0] !== salts[1]
  const areHidden = mayLackSalts && salts.every((salt) => salt === HIDDEN_SALT)
  if (objectionToRights(fields) !== null || !(areSalts || areHidden) || salts.length > 2) throw malformed()
  return termsJson(fields as AccountTerms)
}

/** Returns an account's form in snapshots and answers. Below feature level 11 it ends with the terms. */
export const accountRow = ({ name, changedAt, termsAt, addedAt, secrets, ...rights }: Account): unknown[] => [
  name,
  changedAt,
  secrets.map(({ version }) => version),
  termsJson({ ...rights, salts: secrets.map(({ salt }) => salt) }),
  ...(termsAt !== changedAt ? [addedAt, termsAt] : addedAt === 0 ? [] : [addedAt]),
]

/** Parses what {@link accountRow} returns. @throws RangeError */
export function accountFrom(row: unknown, mayLackSalts = false): Account {
  const [name, changedAt, versions, terms, addedAt = 0, termsAt = changedAt] = itemsOf(row)
  if (!isOwner(name) || !isVersion(changedAt) || !isWhole(addedAt) || !isVersion(termsAt)) throw malformed()
  const { salts, ...rights } = termsFrom(terms, mayLackSalts)
  const secrets = salts.map((salt, at) => {
    const version = itemsOf(versions)[at]
    if (!isVersion(version)) throw malformed()
    return { salt, version }
  })
  return { name, changedAt, termsAt, addedAt, ...rights, secrets }
}

const itemsOf = (json: unknown): readonly unknown[] => (Array.isArray(json) ? json : [])

const malformed = (): RangeError => new RangeError('the accounts are malformed')
