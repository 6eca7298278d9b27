import {
  type AccountLimits,
  type AccountPage,
  type AccountRights,
  type AccountsQuestion,
  type AccountTerms,
  type AccountTotals,
  ALL_ACCOUNTS_BYTES_MAX,
  accountChangeText,
  accountsMaxAt,
  decodeAccountPage,
  isOwner,
  levelOfChange,
  lostRights,
  MANY_TEAMS_LEVEL,
  narrows,
  OPERATORS_LEVEL,
  objectionToRights,
  POWERS,
  powersOf,
  prefixBytesOf,
  quotaFinder,
  SALT_BYTES,
  type Account as Stored,
} from '@paxon/law'
import { platformMac, type Secret, SecretProofs } from '@paxon/messenger'
import {
  badRequest,
  type ClientsQuestion,
  checkFields,
  checkMs,
  clientLabel,
  definedOf,
  type ListedClient,
  nameValue,
  nearestName,
  type OptionNames,
  ParliamentError,
  sizeText,
  writeUrl,
} from '@paxon/wire'
import type { RollReply } from '../calls/call.ts'
import { type CallOptions, checkCall, OF_EVERY_CALL } from '../options.ts'
import type { Parts } from '../parts.ts'
import { Premise } from '../premises.ts'
import type { Account, AccountSettings, Accounts, FinishRotationOptions } from './accounts.ts'
import { doubtsAbout, usesOf } from './older-secret.ts'
import { type Survey, survey } from './survey.ts'

const OF_SETTINGS: OptionNames<AccountSettings> = {
  read: true,
  write: true,
  rate: true,
  bandwidth: true,
  backup: true,
  operate: true,
}
const OF_FINISH: OptionNames<FinishRotationOptions> = { ...OF_EVERY_CALL, force: true, unusedForMs: true }
const NO_RIGHTS: AccountRights = { read: [], write: [], rate: null, bandwidth: null }
/** Reads without salts, which the right `operate` allows. */
const HIDDEN = { hidesSalts: true } as const
const RAISE_LEVEL = 'upgrade all priests, and run them without --hold-level'
const CLIENTS_SHOWN_MAX = 5

export function accountsOf(parts: Parts): Accounts {
  const run = async <T>(method: string, options: CallOptions | undefined, work: (call: AccountCall) => Promise<T>) => {
    checkCall(`accounts.${method}`, options, method === 'finishRotation' ? OF_FINISH : OF_EVERY_CALL)
    return await parts.end.admit(() => {
      mainSecretOf(parts)
      return work(new AccountCall(parts, options))
    })
  }
  return {
    add: (name, settings, options) => run('add', options, (call) => call.add(checked(name), given(settings))),
    set: (name, settings, options) => run('set', options, (call) => call.set(checked(name), given(settings))),
    rotate: (name, options) => run('rotate', options, (call) => call.rotate(checked(name))),
    finishRotation: (name, options) =>
      run('finishRotation', options, (call) => call.finishRotation(checked(name), options ?? {})),
    remove: (name, options) => run('remove', options, (call) => call.remove(checked(name))),
    list: (options) => run('list', options, (call) => call.list()),
    access: (name, options) => run('access', options, (call) => call.access(checked(name))),
  }
}

/**
 * Account calls for the web console. Unlike the public ones, they need no secret, because the console's server
 * authenticates for the page. They also do not ask the priests for their clients, because the page does that itself.
 */
export const accountLimitsOf = (parts: Parts) => ({
  /** Reads all accounts. Returns `before` if none has changed since that read. */
  read: (before?: ReadAccounts | null): Promise<ReadAccounts> =>
    parts.end.admit(() => new AccountCall(parts, undefined).all(before)),
  /** @throws ParliamentError BAD_REQUEST if there is no such account */
  one: (name: string): Promise<Account> => parts.end.admit(() => new AccountCall(parts, undefined).one(name)),
  /**
   * Replaces an account's limits. `shown` is the account as the user saw it.
   * @throws ParliamentError BAD_REQUEST if the current limits differ from those in `shown`
   */
  replace: (shown: Account, limits: AccountLimits): Promise<{ readonly decree: number }> =>
    parts.end.admit(() => new AccountCall(parts, undefined).replaceLimits(shown, limits)),
})

function mainSecretOf(parts: Parts): Secret {
  if (parts.secret === null)
    throw new ParliamentError(
      'USAGE',
      "Accounts need the parliament's main secret, since their secrets are derived from it. Give it with the addresses of the priests, since a priest in the same program checks no secret. If they have none, start them with one.",
    )
  return parts.secret
}

export interface ReadAccounts {
  readonly accounts: readonly (Account & Pick<Stored, 'changedAt'>)[]
  /** The last decree that had changed any account when the read began. */
  readonly changedAt: number
}

/** One account as of `decree`, read from the president. */
interface Read {
  readonly decree: number
  readonly stored: Stored | undefined
  readonly totals: AccountTotals
}

/** One call of the accounts API. It may send the president several requests within one deadline. */
class AccountCall {
  readonly #parts: Parts
  readonly #options: CallOptions | undefined
  readonly #deadlineMs: number
  readonly #premises = [new Premise('WRONG_PARLIAMENT')]
  #deadlineAt: number
  /** The address of each present priest, by name, as of the last answer. */
  #priests: ReadonlyMap<string, string> = new Map()

  constructor(parts: Parts, options: CallOptions | undefined) {
    this.#parts = parts
    this.#options = options
    this.#deadlineMs = parts.calls.deadlineMs(options?.deadlineMs)
    this.#deadlineAt = parts.search.clock.now() + this.#deadlineMs
    parts.calls.checkTouch(options)
  }

  async add(name: string, settings: Partial<AccountRights>) {
    const terms = { ...valid({ ...NO_RIGHTS, ...settings }), salts: [this.#parts.randomHex(SALT_BYTES)] }
    const { decree } = await this.#change(name, ({ stored }) => {
      if (stored === undefined) return terms
      throw badRequest(`There is an account ${name} already: "parliament account url ${name}" prints its URL again.`)
    })
    return { ...(await this.#changed(decree, name, terms)), ...(await this.#access(name, terms)) }
  }

  async set(name: string, settings: Partial<AccountRights>) {
    if (Object.keys(settings).length === 0)
      throw badRequest('Nothing would change: give read, write, rate, bandwidth, backup or operate.')
    const { rate: _, bandwidth: __, ...rights } = settings
    if (Object.keys(rights).length === 0) {
      const { decree, terms } = await this.#limit(name, ({ rate, bandwidth }) => ({ rate, bandwidth, ...settings }))
      return { ...(await this.#changed(decree, name, terms)), isNarrowed: false, lost: lostRights(terms, terms) }
    }
    const { decree, terms, before } = await this.#change(name, async (read) =>
      valid({ ...(await this.#termsIn(read, name)), ...settings }),
    )
    const old = await this.#termsIn(before, name)
    const changed = await this.#changed(decree, name, terms)
    return { ...changed, isNarrowed: narrows(old, terms), lost: lostRights(old, terms) }
  }

  async rotate(name: string) {
    const salt = this.#parts.randomHex(SALT_BYTES)
    const { decree, terms } = await this.#change(name, async (read) => {
      const old = await this.#termsIn(read, name)
      return { ...old, salts: [...old.salts, salt].slice(0, 2) }
    })
    const wasRotating = !terms.salts.includes(salt)
    return { ...(await this.#changed(decree, name, terms)), ...(await this.#access(name, terms)), wasRotating }
  }

  async finishRotation(name: string, options: FinishRotationOptions) {
    const { unusedForMs } = options
    const force = options.force ?? false
    if (typeof force !== 'boolean') throw badRequest(`force is ${nameValue(force)}: it must be true or false.`)
    if (unusedForMs !== undefined) checkMs('unusedForMs', unusedForMs, Number.MAX_SAFE_INTEGER)
    if (unusedForMs !== undefined && force)
      throw badRequest('force ends the older secret without the check of unusedForMs: give only one of them.')
    let asked: Survey | undefined
    const { decree, terms } = await this.#change(name, async (read) => {
      const { salts, ...rights } = await this.#termsIn(read, name)
      if (salts.length === 1)
        throw badRequest(`The account ${name} has only one secret, so there is no rotation to finish.`)
      if (!force) {
        asked = await this.#survey({ only: 'older secrets' }, read.stored?.changedAt)
        refuseIfConnected(name, asked)
        if (unusedForMs === undefined) refuseIfBlind(name, asked)
        else refuseUnlessUnused(name, asked, unusedForMs)
      }
      return { ...rights, salts: salts.slice(1) }
    })
    return { ...(await this.#changed(decree, name, terms, asked)), olderSecretUses: asked ? usesOf(name, asked) : [] }
  }

  async remove(name: string) {
    const { decree, before } = await this.#change(name, ({ stored }) => {
      // Do not use `#termsIn` here, since its error suggests a similar name. A user who runs a removal twice might
      // follow that suggestion, and remove the wrong account.
      if (stored !== undefined) return null
      throw badRequest(`There is no account ${name}, so none was removed: "parliament account list" shows them all.`)
    })
    return await this.#changed(decree, name, await this.#termsIn(before, name))
  }

  async list() {
    const { decree, all } = await this.#readAll()
    const asked = await this.#survey({ only: 'accounts' }, Math.max(0, ...all.map(({ changedAt }) => changedAt)))
    const [clients, quotasOf] = [clientsByAccount(asked), quotaFinder(asked.store?.prefixes ?? [])]
    const accounts = all.map((account) => {
      const { name, write, secrets } = account
      return {
        ...shown(name, termsOf(account)),
        entryAt: asked.entryAt(name),
        clients: clientsOf(clients.get(name)),
        olderSecretUses: usesOf(name, asked),
        olderSecretUnusedMs: secrets.length > 1 ? (doubtsAbout(name, asked)[0]?.ms ?? null) : null,
        quotas: quotasOf(write),
      }
    })
    return { decree, accounts, unanswered: asked.unanswered }
  }

  async all(before: ReadAccounts | null = null): Promise<ReadAccounts> {
    if (before !== null && (await this.#read('', HIDDEN)).totals.changedAt === before.changedAt) return before
    const { all, changedAt } = await this.#readAll()
    return {
      accounts: all.map((each) => ({ ...shown(each.name, termsOf(each)), changedAt: each.changedAt })),
      changedAt,
    }
  }

  async one(name: string) {
    return shown(name, await this.#termsIn(await this.#read(name, HIDDEN), name))
  }

  async replaceLimits(seen: Account, { rate, bandwidth }: AccountLimits) {
    const { decree } = await this.#limit(seen.name, (now) => {
      if (haveSameLimits(now, seen)) return { rate, bandwidth }
      throw badRequest(`Nothing was changed: ${seen.name} was given other limits meanwhile.`)
    })
    return { decree }
  }

  async access(name: string) {
    return await this.#access(name, await this.#termsIn(await this.#read(name), name))
  }

  /**
   * Changes one account: reads it, lets `choose` compute the account's new settings, and proposes them. If
   * somebody else has changed it in between, it starts again.
   *
   * It does not start again if an answer was lost. Our change may then have passed, and repeating it could undo a later
   * one.
   */
  async #change<T extends AccountTerms | null>(
    name: string,
    choose: (read: Read) => T | Promise<T>,
    hidden?: typeof HIDDEN,
  ) {
    for (;;) {
      const before = await this.#read(name, hidden)
      const terms = await choose(before)
      refuseUnlessRoom(before, terms)
      const change = changeTextOf(name, before, terms, hidden !== undefined)
      const { decree, body, isRepeated } = await this.#ask({ change })
      if (body.length > 0) return { decree, terms, before }
      if (!isRepeated) continue
      const now = await this.#read(name, hidden).catch(mayHavePassed)
      const { stored } = now
      if (sameTerms(stored === undefined ? null : termsOf(stored), terms)) return { decree: now.decree, terms, before }
      mayHavePassed(badRequest('Somebody else has changed the accounts meanwhile.'))
    }
  }

  /** Changes only an account's limits. From feature level 11 on that needs no salts, and so no main secret. */
  async #limit(name: string, choose: (now: AccountLimits) => AccountLimits) {
    const { totals } = await this.#read('', HIDDEN)
    const limited = async (read: Read) => {
      const terms = await this.#termsIn(read, name)
      return valid({ ...terms, ...choose(terms) })
    }
    return await this.#change(name, limited, totals.level < OPERATORS_LEVEL ? undefined : HIDDEN)
  }

  async #read(name: string, hidden?: typeof HIDDEN): Promise<Read> {
    const { decree, accounts, totals } = await this.#page({ name, ...hidden })
    return { decree, stored: accounts.find((account) => account.name === name), totals }
  }

  /**
   * Reads all pages, without salts. `decree` and `changedAt` are those of the first page, and later pages may be newer.
   */
  async #readAll() {
    const first = await this.#page({ from: '', ...HIDDEN })
    const pages = [first.accounts]
    for (let from = first.next; from !== null;) {
      const { accounts, next } = await this.#page({ from, ...HIDDEN })
      pages.push(accounts)
      from = next
    }
    return { decree: first.decree, changedAt: first.totals.changedAt, all: pages.flat() }
  }

  async #page(question: AccountsQuestion): Promise<AccountPage & { readonly decree: number }> {
    const { decree, body } = await this.#ask(question)
    return { decree, ...decodeAccountPage(body) }
  }

  /**
   * Returns an account's rights, its limits, and the salts of its secrets.
   * @throws ParliamentError BAD_REQUEST for an unknown name, so that a typo cannot look like success
   */
  async #termsIn({ stored }: Read, name: string): Promise<AccountTerms> {
    if (stored !== undefined) return termsOf(stored)
    const names = (await this.#readAll()).all.map((account) => account.name).filter((each) => each !== name)
    const meant = names.find((each) => each.toLowerCase() === name.toLowerCase()) ?? nearestName(name, names)
    throw badRequest(`There is no account ${name}${meant === null ? '.' : `: did you mean ${meant}?`}`)
  }

  async #ask(request: AccountsQuestion | { readonly change: string }): Promise<RollReply> {
    const { calls, search } = this.#parts
    const limits = {
      signal: this.#options?.signal,
      deadlineMs: Math.max(1, this.#deadlineAt - search.clock.now()),
      wholeMs: this.#deadlineMs,
      premises: this.#premises,
    }
    const reply = await calls.govern({ type: 'accounts', ...request }, limits)
    this.#priests = new Map(Object.entries(reply.priests).map(([name, url]) => [name, search.book.dialledAs(url)]))
    return reply
  }

  /**
   * Asks each priest for its clients. This does not count against the call's deadline. Otherwise waiting for one priest
   * that is down could use up the deadline.
   */
  async #survey(clients: ClientsQuestion, atLeast = 0): Promise<Survey> {
    const { search } = this.#parts
    const begunAt = search.clock.now()
    const quotas = clients.only === 'accounts'
    const asked = await survey(search, {
      priests: this.#priests,
      clients,
      quotas,
      atLeast,
      signal: this.#options?.signal,
    })
    this.#deadlineAt += search.clock.now() - begunAt
    return asked
  }

  async #changed(decree: number, name: string, terms: AccountTerms, asked?: Survey) {
    const { entryAt, unanswered } = asked ?? (await this.#survey({ most: 0 }))
    return { decree, account: shown(name, terms), entryAt: entryAt(name), unanswered }
  }

  async #access(name: string, { salts }: AccountTerms) {
    const main = new SecretProofs(mainSecretOf(this.#parts), platformMac)
    const secret = await new Promise<string>((done) => main.secretOfAccount(name, salts.at(-1) ?? '', done))
    const at = [...new Set([...this.#priests].sort().map(([, url]) => url))]
    // During a migration to TLS only some priests advertise `wss:`, but a URL cannot mix TLS and plain addresses.
    const secure = at.filter((url) => url.startsWith('wss:'))
    const ca = secure.length === 0 ? '' : (this.#parts.tls.authorities ?? []).join('')
    return { url: writeUrl({ at: secure.length === 0 ? at : secure, secret, ca }), secret }
  }
}

function checked(name: unknown): string {
  if (isOwner(name)) return name
  throw badRequest(
    `${nameValue(name)} is not a valid account name: begin with a letter or digit, and write up to 63 of these and . _ -`,
  )
}

/** Validates the settings and copies their lists, which the caller might mutate during the call. */
function given(settings: AccountSettings): Partial<AccountRights> {
  checkFields('the settings of an account', settings, OF_SETTINGS)
  const { read, write, rate, bandwidth, backup, operate } = settings
  const others = definedOf({ rate, bandwidth, backup, operate })
  valid({ ...NO_RIGHTS, ...definedOf({ read, write }), ...others })
  return { ...definedOf({ read: read && [...new Set(read)], write: write && [...new Set(write)] }), ...others }
}

function valid<T extends AccountRights>(rights: T): T {
  const objection = objectionToRights(rights)
  if (objection !== null) throw badRequest(`The account cannot have these settings: ${objection}.`)
  return rights
}

/** @throws ParliamentError BAD_REQUEST if the law would refuse `terms` for the number or the size of all accounts */
function refuseUnlessRoom({ stored, totals: { count, level, bytes } }: Read, terms: AccountTerms | null): void {
  const most = accountsMaxAt(level)
  if (stored === undefined && count >= most)
    throw badRequest(
      level < MANY_TEAMS_LEVEL
        ? `A parliament can have at most ${most} accounts below feature level ${MANY_TEAMS_LEVEL}: ${RAISE_LEVEL}.`
        : `A parliament can have at most ${most} accounts: remove one, or let services share one.`,
    )
  if (bytes - prefixBytesOf(stored) + prefixBytesOf(terms) > ALL_ACCOUNTS_BYTES_MAX)
    throw badRequest(
      `The prefixes of all accounts may have ${sizeText(ALL_ACCOUNTS_BYTES_MAX)} together: give accounts fewer or shorter prefixes, or remove one.`,
    )
}

/**
 * Encodes the change from `before` to `terms`.
 * @throws ParliamentError BAD_REQUEST if it needs a higher feature level
 */
function changeTextOf(name: string, before: Read, terms: AccountTerms | null, isOfLimits: boolean): string {
  const head = { kind: 'account', after: before.decree, name } as const
  if (isOfLimits && terms !== null) return accountChangeText({ ...head, limits: terms })
  // Name a power only if the account has or had it, so that other changes work below feature level 11.
  const powers = POWERS.map((power) => [power, terms?.[power] || (before.stored?.[power] && false)] as const)
  const { stored, totals } = before
  const keepsLimits = totals.level >= OPERATORS_LEVEL && terms !== null && stored && haveSameLimits(terms, stored)
  const change = {
    ...head,
    terms: terms && { ...terms, ...Object.fromEntries(powers) },
    ...(keepsLimits && { keepsLimits }),
  }
  if (levelOfChange(change) <= totals.level) return accountChangeText(change)
  throw badRequest(`The rights backup and operate need feature level ${OPERATORS_LEVEL}: ${RAISE_LEVEL}.`)
}

const haveSameLimits = (one: AccountLimits, other: AccountLimits): boolean =>
  one.rate === other.rate && one.bandwidth === other.bandwidth

const rightsOf = (rights: AccountRights): AccountRights => {
  const { read, write, rate, bandwidth } = rights
  return { read, write, rate, bandwidth, ...powersOf(rights) }
}

const termsOf = (stored: Stored): AccountTerms => ({
  ...rightsOf(stored),
  salts: stored.secrets.map(({ salt }) => salt),
})

function sameTerms(one: AccountTerms | null, other: AccountTerms | null): boolean {
  const text = (terms: AccountTerms | null) => JSON.stringify(terms && [rightsOf(terms), terms.salts])
  return text(one) === text(other)
}

const shown = (name: string, terms: AccountTerms): Account => ({
  name,
  ...rightsOf(terms),
  isRotating: terms.salts.length > 1,
})

const clientsByAccount = ({ clients }: Survey) => Map.groupBy(clients, ({ entry, isAccount }) => isAccount && entry)

const clientsOf = (clients: readonly ListedClient[] = []) =>
  clients.map((client) => ({
    label: clientLabel({ ...client, entry: null }),
    priests: client.priests,
    olderSecret: client.olderSecret === true,
    otherMainSecret: client.otherMainSecret === true,
  }))

const BY_FORCE = 'finish with --force (in the library, `force: true`)'

function firstFew(texts: readonly string[], separator: string): string {
  const more = texts.length - CLIENTS_SHOWN_MAX
  return [...texts.slice(0, CLIENTS_SHOWN_MAX), ...(more > 0 ? [`and ${more} more`] : [])].join(separator)
}

function refuseIfConnected(name: string, asked: Survey): void {
  const users = clientsOf(clientsByAccount(asked).get(name)).map(({ label }) => label)
  if (users.length > 0)
    throw badRequest(
      `The older secret of ${name} is still used by ${firstFew(users, ', ')}. Give them the new URL, or ${BY_FORCE}.`,
    )
}

function refuseUnlessUnused(name: string, asked: Survey, unusedForMs: number): void {
  const reasons = doubtsAbout(name, asked).flatMap(({ ms, why }) => ((ms ?? 0) < unusedForMs ? why : []))
  if (reasons.length > 0)
    throw badRequest(
      `The older secret of ${name} may have been used within that time: ${firstFew(reasons, '; ')}. Try again later, when each program has the new URL and every priest can tell.`,
    )
}

function refuseIfBlind(name: string, asked: Survey): void {
  if (asked.answered.length <= asked.unanswered.length)
    throw badRequest(
      `${asked.unanswered.join(', ')} did not answer, so it is not known who uses the older secret of ${name}. Run this where the priests can be reached, or ${BY_FORCE}.`,
    )
}

function mayHavePassed(cause: unknown): never {
  if (!(cause instanceof ParliamentError)) throw cause
  const text = `An answer was lost, so the change may have passed: "parliament account list" shows it. ${cause.message}`
  throw new ParliamentError('OUTCOME_UNKNOWN', text, 'unknown', { cause })
}
