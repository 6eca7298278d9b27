import type { Message } from '@paxon/synod'
import { utf8 } from './bytes.ts'
import type { BodySplitter } from './frame.ts'
import { decreesIn, type Field, type JsonObject, labelOf } from './message-fields.ts'
import { OBJECT_END, RecentValues, type Scanner } from './scanner.ts'

const LENGTHS = utf8(labelOf('lengths'))

interface FieldSlot {
  readonly name: string
  readonly field: Field<unknown>
  readonly label: string
  readonly labelBytes: Uint8Array
  readonly words: RecentValues
}

/**
 * A fast encoder and decoder for one type of message between priests. Each client write or read takes four or more such
 * messages, and `JSON` would cost several times as much.
 */
export class MessageLayout {
  /** The encoded prefix of every message of this type. */
  readonly start: Uint8Array
  readonly type: string
  private readonly startText: string
  private readonly places: readonly FieldSlot[]

  /** @param fields the message type's entry in `MESSAGES` */
  constructor(type: string, fields: object) {
    this.type = type
    this.startText = `{"type":"${type}"`
    this.start = utf8(this.startText)
    this.places = Object.entries(fields).map(([name, field]) => {
      const label = labelOf(name)
      return { name, field, label, labelBytes: utf8(label), words: new RecentValues() }
    })
  }

  /** Returns the message's JSON, and appends its decrees to `bytes`. */
  write(message: Message, bytes: Uint8Array[]): string {
    let text = this.startText
    for (const { name, field, label } of this.places)
      text += field.write((message as unknown as JsonObject)[name], label, bytes)
    return `${text}}`
  }

  /**
   * Scans the fields after `type`.
   * @returns undefined to fall back to the JSON parser; the message may still be valid
   * @throws BadFrame
   */
  scan(scanner: Scanner, bytes: BodySplitter): Message | undefined {
    const message: JsonObject = { type: this.type }
    for (const { name, field, labelBytes, words } of this.places) {
      const { form } = field
      const { at } = scanner
      let value: unknown
      if (form === 'word') value = words.scan(scanner)
      else if (form === 'decrees') value = scanDecrees(scanner, Number(message.from), bytes)
      else if (form !== 'list' && scanner.skip(labelBytes)) value = scanner.number(form[0], form[1])
      if (value !== undefined) message[name] = value
      else if (field.isOptional !== true || scanner.at !== at) return undefined
    }
    return scanner.skipByte(OBJECT_END) ? (message as unknown as Message) : undefined
  }

  /** Caches field values of a message that the JSON parser decoded, so that `scan` recognizes them next time. */
  learn(message: Message): void {
    for (const { name, field, label, words } of this.places) {
      const value = (message as unknown as JsonObject)[name]
      if (field.form === 'word' && value !== undefined) words.learn(value, field.write(value, label, []))
    }
  }
}

function scanDecrees(scanner: Scanner, from: number, bytes: BodySplitter): unknown {
  const lengths = scanner.skip(LENGTHS) ? scanner.column() : undefined
  return lengths && decreesIn({ lengths }, from, bytes)
}
