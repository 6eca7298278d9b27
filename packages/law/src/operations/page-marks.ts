import { jsonPartOf } from '../attached-texts.ts'
import { encodeUtf8 } from '../encoding.ts'

// Inspects the first and last bytes of a list page, to avoid parsing it.

const LIST_BEGINS = encodeUtf8('{"entries":')
const LOCKS_BEGIN = encodeUtf8('{"places":')
const LIST_ENDS = encodeUtf8('"next":null}')

const isAt = (bytes: Uint8Array, at: number, part: Uint8Array): boolean =>
  at >= 0 && part.every((byte, i) => bytes[at + i] === byte)

export const isPageOfLocks = (answer: Uint8Array): boolean => isAt(answer, 0, LOCKS_BEGIN)

/** Whether `answer` is a list page that is followed by more pages. */
export const hasMore = (answer: Uint8Array): boolean =>
  (isAt(answer, 0, LIST_BEGINS) || isPageOfLocks(answer)) &&
  !isAt(answer, jsonPartOf(answer).length - LIST_ENDS.length, LIST_ENDS)
