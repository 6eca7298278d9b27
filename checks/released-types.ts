import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { parseSync, type Span } from '@swc/core'

// Writes programs as users of a release may have written them, from the declarations of that release.

/** The parts of a syntax tree that are read here. */
interface Node {
  readonly type: string
  readonly span: Span
  readonly value?: string
  readonly declaration?: Node
  readonly declarations?: readonly Node[]
  readonly identifier?: Node
  readonly id?: Node
  readonly source?: Node
  readonly specifiers?: readonly Partial<Record<'local' | 'imported' | 'orig' | 'exported', Node>>[]
  readonly body?: readonly Node[] | { readonly body: readonly Node[] }
  readonly function?: Node
  readonly kind?: string
  readonly isStatic?: boolean
  readonly accessibility?: string | null
  readonly params?: readonly Node[]
  readonly typeAnnotation?: Node
  readonly typeParams?: TypeParameters
  readonly typeParameters?: TypeParameters
  readonly superClass?: Node
  readonly extends?: readonly Node[]
}
type TypeParameters = { readonly span: Span; readonly parameters: readonly { readonly name: Node }[] }

interface Module {
  readonly path: string
  readonly body: readonly Node[]
  text(span: Pick<Span, 'start' | 'end'>): string
}

interface Declared {
  readonly name: string
  readonly module: Module
  readonly node: Node
}

interface Member {
  /** As it follows an object: `.put` or `[Symbol.asyncDispose]`. */
  readonly access: string
  /** As a type: `'put'` or `typeof Symbol.asyncDispose`. */
  readonly key: string
  readonly node: Node
  readonly code: string
  readonly isInternal: boolean
}

/**
 * Writes two programs beside the declaration of each function that a release offers, and of each class or interface
 * with methods. One names types as `paxon` has them now. The other spells them out as they were, like a program that
 * builds its own options and reads the fields of results.
 * @param released the folder `dist/types` of the release, which is changed
 * @param present that of the build that the programs import
 * @returns the files of the programs
 */
export function writePrograms(released: string, present: string): string[] {
  const entries = readdirSync(join(released, 'parliament/entries')).map((file) => `parliament/entries/${file}`)
  const exported = new Map<Node, Declared & { readonly entry: string }>()
  for (const entry of [...entries, 'parliament/library.d.ts'])
    for (const declared of exportsOf(moduleAt(join(released, entry))))
      exported.set(declared.node, { ...declared, entry: join(present, entry) })
  const files = [...exported.values()].flatMap((subject) =>
    (['named', 'spelt-out'] as const).flatMap((style) => {
      const { name, module, entry } = subject
      const lines = [...linesFor(subject, style), ...(style === 'named' ? wholeDouble(subject) : [])]
      if (lines.length === 0) return []
      const from = (path: string) => `'./${relative(dirname(module.path), path).replace(/d\.ts$/, 'js')}'`
      const imports = [...new Set(lines.join('\n').match(/\b[A-Z]\w+/g))].flatMap((word) => {
        const found = find(module, word)
        if (found === undefined) return []
        const now = style === 'named' || isClass(found.node) ? exported.get(found.node) : undefined
        // A program cannot spell out a class with private members, so it gets its objects from the library.
        const path = isClass(found.node) ? found.module.path.replace(released, present) : found.module.path
        return `import type { ${(now ?? found).name} as ${word} } from ${from(now?.entry ?? path)}`
      })
      const head = [
        `import { ${name} as Now } from ${from(entry)}`,
        `import { ${nameOf(subject.node)} as Then } from ${from(module.path)}`,
        'declare const anything: any',
      ]
      const file = join(dirname(module.path), `${name}.${style}.ts`)
      writeFileSync(file, [...imports, ...head, ...lines].join('\n'))
      return [file]
    }),
  )
  openUp(released, present)
  return files
}

/** Each line is one use, so that an error of the compiler can be shown with its line. */
function linesFor({ module, node }: Declared, style: 'named' | 'spelt-out'): string[] {
  if (node.type === 'FunctionDeclaration') {
    const overloads = module.body.map(declarationIn).filter((each) => nameOf(each) === nameOf(node))
    return overloads.map((overload) => wrapper(module, overload, 'Now'))
  }
  const all = membersOf(module, node)
  const members = all.filter(({ isInternal }) => !isInternal)
  const methods = members.filter((member) => isMethod(member.node))
  if (methods.length === 0 && !isClass(node)) return []
  const { declared, names } = typeParametersOf(module, node)
  const [now, then] = [`Now${names}`, `Then${names}`]
  const ofObjects = members.filter(({ node }) => !node.isStatic && node.type !== 'Constructor')
  const lines = [
    ...methods.map(({ node, access }) => wrapper(module, node, `${node.isStatic ? 'Now' : 'now'}${access}`)),
    ...members.filter(({ node }) => node.type === 'Constructor').map(({ node }) => wrapper(module, node, 'new Now')),
  ]
  for (const key of new Set(ofObjects.map((member) => member.key))) {
    const overloads = ofObjects.filter((member) => member.key === key)
    const code = overloads.map((member) => member.code).join(' ')
    const [{ node: first, access }] = overloads as [Member]
    if (style === 'named') {
      if (isMethod(first) || !isClass(node))
        lines.push(`{ const double: Pick<${now}, ${key}> = anything as { ${code} } }`)
      continue
    }
    lines.push(`{ const read: Pick<${then}, ${key}> = now }`)
    if (!isMethod(first)) continue
    const untyped = (first.function ?? first).params?.map(() => 'anything').join(', ')
    // `bind`, `call` and `Parameters` see only the last overload.
    const last = signatureOf(module, overloads.at(-1)?.node ?? first)
    lines.push(
      `{ let result = then${access}?.(${untyped}); const got = now${access}?.(${untyped}); result = got }`,
      `void (${last.head}: Parameters<NonNullable<${now}[${key}]>> => [${last.args}])`,
    )
  }
  const bases = [node.superClass ?? [], node.extends ?? []].flat().map((base) => ` | keyof ${module.text(base.span)}`)
  const known = ['never', ...all.map(({ key }) => key)].join(' | ')
  lines.push(`{ const uncovered: never = anything as Exclude<keyof ${then}, ${known}${bases.join('')}> }`)
  const isOpen =
    isClass(node) && !all.some(({ node }) => node.type === 'Constructor' && node.accessibility === 'private')
  const overrides = style === 'named' && isOpen ? methods.map(({ code }) => code) : []
  return [
    `function uses${declared}(now: ${isClass(node) ? now : `Required<${now}>`}, then: ${then}) {`,
    ...lines,
    '}',
    ...(overrides.length > 0 ? [`declare class Subclass${declared} extends ${now} {`, ...overrides, '}'] : []),
  ]
}

/** A double has no member that the release lacked, so each of those must be optional. */
function wholeDouble({ module, node }: Declared): string[] {
  if (node.type !== 'TsInterfaceDeclaration') return []
  const { names } = typeParametersOf(module, node)
  // A conditional type would stay unresolved while it has type parameters.
  const any = names.replaceAll(/\w+/g, 'any')
  return [`{ const added: Omit<Now${any}, keyof Then${any}> = {} }`]
}

/** A function with the signature of the release, which calls the present one. */
function wrapper(module: Module, member: Node, callee: string): string {
  const { head, result, names, args } = signatureOf(module, member)
  return `void (${head}${result} => ${callee}${names}(${args}))`
}

function signatureOf(module: Module, member: Node) {
  const node = member.function ?? member
  const { declared, names } = typeParametersOf(module, node)
  // In an interface, the span of a parameter leaves out its type.
  const spans = (node.params ?? []).map(({ span, typeAnnotation }) => ({
    ...span,
    end: (typeAnnotation?.span ?? span).end,
  }))
  const params = spans.map((span) => oneLine(module.text(span)))
  const args = params.map((param) => /^(?:\.\.\.)?\w+/.exec(param)?.[0] ?? 'anything')
  const rest = module.text({ start: spans.at(-1)?.end ?? member.span.start, end: member.span.end })
  const result = /\)(:.*?);?$/.exec(oneLine(rest))?.[1] ?? ''
  return { head: `${declared}(${params.join(', ')})`, result, names, args: args.join(', ') }
}

function membersOf(module: Module, { body = [], span }: Node): Member[] {
  const nodes = 'body' in body ? body.body : body
  const internal = new Set<string>()
  return nodes.map((node, at) => {
    const code = oneLine(module.text(node.span))
    const name = /^(?:(?:static|readonly|private|protected|get|set) (?=[\w[]))*(\[[^\]]*\]|\w+)/.exec(code)?.[1] ?? ''
    const doc = module.text({ start: nodes[at - 1]?.span.end ?? span.start, end: node.span.start })
    if (doc.includes('@internal') || node.accessibility || code.startsWith('#')) internal.add(name)
    const [access, key] = name.startsWith('[') ? [name, `typeof ${name.slice(1, -1)}`] : [`.${name}`, `'${name}'`]
    return { access, key, node, code, isInternal: internal.has(name) }
  })
}

function typeParametersOf(module: Module, { typeParams, typeParameters = typeParams }: Node) {
  if (!typeParameters) return { declared: '', names: '' }
  const names = typeParameters.parameters.map(({ name }) => name.value).join(', ')
  return { declared: oneLine(module.text(typeParameters.span)), names: `<${names}>` }
}

const isClass = ({ type }: Node) => type === 'ClassDeclaration'
const isMethod = ({ type, kind }: Node) => type === 'TsMethodSignature' || (type === 'ClassMethod' && kind === 'method')
const oneLine = (code: string) => code.replace(/\/\*\*.*?\*\//gs, '').replace(/\s+/g, ' ')
const declarationIn = (item: Node): Node => item.declaration ?? item
const nameOf = (node: Node) => (node.identifier ?? node.id ?? node.declarations?.[0]?.id)?.value

/** Exports each declaration. The types of two releases can be compared without private members, and with one brand. */
function openUp(folder: string, present: string): void {
  const name = `import(${JSON.stringify(join(present, 'synod/names.js'))}).Name`
  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.d.ts')) continue
    const code = readFileSync(join(folder, file), 'utf8')
      .replace(/^(?=declare (?!global)|type |interface )/gm, 'export ')
      .replace(/^ *(?:#private|private (?!constructor).*);$/gm, '')
      // No program uses an internal option or getter.
      .replace(/(@internal[^/]*\*\/)\n *(?:(?:readonly )?\w+\?|get \w+\(\)): .*;$/gm, '$1')
      .replace('const brand: unique symbol', `const brand: Exclude<keyof ${name}, keyof string>`)
    writeFileSync(join(folder, file), code)
  }
}

function exportsOf(module: Module): Declared[] {
  return module.body.flatMap((item) => {
    if (item.type === 'ExportAllDeclaration') return [sourceOf(module, item) ?? []].flat().flatMap(exportsOf)
    if (!item.type.startsWith('Export')) return []
    const names = item.specifiers?.map(({ exported, orig }) => (exported ?? orig)?.value) ?? [
      nameOf(declarationIn(item)),
    ]
    return names.flatMap((name = '') => [find(module, name) ?? []].flat().map((found) => ({ ...found, name })))
  })
}

/** The declaration that a module has or imports under a name; undefined for those of other projects. */
function find(module: Module, name: string): Declared | undefined {
  for (const item of module.body) {
    const node = declarationIn(item)
    if (nameOf(node) === name) return { name, module, node }
    const named = item.specifiers?.find(({ local, exported, orig }) => (local ?? exported ?? orig)?.value === name)
    const source = named !== undefined || item.type === 'ExportAllDeclaration' ? sourceOf(module, item) : undefined
    const found = source && find(source, (named?.imported ?? named?.orig)?.value ?? name)
    if (found !== undefined) return found
  }
  return undefined
}

const sourceOf = ({ path }: Module, { source }: Node): Module | undefined =>
  source?.value?.startsWith('.') ? moduleAt(join(dirname(path), source.value.replace(/js$/, 'd.ts'))) : undefined

const modules = new Map<string, Module>()

function moduleAt(path: string): Module {
  const known = modules.get(path)
  if (known !== undefined) return known
  // The spans of swc count bytes from an unknown start, which the empty statement gives away.
  const bytes = Buffer.from(`;${readFileSync(path, 'utf8')}`)
  const options = { syntax: 'typescript', dts: true } as const
  const { body, span } = parseSync(`${bytes}`, options) as unknown as { body: Node[]; span: Span }
  const text: Module['text'] = ({ start, end }) => `${bytes.subarray(start - span.start, end - span.start)}`
  modules.set(path, { path, body, text })
  return { path, body, text }
}
