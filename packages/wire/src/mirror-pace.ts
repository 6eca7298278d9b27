/**
 * A priest with many watchers asks their mirrors (client-side caches) to poll less often, in the body of its answer to
 * a poll. Older clients ignore it. This first byte marks such a body: the key-value law's answers are JSON, and never
 * start with it.
 */
const MARK = 0

/** Encodes a body that asks for the next poll after `ms`, up to 65,535. */
export const encodeMirrorPace = (ms: number): Uint8Array => Uint8Array.of(MARK, ms >> 8, ms)

/** Decodes the requested poll interval in ms; null for any other body. */
export const decodeMirrorPace = (body: Uint8Array): number | null =>
  body.length === 3 && body[0] === MARK ? 256 * (body[1] ?? 0) + (body[2] ?? 0) : null
