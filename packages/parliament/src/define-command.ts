import { ParliamentError } from '@paxon/wire'
import type { Resolved, Settings } from './settings/settings.js'

/** What `run` of a command gets. */
export interface Call<S extends Settings> extends Resolved<S> {
  /** The arguments without a flag, by their names in `usage`. One that was left out is missing. */
  readonly args: Readonly<Record<string, string>>
  /** All arguments without a flag, in their order. */
  readonly all: readonly string[]
  /** What stands behind `--`, for a command that runs another program. */
  readonly program: readonly string[]
  /** Results are printed as one JSON object in a line. */
  readonly json: boolean
}

/** A command, with all that its help and the parser need. */
export interface Command<S extends Settings = Settings> {
  /**
   * Its name, then its arguments without a flag: `put <key> <value>`, `logs [name]`. The last one may be `<name...>`,
   * which is one or more, or `[name...]`.
   */
  readonly usage: string
  readonly describe: string
  readonly settings: S
  /** Flags of one letter, and the names that they stand for. */
  readonly aliases?: Readonly<Record<string, keyof S & string>>
  /** The command runs another program, whose command line stands behind `--`. This is how the help shows it. */
  readonly program?: string
  /** Describes each of the arguments in `usage`, in their order. */
  readonly args?: Readonly<Record<string, string>>
  /** The settings that these arguments make needless. Their variables and files are not read. */
  needless?(args: readonly string[]): Settings
  /** Command lines without `parliament`, and what they do. */
  readonly examples: readonly (readonly [call: string, what: string])[]
  /** @returns the exit code. @throws ParliamentError */
  run(call: Call<S>): Promise<number>
}

/** The most arguments without a flag that a command takes. */
export function mostArguments({ usage }: Pick<Command, 'usage'>): number {
  return usage.includes('...') ? Number.POSITIVE_INFINITY : usage.split(' ').length - 1
}

/** Lets TypeScript infer the types of the settings for `run`. */
export const command = <S extends Settings>(of: Command<S>): Command => of as unknown as Command

/**
 * Separates what a command gets itself from the command line of the program that it runs, if it runs one.
 * @throws ParliamentError USAGE if nothing follows, as for a variable that is empty
 */
export function splitProgram(command: Command | null, argv: readonly string[]) {
  const end = command?.program === undefined ? -1 : argv.indexOf('--')
  if (end < 0) return { argv, program: [] }
  const program = argv.slice(end + 1)
  if (!program[0]) throw new ParliamentError('USAGE', 'a command is missing after --: see whether a variable is empty')
  return { argv: argv.slice(0, end), program }
}
