import { ByteWriter, decodeUtf8, PIECE_BYTES } from '../encoding.js'
import { KEY_VALUE } from '../law.js'
import { encodeJson } from '../plain-json.js'

/** A snapshot of the key-value law has one list of JSON in each line. `KeyValueLaw.snapshot` says which there are. */

export const LINE_END = 0x0a

export function* piecesOf(lines: Iterable<readonly unknown[]>): Generator<Uint8Array, undefined> {
  let writer = new ByteWriter()
  for (const line of lines) {
    writer.bytes(encodeJson(line))
    writer.byte(LINE_END)
    if (writer.size < PIECE_BYTES) continue
    yield writer.done()
    writer = new ByteWriter()
  }
  yield writer.done()
}

/** Many lines are decoded at once, since the decoder takes longer to begin than to do a line. */
export function* linesOf(snapshot: Uint8Array, wrong = notASnapshot): Generator<readonly unknown[], undefined> {
  for (let from = 0; from < snapshot.length; ) {
    const end = snapshot.indexOf(LINE_END, Math.min(from + PIECE_BYTES, snapshot.length - 1))
    const lines = end < 0 ? null : decodeUtf8(snapshot.subarray(from, end))
    if (lines === null) throw wrong('a line is cut off or not UTF-8')
    for (const line of lines.split('\n')) yield parseLine(line)
    from = end + 1
  }
}

/** Empty for a line that is no list. */
export function parseLine(line: string): readonly unknown[] {
  try {
    const json: unknown = JSON.parse(line)
    return Array.isArray(json) ? json : []
  } catch {
    return []
  }
}

export const notASnapshot = (why: string) => new RangeError(`this is no snapshot of the ${KEY_VALUE} law: ${why}`)
