import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseSync } from '@swc/core'

// Makes docs/reference/LIBRARY.md from the docstrings in the built declarations, for scripts/write-reference.ts.

const PACKAGES = fileURLToPath(new URL('../packages/', import.meta.url))
/** The page has these exports of `paxon`, and every type that they lead to. */
const OFFERED = [
  'Citizen',
  'ParliamentError',
  'addressesFrom',
  'writeCharter',
  'serve',
  'found',
  'Priest',
  'God',
  'TestParliament',
  'restore',
  'refound',
  'defineLaw',
  'Refused',
]
/** Its other functions, classes and constants get one line each. */
const EXPORTED = Object.keys(await import('../packages/parliament/src/library.ts'))
/** Types that a program only hands on, or that another page explains. The page does not follow them. */
const OPAQUE = new Set([
  ...['Clock', 'Network', 'Disk', 'Environment', 'BookFile', 'StoppedNote', 'Here', 'HttpDoor', 'HttpHost', 'Pages'],
  ...['ErrorCode', 'PriestStatus', 'GodHello', 'Founding', 'FoundingStatus', 'RollState', 'Name', 'Address'],
  ...['Optional', 'IslandWriterOptions', 'Access'],
])

const modules = new Map()
/** The declarations of the page by their names. It grows while the page is written. */
const shown = new Map()

export function libraryPage() {
  const library = moduleAt(join(PACKAGES, 'parliament/dist/library.d.ts'))
  for (const name of OFFERED) shown.set(name, find(library, name))
  const sections = []
  for (const [name, { node, ...found }] of shown) {
    const render = { ClassDeclaration: classBlocks, TsInterfaceDeclaration: interfaceBlocks }[node.type] ?? otherBlocks
    sections.push({ name, blocks: render(name, { node, ...found }) })
  }
  const types = sections.slice(OFFERED.length).sort((a, b) => (a.name < b.name ? -1 : 1))
  return [
    '# The library',
    `This page has the docstrings of ${OFFERED.map(link).join(', ')}, which \`paxon\` exports, and of their [types](#types). It also lists the [other exports](#other-exports). [CLIENT](../programs/CLIENT.md) and [EMBEDDING](../programs/EMBEDDING.md) show how to use them.`,
    ...sections.slice(0, OFFERED.length).flatMap(({ name, blocks }) => [`## ${name}`, ...blocks]),
    '## Other exports',
    'Their declarations in the package have the details.',
    EXPORTED.filter((name) => !shown.has(name))
      .map((name) => summaryLine(name, find(library, name)))
      .join('\n'),
    '## Types',
    ...types.flatMap(({ name, blocks }) => [`### ${name}`, ...blocks]),
  ]
    .filter((block) => block !== '')
    .join('\n\n')
}

function summaryLine(name, { doc }) {
  const [lead] = docBlocks(doc.replace(/(?:^|\s)@(?:param|returns|throws|example)\b.*/s, ''))
  if (lead === undefined) throw new Error(`${name} needs a docstring.`)
  return `- \`${name}\`: ${lead.split('\n')[0]}`
}

function classBlocks(name, { module, node, doc }) {
  const members = membersOf(module, node.body, node.span.start)
  const titleOf = (member) => {
    if (member.name === 'constructor') return `new ${name}`
    return `${member.isStatic ? name : variableOf(name)}${member.name.startsWith('[') ? '' : '.'}${member.name}`
  }
  const links = new Map(members.map((member) => [member.name, titleOf(member)]))
  return [
    ...docBlocks(doc, links),
    members.map((member) => `[\`${member.name}\`](#${anchor(titleOf(member))})`).join(' · '),
    ...members.flatMap(({ code, doc }, at) => [
      `### ${titleOf(members[at])}`,
      fenced(code.join('\n')),
      ...docBlocks(doc, links),
      typesLine(module, code.join(), name),
    ]),
  ]
}

function interfaceBlocks(name, { module, node, doc }) {
  const members = membersOf(module, node.body.body, node.body.span.start)
  const bases = node.extends.map((base) => codeOf(module, base))
  const bare = members.find((member) => member.doc === '')
  if (bare !== undefined && name.endsWith('Options')) throw new Error(`${name}.${bare.name} needs a docstring.`)
  const item = ({ code, doc }) => {
    const signatures = code.map((each) => `\`${each.replace(/\s+/g, ' ').replaceAll('; }', ' }')}\``).join(', ')
    return `- ${signatures}${doc === '' ? '' : `: ${docBlocks(doc).join('\n').replaceAll('\n', '\n  ')}`}`
  }
  return [
    ...docBlocks(doc),
    bases.length === 0 ? '' : `It extends ${bases.map((base) => `\`${base}\``).join(' and ')}.`,
    members.map(item).join('\n'),
    typesLine(module, [...bases, ...members.flatMap(({ code }) => code)].join(), name),
  ]
}

/** A function or a type alias is shown as it is declared, with the docstrings of its fields. */
function otherBlocks(name, { module, node, doc }) {
  const code = codeOf(module, node)
  return [fenced(code), ...docBlocks(doc), typesLine(module, code.replace(/\/\*.*?\*\//gs, ''), name)]
}

/** The code of a node. `(typeof LIST)[number]` becomes a union, since programs cannot import such a list. */
function codeOf(module, { span }) {
  return tidy(module.text(span.start, span.end)).replace(/\(typeof (\w+)\)\[number\]/g, (_, name) => {
    const list = find(module, name)
    return codeOf(list.module, list.node)
      .match(/'[^']*'/g)
      .join(' | ')
  })
}

/** The public members of a class or interface. Overloads count as one, which has the docstring of the first. */
function membersOf(module, nodes, start) {
  const members = new Map()
  for (const [at, { span, accessibility, isStatic }] of nodes.entries()) {
    const doc = docBefore(module.text(nodes[at - 1]?.span.end ?? start, span.start))
    const code = tidy(module.text(span.start, span.end)).replaceAll('\n    ', '\n')
    const [name] = /(?<=^(?:static )?)(?!static )(?:\[[^\]]*\]|'[^']*'|#?\w+)/.exec(code)
    if (accessibility || name.startsWith('#') || doc.includes('@internal')) continue
    if (!members.has(name)) members.set(name, { name, isStatic, doc, code: [] })
    members.get(name).code.push(code)
  }
  return [...members.values()]
}

/** Links to the types of ours that some code names, which thereby get a section of their own. */
function typesLine(module, code, own) {
  const names = [...new Set(code.match(/\b[A-Z]\w+/g))].filter((name) => {
    const found = name === own || OPAQUE.has(name) ? undefined : find(module, name)
    if (found === undefined) return false
    if (!shown.has(name)) shown.set(name, found)
    if (shown.get(name).node !== found.node) throw new Error(`Two types of the library are called ${name}.`)
    return true
  })
  return names.length === 0 ? '' : `Types: ${names.map(link).join(', ')}.`
}

/** A docstring as blocks of Markdown. @param links the headings of the members that `{@link …}` may name */
function docBlocks(doc, links = new Map()) {
  const prose = (text) =>
    text
      .trim()
      .replace(/(?<!\n)\n(?!\n|- ) */g, ' ')
      .replace(/\{@link\s+(?:(\w+)\.)?(\w+)\}/g, (_, owner, name) => {
        const title = links.get(name) ?? (owner === undefined ? undefined : `${variableOf(owner)}.${name}`)
        return title === undefined ? `\`${name}\`` : `[\`${name}\`](#${anchor(title)})`
      })
      .replace(/\bdocs\/((?:\w+\/)?([\w-]+)\.md)/g, '[$2](../$1)')
  const [text, ...tags] = doc.split(/(?:^|\s)(?=@(?:param|returns|throws|example)\b)/)
  const [examples, others] = [true, false].map((wanted) => tags.filter((tag) => tag.startsWith('@example') === wanted))
  const item = (tag) =>
    prose(tag)
      .replace(/^@param (\w+)/, '- `$1`:')
      .replace(/^@returns/, '- **Returns**')
      .replace(/^@throws/, '- **Throws**')
  const all = text.startsWith('@') ? { lead: '', items: [text, ...others] } : { lead: text, items: others }
  const blocks = [prose(all.lead), all.items.map(item).join('\n')]
  return [...blocks, ...examples.map((tag) => fenced(tag.replace('@example', '').trim()))].filter((each) => each !== '')
}

/** The declaration that a module has or imports under a name; undefined for those of other projects. */
function find(module, name) {
  for (const [at, item] of module.body.entries()) {
    const node = item.declaration ?? item
    if ((node.identifier ?? node.id ?? node.declarations?.[0].id)?.value === name)
      return { module, node, doc: docBefore(module.text(module.body[at - 1].span.end, item.span.start)) }
    const named = item.specifiers?.find(({ local, exported, orig }) => (local ?? exported ?? orig)?.value === name)
    const from = item.source?.value ?? ''
    if ((named === undefined && item.type !== 'ExportAllDeclaration') || !/^(?:\.|@paxon\/)/.test(from)) continue
    const path = from.startsWith('.')
      ? join(dirname(module.path), from.replace(/js$/, 'd.ts'))
      : join(PACKAGES, from.replace('@paxon/', ''), 'dist/index.d.ts')
    const found = find(moduleAt(path), (named?.imported ?? named?.orig)?.value ?? name)
    if (found !== undefined) return found
  }
}

function moduleAt(path) {
  if (!modules.has(path)) {
    // The spans of swc count bytes from an unknown start, which the empty statement gives away.
    const bytes = Buffer.from(`;${readFileSync(path, 'utf8').replaceAll('\r\n', '\n')}`)
    const { body, span } = parseSync(`${bytes}`, { syntax: 'typescript', dts: true })
    modules.set(path, { path, body, text: (from, to) => `${bytes.subarray(from - span.start, to - span.start)}` })
  }
  return modules.get(path)
}

const docBefore = (gap) =>
  (gap.match(/\/\*\*.*?\*\//gs)?.at(-1) ?? '')
    .slice(3, -2)
    .replace(/^ *\* ?/gm, '')
    .trim()

/** Leaves out what only the compiler needs, and shows a getter as the field that it looks like. */
const tidy = (code) =>
  code
    .replace(
      /\b(?:declare|readonly) |(?<=^ *(?:(?:readonly )?(?:\w+|\[.*\])\?: |\}).*) \| undefined(?=;)|import\(".*?"\)\.| +$/gm,
      '',
    )
    .replace(/^get (\w+)\(\)/, '$1')
    .replace(/;$/, '')

const variableOf = (name) => name.replace(/^./, (letter) => letter.toLowerCase())
const anchor = (title) =>
  title
    .toLowerCase()
    .replace(/[^\w ]/g, '')
    .replaceAll(' ', '-')
const link = (name) => `[\`${name}\`](#${anchor(name)})`
const fenced = (code) => `\`\`\`ts\n${code}\n\`\`\``
