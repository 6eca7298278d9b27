import {
  ACCOUNTS_MAX,
  type AccountRights,
  Accounts as AccountTable,
  type AccountTerms,
  accountChangeText,
  isOwner,
  lostPrefixes,
  narrows,
  objectionToRights,
  reachesInto,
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
  nameValue,
  nearestName,
  type OptionNames,
  ParliamentError,
  textOf,
  writeUrl,
} from '@paxon/wire'
import type { RollReply } from '../calls/call.ts'
import { type CallOptions, checkCall, OF_EVERY_CALL } from '../options.ts'
import type { Parts } from '../parts.ts'
import { Premise } from '../premises.ts'
import type { Account, AccountSettings, Accounts, FinishRotationOptions } from './accounts.ts'
import { doubtsAbout, usesOf } from './older-secret.ts'
import { type Survey, survey } from './survey.ts'

const OF_SETTINGS: OptionNames<AccountSettings> = { read: true, write: true, rate: true, bandwidth: true }
const OF_FINISH: OptionNames<FinishRotationOptions> = { ...OF_EVERY_CALL, force: true, unusedForMs: true }
const NO_RIGHTS: AccountRights = { read: [], write: [], rate: null, bandwidth: null }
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

type Limits = Pick<Account, 'rate' | 'bandwidth'>

/**
 * Account calls for the web console. Unlike the public ones, they need no secret, because the console's server
 * authenticates for the page. They also do not ask the priests for their clients, because the page does that itself.
 */
export const accountLimitsOf = (parts: Parts) => ({
  read: (): Promise<(Account & Pick<Stored, 'changedAt'>)[]> =>
    parts.end.admit(() => new AccountCall(parts, undefined).all()),
  /**
   * Replaces an account's limits. `shown` is the account as the user saw it.
   * @throws ParliamentError BAD_REQUEST if the current limits differ from those in `shown`
   */
  replace: (shown: Account, limits: Limits): Promise<{ readonly decree: number }> =>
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

/** The account table as of `decree`, read from the president. */
interface Read {
  readonly decree: number
  readonly table: AccountTable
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
    const { decree } = await this.#change(name, (table) => {
      if (table.named(name) !== undefined)
        throw badRequest(`There is an account ${name} already: "parliament account url ${name}" prints its URL again.`)
      if (table.all.length >= ACCOUNTS_MAX)
        throw badRequest(
          `A parliament can have at most ${ACCOUNTS_MAX} accounts: remove one, or let services share one.`,
        )
      return terms
    })
    return { ...(await this.#changed(decree, name, terms)), ...(await this.#access(name, terms)) }
  }

  async set(name: string, settings: Partial<AccountRights>) {
    if (Object.keys(settings).length === 0)
      throw badRequest('Nothing would change: give read, write, rate or bandwidth.')
    const { decree, terms, before } = await this.#change(name, (table) =>
      valid({ ...termsIn(table, name), ...settings }),
    )
    const old = termsIn(before, name)
    const changed = await this.#changed(decree, name, terms)
    return { ...changed, isNarrowed: narrows(old, terms), lost: lostPrefixes(old, terms) }
  }

  async rotate(name: string) {
    const salt = this.#parts.randomHex(SALT_BYTES)
    const { decree, terms } = await this.#change(name, (table) => {
      const old = termsIn(table, name)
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
    const { decree, terms } = await this.#change(name, async (table) => {
      const { salts, ...rights } = termsIn(table, name)
      if (salts.length === 1)
        throw badRequest(`The account ${name} has only one secret, so there is no rotation to finish.`)
      if (!force) {
        asked = await this.#survey({ only: 'older secrets' }, table.named(name)?.changedAt)
        refuseIfConnected(name, asked)
        if (unusedForMs === undefined) refuseIfBlind(name, asked)
        else refuseUnlessUnused(name, asked, unusedForMs)
      }
      return { ...rights, salts: salts.slice(1) }
    })
    return { ...(await this.#changed(decree, name, terms, asked)), olderSecretUses: asked ? usesOf(name, asked) : [] }
  }

  async remove(name: string) {
    const { decree, before } = await this.#change(name, (table) => {
      // Do not use `termsIn` here, since its error suggests a similar name. A user who runs a removal twice might
      // follow that suggestion, and remove the wrong account.
      if (table.named(name) !== undefined) return null
      throw badRequest(`There is no account ${name}, so none was removed: "parliament account list" shows them all.`)
    })
    return await this.#changed(decree, name, termsIn(before, name))
  }

  async list() {
    const { decree, table } = await this.#read()
    const asked = await this.#survey({ only: 'accounts' }, Math.max(0, ...table.all.map(({ changedAt }) => changedAt)))
    const accounts = table.all.map(({ name, write, secrets }) => ({
      ...shown(name, termsIn(table, name)),
      entryAt: asked.entryAt(name),
      clients: clientsOf(name, asked),
      olderSecretUses: usesOf(name, asked),
      olderSecretUnusedMs: secrets.length > 1 ? (doubtsAbout(name, asked)[0]?.ms ?? null) : null,
      quotas: (asked.store?.prefixes ?? []).filter(({ prefix }) => reachesInto({ write }, prefix)),
    }))
    return { decree, accounts, unanswered: asked.unanswered }
  }

  async all() {
    const { table } = await this.#read()
    return table.all.map((account) => ({ ...shown(account.name, termsOf(account)), changedAt: account.changedAt }))
  }

  async replaceLimits(seen: Account, { rate, bandwidth }: Limits) {
    const { decree } = await this.#change(seen.name, (table) => {
      const terms = termsIn(table, seen.name)
      if (terms.rate !== seen.rate || terms.bandwidth !== seen.bandwidth)
        throw badRequest(`Nothing was changed: somebody has given ${seen.name} other limits meanwhile.`)
      return valid({ ...terms, rate, bandwidth })
    })
    return { decree }
  }

  async access(name: string) {
    return await this.#access(name, termsIn((await this.#read()).table, name))
  }

  /**
   * Changes one account: reads the table, lets `choose` compute the account's new settings, and proposes them. If
   * somebody else has changed the accounts in between, it starts again.
   *
   * It does not start again if an answer was lost. Our change may then have passed, and repeating it could undo a later
   * one.
   */
  async #change<T extends AccountTerms | null>(name: string, choose: (table: AccountTable) => T | Promise<T>) {
    for (;;) {
      const { decree: after, table: before } = await this.#read()
      const terms = await choose(before)
      const { decree, body, isRepeated } = await this.#ask(accountChangeText({ kind: 'account', after, name, terms }))
      if (body.length > 0) return { decree, terms, before }
      if (!isRepeated) continue
      const now = await this.#read().catch(mayHavePassed)
      const stored = now.table.named(name)
      if (sameTerms(stored === undefined ? null : termsOf(stored), terms)) return { decree: now.decree, terms, before }
      mayHavePassed(badRequest('Somebody else has changed the accounts meanwhile.'))
    }
  }

  async #read(): Promise<Read> {
    const { decree, body } = await this.#ask(undefined)
    return { decree, table: AccountTable.fromJson(JSON.parse(textOf(body))) }
  }

  async #ask(change: string | undefined): Promise<RollReply> {
    const { calls, search } = this.#parts
    const limits = {
      signal: this.#options?.signal,
      deadlineMs: Math.max(1, this.#deadlineAt - search.clock.now()),
      wholeMs: this.#deadlineMs,
      premises: this.#premises,
    }
    const reply = await calls.govern({ type: 'accounts', ...definedOf({ change }) }, limits)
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
    const asked = await survey(search, { priests: this.#priests, clients, atLeast, signal: this.#options?.signal })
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
  const { read, write, rate, bandwidth } = settings
  valid({ ...NO_RIGHTS, ...definedOf({ read, write, rate, bandwidth }) })
  return definedOf({ read: read && [...new Set(read)], write: write && [...new Set(write)], rate, bandwidth })
}

function valid<T extends AccountRights>(rights: T): T {
  const objection = objectionToRights(rights)
  if (objection !== null) throw badRequest(`The account cannot have these settings: ${objection}.`)
  return rights
}

/**
 * Returns an account's rights, its limits, and the salts of its secrets.
 * @throws ParliamentError BAD_REQUEST for an unknown name, so that a typo cannot look like success
 */
function termsIn(table: AccountTable, name: string): AccountTerms {
  const stored = table.named(name)
  if (stored !== undefined) return termsOf(stored)
  const names = table.all.map((account) => account.name)
  const meant = names.find((each) => each.toLowerCase() === name.toLowerCase()) ?? nearestName(name, names)
  throw badRequest(`There is no account ${name}${meant === null ? '.' : `: did you mean ${meant}?`}`)
}

const termsOf = ({ read, write, rate, bandwidth, secrets }: Stored): AccountTerms => ({
  read,
  write,
  rate,
  bandwidth,
  salts: secrets.map(({ salt }) => salt),
})

function sameTerms(one: AccountTerms | null, other: AccountTerms | null): boolean {
  const text = (terms: AccountTerms | null) => accountChangeText({ kind: 'account', after: 0, name: '', terms })
  return text(one) === text(other)
}

const shown = (name: string, { read, write, rate, bandwidth, salts }: AccountTerms): Account => ({
  name,
  read,
  write,
  rate,
  bandwidth,
  isRotating: salts.length > 1,
})

const clientsOf = (name: string, { clients }: Survey) =>
  clients
    .filter(({ entry, isAccount }) => entry === name && isAccount)
    .map((client) => ({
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
  const users = clientsOf(name, asked).map(({ label }) => label)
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
