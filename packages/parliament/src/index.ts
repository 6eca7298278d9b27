import { COMMANDS, commandName } from './command-list.js'
import { type Command, mostArguments, splitProgram } from './define-command.js'
import { handleOutputErrors, printFailure } from './output/print-and-exit-codes.js'
import { runCommand } from './run-command.js'
import { runningCommand } from './running-command.js'
import { readPlainly } from './settings/settings.js'

export { endProcess } from './output/print-and-exit-codes.js'

/**
 * Runs a command line of `parliament`.
 * @param argv what follows the name of the program
 * @returns the exit code
 */
export async function run(argv: readonly string[]): Promise<number> {
  handleOutputErrors()
  Object.assign(runningCommand, { reach: {}, typedReach: {}, attendance: null })
  try {
    const plain = await plainCall(argv)
    if (plain !== null) {
      runningCommand.name = `parliament ${argv[0]}`
      return await runCommand(plain.command, plain.flags, plain.args, plain.program)
    }
    const { runCommandLine } = await import('./command-line.js')
    return await runCommandLine(argv)
  } catch (error) {
    // Behind `--` the text is an argument.
    const end = argv.indexOf('--')
    return printFailure(error, argv.slice(0, end < 0 ? argv.length : end).includes('--json'))
  }
}

interface PlainCall {
  readonly command: Command
  readonly flags: Readonly<Record<string, unknown>>
  readonly args: readonly string[]
  readonly program: readonly string[]
}

/**
 * Reads a command line that begins with the name of its command and has no mistake. That needs no yargs, see
 * {@link readPlainly}.
 * @returns null for any other one
 */
async function plainCall([name, ...rest]: readonly string[]): Promise<PlainCall | null> {
  const loaded = await COMMANDS.find((entry) => commandName(entry) === name)?.load()
  if (loaded === undefined) return null
  const command = 'run' in loaded ? loaded : loaded.find((member) => commandName(member) === rest[0])
  if (command === undefined) return null
  const { argv, program } = splitProgram(command, 'run' in loaded ? rest : rest.slice(1))
  const read = readPlainly(command.settings, argv, command.aliases)
  if (read === null || !hasRightCount(command, read.args)) return null
  return { command, ...read, program }
}

function hasRightCount(command: Command, args: readonly string[]): boolean {
  const names = command.usage.split(' ').slice(1)
  return args.length <= mostArguments(command) && names.slice(args.length).every((name) => !name.startsWith('<'))
}
