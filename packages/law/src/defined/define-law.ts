import { encodeUtf8 } from '../encoding.js'
import type { Digest } from '../executor/digest.js'
import { errorOf, isPromise } from '../executor/users-code.js'
import { linesOf, piecesOf } from '../key-value/snapshot-lines.js'
import type { Law } from '../law.js'
import { isWhole } from '../operations/fields.js'
import {
  ARGUMENTS_MAX,
  type CallKind,
  type Failure,
  fieldsIn,
  isRefused,
  limitIn,
  type Names,
  NOT_IN_FORCE,
  RESERVED_NAMES,
  sealOf,
} from './messages.js'
import {
  bytesOfEntry,
  CallFailure,
  type Contents,
  emptyContents,
  entriesOf,
  jsonOf,
  type State,
  StateAccess,
} from './state.js'

/**
 * Commands or questions by name. Each gets the state and the caller's arguments, and returns JSON of up to 1 MiB or
 * nothing. Types are not checked at run time, so check the arguments of callers that you do not trust.
 */
export type LawFunctions = Readonly<Record<string, { call(state: State, ...args: unknown[]): unknown }['call']>>

/** What {@link defineLaw} takes. */
export interface LawDefinition<Commands extends LawFunctions, Questions extends LawFunctions> {
  /** Up to 200 characters. A parliament keeps the name and version that it was founded with. */
  readonly name: string
  /** A whole number that can never change, so use {@link revision} to change a law. Default: 1. */
  readonly version?: number | undefined
  /**
   * A whole number that you raise with each edit of a command. A priest whose law has another revision than the state
   * answers no call. It can never fall, and above 1 it needs feature level 7. Default: 1.
   */
  readonly revision?: number | undefined
  /**
   * Brings a state of the lower revision `from` into the shape of this one, before any call sees it. In a new
   * parliament it gets an empty state of revision 1. The rules of a command apply, and if it throws, nothing changes.
   * It may take longer than a command, but the priest does nothing else meanwhile, and its heap must hold both states.
   * If it takes seconds, give `law resume` a longer `--deadline`, since the priests may run it one after another.
   * If it is not deterministic, all calls fail: correct it, keep the revision, and restart the priests.
   */
  migrate?(state: State, from: number): void
  /** Each changes the state completely or not at all. It must be synchronous and deterministic. */
  readonly commands: Commands
  /** They only read, and need no decree. */
  readonly questions?: Questions | undefined
}

/** What {@link defineLaw} returns. It has no state, so any number of priests may be given the same one. */
export interface DefinedLaw<Commands extends LawFunctions = LawFunctions, Questions extends LawFunctions = LawFunctions>
  extends LawDefinition<Commands, Questions> {
  readonly version: number
  readonly questions: Questions
  /**
   * Makes the {@link Law} of one priest.
   * @param onThrown gets each error that is not {@link Refused}, with the name of its command or question
   * @throws TypeError above revision 1, since a law of bytes cannot migrate
   */
  makeLaw(onThrown?: (name: string, error: Error) => void): Law
}

/**
 * Makes a replicated state machine of plain functions (docs/programs/STATE-MACHINE.md). Give it as the option `law`, or
 * export it as default for `--law`, and call it with {@link Citizen.law}. A command that throws changes nothing. Its
 * caller gets the text of a {@link Refused}, and of any other error only that the command has failed; priests log the
 * place.
 *
 * A rolling deploy can add commands. To edit or remove one, pause the law first ("Change a law" on that page), since a
 * start carries out old commands again. Use no clock, no random numbers, no variables that outlive the call, and no
 * recursion so deep that the size of the stack decides.
 * @throws TypeError if the definition has the wrong form
 * @example const Counter = defineLaw({
 *   name: 'counter',
 *   commands: { add: (state, by: number) => state.set('sum', Number(state.get('sum') ?? 0) + by) },
 *   questions: { sum: (state) => Number(state.get('sum') ?? 0) },
 * })
 */
export function defineLaw<Commands extends LawFunctions, Questions extends LawFunctions = Record<never, never>>(
  definition: LawDefinition<Commands, Questions> & { readonly questions?: LawFunctions | undefined },
): DefinedLaw<Commands, Questions> {
  const rules = rulesOf(definition)
  const { name, version, revision } = rules
  const { commands, questions = {} as Questions, migrate } = definition
  const makeLaw = (onThrown?: OnThrown) => {
    if (revision === 1) return new FunctionsLaw(rules, onThrown)
    const needs = 'so it must be given as it is to a priest of Paxon 0.6.0 or later'
    throw new TypeError(`the law ${name} has revision ${revision}, ${needs}`)
  }
  const law = { name, version, commands, questions, makeLaw }
  // Release 0.5.0 takes the fields that it knows from a frozen definition. Of any other it calls `makeLaw`.
  return revision === 1 ? Object.freeze(law) : Object.seal({ ...law, revision, ...(migrate && { migrate }) })
}

/** A definition that was checked. */
interface Rules {
  readonly name: string
  readonly version: number
  readonly revision: number
  readonly migrate: ((state: State, from: number) => unknown) | undefined
  readonly functions: Readonly<Record<CallKind, Functions>>
}

function rulesOf(definition: LawDefinition<LawFunctions, LawFunctions>): Rules {
  const { name, version = 1, revision = 1, migrate, commands, questions = {}, ...others } = definition
  const [other] = Object.keys(others).filter((field) => field !== 'makeLaw')
  if (other !== undefined)
    throw new TypeError(`defineLaw takes name, version, revision, migrate, commands and questions, not ${other}`)
  if (!isWhole(revision) || revision < 1) throw new TypeError('the revision of a law must be a whole number from 1')
  if (migrate !== undefined && typeof migrate !== 'function') throw new TypeError('migrate must be a function')
  if (migrate !== undefined && revision === 1) throw new TypeError('migrate would never run: add "revision: 2"')
  const functions = { command: functionsIn('commands', commands), question: functionsIn('questions', questions) }
  return { name, version, revision, migrate: migrate?.bind(definition), functions }
}

/** It goes by the form, since the law may come from another copy of this package. */
export const isDefinedLaw = (given: unknown): given is DefinedLaw => typeof Object(given).makeLaw === 'function'

type OnThrown = (name: string, error: Error) => void
type Functions = ReadonlyMap<string, LawFunctions[string]>

function functionsIn(field: string, given: LawFunctions): Functions {
  if (Object(given) !== given || typeof given === 'function')
    throw new TypeError(`defineLaw needs ${field} as an object of functions`)
  return new Map(
    Object.entries(given).map(([name, work]) => {
      if (typeof work !== 'function') throw new TypeError(`${field}.${name} of the law is not a function`)
      if (RESERVED_NAMES.includes(name)) throw new TypeError(`${field}.${name} of the law needs another name`)
      return [name, work.bind(given)]
    }),
  )
}

const SNAPSHOT_FORMAT = 'defineLaw 1'
const REFUSAL_CHARS_MAX = 1_000
/** The calls for keys and values can read this answer. */
const NO_CALL = { refused: 'this law was made with defineLaw, so use citizen.law() or "parliament call"' }
/** The text of an error differs between releases of Node, so no answer may have it. */
const THREW: Failure = { error: 'failed', why: "it threw an error, whose place is in the priests' logs" }

const bytesOf = (answer: object): Uint8Array => encodeUtf8(JSON.stringify(answer))

let running: string | null = null

/** @internal The name of the command or question that is running at this moment. */
export const runningCall = (): string | null => running

/** It is told when a call begins, and with null when it ends. */
type CallObserver = (call: string | null, decree: number) => void
let observer: CallObserver | null = null

/** @internal A process has at most one observer. */
export function observeCalls(given: CallObserver | null): void {
  observer = given
}

function asRunning<T>(name: string, state: State, work: (state: State) => T): T {
  running = name
  observer?.(name, state.decree)
  try {
    return work(state)
  } finally {
    running = null
    observer?.(null, 0)
  }
}

/** What `migrate` has made of a copy of the state. `commit` returns the checksum of what it wrote. */
type Migration = { readonly kind: 'ready'; commit(): Digest } | { readonly kind: 'failed'; readonly error: Error }

/** @internal The {@link Law} of one priest. */
export class FunctionsLaw implements Law {
  /** The definition may come from another copy of this package, whose own class knows no terms. */
  static of(given: DefinedLaw, onThrown?: OnThrown): Law {
    // What `defineLaw` returns is sealed. Anything else may have a `makeLaw` of the user's own.
    if (!Object.isSealed(given)) return given.makeLaw(onThrown)
    const { name, version, revision, migrate, commands, questions } = given
    const definition = { name, version, revision, commands, questions, ...(migrate && { migrate }) }
    return new FunctionsLaw(rulesOf(definition), onThrown)
  }

  readonly commands: readonly string[]
  readonly seals: readonly string[]
  readonly name: string
  readonly version: number
  readonly revision: number
  readonly #migrate: Rules['migrate']
  readonly #functions: Rules['functions']
  readonly #onThrown: OnThrown
  #contents = emptyContents()
  /** No command runs before the migration, so only `restore` can outdate it. */
  #migration: Migration | null = null
  /** Null while the law has no terms. */
  #inForce: ReadonlySet<string> | null = null

  constructor({ name, version, revision, migrate, functions }: Rules, onThrown: OnThrown = () => {}) {
    this.name = name
    this.version = version
    this.revision = revision
    this.#migrate = migrate
    this.#functions = functions
    this.commands = [...functions.command.keys()]
    this.seals = this.commands.map(sealOf)
    this.#onThrown = onThrown
  }

  get use(): { keys: number; usedBytes: number; limitBytes: number; usedPercent: number } {
    const { size, used, limit } = this.#contents
    return { keys: size, usedBytes: used, limitBytes: limit, usedPercent: Math.floor((100 * used) / limit) }
  }

  /** @returns those that it lacks */
  putInForce(commands: readonly string[] | null): string[] {
    this.#inForce = commands && new Set(commands)
    return commands?.filter((name) => !this.#functions.command.has(name)) ?? []
  }

  /** Runs `migrate`, unless it has run on this state before. Nothing changes until the result is committed. */
  migration(from: number): Migration {
    this.#migration ??= this.#tryMigration(from)
    return this.#migration
  }

  /** What `migrate` has thrown at this state; null if it has not run, or has succeeded. */
  get migrationError(): Error | null {
    return this.#migration?.kind === 'failed' ? this.#migration.error : null
  }

  #tryMigration(from: number): Migration {
    const access = new StateAccess({ ...this.#contents }, true, (error) => this.#onThrown('migrate', error))
    try {
      const result = access.lend((state) => asRunning('migrate', state, () => this.#migrate?.(state, from)))
      if (isPromise(result)) throw new CallFailure('failed', 'it returned a promise, and must be synchronous')
    } catch (thrown) {
      const error = errorOf(thrown)
      this.#onThrown('migrate', error)
      return { kind: 'failed', error }
    }
    const commit = () => {
      this.#contents = access.commit()
      this.#migration = null
      return access.wrote
    }
    return { kind: 'ready', commit }
  }

  apply(body: Uint8Array, decree: number, time: number): Uint8Array {
    const fields = fieldsIn(body)
    const limit = limitIn(fields)
    if (limit !== null) {
      this.#contents.limit = limit
      return bytesOf({ limit, used: this.#contents.used })
    }
    const { command: name, seal, args } = fields
    if (typeof name !== 'string' || seal !== sealOf(name) || !isArguments(args)) return bytesOf(NO_CALL)
    if (this.#inForce?.has(name) === false) return bytesOf(NOT_IN_FORCE)
    const work = this.#functions.command.get(name)
    // Another release of the law has this command, and has carried it out or will. So any answer could be false.
    if (work === undefined) throw new Error(`it has no command ${name}: start the priest with a law that has it`)
    return this.#run(name, (state) => work(state, ...args), { ...this.#contents, decree, time }, 'command')
  }

  query(question: Uint8Array, time = this.#contents.time): Uint8Array {
    const { question: name, args, names } = fieldsIn(question)
    const { command: commands, question: questions } = this.#functions
    if (names === true)
      return bytesOf({
        command: [...commands.keys()],
        question: [...questions.keys()],
        ...(this.#inForce && { hasTerms: true }),
      } satisfies Names)
    if (typeof name !== 'string' || !isArguments(args)) return bytesOf(NO_CALL)
    const work = questions.get(name)
    if (work === undefined) return bytesOf({ error: 'bad call', why: 'the law has no such question' } satisfies Failure)
    return this.#run(name, (state) => work(state, ...args), { ...this.#contents, time }, 'question')
  }

  #run(name: string, work: (state: State) => unknown, contents: Contents, kind: CallKind): Uint8Array {
    const access = new StateAccess(contents, kind === 'command', (error) => this.#onThrown(name, error))
    const answer = (state: State) => {
      const value = work(state)
      return value === undefined ? '' : `,"result":${jsonOf(value, 'its result')}`
    }
    let result: string
    try {
      result = access.lend((state) => asRunning(name, state, answer))
    } catch (thrown) {
      const failure = failureOf(thrown)
      if (failure.error !== 'refused') this.#onThrown(name, errorOf(thrown))
      return bytesOf(failure)
    }
    if (kind === 'command') this.#contents = access.commit()
    return encodeUtf8(`{"wrote":"${access.wrote.text}"${result}}`)
  }

  snapshot(): Iterable<Uint8Array> {
    const { limit, decree, time } = this.#contents
    const entries = this.#contents.entries.clone()
    function* lines() {
      yield [SNAPSHOT_FORMAT, limit, decree, time]
      yield* entries.entries()
    }
    return piecesOf(lines())
  }

  restore(snapshot: Uint8Array): void {
    const wrong = () => new RangeError(`this is not a snapshot of the law ${this.name} as defineLaw has made it`)
    const lines = linesOf(snapshot, wrong)
    const [format, limit, decree, time] = lines.next().value ?? []
    if (format !== SNAPSHOT_FORMAT || !isWhole(limit) || !isWhole(decree) || !isWhole(time)) throw wrong()
    const contents = { ...emptyContents(), limit, decree, time }
    const keys: string[] = []
    const jsons: string[] = []
    for (const [key, json] of lines) {
      if (typeof key !== 'string' || typeof json !== 'string') throw wrong()
      keys.push(key)
      jsons.push(json)
      contents.size += 1
      contents.used += bytesOfEntry(key, json)
    }
    this.#contents = { ...contents, entries: entriesOf(keys, jsons) }
    this.#migration = null
  }
}

/** With very many arguments, the size of the stack would decide whether a function can be called. */
const isArguments = (args: unknown): args is readonly unknown[] => Array.isArray(args) && args.length <= ARGUMENTS_MAX

/** A command may throw anything, also a value that throws when it is looked at. */
function failureOf(thrown: unknown): Failure {
  try {
    if (isRefused(thrown)) return { error: 'refused', why: String(thrown.message).slice(0, REFUSAL_CHARS_MAX) }
    return thrown instanceof CallFailure ? thrown.failure : THREW
  } catch {
    return THREW
  }
}
