import * as z from 'zod'
import { utf8 } from './bytes.ts'
import { HEAD_AT, parseHead } from './frame.ts'
import { MESSAGES_MAX } from './limits.ts'
import type { JsonObject } from './message-fields.ts'
import { COMMA, LIST, LIST_END, OBJECT_END, RecentValues, Scanner } from './scanner.ts'
import { onFirstUse, parseHeadAs } from './schemas.ts'

type Heads = z.ZodDiscriminatedUnion<readonly z.ZodObject[]>

/**
 * Encodes and decodes the JSON header of a client-protocol frame. The header is a list of `heads`, one per message or
 * batch.
 *
 * In a frame with one message, `JSON.parse` and schema validation would cost more than all other work. The frequent
 * message types therefore have a fast path, which writes by concatenating strings and reads byte by byte. It accepts
 * only the exact output of `JSON.stringify`, and anything else falls back to the schema. A test compares the two paths.
 */
export class HeadCodec<Schema extends Heads> {
  private readonly schema: () => z.ZodType<z.output<Schema>[]>
  private readonly what: string
  private readonly layouts: readonly Layout[]

  /**
   * @param heads builds the schema on first need, so never on a side that only writes
   * @param withColumns the schemas that get the fast path
   * @param what describes a head in error messages
   */
  constructor(heads: () => Schema, withColumns: readonly Schema['options'][number][], what: string) {
    this.schema = onFirstUse(() => z.array(heads()).min(1).max(MESSAGES_MAX))
    this.what = what
    this.layouts = withColumns.map((head) => new Layout(head))
  }

  write(heads: readonly (z.output<Schema> & JsonObject)[]): string {
    let text = ''
    for (const head of heads) text += (text && ',') + (this.layoutOf(head)?.write(head) ?? JSON.stringify(head))
    return `[${text}]`
  }

  /**
   * Decodes a frame's header, which ends at offset `end`.
   *
   * @throws BadFrame
   */
  read(frame: Uint8Array, end: number): z.output<Schema>[] {
    const scanned = this.scan(new Scanner(frame, HEAD_AT), end)
    if (scanned !== null) return scanned as z.output<Schema>[]
    const heads = parseHeadAs(this.schema(), parseHead(frame, end), this.what)
    for (const head of heads as JsonObject[]) this.layoutOf(head)?.learn(head)
    return heads
  }

  private layoutOf({ type }: JsonObject): Layout | undefined {
    return this.layouts.find((layout) => layout.type === type)
  }

  private scan(scanner: Scanner, end: number): JsonObject[] | null {
    const heads: JsonObject[] = []
    while (heads.length < MESSAGES_MAX && scanner.skipByte(heads.length === 0 ? LIST : COMMA)) {
      const head = this.layouts.find(({ start }) => scanner.skip(start))?.read(scanner)
      if (head === undefined) return null
      heads.push(head)
    }
    return heads.length > 0 && scanner.skipByte(LIST_END) && scanner.at === end ? heads : null
  }
}

/**
 * The fast path for one message type, whose fields are integers, integer lists, and strings that need no JSON escaping.
 */
class Layout {
  readonly type: unknown
  readonly start: Uint8Array
  private readonly startText: string
  private readonly fields: readonly Field[]
  /** The schema's `refine` checks. */
  private readonly rules: readonly ((head: JsonObject) => unknown)[]

  constructor({ shape: { type, ...fields }, def }: z.ZodObject) {
    this.type = type.value
    this.startText = `{"type":"${this.type}"`
    this.start = utf8(this.startText)
    this.fields = Object.entries(fields).map(([name, schema]) => new Field(name, schema))
    this.rules = (def.checks ?? []).map((check) => (check as z.ZodCustom).def.fn)
  }

  write(head: JsonObject): string {
    let text = this.startText
    for (const field of this.fields) text += field.write(head[field.name])
    return `${text}}`
  }

  /** Scans the fields after `type`. Returns undefined to fall back to the schema. */
  read(scanner: Scanner): JsonObject | undefined {
    const head: JsonObject = { type: this.type }
    for (const field of this.fields) {
      const value = field.read(scanner)
      if (value !== undefined) head[field.name] = value
      else if (!field.isOptional) return undefined
    }
    return scanner.skipByte(OBJECT_END) && this.rules.every((holds) => holds(head)) ? head : undefined
  }

  /** Caches the strings and flags of a head that the schema has accepted, so that the fast path recognizes them. */
  learn(head: JsonObject): void {
    for (const field of this.fields) field.learn(head[field.name])
  }
}

class Field {
  readonly name: string
  readonly isOptional: boolean
  /** Scans this field. Returns undefined if it does not come next, or its value is invalid. */
  readonly read: (scanner: Scanner) => unknown
  private readonly label: string
  private readonly words = new RecentValues()

  constructor(name: string, schema: z.ZodType) {
    this.name = name
    this.isOptional = schema instanceof z.ZodOptional
    this.label = `,"${name}":`
    const label = utf8(this.label)
    if (schema instanceof z.ZodNumber) {
      const [min, max] = [schema.minValue ?? 0, schema.maxValue ?? 0]
      this.read = (scanner) => (scanner.skip(label) ? scanner.number(min, max) : undefined)
    } else if ((schema instanceof z.ZodOptional ? schema.unwrap() : schema) instanceof z.ZodCustom)
      this.read = (scanner) => (scanner.skip(label) ? scanner.column() : undefined)
    else this.read = (scanner) => this.words.scan(scanner)
  }

  write(value: unknown): string {
    if (value === undefined) return ''
    if (Array.isArray(value)) return `${this.label}[${value.length === 1 ? value[0] : value.join()}]`
    return typeof value === 'string' ? `${this.label}"${value}"` : this.label + value
  }

  learn(value: unknown): void {
    if (typeof value === 'string' || value === true) this.words.learn(value, this.write(value))
  }
}
