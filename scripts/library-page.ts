import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import {
  type ClassMember,
  type Declaration,
  type ModuleItem,
  parseSync,
  type Span,
  type TsTypeElement,
} from '@swc/core'
import * as paxon from '../packages/parliament/src/library.ts'

// Makes docs/reference/LIBRARY.md from the docstrings in the built declarations, for scripts/write-reference.ts.

const LIBRARY = join(import.meta.dirname, '../dist/types/parliament/library.d.ts')
/** The page has these exports of `paxon`, and every type that they lead to. */
const OFFERED = [
  'Citizen',
  'ParliamentError',
  'addressesFrom',
  'writeCharter',
  'serve',
  'found',
  'Priest',
  'TestParliament',
  'restore',
  'refound',
  'defineLaw',
  'Refused',
]
/** Types that a program only hands on, or that another page explains. The page does not follow them. */
const OPAQUE = new Set([
  ...['Clock', 'Network', 'Disk', 'Environment', 'BookFile', 'StoppedNote', 'Here', 'HttpDoor', 'HttpHost'],
  ...['ErrorCode', 'PriestStatus', 'Founding', 'Verdict', 'Name', 'Address'],
  ...['Optional', 'IslandWriterOptions', 'Access', 'Bounds', 'Timing'],
])

/** A parsed file of declarations. */
interface Module {
  readonly path: string
  readonly body: readonly ModuleItem[]
  text(from: number, to: number): string
}

interface Found {
  readonly module: Module
  readonly node: Declaration
  readonly doc: string
}

interface Member {
  readonly name: string
  readonly isStatic: boolean
  readonly doc: string
  /** The signatures: several for overloads. */
  readonly code: string[]
}

const modules = new Map<string, Module>()
/** The declarations of the page by their names. It grows while the page is written. */
const shown = new Map<string, Found>()

export function libraryPage(): string {
  const library = moduleAt(LIBRARY)
  for (const name of OFFERED) shown.set(name, declared(library, name))
  const sections = shown
    .entries()
    .map(([name, found]) => ({ name, blocks: blocksOf(name, found) }))
    .toArray()
  const types = sections.slice(OFFERED.length).sort((a, b) => (a.name < b.name ? -1 : 1))
  return [
    '# The library',
    `This page has the docstrings of ${OFFERED.map(link).join(', ')}, which \`paxon\` exports, and of their [types](#types). It also lists the [other exports](#other-exports). [CLIENT](../programs/CLIENT.md) and [EMBEDDING](../programs/EMBEDDING.md) show how to use them.`,
    ...sections.slice(0, OFFERED.length).flatMap(({ name, blocks }) => [`## ${name}`, ...blocks]),
    '## Other exports',
    'Their declarations in the package have the details.',
    Object.keys(paxon)
      .filter((name) => !shown.has(name))
      .map((name) => summaryLine(name, declared(library, name)))
      .join('\n'),
    '## Types',
    ...types.flatMap(({ name, blocks }) => [`### ${name}`, ...blocks]),
  ]
    .filter((block) => block !== '')
    .join('\n\n')
}

function summaryLine(name: string, { doc }: Found) {
  const [lead] = docBlocks(doc.replace(/(?:^|\s)@(?:param|returns|throws|example)\b.*/s, ''))
  if (lead === undefined) throw new Error(`${name} needs a docstring.`)
  return `- \`${name}\`: ${lead.split(/\n|(?<=\.) (?=[A-Z])/)[0]}`
}

function blocksOf(name: string, found: Found): string[] {
  const { module, node, doc } = found
  if (node.type === 'ClassDeclaration') return classBlocks(name, found, membersOf(module, node.body, node.span.start))
  if (node.type === 'TsInterfaceDeclaration') {
    const bases = node.extends.map((base) => codeOf(module, base))
    return interfaceBlocks(name, found, membersOf(module, node.body.body, node.body.span.start), bases)
  }
  // A function or a type alias is shown as it is declared, with the docstrings of its fields.
  const code = codeOf(module, node)
  return [fenced(code), ...docBlocks(doc), typesLine(module, code.replace(/\/\*.*?\*\//gs, ''), name)]
}

function classBlocks(name: string, { module, doc }: Found, members: readonly Member[]) {
  const titleOf = (member: Member) => {
    if (member.name === 'constructor') return `new ${name}`
    return `${member.isStatic ? name : variableOf(name)}${member.name.startsWith('[') ? '' : '.'}${member.name}`
  }
  const links = new Map(members.map((member) => [member.name, titleOf(member)]))
  return [
    ...docBlocks(doc, links),
    members.map((member) => `[\`${member.name}\`](#${anchor(titleOf(member))})`).join(' · '),
    ...members.flatMap((member) => [
      `### ${titleOf(member)}`,
      fenced(member.code.join('\n')),
      ...docBlocks(member.doc, links),
      typesLine(module, member.code.join(), name),
    ]),
  ]
}

function interfaceBlocks(name: string, { module, doc }: Found, members: readonly Member[], bases: readonly string[]) {
  const bare = members.find((member) => member.doc === '')
  if (bare !== undefined && name.endsWith('Options')) throw new Error(`${name}.${bare.name} needs a docstring.`)
  const item = ({ code, doc }: Member) => {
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

/** The code of a node. `(typeof LIST)[number]` becomes a union, since programs cannot import such a list. */
function codeOf(module: Module, { span }: { span: Span }): string {
  return tidy(module.text(span.start, span.end)).replace(/\(typeof (\w+)\)\[number\]/g, (_, name) => {
    const list = declared(module, name)
    return (codeOf(list.module, list.node).match(/'[^']*'/g) ?? []).join(' | ')
  })
}

/** The public members of a class or interface. Overloads count as one, which has the docstring of the first. */
function membersOf(module: Module, nodes: readonly (ClassMember | TsTypeElement)[], start: number) {
  const members = new Map<string, Member>()
  for (const [at, node] of nodes.entries()) {
    const { span } = node
    const doc = docBefore(module.text(nodes[at - 1]?.span.end ?? start, span.start))
    const code = tidy(module.text(span.start, span.end)).replaceAll('\n    ', '\n')
    const [name = ''] = /(?<=^(?:static )?)(?!static )(?:\[[^\]]*\]|'[^']*'|#?\w+)/.exec(code) ?? []
    if (('accessibility' in node && node.accessibility) || name.startsWith('#') || doc.includes('@internal')) continue
    const member = members.getOrInsert(name, { name, isStatic: 'isStatic' in node && node.isStatic, doc, code: [] })
    // An overload for arguments of the type `any` concerns only the compiler.
    if (!code.includes('UntypedName')) member.code.push(code)
  }
  return [...members.values()]
}

/** Links to the types of ours that some code names, which thereby get a section of their own. */
function typesLine(module: Module, code: string, own: string) {
  const names = [...new Set(code.match(/\b[A-Z]\w+/g))].filter((name) => {
    const found = name === own || OPAQUE.has(name) ? undefined : find(module, name)
    if (found === undefined) return false
    if (shown.getOrInsert(name, found).node !== found.node)
      throw new Error(`Two types of the library are called ${name}.`)
    return true
  })
  return names.length === 0 ? '' : `Types: ${names.map(link).join(', ')}.`
}

/** A docstring as blocks of Markdown. @param links the headings of the members that `{@link …}` may name */
function docBlocks(doc: string, links = new Map<string, string>()) {
  const prose = (text: string) =>
    text
      .trim()
      .replace(/(?<!\n)\n(?!\n|- ) */g, ' ')
      .replace(/\{@link\s+(?:(\w+)\.)?(\w+)\}/g, (_, owner, name) => {
        const title = links.get(name) ?? (owner === undefined ? undefined : `${variableOf(owner)}.${name}`)
        return title === undefined ? `\`${name}\`` : `[\`${name}\`](#${anchor(title)})`
      })
      .replace(/\bdocs\/((?:\w+\/)?([\w-]+)\.md)/g, '[$2](../$1)')
  const [text = '', ...tags] = doc.split(/(?:^|\s)(?=@(?:param|returns|throws|example)\b)/)
  const { examples = [], others = [] } = Object.groupBy(tags, (tag) =>
    tag.startsWith('@example') ? 'examples' : 'others',
  )
  const item = (tag: string) =>
    prose(tag)
      .replace(/^@param (\w+)/, '- `$1`:')
      .replace(/^@returns/, '- **Returns**')
      .replace(/^@throws/, '- **Throws**')
  const all = text.startsWith('@') ? { lead: '', items: [text, ...others] } : { lead: text, items: others }
  const blocks = [prose(all.lead), all.items.map(item).join('\n')]
  return [...blocks, ...examples.map((tag) => fenced(tag.replace('@example', '').trim()))].filter((each) => each !== '')
}

/** The declaration that a module has or imports under a name; undefined for those of other projects. */
function find(module: Module, name: string): Found | undefined {
  for (const [at, item] of module.body.entries()) {
    const node = item.type === 'ExportDeclaration' ? item.declaration : item
    if (declares(node, name))
      return { module, node, doc: docBefore(module.text(module.body[at - 1]?.span.end ?? 0, item.span.start)) }
    const [from, original] = ['source' in item ? item.source?.value : undefined, nameAtSource(item, name)]
    if (original === undefined || !from?.startsWith('.')) continue
    const found = find(moduleAt(join(dirname(module.path), from.replace(/js$/, 'd.ts'))), original)
    if (found !== undefined) return found
  }
  return undefined
}

function declared(module: Module, name: string): Found {
  const found = find(module, name)
  if (found === undefined) throw new Error(`${module.path} has no declaration of ${name}.`)
  return found
}

function declares(node: ModuleItem, name: string): node is Declaration {
  const named = node.type === 'VariableDeclaration' ? (node.declarations[0] ?? {}) : node
  const id = 'identifier' in named ? named.identifier : 'id' in named ? named.id : undefined
  return id instanceof Object && 'value' in id && id.value === name
}

/** If `item` may import or re-export `name`, returns what the other module calls it. */
function nameAtSource(item: ModuleItem, name: string): string | undefined {
  if (item.type === 'ExportAllDeclaration') return name
  for (const each of 'specifiers' in item ? item.specifiers : []) {
    if (each.type === 'ImportSpecifier' && each.local.value === name) return each.imported?.value ?? name
    if (each.type === 'ExportSpecifier' && (each.exported ?? each.orig).value === name) return each.orig.value
  }
  return undefined
}

function moduleAt(path: string): Module {
  return modules.getOrInsertComputed(path, () => {
    // The spans of swc count bytes from an unknown start, which the empty statement gives away.
    const bytes = Buffer.from(`;${readFileSync(path, 'utf8').replaceAll('\r\n', '\n')}`)
    // The types of swc lack its option `dts`.
    const options = { syntax: 'typescript', dts: true } as const
    const { body, span } = parseSync(`${bytes}`, options)
    return { path, body, text: (from, to) => `${bytes.subarray(from - span.start, to - span.start)}` }
  })
}

const docBefore = (gap: string) =>
  (gap.match(/\/\*\*.*?\*\//gs)?.at(-1) ?? '')
    .slice(3, -2)
    .replace(/^ *\* ?/gm, '')
    .trim()

/** Leaves out what only the compiler needs, and shows a getter as the field that it looks like. */
const tidy = (code: string) =>
  code
    .replace(
      /\b(?:declare|readonly) |(?<=^ *(?:(?:readonly )?(?:\w+|\[.*\])\?: |\}).*) \| undefined(?=;)|import\(".*?"\)\.| +$/gm,
      '',
    )
    .replace(/^get (\w+)\(\)/, '$1')
    .replace(/;$/, '')

const variableOf = (name: string) => name.replace(/^./, (letter) => letter.toLowerCase())
export const anchor = (title: string) =>
  title
    .toLowerCase()
    .replace(/[^\w ]/g, '')
    .replaceAll(' ', '-')
const link = (name: string) => `[\`${name}\`](#${anchor(name)})`
const fenced = (code: string) => `\`\`\`ts\n${code}\n\`\`\``
