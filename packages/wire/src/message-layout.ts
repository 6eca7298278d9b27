import type { Message } from '@paxon/synod'
import { utf8 } from './bytes.js'
import type { BodySplitter } from './frame.js'
import { decreesIn, type Field, type JsonObject, labelOf } from './message-fields.js'
import { OBJECT_END, RecentValues, type Scanner } from './scanner.js'

const LENGTHS = utf8(labelOf('lengths'))

interface Place {
  readonly name: string
  readonly field: Field<unknown>
  readonly label: string
  readonly labelBytes: Uint8Array
  readonly words: RecentValues
}

/**
 * Writes and reads one kind of message between priests, as its fields say. Each write and each read of a citizen takes
 * four such messages or more, and `JSON` would cost several times as much for them.
 */
export class MessageLayout {
  /** The bytes with which such a message begins. */
  readonly start: Uint8Array
  readonly type: string
  private readonly startText: string
  private readonly places: readonly Place[]

  /** @param fields those of the message of this type */
  constructor(type: string, fields: object) {
    this.type = type
    this.startText = `{"type":"${type}"`
    this.start = utf8(this.startText)
    this.places = Object.entries(fields).map(([name, field]) => {
      const label = labelOf(name)
      return { name, field, label, labelBytes: utf8(label), words: new RecentValues() }
    })
  }

  /** @param bytes takes its decrees */
  write(message: Message, bytes: Uint8Array[]): string {
    let text = this.startText
    for (const { name, field, label } of this.places)
      text += field.write((message as unknown as JsonObject)[name], label, bytes)
    return `${text}}`
  }

  /**
   * Reads what follows the type.
   * @returns undefined where the general way has to decide, whether the message is valid or not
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

  /** @param message one that was read in the general way */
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
