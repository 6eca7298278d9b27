import { crc32 } from 'node:zlib'
import { KeyValueLaw } from '@paxon/law'

/** A key-value law whose answers a test can make wrong. */
export class TwistedLaw extends KeyValueLaw {
  /** Changes the answer to a decree. */
  twist: (answer: Uint8Array, number: number) => Uint8Array = (answer) => answer

  override apply(decree: Uint8Array, number: number): Uint8Array {
    return this.twist(super.apply(decree, number), number)
  }
}

/** Flips a bit of the record that contains the text, and corrects the checksum. */
export function flipped(records: Uint8Array, holds: string): Uint8Array {
  const bytes = Buffer.from(records)
  const at = bytes.indexOf(holds)
  for (let from = at; from >= 0; from--) {
    const length = bytes.readUInt32BE(from)
    const end = from + 8 + length
    const sum = () => crc32(bytes.subarray(from + 8, end), length)
    if (end <= at || end > bytes.length || sum() !== bytes.readUInt32BE(from + 4)) continue
    bytes.writeUInt8(bytes.readUInt8(at) ^ 2, at)
    bytes.writeUInt32BE(sum(), from + 4)
    break
  }
  return bytes
}
