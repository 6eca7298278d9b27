import { quoted } from '@paxon/wire'
import { Composer, isAlias, isMap, isScalar, isSeq, Lexer, type ParsedNode, Parser, visit } from 'yaml'
import { JSON_DEPTH_MAX } from '../input/json-input.ts'
import { checkChoice, type Document, namesProfile } from './documents.ts'
import { IMPORT_BYTES_MAX, IMPORT_KEYS_MAX, type ImportEntries, tooManyBytes } from './entries.ts'

/** The parser keeps a tree of the whole text, which can take several hundred times its size. */
export const YAML_BYTES_MAX = 1024 * 1024

const NULL = /^(?:~|null|Null|NULL|)$/
/** The YAML tags that are accepted. With any other, such as `!Ref` or `!!binary`, the text is not the real value. */
const PLAIN_TAG = /^(?:!|tag:yaml\.org,2002:(?:str|int|float|bool|null|timestamp|map|seq))$/

const MERGE_TAG = 'tag:yaml.org,2002:merge'

/** A setting's name as a stored key, and in Spring's dotted form. */
type Path = { readonly key: string; readonly dotted: string }
type Members = Map<string, { readonly at: number; readonly value: ParsedNode | null }>

/**
 * Flattens a YAML mapping into `entries`, like nested JSON. Scalars keep their text and are not converted.
 * @param chosen the numbers of the documents to read; null if the file must have only one
 * @throws RangeError as `entries` does
 */
export function readYaml(
  entries: ImportEntries,
  separator: string,
  chosen: ReadonlySet<number> | null,
  onNote?: (note: string) => void,
): void {
  if (Buffer.byteLength(entries.text) > YAML_BYTES_MAX)
    throw new RangeError(`has more than ${YAML_BYTES_MAX / 2 ** 20} MiB of YAML: divide it, or convert it to JSON`)
  const size = { nodes: 0, chars: 0 }
  const roots = rootsOf(entries, chosen, onNote)
  const spellings = roots.length > 1 ? new Spellings() : null
  for (const root of roots) {
    if (chosen !== null) entries.beginLayer()
    new YamlTree(entries, separator, root, size, spellings).addMembers(root, { key: '', dotted: '' }, 1)
    spellings?.endLayer()
  }
  entries.endLayers()
  if (spellings?.clash == null) return
  const { earlier, later, at } = spellings.clash
  const fault = entries.fault(
    at,
    `would keep ${quoted(earlier)} of an earlier document beside ${quoted(later)}, which Spring takes for the same setting,`,
    'spell both alike, nested or with dots',
  )
  if (roots.some((root) => hasProfile(root, ''))) throw fault
  onNote?.(`warning: the file ${fault.message}`)
}

/**
 * Detects a setting that is nested in one document (`a: {b: 1}`) and dotted in another (`a.b: 2`). In Spring the later
 * one overrides the earlier, but an import would write two keys.
 */
class Spellings {
  clash: { readonly earlier: string; readonly later: string; readonly at: number } | null = null
  /** Maps each setting's dotted name to its key: `below` for earlier documents, `layer` for the current one. */
  private readonly below = new Map<string, string>()
  private readonly layer = new Map<string, string>()

  /** Records a setting, noting a clash. An empty one writes no key, so later documents cannot clash with it. */
  add({ key, dotted }: Path, at: number, isEmpty: boolean): void {
    const earlier = this.below.get(dotted) ?? key
    if (earlier !== key && !namesProfile(dotted)) this.clash ??= { earlier, later: key, at }
    if (!isEmpty) this.layer.set(dotted, key)
    else if (earlier === key) this.below.delete(dotted)
  }

  endLayer(): void {
    for (const [dotted, key] of this.layer) this.below.set(dotted, key)
    this.layer.clear()
  }
}

function rootsOf(entries: ImportEntries, chosen: ReadonlySet<number> | null, onNote?: (note: string) => void) {
  const roots: ParsedNode[] = []
  const documents: Document[] = []
  let count = 0
  // Avoid the library's duplicate key check, which takes quadratic time, and its error messages, which may quote a
  // secret.
  for (const {
    contents,
    errors: [error],
  } of new Composer({ schema: 'failsafe', uniqueKeys: false }).compose(tokensOf(entries), true)) {
    if (error !== undefined)
      throw entries.fault(
        error.pos[0],
        `is not valid YAML (${error.code.toLowerCase().replaceAll('_', ' ')})`,
        adviceFor(entries.text),
      )
    count += 1
    if (contents === null || isNull(contents)) continue
    documents.push({ number: count, hasProfile: hasProfile(contents, '') })
    if (chosen?.has(count) === false) continue
    if (chosen === null && roots.length > 0)
      throw entries.fault(
        contents.range[0],
        'has a second document',
        "choose one with --document N, or layers as in --document '1,3'",
      )
    if (!isMap(contents)) throw entries.fault(contents.range[0], 'has no mapping', 'write lines such as "colour: blue"')
    roots.push(contents)
  }
  if (chosen !== null) checkChoice(chosen, documents, count, onNote)
  return roots
}

/** Whether a document names a Spring profile, with nested or dotted names. */
const hasProfile = (node: unknown, path: string): boolean =>
  isMap(node) &&
  node.items.some(({ key, value }) => {
    const name = `${path}${isScalar(key) ? key.source : ''}`
    return isMap(value) ? /^spring/i.test(name) && hasProfile(value, `${name}.`) : namesProfile(name)
  })

function adviceFor(text: string): string {
  if (/^```/m.test(text)) return 'remove the fence of Markdown around it'
  if (text.includes('\u00A0')) return 'replace its no-break spaces with ordinary ones'
  return 'indent with spaces, and put quotation marks around a value with special characters'
}

/** Yields the parser's tokens, rejecting deep nesting before it can overflow the stack. */
function* tokensOf(entries: ImportEntries) {
  const parser = new Parser()
  // A lone carriage return ends a line in YAML, but not for this library.
  for (const lexeme of new Lexer().lex(entries.text.replace(/\r(?!\n)/g, '\n'))) {
    yield* parser.next(lexeme)
    if (parser.stack.length > 2 * JSON_DEPTH_MAX) throw tooDeep(entries, parser.offset)
  }
  yield* parser.end()
}

class YamlTree {
  private readonly entries: ImportEntries
  private readonly separator: string
  private readonly targets = new Map<unknown, ParsedNode | undefined>()
  /** The total size of all documents with aliases expanded. It is limited, since a few lines can expand enormously. */
  private readonly size: { nodes: number; chars: number }
  private readonly spellings: Spellings | null

  constructor(
    entries: ImportEntries,
    separator: string,
    root: ParsedNode,
    size: YamlTree['size'],
    spellings: Spellings | null,
  ) {
    this.spellings = spellings
    this.entries = entries
    this.size = size
    this.separator = separator
    const anchors = new Map<string, ParsedNode>()
    visit(root, {
      Node: (place, node) => {
        if (isAlias(node)) this.targets.set(node, anchors.get(node.source))
        else if (node.anchor !== undefined) anchors.set(node.anchor, node as ParsedNode)
        if (node.tag !== undefined && !PLAIN_TAG.test(node.tag) && !(place === 'key' && isMerge(node as ParsedNode)))
          throw entries.fault(
            node.range?.[0] ?? 0,
            'has a tag, which begins with "!",',
            'remove it, or put the whole value in quotation marks',
          )
      },
    })
  }

  /**
   * Adds a mapping's or list's members recursively, and returns how many it has.
   * @param list the key of the outermost enclosing list, if any
   */
  addMembers(collection: ParsedNode, path: Path, depth: number, list?: string): number {
    const members = this.membersOf(collection, depth)
    for (const [name, { at, value }] of members) {
      const [key, dotted, node] = [path.key + name, path.dotted + name, this.resolved(value)]
      this.size.chars += key.length + (isScalar(node) ? node.source.length : 0)
      if (this.size.chars > IMPORT_BYTES_MAX) throw tooManyBytes(' once its aliases and keys are written out')
      const isEmpty = isMap(node) || isSeq(node) ? node.items.length === 0 : node === null || isNull(node)
      if (list === undefined && (isEmpty || !isMap(node))) this.spellings?.add({ key, dotted }, at, isEmpty)
      const inner = { key: key + this.separator, dotted: `${dotted}.` }
      if (node === null || isNull(node)) this.entries.skip(key, list)
      else if (isScalar(node)) this.entries.add(key, node.source, at, 'refuse', list)
      else if (this.addMembers(node, inner, depth + 1, list ?? (isSeq(node) ? key : undefined)) === 0)
        this.entries.skip(key, list)
    }
    return members.size
  }

  /**
   * Returns a node's members with `<<` merges resolved. Its own keys win over merged ones, and earlier merges over
   * later ones.
   */
  private membersOf(node: ParsedNode, depth: number): Members {
    const { entries } = this
    if (depth > JSON_DEPTH_MAX) throw tooDeep(entries, node.range[0])
    if (isSeq(node))
      return new Map(node.items.map((value, index) => [`${index}`, { at: (value.range ?? node.range)[0], value }]))
    const members: Members = new Map()
    let merged: Members | null = null
    for (const pair of isMap(node) ? node.items : []) {
      const [key, at] = [this.resolved(pair.key), (pair.key.range ?? node.range)[0]]
      if (!isScalar(key))
        throw entries.fault(
          at,
          'has a key that is a list or a mapping',
          'put a value such as {{ name }} in quotation marks',
        )
      // Reject invisible indentation, as pasted from a web page. YAML would make it part of the key, which would then
      // move to the top level.
      if (key.type === 'PLAIN' && /^[\s\u200B]/.test(key.source))
        throw entries.fault(at, 'has an invisible character before a key', 'indent with ordinary spaces')
      if (isMerge(key)) {
        // Reject a second `<<`, since YAML parsers disagree on which one wins.
        if (merged !== null) throw entries.fault(at, 'has the key "<<" twice,', 'write <<: [*FIRST, *SECOND]')
        merged = this.mergedBy(pair.value, at, depth)
      } else if (members.has(key.source))
        throw entries.fault(at, `has the key ${quoted(key.source)} twice,`, 'remove one of them')
      else members.set(key.source, { at, value: pair.value })
    }
    return merged === null ? members : fillIn(members, merged)
  }

  private mergedBy(value: ParsedNode | null, at: number, depth: number): Members {
    const source = this.resolved(value)
    const members: Members = new Map()
    for (const each of isSeq(source) ? source.items : [source]) {
      const map = this.resolved(each)
      if (!isMap(map)) throw this.entries.fault(at, 'merges something that is not a mapping', 'write <<: *NAME')
      fillIn(members, this.membersOf(map, depth + 1))
    }
    return members
  }

  private resolved(node: ParsedNode | null): ParsedNode | null {
    if (++this.size.nodes > IMPORT_KEYS_MAX)
      throw new RangeError(
        `has more than ${IMPORT_KEYS_MAX} keys and values once its aliases are written out: use fewer`,
      )
    if (!isAlias(node)) return node
    const target = this.targets.get(node)
    if (target !== undefined) return target
    throw this.entries.fault(
      node.range[0],
      'has an alias without an anchor',
      'put a value that begins with * in quotation marks',
    )
  }
}

function fillIn(members: Members, from: Members): Members {
  for (const [name, member] of from) if (!members.has(name)) members.set(name, member)
  return members
}

/** Whether a node is the merge key `<<`, either plain or with the explicit tag that yq writes. */
const isMerge = (node: ParsedNode): boolean =>
  isScalar(node) && node.source === '<<' && (node.tag === undefined ? node.type === 'PLAIN' : node.tag === MERGE_TAG)

const isNull = (node: ParsedNode): boolean =>
  isScalar(node) && (node.tag?.endsWith(':null') ?? (node.type === 'PLAIN' && NULL.test(node.source)))

const tooDeep = (entries: ImportEntries, at: number): RangeError =>
  entries.fault(at, `has more than ${JSON_DEPTH_MAX} levels`, 'nest less, and let no alias contain itself')
