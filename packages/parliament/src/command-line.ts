import { hideCredentials, nearestName, ParliamentError, RELEASE } from '@paxon/wire'
import yargs, { type Argv } from 'yargs'
import { Parser } from 'yargs/helpers'
import { COMMANDS, commandName, type Entry, HELP_SECTIONS, nameOfOther, USUAL_SECTIONS } from './command-list.ts'
import { type Command, mostArguments, splitProgram } from './define-command.ts'
import { readOrRefuse, type Setting, yesOrNo } from './input/settings.ts'
import { shownPath } from './input/value-parsers.ts'
import { EXIT, printText } from './output/print-and-exit-codes.ts'
import { wrap } from './output/wrap.ts'
import { runCommand } from './run-command.ts'
import { runningCommand } from './running-command.ts'

// Parses command lines with yargs, and prints help and shell completions. Parsing has two steps: the first words select
// the command, then its module is loaded and declares its flags to yargs.

/**
 * Runs the command that a command line names, or prints help.
 * @param argv what follows the name of the program
 * @returns the exit code. @throws ParliamentError
 */
export async function runCommandLine(argv: readonly string[]): Promise<number> {
  if (argv[0] === COMPLETIONS) return await printCompletions(argv.slice(2))
  const found = await findTarget(argv)
  const { program, ...own } = splitProgram(found.command, found.argv)
  const target = { ...found, argv: [...own.argv] }
  refuseUnknownFlags(flagsWithOneDash(target), {}, target)
  const line = parserFor(target)
  const { _, '--': behind = [], ...flags } = line.parseSync(withClosedSwitches(target))
  const { command, path } = target
  const asksForHelp = flags.help === true || (command?.args === undefined && _.length === 1 && _[0] === 'help')
  if (asksForHelp) {
    // Declare positional arguments only for help: otherwise yargs would also accept them as flags of the same name.
    for (const [name, describe] of Object.entries(command?.args ?? {})) line.positional(name, { describe })
    const help = await line.getHelp()
    printText(`${target.commands === COMMANDS ? mainHelp(help, target.argv.includes('--all')) : help}\n`)
    if (command?.epilogue !== undefined) printText(`\n${command.epilogue}\n`)
    return EXIT.DONE
  }
  if (flags.version === true) return EXIT.DONE
  refuseUnknownFlags(_.map(String), flags, target)
  if (command === null) throw wrongUse('a command is missing', path)
  const args = [..._, ...(behind as string[])].map(String)
  refuseWrongCount(args, command, path)
  runningCommand.name = path.split(' ', 2).join(' ')
  return await runCommand(command, flags, args, program)
}

/** The shell completion script calls `parliament` with this flag, the program's name, and the words typed so far. */
const COMPLETIONS = '--get-yargs-completions'

/** What the first words of a command line select: a command, or a group whose subcommand is not given yet. */
interface Target {
  /** The words that selected the target, such as `parliament decree put`. */
  readonly path: string
  readonly describe: string
  readonly command: Command | null
  readonly commands: readonly Entry[]
  /** The command line without the words in `path`. */
  readonly argv: readonly string[]
}

async function findTarget(
  argv: readonly string[],
  group: Pick<Target, 'path' | 'describe' | 'commands'> = {
    path: 'parliament',
    describe: 'a replicated data store: a parliament of priests (servers) that agree on decrees (writes)',
    commands: COMMANDS,
  },
): Promise<Target> {
  const { path, commands } = group
  const at = firstWordIn(argv)
  if (at === null) return { ...group, command: null, argv }
  const word = argv[at] ?? ''
  const others = argv.toSpliced(at, 1)
  if (word === 'help') return await findTarget(['--help', ...others], group)
  const entry = commands.find((each) => commandName(each) === word)
  if (entry === undefined)
    throw wrongUse(`unknown command: ${hideCredentials(word)}${hint([meantBy(word, commands)])}`, path)
  const loaded = await entry.load()
  const below = { path: `${path} ${word}`, describe: entry.describe }
  if ('run' in loaded) return { ...below, describe: loaded.describe, command: loaded, commands: [], argv: others }
  const members = loaded.map((command) => ({ ...command, load: async () => command }))
  const target = await findTarget(others, { ...below, commands: members })
  const isGroupMeant = target.command === null && !target.argv.some((each) => each === '--help' || each === '-h')
  if (!isGroupMeant || entry.byDefault === undefined) return target
  return await findTarget([entry.byDefault, ...others], { ...below, commands: members })
}

function meantBy(word: string, commands: readonly Entry[]): string | null {
  const names = commands.map(commandName)
  const other = nameOfOther(word) ?? COMMANDS.map(commandName).find((name) => name === word)
  if (other === undefined) return nearestName(word, names)
  // Inside a group, the word may name a top-level command: for `decree get`, suggest `parliament get`.
  return commands === COMMANDS || names.includes(other) ? other : `parliament ${other}`
}

/** The index of the first word that is neither a flag nor the value of a flag. */
function firstWordIn(argv: readonly string[]): number | null {
  const { '--': rest = [] } = Parser([...argv], {
    boolean: ['json', 'help', 'h', 'version'],
    configuration: { ...PARSING, 'unknown-options-as-args': false, 'halt-at-non-option': true },
  })
  const at = argv.length - rest.length
  return rest.length === 0 || argv[at - 1] === '--' ? null : at
}

/** Arguments reach a command as they were typed: `007`, `a.b`, `-3` and `- milk` are not numbers, paths or flags. */
const PARSING = {
  'parse-numbers': false,
  'parse-positional-numbers': false,
  'dot-notation': false,
  'camel-case-expansion': false,
  // `--no-restart` is a flag of its own, and does not negate `--restart`.
  'boolean-negation': false,
  'unknown-options-as-args': true,
  'populate--': true,
} as const

/** Flags that every command has. */
export const COMMON_FLAGS = {
  json: { type: 'boolean', describe: 'print results as one JSON object a line' },
  config: { type: 'string', requiresArg: true, describe: 'a JSON file with settings' },
  help: { type: 'boolean', alias: 'h', describe: 'show help' },
} as const

const EXAMPLES = [
  ['up', 'run three priests, with their data in ./island'],
  ['put x 3', 'write 3 under x'],
  ['get x', 'read it'],
  ['put --help', 'show the arguments and flags of a command'],
] as const
const HELP_WIDTH_MAX = 110
const helpWidth = (): number => Math.min(HELP_WIDTH_MAX, process.stdout.columns || HELP_WIDTH_MAX)

/**
 * Rewrites the help text of yargs so that the commands are in sections; yargs itself can group only flags. Unless
 * `showsAll` is set, only the `USUAL_SECTIONS` are shown.
 */
function mainHelp(help: string, showsAll: boolean): string {
  const [head, optionsAndExamples] = help.split(/^Commands:\n.*?\n\n/ms)
  if (showsAll) return `${head}${commandSections(Object.keys(HELP_SECTIONS))}${optionsAndExamples}`
  const more = '"parliament --help --all" lists all commands, and "parliament put --help" explains one.'
  return `${head}${commandSections(USUAL_SECTIONS)}${wrap(more, helpWidth()).join('\n')}`
}

/** Formats the command list. The heading and the start of each line keep yargs' format, since scripts parse them. */
function commandSections(shown: readonly string[]): string {
  const start = '  parliament '
  const indent = start.length + Math.max(...COMMANDS.map((entry) => commandName(entry).length)) + 2
  const linesOf = (entry: Entry) =>
    wrap(entry.describe, helpWidth() - indent).map(
      (text, index) => `${(index === 0 ? start + commandName(entry) : '').padEnd(indent)}${text}\n`,
    )
  const sections = Object.entries(HELP_SECTIONS)
    .filter(([name]) => shown.includes(name))
    .map(([name, title]) => {
      const lines = COMMANDS.filter(({ section }) => section === name).flatMap(linesOf)
      return ` ${title}:\n${lines.join('')}\n`
    })
  return `Commands:\n${sections.join('')}`
}

/**
 * Builds the yargs parser for a command or a group of commands.
 * @param choices whether to declare each flag's allowed values. Set it only for shell completions: yargs would reject a
 * wrong value with an error of several lines
 */
function parserFor({ path, describe, command, commands }: Target, choices = false): Argv {
  const args = command === null ? ['<command>'] : command.usage.split(' ').slice(1)
  const groupExamples = commands.flatMap(({ examples = [] }) => examples.slice(0, 1))
  if (command?.program !== undefined) args.push(command.program)
  const examples = command?.examples ?? (commands === COMMANDS ? EXAMPLES : groupExamples)
  const line = yargs([])
    .scriptName(path)
    .usage(`${['$0', ...args].join(' ')}\n\n${describe}`)
    .parserConfiguration(PARSING)
    .locale('en')
    .wrap(helpWidth())
    // Disable yargs' built-in help: it would also trigger on a last argument `help`, which may be a key or a value.
    .help(false)
    .options(COMMON_FLAGS)
    .version('version', 'show the version', RELEASE)
    .skipValidation(['help', 'version'])
    .strictOptions()
    .exitProcess(false)
    .updateStrings({ 'Not enough arguments following: %s': 'a value is missing after --%s' })
    .fail((message, error) => {
      throw wrongUse(message ?? error.message, path)
    })
  for (const entry of commands) line.command(entry.usage, entry.describe)
  for (const [name, setting] of Object.entries(command?.settings ?? {})) {
    line.option(name, optionOf(setting))
    if (choices && setting.choices !== undefined) line.choices(name, setting.choices)
  }
  for (const [letter, name] of Object.entries(command?.aliases ?? {})) line.alias(letter, name)
  for (const [call, what] of examples) line.example(`parliament ${call}`, what)
  return line
}

const optionOf = ({ kind, describe, env, defaultText }: Setting<unknown>) => ({
  describe: env === undefined ? describe : `${describe} (${env})`,
  ...(defaultText === undefined ? {} : { defaultDescription: defaultText }),
  ...(kind === 'switch'
    ? { type: 'boolean' as const }
    : { type: 'string' as const, requiresArg: kind !== 'optional value' }),
})

/**
 * Gives each boolean flag an explicit value: `--json` becomes `--json=true`. Otherwise yargs would take a following
 * argument `true` or `false` as the flag's value. (No yargs option prevents that and still allows `--json=false`.)
 *
 * Values such as `--json=yes` are also parsed here, because yargs reads everything but `true` as false.
 */
function withClosedSwitches({ argv, command }: Target): string[] {
  const { settings = {}, aliases = {} } = command ?? {}
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  return argv.map((word, index) => {
    const [, flag, name = '', text = 'true'] = /^(--?([^=]+))(?:=(.*))?$/s.exec(word) ?? []
    const isSwitch = name === 'json' || settings[aliases[name] ?? name]?.kind === 'switch'
    if (index >= end || flag === undefined || !isSwitch) return word
    return `${flag}=${readOrRefuse({ read: () => yesOrNo(text) }, flag, [text])}`
  })
}

/**
 * Returns known long flags typed with a single dash. yargs would read `-at` as `-a -t`, although the user meant `--at`
 * or a value.
 */
function flagsWithOneDash({ command, argv }: Target): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  const known = [...Object.keys(command?.settings ?? {}), ...Object.keys(COMMON_FLAGS), 'version']
  return argv.slice(0, end).filter((word) => known.includes(word.replace(/^-|=.*/gs, '')) && /^-[^-]/.test(word))
}

/**
 * Throws a usage error for unknown flags. Any word that begins with dashes and a letter counts as a flag. yargs leaves
 * unknown ones in `args`, or takes them as the value of the preceding flag, so we check both. A real value that looks
 * like a flag can be written as `--if=--x`.
 */
function refuseUnknownFlags(
  args: readonly string[],
  values: Readonly<Record<string, unknown>>,
  { path, command, argv }: Target,
): void {
  const isFlag = (text: string) => /^-+\p{L}/u.test(text) && argv.includes(text)
  const taken = Object.entries(values).flatMap(([flag, value]) =>
    [value].flat().flatMap((text) => (isFlag(String(text)) ? [{ flag, text: String(text) }] : [])),
  )
  // The word may be a secret that begins with a dash, so mask it in the error.
  const asShown = taken.map(({ flag, text }) => (command?.settings[flag]?.isSecret ? shownPath(text) : text))
  const flags = [...args.filter(isFlag), ...asShown]
  const unknown = flags.map((text) => text.replace(/=.*/s, ''))
  if (unknown.length === 0) return
  const known = [...Object.keys(command?.settings ?? {}), ...Object.keys(COMMON_FLAGS), 'version']
  const likely = unknown.map((flag) => nearestName(flag.replace(/^-+/, ''), known)).map((name) => name && `--${name}`)
  if (/ account (add|set)$/.test(path) && unknown.some((flag) => /^--(memory|quota)/.test(flag)))
    likely.splice(0, likely.length, `parliament ${nameOfOther('quota')}`)
  const [value] = taken
  const dashes =
    value !== undefined
      ? ` (write --${value.flag}=… if it is the value of --${value.flag})`
      : command?.args === undefined
        ? ''
        : ' (write -- before a value that begins with a dash)'
  throw wrongUse(
    `${unknown.length === 1 ? 'unknown flag' : 'unknown flags'}: ${unknown.map(hideCredentials).join(', ')}${hint(likely)}${dashes}`,
    path,
  )
}

/** Checks the number of arguments. yargs' own check would miss those after `--`. */
function refuseWrongCount(args: readonly string[], command: Command, path: string): void {
  const [, ...names] = command.usage.split(' ')
  const missing = names.filter((name) => name.startsWith('<')).slice(args.length)
  if (missing.length > 0)
    throw wrongUse(`${missing.join(' and ')} ${missing.length === 1 ? 'is' : 'are'} missing`, path)
  if (args.length <= mostArguments(command)) return
  const advice =
    command.program !== undefined
      ? ' (write the command that it runs after --)'
      : names.length > 0
        ? ' (put one with spaces in quotation marks)'
        : ''
  throw wrongUse(`too many arguments${advice}`, path)
}

function hint(likely: readonly (string | null)[]): string {
  const names = [...new Set(likely)].filter((name) => name !== null)
  return names.length === 0 ? '' : ` (did you mean ${names.join(', ')}?)`
}

const wrongUse = (what: string, path: string): ParliamentError =>
  new ParliamentError('USAGE', `${what}: see ${path} --help`)

/**
 * Prints the shell completions, one per line.
 * @param words the command line so far; the last one is being typed, and may be empty
 */
async function printCompletions(words: readonly string[]): Promise<number> {
  const [typed, current = ''] = [words.slice(0, -1), words.at(-1)]
  // For a group with a default command, `--help` selects the group itself, whose commands are wanted here.
  const group = current.startsWith('-') ? null : await findTarget(['--help', ...typed])
  const target = group?.command === null && group.argv.length === 1 ? { ...group, argv: [] } : await findTarget(typed)
  const offered = await parserFor(target, true).getCompletion([...target.argv, current])
  // If the next word is an argument or a flag's value, offer no flags: the shell would insert the dashes that they all
  // begin with. If nothing is offered, the shell completes file names.
  const isFreeText = current === '' && expectsFreeText(target)
  const shown = isFreeText ? offered.filter((word) => target.command !== null && !word.startsWith('-')) : offered
  printText(shown.map((word) => `${word}\n`).join(''))
  return EXIT.DONE
}

/** Whether an argument comes next, or the value of a flag. */
function expectsFreeText(target: Target): boolean {
  try {
    const { _ } = parserFor(target).parseSync(withClosedSwitches(target))
    return target.command !== null && _.length < mostArguments(target.command)
  } catch {
    // A value is missing after the last flag.
    return true
  }
}
