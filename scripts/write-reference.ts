import { readFileSync, writeFileSync } from 'node:fs'
import { COMMON_FLAGS } from '../packages/parliament/src/command-line.ts'
import { COMMANDS } from '../packages/parliament/src/command-list.ts'
import type { Command } from '../packages/parliament/src/define-command.ts'
import type { Setting } from '../packages/parliament/src/input/settings.ts'
import { anchor, libraryPage } from './library-page.ts'

// Writes the blocks of help in docs/reference/COMMANDS.md, and LIBRARY.md from the built declarations, so build first.
// With --check it writes nothing, and fails if a page is not current.

/** A flag, and its line in a table. */
interface Row {
  readonly name: string
  readonly line: string
}

const FOLDER = new URL('../docs/reference/', import.meta.url)
const RUN = 'npm run reference'
const COLUMNS = ['flag', 'variable', 'default', 'meaning']
/** A flag that at least so many commands declare alike is described only once. */
const SHARED_FROM = 3
/** A command that has at least so many flags of one in an earlier section refers to that one. */
const ALIKE_FROM = 3
/** A block names its commands, and each command must be in exactly one. */
const HELP = /(<!-- help( with examples)?: (.*) -->\n)[\s\S]*?(<!-- end of help -->)/g

const textOf = (name: string) => readFileSync(new URL(name, FOLDER), 'utf8').replaceAll('\r\n', '\n')
const PAGES = {
  'COMMANDS.md': withHelp(textOf('COMMANDS.md'), await allCommands()),
  'LIBRARY.md': `<!-- Do not edit this page: "${RUN}" writes it from the code. -->\n\n${libraryPage()}\n`,
}

for (const [name, text] of Object.entries(PAGES)) {
  if (!process.argv.includes('--check')) writeFileSync(new URL(name, FOLDER), text)
  else if (textOf(name) !== text) {
    console.error(`docs/reference/${name} is not current: run "${RUN}", and commit the page.`)
    process.exitCode = 1
  }
}

function withHelp(page: string, commands: readonly Command[]) {
  const shared = sharedRows(commands.flatMap(flagRows))
  const left = new Map(commands.map((command) => [nameOf(command), command]))
  const take = (name: string) => {
    const command = left.get(name)
    if (command === undefined) throw new Error(`COMMANDS.md names "${name}" twice, or there is no such command.`)
    left.delete(name)
    return command
  }
  const earlier = new Map<Command, string>()
  const filled = page.replace(HELP, (_, begin, hasExamples, names, end, at) => {
    const own: Command[] = names === 'common flags' ? [] : names.split(', ').map(take)
    const blocks = own.length === 0 ? commonFlags(shared) : helpOf(own, shared, earlier, hasExamples)
    const heading =
      page
        .slice(0, at)
        .match(/(?<=^## ).*/gm)
        ?.at(-1) ?? ''
    for (const command of own) earlier.set(command, anchor(heading))
    return `${begin}\n${blocks.filter((block) => block !== '').join('\n\n')}\n\n${end}`
  })
  if (left.size > 0) throw new Error(`COMMANDS.md has no block of help for: ${[...left.keys()].join(', ')}.`)
  return filled
}

function commonFlags(shared: readonly Row[]) {
  const common = Object.entries(COMMON_FLAGS).map(([name, flag]) =>
    flagRow(
      name,
      { ...flag, kind: flag.type === 'boolean' ? 'switch' : 'value' },
      'alias' in flag ? flag.alias : undefined,
    ),
  )
  return [
    'Every command takes `--version`, and these:',
    table(common),
    'These mean the same in each command that lists them as common flags:',
    table(shared),
  ]
}

function nameOf({ usage }: Command) {
  return usage.replace(/ [<[].*/, '')
}

/** The commands in the order of their list. The usage of one in a group begins with the name of the group. */
async function allCommands(): Promise<Command[]> {
  const groups = COMMANDS.map(async ({ usage, load }) => {
    const loaded = await load()
    return 'usage' in loaded ? [loaded] : loaded.map((each) => ({ ...each, usage: `${usage} ${each.usage}` }))
  })
  return (await Promise.all(groups)).flat()
}

/**
 * Describes the commands of one section. A flag names its commands, unless all of them take it.
 * @param earlier the anchors of the commands that the page has described so far
 */
function helpOf(
  commands: readonly Command[],
  shared: readonly Row[],
  earlier: ReadonlyMap<Command, string>,
  hasExamples: boolean,
) {
  const isShared = (row: Row) => shared.some(({ line }) => line === row.line)
  const rows = [...new Map(commands.flatMap(flagRows).map((row) => [row.line, row])).values()]
  const takersOf = (row: Row) => {
    const takers = commands.filter((command) => takes(command, row))
    return takers.length === commands.length ? '' : takers.map(nameOf).join(', ')
  }
  const alike = commands.flatMap((command) =>
    [...earlier].flatMap(([other, at]) => {
      const same = flagRows(command).filter((row) => !isShared(row) && takes(other, row))
      const flags = same.map(({ name }) => `\`--${name}\``).join(', ')
      const text = `\`${nameOf(command)}\` also takes these flags of [\`${nameOf(other)}\`](#${at}): ${flags}.`
      return same.length < ALIKE_FROM ? [] : [{ command, other, text }]
    }),
  )
  const isReferred = (command: Command, row: Row) =>
    alike.some((each) => each.command === command && takes(each.other, row))
  const own = rows.filter(
    (row) => !isShared(row) && commands.some((each) => takes(each, row) && !isReferred(each, row)),
  )
  const labelled = own.map((row) => ({
    ...row,
    line: takersOf(row) === '' ? row.line : row.line.replace(/ \|$/, ` (${takersOf(row)}) |`),
  }))
  const common = rows.filter(isShared)
  const groups = [...new Set(common.map(takersOf))].sort().map((takers) => {
    const names = common.filter((row) => takersOf(row) === takers).map(({ name }) => `\`--${name}\``)
    return `${takers && `for ${takers}: `}${names.join(', ')}`
  })
  const examples = commands.flatMap(({ examples }) => examples).map(([call, what]) => `parliament ${call}  # ${what}`)
  return [
    // An argument that several commands of the section have is described only at the first.
    [...new Set(commands.flatMap(usageOf))].join('\n'),
    own.length === 0 ? '' : table(labelled),
    ...alike.map(({ text }) => text),
    common.length === 0 ? '' : `[Common flags](#common-flags): ${groups.join('; ')}.`.replace(': for', ' for'),
    hasExamples ? ['```sh', ...examples, '```'].join('\n') : '',
  ]
}

function usageOf({ usage, program, describe, args = {} }: Command) {
  const lines = Object.entries(args).map(([name, what]) => `  - \`${name}\`: ${plain(what)}`)
  return [`- \`parliament ${[usage, program ?? []].flat().join(' ')}\`: ${plain(describe)}.`, ...lines]
}

function flagRows({ settings, aliases = {} }: Command) {
  const letterOf = (name: string) => Object.keys(aliases).find((letter) => aliases[letter] === name)
  return Object.entries(settings).map(([name, setting]) => flagRow(name, setting, letterOf(name)))
}

function takes(command: Command, row: Row) {
  return flagRows(command).some(({ line }) => line === row.line)
}

function flagRow(
  name: string,
  { kind, describe, env, defaultText = '' }: Pick<Setting<unknown>, 'kind' | 'describe' | 'env' | 'defaultText'>,
  letter: string | undefined,
): Row {
  const value = { switch: '', 'optional value': ' [VALUE]', value: ' VALUE', list: ' VALUE' }[kind]
  const flag = `${letter === undefined ? '' : `\`-${letter}\`, `}\`--${name}${value}\``
  const cells = [flag, env === undefined ? '' : `\`${env}\``, plain(defaultText), plain(describe)]
  return { name, line: `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |` }
}

/** Where commands give one name several meanings, only the most frequent one is shared. */
function sharedRows(rows: readonly Row[]) {
  const count = (row: Row) => rows.filter(({ line }) => line === row.line).length
  const frequent = rows.filter((row) => count(row) >= SHARED_FROM).sort((a, b) => count(b) - count(a))
  return frequent.filter((row, at) => frequent.findIndex(({ name }) => name === row.name) === at)
}

/** A table of flags, without the columns that are empty in every row. */
function table(rows: readonly Row[]) {
  const cells = rows.map(({ line }) => line.slice(2, -2).split(' | '))
  const used = (all: readonly string[]) => all.filter((_, at) => cells.some((each) => each[at] !== ''))
  const [head = '', ...body] = [COLUMNS, ...cells].map((each) => `| ${used(each).join(' | ')} |`)
  return [head, `|${'---|'.repeat(used(COLUMNS).length)}`, ...body].join('\n')
}

/** Keeps Markdown from reading a text of the help as HTML or emphasis, or an example address as a link. */
function plain(text: string) {
  return text.replace(/[<*]/g, '\\$&').replace(/https?:\/\/[\w.:-]*\w/g, '`$&`')
}
