/**
 * Mirrors (client-side caches) poll their priest. A priest with many of them answers with a special body, which asks
 * them to poll less often. That body starts with this byte, which no JSON answer of the
 * key-value law does.
 */
const MARK = 0

/** Encodes a body that asks for the next poll after `ms`, up to 65,535. */
export const encodeMirrorPace = (ms: number): Uint8Array => Uint8Array.of(MARK, ms >> 8, ms)

/** Decodes the requested poll interval in ms; null for any other body. */
export const decodeMirrorPace = (body: Uint8Array): number | null =>
  body.length === 3 && body[0] === MARK ? 256 * (body[1] ?? 0) + (body[2] ?? 0) : null
