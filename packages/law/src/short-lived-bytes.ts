/** V8 allocates typed arrays up to this length on its heap. Allocating a longer one takes ten times as long. */
export const HEAP_BYTES_MAX = 64
/** Longer arrays, up to this length, are carved from a shared buffer to avoid that cost. */
export const SHARING_BYTES_MAX = 1_024
const SHARED_BYTES = 8 * 1_024

let shared = new ArrayBuffer(0)
let sharedLeft = 0

/** Returns a zeroed array. It may be a view of a shared buffer, so retaining it can retain up to 8 KiB. */
export function shortLivedBytes(length: number): Uint8Array {
  if (length <= HEAP_BYTES_MAX || length > SHARING_BYTES_MAX) return new Uint8Array(length)
  if (length > sharedLeft) {
    shared = new ArrayBuffer(SHARED_BYTES)
    sharedLeft = SHARED_BYTES
  }
  const bytes = new Uint8Array(shared, SHARED_BYTES - sharedLeft, length)
  sharedLeft -= length
  return bytes
}
