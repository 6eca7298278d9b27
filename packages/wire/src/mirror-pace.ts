/**
 * A priest with a crowd of watchers asks their mirrors to read less often. It says so in the body of its answer to such
 * a read, which older clients ignore. No answer of the key-value law, which is JSON, begins with this byte.
 */
const MARK = 0

/** The body that asks for the next read after so many ms, up to 65,535. */
export const encodeMirrorPace = (ms: number): Uint8Array => Uint8Array.of(MARK, ms >> 8, ms)

/** Null for any other body. */
export const decodeMirrorPace = (body: Uint8Array): number | null =>
  body.length === 3 && body[0] === MARK ? 256 * (body[1] ?? 0) + (body[2] ?? 0) : null
