/** The name of the built-in law. It is defined here so that a web page can check it without loading that law. */
export const KEY_VALUE = 'key-value'

/**
 * A deterministic state machine (the paper, section 4): the same decrees in the same order give the same answers and
 * snapshots on every priest. Its state must come from the decrees alone, so it must not use a clock, randomness or any
 * other outside input. Priests compare their answers, and a priest stops answering when one of its own
 * differs. So let an answer depend on all that its decree wrote, for instance through a checksum. Otherwise only the
 * next snapshot shows the difference, and a priest may then just warn and go on answering.
 *
 * To change what an existing kind of decree does, pause the law first. A new kind needs no pause, but send it only once
 * all priests have the new code. In both cases, `restore()` must accept the snapshots of the old law.
 */
export interface Law {
  /**
   * The law's name. A parliament keeps the name and version that it was founded with, and refuses a priest with others.
   */
  readonly name: string
  /** The law's version, an integer from 1. */
  readonly version: number
  /**
   * Applies a decree and returns its answer. It must answer any bytes, so return a refusal for those that it cannot
   * parse. If it throws, every priest stops at that decree, and the parliament is unavailable until all priests have a
   * law that can apply it.
   *
   * The law may keep the decree's bytes. Its answer is copied, so it may reuse one buffer for all answers. The call
   * blocks the priest: if a decree takes more than 20 ms, a president may have to resign
   * (docs/programs/STATE-MACHINE.md).
   *
   * @param number the decree number. It increases from call to call, and may skip numbers
   * @param time the parliament's own clock, in whole ms. It starts near 0 at the founding, never decreases, and stops
   * while there is no president. Do not compare it with a wall clock
   */
  apply(decree: Uint8Array, number: number, time: number): Uint8Array
  /**
   * Answers a question, and must not change the state. If it throws, the caller gets an error and the priest keeps
   * running. The call blocks the priest.
   */
  query(question: Uint8Array): Uint8Array
  /**
   * Serialises the whole state. Equal states must give equal bytes.
   *
   * A law with a large state can return an iterable of chunks. Decrees are applied between chunks, but the chunks must
   * show the state as of the call, for instance from a copy. The first chunk is requested immediately, so a generator
   * can take the copy before its first `yield`. Each chunk is copied, so one buffer may be reused. {@link restore} gets
   * the chunks concatenated, so together they must equal the single `Uint8Array`.
   *
   * Anything omitted is lost at the next start. A `Map`'s order must be equal on all priests, also after a
   * {@link restore}.
   */
  snapshot(): Uint8Array | Iterable<Uint8Array>
  /**
   * Replaces the state with a snapshot. If it throws, the priest stops: correct the law, and start it with `--resume`.
   * @throws RangeError if the bytes are not a snapshot of this law
   */
  restore(snapshot: Uint8Array): void
}

/**
 * @internal Loads a snapshot from chunks of any size, alongside the current state. If the load is abandoned or a call
 * throws, the state is unchanged.
 */
export interface Restoring {
  /** Reads the next chunk. It keeps no reference to the bytes, so their buffer may be reused. */
  add(piece: Uint8Array): void
  /** Replaces the current state with the loaded one. */
  finish(): void
}
