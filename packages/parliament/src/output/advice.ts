import { commandLine, type ShellFlags, shellWord } from '@paxon/wire'
import { runningCommand } from '../running-command.js'

/** A line that the user may paste into a shell, for the parliament that this command has reached. */
export const advice = (
  command: string,
  args: readonly string[] = [],
  flags: ShellFlags = {},
  quote = shellWord,
): string => commandLine(command, args, { ...flags, ...runningCommand.reach }, quote)

/** The whole lines that messages name, such as those of the libraries, which know no flags. */
const BARE_LINE =
  /"parliament (status|health|found|locks|law resume|roll(?: cancel| add [a-z\d -]+)?|account (?:list|url [\w.-]+))"/g

/** These only look, so they can rely on the environment. A line that changes something must not miss its parliament. */
const LOOKING = ['status', 'health']

/** Lets each of them go to the parliament that this command has reached. */
export const withReach = (text: string): string =>
  text.replace(
    BARE_LINE,
    (_, words: string) =>
      `"${LOOKING.includes(words) ? commandLine(words, [], runningCommand.typedReach) : advice(words)}"`,
  )

/**
 * The errors of the libraries name their options in one notation. This gives the flag for each instead.
 * @example forCommandLine('give another port with the option `listen`') // → 'give another port with --listen'
 */
export const forCommandLine = (message: string): string =>
  withReach(message).replace(/the option `(\w+)`/g, (_, option: string) =>
    option === 'secret' ? '--secret-file' : `--${option.replace(/[A-Z]/g, '-$&').toLowerCase()}`,
  )

/**
 * Lets the lines that a text advises, after a colon or in quotation marks, run in the service `tool` of deploy/compose.
 */
export const forCompose = (text: string): string =>
  text.replace(/(: |")parliament /g, '$1docker compose run --rm tool ')
