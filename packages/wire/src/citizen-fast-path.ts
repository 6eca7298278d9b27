import type { Name } from '@paxon/synod'
import { utf8 } from './bytes.js'
import { MESSAGES_MAX } from './limits.js'

/**
 * Petitions and answers are most of what citizens and priests exchange, and for a single one `JSON.parse` and a
 * schema cost more than everything else that is done with its frame. So their heads are also written as text and read
 * byte by byte, in the one form that `JSON.stringify` gives them. The readers give null for any other form, valid or
 * not, and the schemas of `citizen.ts` decide then. A test compares the two ways.
 */

interface PetitionsHead {
  readonly type: 'petitions'
  readonly session: number
  readonly acked: number
  readonly left: number
  readonly ids: readonly number[]
  readonly seqs: readonly number[]
  readonly bytes: readonly number[]
}

interface AnswersHead {
  readonly type: 'answers'
  readonly parliament: string
  readonly by: Name
  readonly ids: readonly number[]
  readonly decrees: readonly number[]
  readonly bytes: readonly number[]
}

const PETITIONS = utf8('[{"type":"petitions","session":')
const ACKED = utf8(',"acked":')
const LEFT = utf8(',"left":')
const IDS = utf8(',"ids":[')
const SEQS = utf8('],"seqs":[')
const DECREES = utf8('],"decrees":[')
const BYTES = utf8('],"bytes":[')
const END = utf8(']}]')

/** The head of a frame with one petition. */
export const petitionText = (session: number, acked: number, left: number, id: number, seq: number, bytes: number) =>
  `[{"type":"petitions","session":${session},"acked":${acked},"left":${left},"ids":[${id}],"seqs":[${seq}],"bytes":[${bytes}]}]`

/** The head of a frame with one answer. Neither `parliament` nor `by` has a character that JSON escapes. */
export const answerText = (parliament: string, by: string, id: number, decree: number, bytes: number) =>
  `[{"type":"answers","parliament":"${parliament}","by":"${by}","ids":[${id}],"decrees":[${decree}],"bytes":[${bytes}]}]`

/** @param leftMax ms */
export function readPetitions(frame: Uint8Array, at: number, end: number, leftMax: number): PetitionsHead | null {
  const scanner = new Scanner(frame, at)
  if (!scanner.skip(PETITIONS)) return null
  const session = scanner.number()
  if (session < 1 || !scanner.skip(ACKED)) return null
  const acked = scanner.number()
  if (acked === NONE || !scanner.skip(LEFT)) return null
  const left = scanner.number()
  if (left === NONE || left > leftMax || !scanner.skip(IDS)) return null
  const ids = scanner.numbers(0)
  if (ids === null || !scanner.skip(SEQS)) return null
  const seqs = scanner.numbers(1)
  if (seqs === null || !scanner.skip(BYTES)) return null
  const bytes = scanner.numbers(0)
  if (bytes === null || !scanner.skip(END) || scanner.at !== end) return null
  if (seqs.length !== ids.length || bytes.length !== ids.length) return null
  return { type: 'petitions', session, acked, left, ids, seqs, bytes }
}

/** How the answers of one priest begin. */
interface Beginning {
  readonly parliament: string
  readonly by: Name
  readonly bytes: Uint8Array
}

/** One process may have citizens at several priests. */
const BEGINNINGS_MAX = 8

/**
 * All answers of one priest begin with the same bytes. They are remembered from a head that a schema has accepted, so
 * that neither name has to be read and checked again.
 */
export class AnswersReader {
  /** The last one learnt comes first. */
  private readonly beginnings: Beginning[] = []

  read(frame: Uint8Array, at: number, end: number): AnswersHead | null {
    const scanner = new Scanner(frame, at)
    const beginning = this.beginnings.find(({ bytes }) => scanner.skip(bytes))
    if (beginning === undefined) return null
    const ids = scanner.numbers(0)
    if (ids === null || !scanner.skip(DECREES)) return null
    const decrees = scanner.numbers(0)
    if (decrees === null || !scanner.skip(BYTES)) return null
    const bytes = scanner.numbers(0)
    if (bytes === null || !scanner.skip(END) || scanner.at !== end) return null
    if (decrees.length !== ids.length || bytes.length !== ids.length) return null
    return { type: 'answers', parliament: beginning.parliament, by: beginning.by, ids, decrees, bytes }
  }

  /** @param head one that a schema has accepted */
  learn({ parliament, by }: AnswersHead): void {
    if (this.beginnings.some((known) => known.parliament === parliament && known.by === by)) return
    const bytes = utf8(`[{"type":"answers","parliament":"${parliament}","by":"${by}","ids":[`)
    this.beginnings.unshift({ parliament, by, bytes })
    if (this.beginnings.length > BEGINNINGS_MAX) this.beginnings.pop()
  }
}

const COMMA = 0x2c
const ZERO = 0x30
/** The digits of the largest whole number that JavaScript knows exactly. Ids of sessions have as many. */
const DIGITS_MAX = 16
/** Stands for "no number here". */
const NONE = -1

/** Reads bytes from front to back. */
class Scanner {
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

  /** A number as JSON has it; {@link NONE} for anything else, and for one that JavaScript does not know exactly. */
  number(): number {
    const { at, bytes } = this
    let end = at
    let value = 0
    for (;;) {
      const digit = (bytes[end] ?? 0) - ZERO
      if (digit < 0 || digit > 9) break
      value = 10 * value + digit
      end += 1
    }
    const length = end - at
    if (length === 0 || length > DIGITS_MAX || (length > 1 && bytes[at] === ZERO)) return NONE
    if (value > Number.MAX_SAFE_INTEGER) return NONE
    this.at = end
    return value
  }

  /** One number or more, each at least `min`, with commas between them. */
  numbers(min: number): number[] | null {
    const numbers: number[] = []
    for (;;) {
      const number = this.number()
      if (number < min || numbers.length === MESSAGES_MAX) return null
      numbers.push(number)
      if (this.bytes[this.at] !== COMMA) return numbers
      this.at += 1
    }
  }
}
