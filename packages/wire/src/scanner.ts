import { utf8 } from './bytes.js'
import { MESSAGES_MAX } from './limits.js'

export const [COMMA, LIST, LIST_END, OBJECT_END] = [0x2c, 0x5b, 0x5d, 0x7d]
const ZERO = 0x30

/** Reads the head of a frame from front to back, where it has the one form that `JSON.stringify` gives it. */
export class Scanner {
  at: number
  private readonly bytes: Uint8Array

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes
    this.at = at
  }

  /** Skips these bytes if they come next, and tells whether they did. */
  skip(expected: Uint8Array): boolean {
    const { at, bytes } = this
    for (let i = 0; i < expected.length; i++) if (bytes[at + i] !== expected[i]) return false
    this.at = at + expected.length
    return true
  }

  skipByte(expected: number): boolean {
    if (this.bytes[this.at] !== expected) return false
    this.at += 1
    return true
  }

  /** A whole number as JSON has it; undefined for anything else. @param max one that JavaScript knows exactly */
  number(min: number, max: number): number | undefined {
    const { at, bytes } = this
    let end = at
    let value = 0
    while (value <= max) {
      const digit = (bytes[end] ?? 0) - ZERO
      if (digit < 0 || digit > 9) break
      value = 10 * value + digit
      end += 1
    }
    if (end === at || (end > at + 1 && bytes[at] === ZERO) || value < min || value > max) return undefined
    this.at = end
    return value
  }

  /** A list with a whole number for each message. */
  column(): number[] | undefined {
    const numbers: number[] = []
    while (numbers.length < MESSAGES_MAX && this.skipByte(numbers.length === 0 ? LIST : COMMA)) {
      const number = this.number(0, Number.MAX_SAFE_INTEGER)
      if (number === undefined) return undefined
      numbers.push(number)
    }
    return numbers.length > 0 && this.skipByte(LIST_END) ? numbers : undefined
  }
}

/** One process may have citizens at several priests, and a president changes between a few quorums. */
const WORDS_MAX = 8

/** The last values of a field that were read in the general way, so that they need not be read and checked again. */
export class RecentValues {
  private readonly known: { readonly value: unknown; readonly text: string; readonly bytes: Uint8Array }[] = []

  /** Undefined unless one of them comes next. */
  scan(scanner: Scanner): unknown {
    for (const { value, bytes } of this.known) if (scanner.skip(bytes)) return value
    return undefined
  }

  /** @param text the field with this value, which nobody may change any more */
  learn(value: unknown, text: string): void {
    if (this.known.some((word) => word.text === text)) return
    if (this.known.unshift({ value, text, bytes: utf8(text) }) > WORDS_MAX) this.known.pop()
  }
}
