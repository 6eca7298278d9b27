/** The name of the built-in law. A page that only shows its decrees can compare this without loading the law. */
export const KEY_VALUE = 'key-value'

/**
 * A deterministic state machine (the paper, section 4): the same decrees in the same order give the same answers and
 * the same snapshots on every priest. It must not use a clock, randomness or anything else outside of itself, since its
 * state must come from the decrees alone. Priests compare their answers to all decrees, and their snapshots. So a
 * difference between states is noticed when an answer differs, or else at the next snapshot.
 *
 * Pause the law before you change what an existing kind of decree does. Without a pause, add a new kind, and send it
 * only when all priests have it. In both cases, `restore()` must accept the snapshots of the old law.
 */
export interface Law {
  /** A parliament keeps the name and version that it was founded with. A priest with another law is refused. */
  readonly name: string
  /** A whole number from 1. */
  readonly version: number
  /**
   * Carries out a decree and answers it. It must answer any bytes: those that it cannot read are answered as refused.
   * If it throws, its priest stops, and so does every other priest at that decree. The parliament then stands still
   * until all priests have a law that carries the decree out.
   *
   * The law may keep the bytes of the decree. Its answer is copied, so it may use the same buffer for each answer. The
   * priest does nothing else meanwhile: if a decree takes more than 20 ms, a president may have to resign
   * (docs/programs/STATE-MACHINE.md).
   *
   * @param number the number of the decree. It rises from call to call, and may skip numbers
   * @param time parliament time in whole ms. It begins near 0 at the founding, never falls, and stands still while
   *    nobody presides. It is not a wall clock, so compare it only with other parliament times
   */
  apply(decree: Uint8Array, number: number, time: number): Uint8Array
  /**
   * Answers a question. It must not change the state. If it throws, whoever asked gets an error, and the priest goes
   * on. The priest does nothing else meanwhile.
   */
  query(question: Uint8Array): Uint8Array
  /**
   * The whole state as bytes. Equal states must give equal bytes.
   *
   * A law with a large state can return the bytes in pieces. They are drawn one by one, with decrees in between, and
   * must show the state as of the call, for instance from a copy. The first piece is drawn at once, so a generator can
   * take the copy before its first `yield`. Each piece is copied, so the same buffer may be used for all of them. The
   * pieces together must be what a single `Uint8Array` would be, since {@link restore} gets them as one.
   *
   * What it leaves out is lost at the next start. Mind the order of a `Map`, also after a {@link restore}.
   */
  snapshot(): Uint8Array | Iterable<Uint8Array>
  /**
   * Replaces the state. If it throws, the priest stops: correct the law, and start it with `--resume`.
   * @throws RangeError if the bytes are not a snapshot of this law
   */
  restore(snapshot: Uint8Array): void
}

/**
 * @internal A state that is read in pieces of any size, beside the present one. If it is dropped, or if a call throws,
 * nothing has changed.
 */
export interface Restoring {
  /** Keeps none of these bytes, so their buffer may be used again. */
  add(piece: Uint8Array): void
  /** Replaces the present state. */
  finish(): void
}
