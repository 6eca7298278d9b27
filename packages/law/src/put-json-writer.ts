import { plainPutJson } from './decree-json.js'
import { encodeUtf8 } from './encoding.js'

/** The maximum bytes that {@link PutJsonWriter} writes in addition to a decree's body. */
export const PUT_JSON_HEAD_BYTES_MAX = 160

/**
 * Writes put decrees that need no escaping as JSON. Paxon itself does not use it; it is kept because releases have
 * exported it.
 */
export class PutJsonWriter {
  private readonly target: Uint8Array

  constructor(target: Uint8Array) {
    this.target = target
  }

  /**
   * Writes `[number,decree],`, with the decree formatted as by `decreeJsonString`.
   * @param at an offset with space for the decree and {@link PUT_JSON_HEAD_BYTES_MAX} more bytes
   * @returns the offset after the output; -1 if the decree is not a plain put
   */
  write(at: number, number: number, decree: Uint8Array): number {
    const json = plainPutJson(decree)
    if (json === null) return -1
    const bytes = encodeUtf8(`[${number},${json}],`)
    this.target.set(bytes, at)
    return at + bytes.length
  }
}
