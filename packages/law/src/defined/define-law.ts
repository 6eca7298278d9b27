import { encodeUtf8 } from '../encoding.ts'
import type { Digest } from '../executor/digest.ts'
import { errorOf, isPromise } from '../executor/users-code.ts'
import { linesOf, piecesOf } from '../key-value/snapshot-lines.ts'
import type { Law } from '../law.ts'
import { isWhole } from '../operations/fields.ts'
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
} from './messages.ts'
import {
  bytesOfEntry,
  CallFailure,
  type Contents,
  emptyContents,
  entriesOf,
  jsonOf,
  type State,
  StateAccess,
} from './state.ts'

/**
 * Commands or questions by name. Each receives the state and the caller's arguments, and returns a JSON value of up to
 * 1 MiB, or nothing. Types are not checked at run time, so validate the arguments of untrusted callers.
 */
export type LawFunctions = Readonly<Record<string, { call(state: State, ...args: unknown[]): unknown }['call']>>

/** The argument of {@link defineLaw}. */
export interface LawDefinition<Commands extends LawFunctions, Questions extends LawFunctions> {
  /** The law's name, of up to 200 characters. A parliament keeps the name and version that it was founded with. */
  readonly name: string
  /** An integer that is fixed at the founding, so use {@link revision} to change a law. Default: 1. */
  readonly version?: number | undefined
  /**
   * An integer that you increase whenever you edit a command. A priest answers no call while its law's revision differs
   * from the state's. It can never decrease. Default: 1.
   */
  readonly revision?: number | undefined
  /**
   * Converts a state from the lower revision `from` to this revision, before any call sees it. In a new parliament it
   * receives an empty state of revision 1. The rules for commands apply, and if it throws, nothing changes.
   *
   * It may take longer than a command, but it blocks the priest, whose heap must hold both states. If it takes seconds,
   * give `law resume` a longer `--deadline`, since the priests may run it one after another. If it is not
   * deterministic, all calls fail: correct it, keep the revision, and restart the priests.
   */
  migrate?(state: State, from: number): void
  /** The functions that change the state. Each is atomic, and must be synchronous and deterministic. */
  readonly commands: Commands
  /** The functions that only read the state. They need no decree. */
  readonly questions?: Questions | undefined
}

/** The result of {@link defineLaw}. It holds no state, so any number of priests may share it. */
export interface DefinedLaw<Commands extends LawFunctions = LawFunctions, Questions extends LawFunctions = LawFunctions>
  extends LawDefinition<Commands, Questions> {
  readonly version: number
  readonly questions: Questions
  /**
   * Creates a {@link Law} instance for one priest.
   * @param onThrown receives each error other than {@link Refused}, with the name of its command or question
   * @throws TypeError above revision 1, since the byte-level {@link Law} interface has no migrations
   */
  makeLaw(onThrown?: (name: string, error: Error) => void): Law
}

/**
 * Defines a replicated state machine from plain functions (docs/programs/STATE-MACHINE.md). Pass it as the option
 * `law`, or make it the default export for `--law`, and call it with {@link Citizen.law}. A command that throws changes
 * nothing. Its caller gets the message of a {@link Refused}. For any other error the caller learns only that the
 * command failed, and the priests log where it was thrown.
 *
 * A rolling deploy can add commands. To edit or remove one, pause the law first ("Change a law" on that page), since a
 * starting priest replays old commands. Use no clock, no random numbers, no variables that outlive the call, and no
 * recursion deep enough to risk a stack overflow.
 *
 * @throws TypeError if the definition is malformed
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
    // Priests call this only for a copy of the law. They would run it as revision 1, on a state of another revision.
    throw new TypeError(`the law ${name} has revision ${revision}, so it must be given to a priest as it is`)
  }
  const law = { name, version, commands, questions, makeLaw }
  return Object.freeze(revision === 1 ? law : { ...law, revision, ...(migrate && { migrate }) })
}

/** A validated {@link LawDefinition}. */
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

/**
 * Whether `given` was made by {@link defineLaw}. Checks only for a `makeLaw` method, since the law may come from
 * another copy of this package.
 */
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
/**
 * The answer to a request that is not a call of this law, such as a key-value put. It has the format of a key-value
 * refusal, so those clients can report it.
 */
const NO_CALL = { refused: 'this law was made with defineLaw, so use citizen.law() or "parliament call"' }
/** The answer if a call throws. It omits the error's message, which can differ between priests' Node releases. */
const THREW: Failure = { error: 'failed', why: "it threw an error, whose place is in the priests' logs" }

const bytesOf = (answer: object): Uint8Array => encodeUtf8(JSON.stringify(answer))

let running: string | null = null

/** @internal Returns the name of the running command or question, or null. */
export const runningCall = (): string | null => running

/** Called with the name of a command or question when it starts, and with null when it finishes. */
type CallObserver = (call: string | null, decree: number) => void
let observer: CallObserver | null = null

/** @internal Sets or clears the process's single call observer. */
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

/**
 * The result of running `migrate` on a copy of the state. `commit` installs it and returns the checksum of its writes.
 */
type Migration = { readonly kind: 'ready'; commit(): Digest } | { readonly kind: 'failed'; readonly error: Error }

/** @internal Runs a `defineLaw` definition as the {@link Law} of one priest. */
export class FunctionsLaw implements Law {
  /**
   * Creates the law with this class instead of `given.makeLaw`. The definition may come from an older copy of the
   * package, whose class lacks support for enabling commands by decree.
   */
  static of(given: DefinedLaw, onThrown?: OnThrown): Law {
    // `defineLaw` returns sealed objects. An unsealed one may have a custom `makeLaw`, which must be called.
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
  /**
   * The cached result of `migrate`. No command runs while a migration is pending, so only `restore` can make it
   * outdated.
   */
  #migration: Migration | null = null
  /** The commands in force (enabled by decree); null until a decree has listed them. */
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

  /** Sets the commands in force (enabled by decree), and returns those that this law does not define. */
  putInForce(commands: readonly string[] | null): string[] {
    this.#inForce = commands && new Set(commands)
    return commands?.filter((name) => !this.#functions.command.has(name)) ?? []
  }

  /** Runs `migrate`, unless it has run on this state before. Nothing changes until the result is committed. */
  migration(from: number): Migration {
    this.#migration ??= this.#tryMigration(from)
    return this.#migration
  }

  /** The error that `migrate` threw on the current state; null if it has not run, or has succeeded. */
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
    // The call is valid, but this priest's version of the law lacks the command. Other priests may have it and apply
    // it, so any answer from here could differ from theirs. Throw instead.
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

/** Limits the argument count. Otherwise a call could overflow the stack on some priests and succeed on others. */
const isArguments = (args: unknown): args is readonly unknown[] => Array.isArray(args) && args.length <= ARGUMENTS_MAX

/** Converts a thrown value to the caller's answer. Inspecting the value may itself throw, as a getter can. */
function failureOf(thrown: unknown): Failure {
  try {
    if (isRefused(thrown)) return { error: 'refused', why: String(thrown.message).slice(0, REFUSAL_CHARS_MAX) }
    return thrown instanceof CallFailure ? thrown.failure : THREW
  } catch {
    return THREW
  }
}
