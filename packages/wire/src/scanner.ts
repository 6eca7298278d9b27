import { utf8 } from './bytes.ts'
import { MESSAGES_MAX } from './limits.ts'

export const [COMMA, LIST, LIST_END, OBJECT_END] = [0x2c, 0x5b, 0x5d, 0x7d]
const ZERO = 0x30

/** Scans a frame's JSON header byte by byte. It accepts only the exact form that `JSON.stringify` produces. */
export class Scanner {
  at: number
  private readonly bytes: Uint8Array

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes
    this.at = at
  }

  /** Skips `expected` if it comes next, and reports whether it did. */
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

  /**
   * Scans a JSON integer between `min` and `max`; undefined for anything else.
   *
   * @param max must be a safe integer
   */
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

  /** Scans a non-empty list of integers, one per message; undefined for anything else. */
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

/**
 * How many recent values are cached per message field. One is too few: a process may talk to several priests, and a
 * president alternates between a few quorums.
 */
const WORDS_MAX = 8

/**
 * Caches a field's recently validated values, so that the fast path can match their bytes without parsing them again.
 */
export class RecentValues {
  private readonly known: { readonly value: unknown; readonly text: string; readonly bytes: Uint8Array }[] = []

  /** Consumes and returns the cached value that comes next; undefined if none does. */
  scan(scanner: Scanner): unknown {
    for (const { value, bytes } of this.known) if (scanner.skip(bytes)) return value
    return undefined
  }

  /**
   * Caches `value`, which must not be modified afterwards.
   *
   * @param text the field's JSON with this value
   */
  learn(value: unknown, text: string): void {
    if (this.known.some((word) => word.text === text)) return
    if (this.known.unshift({ value, text, bytes: utf8(text) }) > WORDS_MAX) this.known.pop()
  }
}
