import { commandLine, type ShellFlags, shellWord } from '@paxon/wire'
import { runningCommand } from '../running-command.ts'

/**
 * Builds a command line for the user to paste, with the flags that address the same parliament as the running command.
 */
export const advice = (
  command: string,
  args: readonly string[] = [],
  flags: ShellFlags = {},
  quote = shellWord,
): string => commandLine(command, args, { ...flags, ...runningCommand.reach }, quote)

/**
 * Matches a `parliament` command that a message suggests in quotes. Such a command has no flags yet, since the
 * libraries that write the messages do not know the user's flags.
 */
const BARE_LINE =
  /"parliament (status|health|found|locks|law resume|roll(?: cancel| add [a-z\d -]+)?|account (?:list|url [\w.-]+))"/g

/**
 * Read-only commands. When we suggest one, it may rely on environment variables to find the parliament. A command that
 * changes something must name its parliament with flags.
 */
const LOOKING = ['status', 'health']

/**
 * Adds flags to each command line quoted in `text`, so that it addresses the same parliament as the running command.
 */
export const withReach = (text: string): string =>
  text.replace(
    BARE_LINE,
    (_, words: string) =>
      `"${LOOKING.includes(words) ? commandLine(words, [], runningCommand.typedReach) : advice(words)}"`,
  )

/**
 * Rewrites a library's error message for the command line, replacing option names with the matching flags.
 * @example forCommandLine('give another port with the option `listen`') // → 'give another port with --listen'
 * @example forCommandLine("give the option `secrets: 'new'`") // → 'give --new-secrets'
 */
export const forCommandLine = (message: string): string =>
  withReach(message).replace(/the option `(\w+)(?:: '(\w+)')?`/g, (_, option: string, choice?: string) =>
    option === 'secret'
      ? '--secret-file'
      : `--${choice ? `${choice}-` : ''}${option.replace(/[A-Z]/g, '-$&').toLowerCase()}`,
  )

/** Rewrites the `parliament` commands suggested in `text` to run in the service `tool` of deploy/compose. */
export const forCompose = (text: string): string =>
  text.replace(/(: |")parliament /g, '$1docker compose run --rm tool ')
