import { plainPutJson } from './decree-json.js'
import { encodeUtf8 } from './encoding.js'

/** The most bytes that {@link PutJsonWriter} writes beside the body of a decree. */
export const PUT_JSON_HEAD_BYTES_MAX = 160

/** Writes decrees that are plain puts as JSON. Paxon itself does not use it, but releases have exported it. */
export class PutJsonWriter {
  private readonly target: Uint8Array

  constructor(target: Uint8Array) {
    this.target = target
  }

  /**
   * Writes `[number,decree],`, with the decree as `decreeJsonString` gives it.
   * @param at from here on there must be room for the decree and {@link PUT_JSON_HEAD_BYTES_MAX} more bytes
   * @returns the offset after it; -1 for any other decree
   */
  write(at: number, number: number, decree: Uint8Array): number {
    const json = plainPutJson(decree)
    if (json === null) return -1
    const bytes = encodeUtf8(`[${number},${json}],`)
    this.target.set(bytes, at)
    return at + bytes.length
  }
}
