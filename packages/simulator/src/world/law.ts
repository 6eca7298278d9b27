import { KeyValueLaw, type Law, parseAttached } from '@paxon/law'
import type { LargeValuesPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const PLUS = 0x2b
const QUESTION = 0x3f

/** Called for each decree that a law executes. If a decree is executed twice, it is called twice. */
export type OnExecuted = (number: number, body: Uint8Array) => void

/** The law of simulated parliaments: the built-in key-value law and counters. It reports which decrees it executes. */
export class SimulatedLaw implements Law {
  /**
   * The law's name is sent in each founding, and frames are hashed, so another name would change the hash of every run.
   */
  readonly name = 'witness'
  readonly version = 1
  private readonly registers = new KeyValueLaw()
  private readonly counters = new Map<string, number>()
  private readonly onExecuted: OnExecuted

  constructor(onExecuted: OnExecuted = () => {}) {
    this.onExecuted = onExecuted
  }

  apply(decree: Uint8Array, number: number): Uint8Array {
    this.onExecuted(number, decree)
    const addition = readAddition(decree)
    if (addition === null) return this.registers.apply(decree, number)
    const total = this.total(addition.counter) + addition.amount
    this.counters.set(addition.counter, total)
    return encoder.encode(String(total))
  }

  query(question: Uint8Array): Uint8Array {
    if (question[0] !== QUESTION) return this.registers.query(question)
    return encoder.encode(String(this.total(decoder.decode(question.subarray(1)))))
  }

  snapshot(): Uint8Array {
    const registers = Buffer.from(this.registers.snapshot()).toString('base64')
    return encoder.encode(JSON.stringify([registers, [...this.counters].sort(([a], [b]) => (a < b ? -1 : 1))]))
  }

  restore(snapshot: Uint8Array): void {
    const [registers, counters] = JSON.parse(decoder.decode(snapshot)) as [string, [string, number][]]
    this.registers.restore(Buffer.from(registers, 'base64'))
    this.counters.clear()
    for (const [counter, total] of counters) this.counters.set(counter, total)
  }

  private total(counter: string): number {
    return this.counters.get(counter) ?? 0
  }
}

/**
 * Returns the product's built-in law, which has leases and locks but not the simulator's counters. It reports expired
 * leases and sweeps of expired keys.
 */
export function reportingKeyValueLaw(
  onExpired: (leases: readonly number[], number: number) => void,
  onSwept: (number: number) => void,
): KeyValueLaw {
  const law = new KeyValueLaw()
  const expire = law.expire.bind(law)
  law.expire = (leases, number, time) => {
    const ended = expire(leases, number, time)
    onExpired(ended, number)
    return ended
  }
  const sweep = law.sweep.bind(law)
  law.sweep = (number, ...rest) => {
    onSwept(number)
    return sweep(number, ...rest)
  }
  return law
}

/** Makes `law` report each decree that it is given, before anything that was planted in it can alter the decree. */
export function reportDecrees(law: Law, onExecuted: OnExecuted): void {
  const apply = law.apply.bind(law)
  law.apply = (decree, number, ...rest) => {
    onExecuted(number, decree)
    return apply(decree, number, ...rest)
  }
}

/** Encodes a write or read request for the built-in law. */
export const bodyOf = (json: object): Uint8Array => encoder.encode(JSON.stringify(json))

/** Reads an answer of the built-in law. Any field may be missing, since the law may have refused. */
export const readJson = <T>(answer: Uint8Array): T => parseAttached(answer) as T

export interface Addition {
  readonly counter: string
  readonly amount: number
  readonly token: string
}

/**
 * Encodes a decree that adds to a counter. Addition is not idempotent, so the total reveals a decree applied twice.
 *
 * @param token a string unique to this petition
 */
export const additionBody = (counter: string, amount: number, token: string): Uint8Array =>
  encoder.encode(`+${counter} ${amount} ${token}`)

/** @returns null if the body was not made by {@link additionBody} */
export function readAddition(body: Uint8Array): Addition | null {
  if (body[0] !== PLUS) return null
  const [counter = '', amount = '', token = ''] = decoder.decode(body.subarray(1)).split(' ')
  return { counter, amount: Number(amount), token }
}

/** The inquiry for the total of a counter. */
export const totalQuestion = (counter: string): Uint8Array => encoder.encode(`?${counter}`)

/** Reads the answer to an addition or to {@link totalQuestion}. */
export const readTotal = (answer: Uint8Array): number => Number(decoder.decode(answer))

/** Returns a petition's token (unique id); null if it has no value, such as a delete. */
export function tokenOfBody(body: Uint8Array): string | null {
  const addition = readAddition(body)
  if (addition !== null) return addition.token
  const { op, value, to, shared } = parseAttached(body) as Partial<
    Record<'op' | 'value' | 'to', string> & { shared: boolean }
  >
  // A value serves as the petition's unique id, but not for these lock requests. The library asks for a shared lock
  // again after losing a lease, and all of a citizen's steals have the same value.
  if (op === 'share' || op === 'steal' || shared) return null
  const written = value ?? to
  return written === undefined || written === '' ? null : tokenOfValue(written)
}

/** Separates a value's unique id from the length to which the value is padded, as in `c1-7~65536`. */
const LENGTH_MARK = '~'
const PADDING = '.'
/**
 * Values of this length have quotes in their padding. The client then sends them as raw bytes after the request's JSON,
 * rather than escaped inside it.
 */
export const QUOTED_BYTES = 48

/**
 * Makes some values of a run large, until together they have as many bytes as the plan allows. Checkers compare only
 * each value's token (short unique id), while priests and citizens carry the whole values.
 */
export class LargeValues {
  private readonly plan: LargeValuesPlan | null
  private readonly chance: Chance
  private bytes = 0

  constructor(plan: LargeValuesPlan | null, chance: Chance) {
    this.plan = plan
    this.chance = chance
  }

  /** @returns `token`, sometimes with a length appended that makes it stand for a large value */
  maybeEnlarge(token: string): string {
    if (this.plan === null || this.bytes >= this.plan.bytesInAll || !this.chance.happens(this.plan.share)) return token
    const bytes = Math.floor(this.chance.logBetween(...this.plan.bytes))
    this.bytes += bytes
    return enlarged(token, bytes)
  }
}

export const enlarged = (token: string, bytes: number): string => `${token}${LENGTH_MARK}${bytes}`

export const isLarge = (token: string): boolean => token.includes(LENGTH_MARK)

/** Returns the value that a citizen writes for a token (unique id): the token itself, padded if it ends in a length. */
export const valueOfToken = (token: string): string =>
  token.padEnd(lengthOf(token), lengthOf(token) === QUOTED_BYTES ? `${PADDING}"` : PADDING)

/**
 * Strips the padding from a value that was read, leaving its token (unique id). A value of the wrong length is returned
 * unchanged, and so matches no token.
 */
export function tokenOfValue(value: string): string {
  const end = value.indexOf(PADDING)
  const token = end < 0 ? value : value.slice(0, end)
  return lengthOf(token) === value.length ? token : value
}

function lengthOf(token: string): number {
  const mark = token.indexOf(LENGTH_MARK)
  return mark < 0 ? token.length : Number(token.slice(mark + 1))
}
