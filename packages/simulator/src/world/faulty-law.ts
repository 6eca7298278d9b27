import { crc32 } from 'node:zlib'
import { getQuestion, jsonPartOf, type Law } from '@paxon/law'
import type { LawErrorPlan } from '../faults/plan.ts'
import type { Call } from './history.ts'
import { readAddition, readJson, tokenOfValue } from './law.ts'

/** What the faulty law has stored under its corrupted key from decree `number` on. */
export interface Stored {
  readonly number: number
  readonly value: string | null
  readonly version: number | null
}

const SPACE = Buffer.from(' ')
/** The first letter of a corrupted value. No client writes such a value. */
const WRONG_LETTER = 'X'

export const isCorrupted = (value: string): boolean => value.startsWith(WRONG_LETTER)

/**
 * Makes one priest's law go wrong once, and records what that law then holds.
 *
 * A priest answers from its state until a comparison of checksums shows the fault. So clients may see what is recorded
 * here, and nothing else that is wrong. They must not see even that in a call that they begin after the priest has
 * noticed the fault.
 */
export class FaultyLaw {
  /** The corrupted key; null before the fault, and if only an answer is wrong. */
  key: string | null = null
  /** Whether the priest has noticed a fault, and has begun to rebuild its law. */
  isNoticed = false
  /** Whether a kill or a new ledger has ended the wrong state before a comparison had shown the fault. */
  hasEndedUnnoticed = false
  /** Whether the operator has given up the wrong answers. They must not halt a priest after that. */
  isGivenUp = false
  readonly plan: LawErrorPlan
  private readonly calls: readonly Call[]
  private readonly log: (text: string) => void
  private readonly stored: Stored[] = []
  /** Whether only the noticing priest has sent a frame, by the frame's checksum. */
  private readonly frames = new Map<number, boolean>()
  private hasErred = false
  private appliedTo = 0
  /** The decree from which the law has the right value again; null before that. */
  private overwrittenAt: number | null = null
  /** How many calls had begun when the wrong state ended; null before that. */
  private callsAtEnd: number | null = null

  /** @param calls all calls of the run, which grow */
  constructor(plan: LawErrorPlan, calls: readonly Call[], log: (text: string) => void) {
    this.plan = plan
    this.calls = calls
    this.log = log
  }

  /** Plants the fault in the law with which the priest starts. */
  plantIn(law: Law): void {
    const apply = law.apply.bind(law)
    law.apply = (decree, number, ...rest) => {
      // A priest that takes a new ledger applies the decrees again, in the same process.
      if (number <= this.appliedTo) this.stateEnded()
      this.appliedTo = number
      const corrupted = this.hasErred || number < this.plan.from ? null : this.corrupted(decree, number)
      const answer = apply(corrupted ?? decree, number, ...rest)
      if (this.key !== null && this.callsAtEnd === null) this.record(law, decree, number)
      return corrupted === null || this.plan.harms === 'a value' ? answer : withSpace(answer)
    }
  }

  get hasWrongState(): boolean {
    return this.hasErred && this.callsAtEnd === null
  }

  /** Records that the priest has noticed a fault of its law. */
  noticed(): void {
    this.isNoticed = true
    this.stateEnded()
  }

  /** Records that the priest has dropped its state. */
  stateEnded(): void {
    if (!this.hasWrongState) return
    this.callsAtEnd = this.calls.length
    this.hasEndedUnnoticed = !this.isNoticed
  }

  /** Records a frame that any priest sends to a client. */
  frameSent(priest: string, frame: Uint8Array): void {
    const sum = crc32(frame)
    this.frames.set(sum, this.isNoticed && priest === this.plan.priest && this.frames.get(sum) !== false)
  }

  /** Whether a frame that a client has received was certainly sent by the faulty priest after it had noticed. */
  wasSentAfterNotice(frame: Uint8Array): boolean {
    return this.isNoticed && this.frames.get(crc32(frame)) === true
  }

  /**
   * What the faulty law had under {@link key} as of this decree; undefined before the fault, and once it was
   * overwritten.
   */
  storedAt(decree: number): Stored | undefined {
    if (this.overwrittenAt !== null && decree >= this.overwrittenAt) return undefined
    return this.stored.findLast(({ number }) => number <= decree)
  }

  /** Whether a call was answered with what the faulty law held, and began before that state ended. */
  mayHaveAnswered(call: Call): boolean {
    const how = call.ended?.how
    if (how?.kind !== 'answered' || call.wish.key !== this.key) return false
    const { value, version, decree } = how.reply
    const stored = this.storedAt(decree)
    if (stored === undefined || this.calls.indexOf(call) >= (this.callsAtEnd ?? this.calls.length)) return false
    return value === (stored.value && tokenOfValue(stored.value)) && version === stored.version
  }

  /** Returns what the law applies in place of `decree` if it goes wrong here, and otherwise null. */
  private corrupted(decree: Uint8Array, number: number): Uint8Array | null {
    const { priest, harms = 'an answer' } = this.plan
    const { op, key = '', value = '' } = operationIn(decree)
    // Other checkers replay the keys of locks, TTLs and limits, so only the registers of `SimulatedCitizen` are harmed.
    if (harms !== 'an answer' && (op !== 'put' || !/^k\d/.test(key))) return null
    this.hasErred = true
    this.log(`the law of ${priest} corrupts ${harms} at decree ${number}`)
    if (harms === 'an answer') return decree
    this.key = key
    const bytes = Buffer.from(decree)
    bytes.write(WRONG_LETTER, bytes.indexOf(tokenOfValue(value)))
    return bytes
  }

  private record(law: Law, decree: Uint8Array, number: number): void {
    const { op, key } = operationIn(decree)
    if (key !== this.key) return
    // A cas may have another result than in the other laws, so only a put or a delete makes the key right again.
    if (this.stored.length > 0 && (op === 'put' || op === 'delete')) this.overwrittenAt ??= number
    const { value, version } = readJson<Stored>(law.query?.(getQuestion(key)) ?? SPACE)
    this.stored.push({ number, value, version })
  }
}

const operationIn = (decree: Uint8Array): Partial<Record<'op' | 'key' | 'value', string>> =>
  readAddition(decree) === null ? readJson(decree) : {}

/** A space after the JSON changes the answer's digest (checksum), but not what citizens parse. */
function withSpace(answer: Uint8Array): Uint8Array {
  const json = jsonPartOf(answer)
  return Buffer.concat([json, SPACE, answer.subarray(json.length)])
}
