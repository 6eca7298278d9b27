import { parseSync } from '@swc/core'

/** What a TypeScript file uses from outside itself, read from its syntax tree. */
export interface SourceFacts {
  /** The modules in imports, re-exports, `import()`, `require()` and types. */
  readonly modules: ReadonlySet<string>
  /** Identifiers that are not the name of a property: `Date`, but not the one in `x.Date`. */
  readonly identifiers: ReadonlySet<string>
  /**
   * Identifiers that are not used as `name.property` but passed on, so that any of their properties may be used later.
   */
  readonly passedOn: ReadonlySet<string>
  /** Properties together with the identifier that they are read from: `Math.random`. */
  readonly members: ReadonlySet<string>
  /** Properties that are read from any object, and names that are imported. */
  readonly properties: ReadonlySet<string>
  /** All string literals. */
  readonly strings: ReadonlySet<string>
}

interface Node {
  readonly type: string
  readonly [field: string]: unknown
}

const isNode = (value: unknown): value is Node =>
  typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string'

const textOf = (value: unknown, type: string): string | null =>
  isNode(value) && value.type === type && typeof value.value === 'string' ? value.value : null

/** `name`, for `.name` and for `['name']`. */
function propertyName(property: unknown): string | null {
  if (isNode(property) && property.type === 'Computed') return textOf(property.expression, 'StringLiteral')
  return textOf(property, 'Identifier')
}

/** @throws if the text is not valid TypeScript */
export function sourceFacts(text: string): SourceFacts {
  const facts = {
    modules: new Set<string>(),
    identifiers: new Set<string>(),
    passedOn: new Set<string>(),
    members: new Set<string>(),
    properties: new Set<string>(),
    strings: new Set<string>(),
  }

  const visitFields = (node: object, except: readonly string[] = []) => {
    for (const [field, value] of Object.entries(node)) if (!except.includes(field)) visit(value)
  }

  const visitMember = (node: Node) => {
    const property = propertyName(node.property)
    const object = textOf(node.object, 'Identifier')
    if (property === null) return visitFields(node)
    facts.properties.add(property)
    if (object === null) return visit(node.object)
    facts.identifiers.add(object)
    facts.members.add(`${object}.${property}`)
  }

  const visitCall = (node: Node) => {
    const isImport =
      isNode(node.callee) && (node.callee.type === 'Import' || textOf(node.callee, 'Identifier') === 'require')
    const [first] = Array.isArray(node.arguments) ? node.arguments : []
    const module = textOf(first?.expression, 'StringLiteral')
    if (isImport && module !== null) facts.modules.add(module)
    visitFields(node)
  }

  const visit = (value: unknown): void => {
    if (Array.isArray(value)) return value.forEach(visit)
    if (typeof value !== 'object' || value === null) return
    if (!isNode(value)) return visitFields(value)
    switch (value.type) {
      case 'Identifier':
        facts.identifiers.add(String(value.value))
        facts.passedOn.add(String(value.value))
        return visit(value.typeAnnotation)
      case 'StringLiteral':
        facts.strings.add(String(value.value))
        return
      case 'MemberExpression':
        return visitMember(value)
      case 'CallExpression':
        return visitCall(value)
      case 'TsQualifiedName':
        return visit(value.left)
      case 'ImportSpecifier':
        facts.properties.add(textOf(value.imported, 'Identifier') ?? textOf(value.local, 'Identifier') ?? '')
        return visit(value.local)
    }
    const module = textOf(value.type === 'TsImportType' ? value.argument : value.source, 'StringLiteral')
    if (module !== null) facts.modules.add(module)
    // The key of a member of an object, class or type does not refer to anything, unless it is computed.
    visitFields(value, isNode(value.key) && value.key.type === 'Identifier' ? ['key'] : [])
  }

  visit(parseSync(text, { syntax: 'typescript', target: 'es2022' }))
  return facts
}
