import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { COMMON_FLAGS } from '../packages/parliament/dist/command-line.js'
import { COMMANDS } from '../packages/parliament/dist/command-list.js'
import { libraryPage } from './library-page.js'

// Writes the pages in docs/reference from the declarations in the built packages, so build first.
// With --check it writes nothing, and fails if a page is not current.

const FOLDER = new URL('../docs/reference/', import.meta.url)
const RUN = 'npm run reference'
/** A flag that at least so many commands declare alike is described only once. */
const SHARED_FROM = 3

const PAGES = { 'FLAGS.md': await flagsPage(), 'LIBRARY.md': libraryPage() }

for (const [name, body] of Object.entries(PAGES)) {
  const file = new URL(name, FOLDER)
  const text = `<!-- Do not edit this page: "${RUN}" writes it from the code. -->\n\n${body}\n`
  if (!process.argv.includes('--check')) {
    mkdirSync(FOLDER, { recursive: true })
    writeFileSync(file, text)
  } else if (!existsSync(file) || readFileSync(file, 'utf8').replaceAll('\r\n', '\n') !== text) {
    console.error(`docs/reference/${name} is not current: run "${RUN}", and commit the page.`)
    process.exitCode = 1
  }
}

async function flagsPage() {
  const commands = await allCommands()
  const shared = sharedRows(commands.flatMap(flagRows))
  const common = Object.entries(COMMON_FLAGS).map(([name, { alias, type, describe }]) =>
    flagRow(name, { describe, kind: type === 'boolean' ? 'switch' : 'value' }, alias),
  )
  return [
    '# Commands and flags',
    'This page lists what `--help` says of each command. [COMMANDS](COMMANDS.md) explains [where settings come from](COMMANDS.md#settings), exit codes and output.',
    '## Common flags',
    'Every command takes `--version`, and these:',
    table(common),
    'These mean the same in each command that lists them as common flags:',
    table(shared),
    ...commands.flatMap((command) => section(command, shared)),
  ].join('\n\n')
}

/** The commands in the order of their list. The usage of one in a group begins with the name of the group. */
async function allCommands() {
  const groups = COMMANDS.map(async ({ usage, load }) => {
    const loaded = await load()
    return Array.isArray(loaded) ? loaded.map((each) => ({ ...each, usage: `${usage} ${each.usage}` })) : loaded
  })
  return (await Promise.all(groups)).flat()
}

function section(command, shared) {
  const { usage, program, describe, args = {}, examples } = command
  const isShared = (row) => shared.some(({ line }) => line === row.line)
  const own = flagRows(command).filter((row) => !isShared(row))
  const common = flagRows(command).flatMap((row) => (isShared(row) ? [`\`--${row.name}\``] : []))
  return [
    `## ${usage.replace(/ [<[].*/, '')}`,
    `\`parliament ${[usage, program ?? []].flat().join(' ')}\`: ${plain(describe)}.`,
    Object.entries(args)
      .map(([name, what]) => `- \`${name}\`: ${plain(what)}`)
      .join('\n'),
    own.length === 0 ? '' : table(own),
    common.length === 0 ? '' : `[Common flags](#common-flags): ${common.join(', ')}.`,
    ['```sh', ...examples.map(([call, what]) => `parliament ${call}  # ${what}`), '```'].join('\n'),
  ].filter((block) => block !== '')
}

function flagRows({ settings, aliases = {} }) {
  const letterOf = (name) => Object.keys(aliases).find((letter) => aliases[letter] === name)
  return Object.entries(settings).map(([name, setting]) => flagRow(name, setting, letterOf(name)))
}

function flagRow(name, { kind, describe, env, defaultText = '' }, letter) {
  const value = { switch: '', 'optional value': ' [VALUE]' }[kind] ?? ' VALUE'
  const flag = `${letter === undefined ? '' : `\`-${letter}\`, `}\`--${name}${value}\``
  const cells = [flag, env === undefined ? '' : `\`${env}\``, plain(defaultText), plain(describe)]
  return { name, line: `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |` }
}

/** Where commands give one name several meanings, only the most frequent one is shared. */
function sharedRows(rows) {
  const count = (row) => rows.filter(({ line }) => line === row.line).length
  const frequent = rows.filter((row) => count(row) >= SHARED_FROM).sort((a, b) => count(b) - count(a))
  return frequent.filter((row, at) => frequent.findIndex(({ name }) => name === row.name) === at)
}

function table(rows) {
  return ['| flag | variable | default | meaning |', '|---|---|---|---|', ...rows.map(({ line }) => line)].join('\n')
}

/** Keeps Markdown from reading a text of the help as HTML or emphasis, or an example address as a link. */
function plain(text) {
  return text.replace(/[<*]/g, '\\$&').replace(/https?:\/\/[\w.:-]*\w/g, '`$&`')
}
