import { drawable } from '@paxon/law'
import type { PetitionId } from '../calls/call.ts'
import type { Stored } from '../calls/law-calls.ts'

// A chain pipelines updates of one key: each sends its write before the previous one is answered. "Chained writes" in
// docs/internals/PROTOCOL.md explains why that is safe.

/** The most updates in one chain. */
let UPDATES_MAX = 32
/**
 * The maximum total characters of the values in one pipeline of updates. It limits the waste when another client writes
 * the key first, which makes the whole pipeline fail.
 */
let CHARS_MAX = 64 * 1024

/** A key's state as of a decree. */
export type KeyState = Stored & Basis & { readonly decree: number }

/** What an update needs to know of a key in order to write it. */
export interface Basis {
  readonly value: string | null
  readonly ttlMs?: number | undefined
  /** The answer to a failed write has the key's value and TTL, but leaves its lease `unknown`. */
  readonly lease?: number | 'unknown' | undefined
}

/** Returns the state of a key that a write of `decree` has given this value and lifetime. */
export function stateAfter({ value, ttlMs, lease }: Basis, decree: number): KeyState {
  if (value === null) return { decree, value, version: null }
  return { decree, value, version: decree, lease, ...(ttlMs !== undefined && { ttlMs }) }
}

/** An update's write, from when it is submitted. The next update may build on it before it is answered. */
export class SentWrite {
  readonly to: Basis & { readonly value: string }
  /** The write's session and sequence number; null while it is queued in the client. */
  id: PetitionId | null = null
  /** The committed state. Undefined while pending; null if the write failed or its outcome is unknown. */
  result: KeyState | null | undefined
  readonly #outcome = Promise.withResolvers<KeyState | null>()
  readonly settled = this.#outcome.promise

  constructor(to: SentWrite['to']) {
    this.to = to
  }

  settle(result: KeyState | null): void {
    this.result = result
    this.#outcome.resolve(result)
  }

  /**
   * Returns this write's sequence number, so that a later write can be made conditional on it. If this write was not
   * sent in `session`, returns 0, which makes that condition fail.
   */
  seqIn({ session }: PetitionId): number {
    return this.id?.session === session ? this.id.seq : 0
  }
}

/**
 * A pipeline of updates of one key. Each update starts from the previous one's value before that write is answered.
 *
 * The pipeline accepts new updates only until its first write is answered. So a write of another client
 * spoils only the updates of one round trip.
 */
export class Chain<Member> {
  readonly #members: Set<Member>
  readonly #first: SentWrite
  #last: SentWrite
  #chars: number
  /**
   * The update whose function is running. No other update can join meanwhile, since it would need that function's
   * result.
   */
  #working: Member | null = null

  constructor(member: Member, first: SentWrite) {
    this.#members = new Set([member])
    this.#first = first
    this.#last = first
    this.#chars = first.to.value.length
  }

  has(member: Member): boolean {
    return this.#members.has(member)
  }

  /** Whether another update may join, assuming that its value is as long as the last one. */
  get isOpen(): boolean {
    const isUnderWay = this.#first.result === undefined && this.#last.result === undefined
    return (
      isUnderWay && this.#working === null && this.#members.size < UPDATES_MAX && this.hasRoomFor(this.#last.to.value)
    )
  }

  hasRoomFor(value: string): boolean {
    return this.#chars + value.length <= CHARS_MAX
  }

  /**
   * Adds an update to the pipeline.
   * @returns the write that it builds on
   */
  admit(member: Member): SentWrite {
    this.#members.add(member)
    this.#working = member
    return this.#last
  }

  /**
   * Records that the function of `member` has finished, so that the next update can join. Does nothing unless `member`
   * is the one running.
   * @param write null if `member` writes nothing
   */
  handOn(member: Member, write: SentWrite | null): void {
    if (this.#working !== member) return
    this.#working = null
    if (write === null) return
    this.#last = write
    this.#chars += write.to.value.length
  }
}

drawable((draw) => {
  UPDATES_MAX = draw('UPDATES_MAX', UPDATES_MAX)
  CHARS_MAX = draw('CHARS_MAX', CHARS_MAX)
})
