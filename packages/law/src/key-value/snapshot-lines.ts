import { decodeUtf8, encodeUtf8, joined, PIECE_BYTES } from '../encoding.ts'
import { KEY_VALUE } from '../law.ts'

/** A snapshot of the key-value law has one JSON array per line. `KeyValueLaw.snapshot` documents the lines. */

export const LINE_END = 0x0a

/**
 * Encodes lines into chunks. The encoder is called once per chunk, since its call overhead exceeds the cost of a line.
 */
export function* piecesOf(lines: Iterable<readonly unknown[]>): Generator<Uint8Array, undefined> {
  let text = ''
  for (const line of lines) {
    text += `${JSON.stringify(line)}\n`
    if (text.length < PIECE_BYTES) continue
    yield encodeUtf8(text)
    text = ''
  }
  yield encodeUtf8(text)
}

/** Reads the lines of a snapshot that arrives in chunks of any size. It retains no reference to the chunks. */
export class LineReader {
  /** Copies of the fragments of the current, incomplete line. */
  private begun: Uint8Array[] = []

  /** @throws RangeError if the last line is incomplete */
  finish(): void {
    if (this.begun.length > 0) throw notASnapshot(CUT_OFF)
  }

  /** Yields the lines that this chunk completes. */
  *linesIn(piece: Uint8Array): Generator<readonly unknown[], undefined> {
    const end = piece.lastIndexOf(LINE_END) + 1
    const from = end > 0 && this.begun.length > 0 ? piece.indexOf(LINE_END) + 1 : 0
    if (from > 0) yield* linesOf(joined([...this.begun.splice(0), piece.subarray(0, from)]))
    yield* linesOf(piece.subarray(from, end))
    if (end < piece.length) this.begun.push(new Uint8Array(piece.subarray(end)))
  }
}

const CUT_OFF = 'a line is cut off or not UTF-8'

/** Parses complete lines. Many are decoded together, since the decoder's call overhead exceeds the cost of a line. */
export function* linesOf(snapshot: Uint8Array, wrong = notASnapshot): Generator<readonly unknown[], undefined> {
  for (let from = 0; from < snapshot.length;) {
    const end = snapshot.indexOf(LINE_END, Math.min(from + PIECE_BYTES, snapshot.length - 1))
    const lines = end < 0 ? null : decodeUtf8(snapshot.subarray(from, end))
    if (lines === null) throw wrong(CUT_OFF)
    for (const line of lines.split('\n')) yield parseLine(line)
    from = end + 1
  }
}

/** Parses one line. Returns an empty array if the line is not a JSON array. */
export function parseLine(line: string): readonly unknown[] {
  try {
    const json: unknown = JSON.parse(line)
    return Array.isArray(json) ? json : []
  } catch {
    return []
  }
}

export const notASnapshot = (why: string) => new RangeError(`this is not a snapshot of the ${KEY_VALUE} law: ${why}`)
