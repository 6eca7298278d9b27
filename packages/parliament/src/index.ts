/*
 * Package parliament is the outer layer of Paxon: the `parliament` command line, and the exports of the npm package
 * `paxon`. It has no consensus logic. It turns flags, files and signals into a running priest (replica), god
 * (supervisor) or citizen (client), and turns their results into output and exit codes.
 *
 * The executable, parliament.ts, calls `run(argv)` and passes the exit code to `endProcess`. `run` takes three steps:
 *
 * 1. Find the `Command` in `COMMANDS` and import only its module, to keep startup fast.
 * 2. Resolve each of its `Setting`s from a flag, else an environment variable, else the config file, else the default.
 * 3. Call the command's `run` with the resulting `Call`. Most commands connect through `asCitizen`. A thrown
 *    `ParliamentError` becomes a message and an exit code.
 *
 * Programs do not import this file. They get library.ts (`paxon`), or a file in entries/ (`paxon/client` and others).
 *
 * The folders, from the lowest layer up. Each imports only from lower ones, as packages/floors.json declares:
 *
 * - input/: how a setting gets its value, and the parsers of values, JSON and secret files
 * - output/: printing, exit codes, logs and backup files
 * - charter/: the folder of secrets, CA and founders that a parliament's machines share
 * - reloading/: rereading secrets and renewing certificates while a process runs
 * - settings/: the flags that commands share, and the addresses and clients that follow from them
 * - survey/: finding all priests from a few addresses, and their status and health
 * - importing/: the file formats of `import`, and writing the changes of `import --sync` and `undo`
 * - running/: the child commands of `lock` and `watch`, and the guard process that stops them if this one dies
 * - charter-check/: which charter each priest has loaded, and the next step of a rotation
 * - console/: the local server of the web console
 * - serving/: running a priest from a charter, founding a parliament, and installing a restored ledger
 * - commands/: the commands, each with its flags, help and examples
 * - entries/: the subpaths of `paxon`, including adapters for other libraries
 *
 * Read define-command.ts first, then run-command.ts, input/settings.ts, commands/get-and-put.ts (a client command)
 * and serving/serve.ts (a server). See also:
 *
 * - docs/internals/ARCHITECTURE.md: the packages below this one, and how data flows through them
 * - docs/internals/HACKING.md: how to add a setting or an operation
 * - docs/internals/README.md: the vocabulary
 */

import { COMMANDS, commandName } from './command-list.ts'
import { type Command, mostArguments, splitProgram } from './define-command.ts'
import { readPlainly } from './input/settings.ts'
import { handleOutputErrors, printFailure } from './output/print-and-exit-codes.ts'
import { runCommand } from './run-command.ts'
import { runningCommand } from './running-command.ts'

export { endProcess } from './output/print-and-exit-codes.ts'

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
    const { runCommandLine } = await import('./command-line.ts')
    return await runCommandLine(argv)
  } catch (error) {
    // Look for `--json` only before `--`; after it, the word is an ordinary argument.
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
 * The fast path: parses a valid command line that begins with the command's name, without loading yargs. See
 * {@link readPlainly}.
 * @returns null for any other command line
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
