import {
  ARGUMENTS_MAX,
  type CallKind,
  callBody,
  type Failure,
  fieldsIn,
  InexactJson,
  type Names,
  namesQuestion,
  pathText,
  RESERVED_NAMES,
  Refused,
} from '@paxon/law'
import { badRequest, type Outcome, ParliamentError, quoted, says } from '@paxon/wire'
import type { Answer } from './calls/call.ts'
import type { Caller } from './calls/caller.ts'
import type { SearchOptions } from './connection/priest-search.ts'
import { limitsIn, stepOf } from './deadline.ts'
import { adviceOnLocks } from './keys/fence.ts'
import { TimeBudget } from './keys/time-budget.ts'
import { type CallOptions, checkCall, type InquiryOptions, levelFrom, OF_INQUIRY } from './options.ts'
import type { OrderlyEnd } from './orderly-end.ts'
import type { Era } from './premises.ts'

/** A law's functions as a client calls them: asynchronous, and without the state parameter. */
export type RemoteFunctions<Functions> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (state: never, ...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Result>
    : never
}

/** What {@link Citizen.law} returns. */
export interface LawClient<Law extends { readonly commands: object; readonly questions: object }> {
  /** The law's commands. Each call passes a decree and is applied once. */
  readonly commands: RemoteFunctions<Law['commands']>
  /** The law's read-only queries. */
  readonly questions: RemoteFunctions<Law['questions']>
}

/** Calls, by name, the commands and questions of a law made with `defineLaw`. */
export class NamedCalls {
  readonly #calls: Caller
  readonly #end: OrderlyEnd
  readonly #search: SearchOptions
  /**
   * Names that the law of each parliament is known to have. Failed checks are not cached, since an upgraded law may
   * gain names.
   */
  readonly #checked = new WeakMap<Era, Record<CallKind, Set<string>>>()
  /**
   * Keeps calls in order. The first call of a command waits while we check that the law has that command, and later
   * calls must not overtake it. This promise resolves once all waiting calls are sent; null if none waits.
   */
  #line: Promise<void> | null = null

  constructor(calls: Caller, search: SearchOptions, end: OrderlyEnd) {
    this.#end = end
    this.#calls = calls
    this.#search = search
  }

  client(given: InquiryOptions | undefined): { readonly commands: object; readonly questions: object } {
    checkCall('law', given, OF_INQUIRY, adviceOnLocks(given, 'pass the token to the command'))
    levelFrom(given)
    const options = { ...given }
    const functions = (kind: CallKind) =>
      new Proxy(
        { [Symbol.toPrimitive]: () => `[${kind}s of a law]` },
        {
          get: (target, name) =>
            typeof name === 'symbol' || RESERVED_NAMES.includes(name)
              ? Reflect.get(target, name)
              : (...args: unknown[]) => this.#end.admit(() => this.#call(kind, name, args, options)),
        },
      )
    return { commands: functions('command'), questions: functions('question') }
  }

  async #call(kind: CallKind, name: string, args: unknown[], options: InquiryOptions): Promise<unknown> {
    const body = bodyOf(kind, name, args)
    const { clock, chance, followRestore } = this.#search
    if (!followRestore) return this.#checkAndSend(kind, name, body, options)
    // The law of another parliament may lack the command, and its priests would halt on it.
    const budget = new TimeBudget({ calls: this.#calls, clock, chance }, options)
    return budget.inOneParliament(() => this.#checkAndSend(kind, name, body, { ...options, ...budget.rest() }))
  }

  #checkedNames(kind: CallKind): Set<string> {
    const { parliament } = this.#calls.eras()
    const checked = this.#checked.get(parliament) ?? { command: new Set<string>(), question: new Set<string>() }
    this.#checked.set(parliament, checked)
    return checked[kind]
  }

  async #checkAndSend(kind: CallKind, name: string, body: Uint8Array, options: InquiryOptions): Promise<unknown> {
    const read = (answer: Answer) => resultOf(kind, name, answer)
    const send = (limits: CallOptions) =>
      kind === 'command'
        ? this.#calls.petition(() => body, limits, read)
        : this.#calls.inquiry(() => body, { ...options, ...limits }, read)
    const isChecked = this.#checkedNames(kind).has(name)
    const before = this.#line
    if ((kind === 'question' && options.level !== 'decree') || (isChecked && before === null)) return send(options)

    this.#calls.checkTouch(options)
    const { clock } = this.#search
    const whole = { ...limitsIn(options), deadlineMs: this.#calls.deadlineMs(options.deadlineMs) }
    const endsAt = clock.now() + whole.deadlineMs
    // If the name is already checked, this call only waits for the earlier calls (`before`). That wait alone would
    // ignore this call's deadline and signal. So race it against a query that observes both.
    const check = isChecked ? Promise.race([before, namesAt(this.#calls, whole)]) : this.#check(kind, name, whole)
    const sent = Promise.all([check, before]).then(() => ({ result: send(stepOf(whole, endsAt - clock.now())) }))
    const line: Promise<void> = Promise.allSettled([before, sent]).then(() => {
      if (this.#line === line) this.#line = null
    })
    this.#line = line
    return (await sent).result
  }

  /**
   * Checks that the law has a command or question called `name`. The priests agree by decree which commands exist, so
   * asking one priest is enough.
   */
  async #check(kind: CallKind, name: string, whole: CallOptions & { readonly deadlineMs: number }): Promise<void> {
    const checked = this.#checkedNames(kind)
    const { [kind]: names, by } = await namesAt(this.#calls, whole)
    if (!names.includes(name)) {
      const known = names.length === 0 ? 'none' : names.slice(0, NAMES_SHOWN_MAX).join(', ')
      throw badRequest(
        `The law of ${by} has no ${kind} ${quoted(name)}. It has ${known}${names[NAMES_SHOWN_MAX] ? ', …' : '.'}`,
      )
    }
    checked.add(name)
  }
}

const NAMES_SHOWN_MAX = 20

type NamesAt = Omit<Names, 'hasTerms'> & { readonly by: string }

const namesAt = (calls: Caller, options: CallOptions): Promise<NamesAt> =>
  calls.inquiry(namesQuestion, { ...limitsIn(options), level: 'local' }, (answer) => {
    const names = namesIn(answer)
    if (names === null) throw otherLawError('none')
    return names
  })

function namesIn({ by, body }: Pick<Answer, 'by' | 'body'>): NamesAt | null {
  const { command, question } = fieldsIn(body)
  return Array.isArray(command) && Array.isArray(question) ? { by, command, question } : null
}

/** Encodes a call. This happens before any waiting, so that the caller cannot change the arguments in the meantime. */
function bodyOf(kind: CallKind, name: string, args: unknown[]): Uint8Array {
  // Drop trailing `undefined` arguments: JSON cannot represent them, and omitting them is equivalent.
  while (args.length > 0 && args.at(-1) === undefined) args.pop()
  if (args.length > ARGUMENTS_MAX)
    throw new ParliamentError('TOO_LARGE', `${name} has over ${ARGUMENTS_MAX} arguments: give them as one list.`)
  try {
    return callBody(kind, name, args)
  } catch (error) {
    throw error instanceof InexactJson ? badRequest(`${error.message}.`) : error
  }
}

function resultOf(kind: CallKind, name: string, { body }: Answer): unknown {
  const fields = fieldsIn(body)
  if (typeof fields.wrote === 'string') return fields.result
  if (typeof fields.why !== 'string') throw otherLawError(kind === 'command' ? 'unknown' : 'none')
  const { error, why, path = [] } = fields as unknown as Failure
  if (error === 'refused') throw new ParliamentError('REFUSED_BY_LAW', why, 'none', { cause: new Refused(why) })
  const code = error === 'too large' ? 'TOO_LARGE' : error === 'bad call' ? 'BAD_REQUEST' : 'REFUSED_BY_LAW'
  const where = path.length === 0 ? '' : `, at ${pathText(path)}`
  const message = `The ${kind} ${quoted(name)} has failed and changed nothing: ${why}${where}.`
  throw new ParliamentError(code, message, 'none', { reason: says('state-full', why) ? 'state-full' : undefined })
}

const otherLawError = (outcome: Outcome): ParliamentError =>
  new ParliamentError('BAD_REQUEST', 'The law of this parliament was not made with defineLaw: see --law.', outcome)
