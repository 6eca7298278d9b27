import type { PetitionId } from '../calls/call.js'
import type { Stored } from '../calls/law-calls.js'

// Updates of one key send their writes without waiting for each other's answers. "Chained writes" in
// docs/internals/PROTOCOL.md says why that is safe.

/** The most updates in one chain. */
const UPDATES_MAX = 32
/** The most characters in the values of one chain. One rival's write makes all of them travel in vain. */
const CHARS_MAX = 64 * 1024

/** What a key had as of a decree. */
export type KeyState = Stored & { readonly decree: number }

/** What an update needs to know of a key in order to write it. */
export interface Basis {
  readonly value: string | null
  readonly ttlMs?: number | undefined
}

/** The write of an update, from when it leaves. The next update may build on it before it has an answer. */
export class SentWrite implements Basis {
  readonly value: string
  readonly ttlMs: number | undefined
  /** Its number in a session. It has none while it waits in the client's queue. */
  id: PetitionId | null = null
  /** The state that it has committed. Null if it has failed or its outcome is unknown, and undefined until then. */
  result: KeyState | null | undefined
  readonly settled: Promise<KeyState | null>
  #resolve: (result: KeyState | null) => void = () => {}

  constructor(value: string, ttlMs: number | undefined) {
    this.value = value
    this.ttlMs = ttlMs
    this.settled = new Promise((resolve) => {
      this.#resolve = resolve
    })
  }

  settle(result: KeyState | null): void {
    this.result = result
    this.#resolve(result)
  }

  /** The number by which a petition of this session can name it. No petition has the number 0. */
  seqIn({ session }: PetitionId): number {
    return this.id?.session === session ? this.id.seq : 0
  }
}

/**
 * The updates that build on one write of the first in a queue, one after another.
 *
 * It takes updates only until that write has its answer. A chain that went on as long as any write is under way would
 * leave other clients no gap in which to write the key.
 */
export class Chain<Member> {
  readonly #members: Set<Member>
  readonly #first: SentWrite
  #last: SentWrite
  #chars: number
  /** The member whose function runs. Nobody can follow until it has handed on. */
  #working: Member | null = null

  constructor(member: Member, first: SentWrite) {
    this.#members = new Set([member])
    this.#first = first
    this.#last = first
    this.#chars = first.value.length
  }

  has(member: Member): boolean {
    return this.#members.has(member)
  }

  get hasFollowers(): boolean {
    return this.#members.size > 1
  }

  /** Whether another update may follow now. Its value will probably be as long as the last one. */
  get isOpen(): boolean {
    const isUnderWay = this.#first.result === undefined && this.#last.result === undefined
    return isUnderWay && this.#working === null && this.#members.size < UPDATES_MAX && this.hasRoomFor(this.#last.value)
  }

  hasRoomFor(value: string): boolean {
    return this.#chars + value.length <= CHARS_MAX
  }

  /** @returns the write that the new member builds on */
  admit(member: Member): SentWrite {
    this.#members.add(member)
    this.#working = member
    return this.#last
  }

  /** Does nothing unless it is this member's turn. @param write null if it writes nothing */
  handOn(member: Member, write: SentWrite | null): void {
    if (this.#working !== member) return
    this.#working = null
    if (write === null) return
    this.#last = write
    this.#chars += write.value.length
  }
}
