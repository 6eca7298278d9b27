import { ParliamentError } from '@paxon/wire'
import type { Resolved, Settings } from './input/settings.ts'

/** The parsed command line that a command's `run` receives. */
export interface Call<S extends Settings> extends Resolved<S> {
  /** The positional arguments, by their names in `usage`. Omitted ones have no entry. */
  readonly args: Readonly<Record<string, string>>
  /** All positional arguments, in order. */
  readonly all: readonly string[]
  /** The words after `--`, for a command that runs another program. */
  readonly program: readonly string[]
  /** Whether to print results as JSON, one object per line. */
  readonly json: boolean
}

/** A command, with all that its help and the parser need. */
export interface Command<S extends Settings = Settings> {
  /**
   * The command's name and positional arguments: `put <key> <value>`, `logs [name]`. The last may be `<name...>` (one
   * or more) or `[name...]` (any number).
   */
  readonly usage: string
  readonly describe: string
  readonly settings: S
  /** Flags of one letter, and the names that they stand for. */
  readonly aliases?: Readonly<Record<string, keyof S & string>>
  /** Set if the command runs another program, given after `--`. The value is how the help shows that part. */
  readonly program?: string
  /** Describes each of the arguments in `usage`, in their order. */
  readonly args?: Readonly<Record<string, string>>
  /**
   * Returns the settings that are irrelevant with these arguments. Their environment variables and files are not read.
   */
  needless?(args: readonly string[]): Settings
  /** Command lines without `parliament`, and what they do. */
  readonly examples: readonly (readonly [call: string, what: string])[]
  /** Printed at the end of the help, with its line breaks. It is for advice that does not fit into an example. */
  readonly epilogue?: string
  /** @returns the exit code. @throws ParliamentError */
  run(call: Call<S>): Promise<number>
}

export function mostArguments({ usage }: Pick<Command, 'usage'>): number {
  return usage.includes('...') ? Number.POSITIVE_INFINITY : usage.split(' ').length - 1
}

/** Lets TypeScript infer the types of the settings for `run`. */
export const command = <S extends Settings>(of: Command<S>): Command => of as unknown as Command

/**
 * Splits `argv` at `--` into the command's own arguments and the program that it runs, if it runs one.
 * @throws ParliamentError USAGE if nothing follows `--`, as when a shell variable is empty
 */
export function splitProgram(command: Command | null, argv: readonly string[]) {
  const end = command?.program === undefined ? -1 : argv.indexOf('--')
  if (end < 0) return { argv, program: [] }
  const program = argv.slice(end + 1)
  if (!program[0]) throw new ParliamentError('USAGE', 'a command is missing after --: see whether a variable is empty')
  return { argv: argv.slice(0, end), program }
}
