import { drawable } from '../drawn-limits.ts'
import { decodeUtf8, encodeUtf8Into, INTEGER_BYTES, readInteger, utf8Length, writeInteger } from '../encoding.ts'
import { FINGERPRINT_CHARS, ONCE_ID_CHARS, type Tag } from '../operations/idempotency.ts'
import { AddressIndex } from './address-index.ts'

/** What the law remembers of an operation with a tag (operations/idempotency.ts). */
export interface IdempotencyRecord extends Tag {
  /** The account or rights-file entry that sent the operation; null for the main secret. */
  readonly owner: string | null
  /** The decree that carried it out. */
  readonly decree: number
  /** The last decree that had its tag. */
  readonly askedIn: number
  /** The reading of the TTL clock after which a sweep drops the record: ms, but whole seconds. */
  readonly endsAt: number
  /** The answer, as JSON. */
  readonly result: string
  /** Whether it counts against the budget for locks and leases. */
  readonly isOfLease: boolean
}

/** The offsets of a packed record's fields. Its result follows in UTF-8. A tag has 6 bits in each character. */
const FINGERPRINT = (ONCE_ID_CHARS * 6) / 8
const OWNER = FINGERPRINT + (FINGERPRINT_CHARS * 6) / 8
const DECREE = OWNER + 2
const ASKED_IN = DECREE + INTEGER_BYTES
const ENDS_AT = ASKED_IN + INTEGER_BYTES
const LENGTH = ENDS_AT + 4
const RESULT = LENGTH + 2

/** In the field of the owner: the record was deleted. */
const DELETED = 0xffff
/** The bit of the field `LENGTH` that holds `isOfLease`. */
const OF_LEASE = 0x8000
let CHUNK_BYTES = 64 * 1024

/** Consecutive records. An *address* is `number * CHUNK_BYTES` plus a record's offset. */
interface Chunk {
  readonly number: number
  bytes: Uint8Array
  /** The offset of the first record, which is not deleted, and the end of the last. */
  from: number
  to: number
  /** The size of the records that are not deleted. */
  liveBytes: number
  /** Whether a snapshot may still read `bytes` up to `to`, which must therefore be copied before they are changed. */
  isShared: boolean
}

/** The result of a plain put, which is stored as an empty one. */
const putResult = (decree: number): string => `{"version":${decree}}`
const keptOf = ({ result, decree }: IdempotencyRecord): string => (result === putResult(decree) ? '' : result)

/** Returns the size of a record in its buffer: 40 bytes for a put. */
export const packedBytesOf = (record: IdempotencyRecord): number => RESULT + utf8Length(keptOf(record))

/**
 * Records in the order of their making, packed into buffers, since V8 would need six times the memory for objects.
 * Where they lie differs between priests, so nothing that the law answers may depend on it.
 */
export class PackedRecords {
  size = 0
  /** Oldest first. None is empty. */
  private readonly chunks = new Set<Chunk>()
  /** The same by their numbers, which are used again. */
  private readonly chunksByNumber: (Chunk | undefined)[] = []
  /** The chunk to which records are appended. */
  private last: Chunk | null = null
  /** The addresses of all records, by the first 32 bits of their ids. */
  private readonly index = new AddressIndex()
  /** The names of the owners by their numbers in the records. The number of one without records is used again. */
  private readonly names: (string | null)[] = []
  private readonly owners = new Map<string | null, { readonly number: number; records: number }>()
  private readonly freeNumbers: number[] = []
  /** Holds the id that is being looked for. */
  private readonly wanted = new Uint8Array(FINGERPRINT)

  get heapBytes(): number {
    return this.size * AddressIndex.ENTRY_BYTES
  }

  /** The `endsAt` of the oldest record; infinite without records. */
  get firstEnd(): number {
    const chunk = this.chunks.values().next().value
    return chunk ? readNumber(chunk.bytes, chunk.from + ENDS_AT, 4) * 1_000 : Number.POSITIVE_INFINITY
  }

  get oldest(): IdempotencyRecord | undefined {
    const chunk = this.chunks.values().next().value
    return chunk && unpack(chunk.bytes, chunk.from, this.names)
  }

  get(id: string): IdempotencyRecord | undefined {
    const address = this.addressOf(id)
    return address === undefined ? undefined : unpack(this.chunkAt(address).bytes, address % CHUNK_BYTES, this.names)
  }

  /** Appends a record whose id is new. */
  add(record: IdempotencyRecord): void {
    const size = packedBytesOf(record)
    const chunk = this.chunkWithRoomFor(size)
    const { bytes, to: at } = chunk
    writeTag(bytes, at, record.id + record.fingerprint)
    writeNumber(bytes, at + OWNER, 2, this.numberFor(record.owner))
    writeInteger(bytes, at + DECREE, record.decree)
    writeInteger(bytes, at + ASKED_IN, record.askedIn)
    writeNumber(bytes, at + ENDS_AT, 4, record.endsAt / 1_000)
    writeNumber(bytes, at + LENGTH, 2, (size - RESULT) | (record.isOfLease ? OF_LEASE : 0))
    if (size > RESULT) encodeUtf8Into(record.result, bytes.subarray(at + RESULT))
    chunk.to += size
    chunk.liveBytes += size
    this.index.add(hashAt(bytes, at), chunk.number * CHUNK_BYTES + at)
    this.size += 1
  }

  setAskedIn(id: string, askedIn: number): void {
    const address = this.addressOf(id)
    if (address !== undefined)
      writeInteger(writable(this.chunkAt(address)), (address % CHUNK_BYTES) + ASKED_IN, askedIn)
  }

  delete({ id, owner }: IdempotencyRecord): void {
    const address = this.addressOf(id)
    if (address === undefined) return
    const chunk = this.chunkAt(address)
    this.erase(chunk, address % CHUNK_BYTES)
    this.tidy(chunk)
    this.release(owner, 1)
  }

  deleteAllOf(owner: string): void {
    const { number, records = 0 } = this.owners.get(owner) ?? {}
    if (number === undefined) return
    for (const chunk of this.chunks) {
      for (const at of offsetsIn(chunk)) if (ownerAt(chunk.bytes, at) === number) this.erase(chunk, at)
      this.tidy(chunk)
    }
    this.release(owner, records)
  }

  /** Returns the records as of this call, oldest first. They share the buffers, and later changes do not show. */
  frozen(): Iterable<IdempotencyRecord> {
    const [chunks, names] = [Array.from(this.chunks, (chunk) => ({ ...chunk })), [...this.names]]
    for (const chunk of this.chunks) chunk.isShared = true
    return (function* () {
      // Let go of each buffer once it is read, since it may have been copied or swept meanwhile.
      for (let chunk = chunks.shift(); chunk !== undefined; chunk = chunks.shift())
        for (const at of offsetsIn(chunk)) yield unpack(chunk.bytes, at, names)
    })()
  }

  private addressOf(id: string): number | undefined {
    const { wanted } = this
    writeTag(wanted, 0, id)
    return this.index.find(hashAt(wanted, 0), (address) => {
      const { bytes } = this.chunkAt(address)
      return wanted.every((byte, i) => byte === bytes[(address % CHUNK_BYTES) + i])
    })
  }

  private chunkAt(address: number): Chunk {
    const chunk = this.chunksByNumber[Math.floor(address / CHUNK_BYTES)]
    if (chunk === undefined) throw new RangeError(`no idempotency record is at ${address}`)
    return chunk
  }

  private chunkWithRoomFor(size: number): Chunk {
    const { last } = this
    if (last !== null && last.to + size <= CHUNK_BYTES) return last
    const [bytes, free] = [new Uint8Array(CHUNK_BYTES), this.chunksByNumber.indexOf(undefined)]
    const number = free < 0 ? this.chunksByNumber.length : free
    this.last = { number, bytes, from: 0, to: 0, liveBytes: 0, isShared: false }
    this.chunks.add(this.last)
    this.chunksByNumber[number] = this.last
    if (last !== null) this.tidy(last)
    return this.last
  }

  private erase(chunk: Chunk, at: number): void {
    const size = sizeAt(chunk.bytes, at)
    this.index.delete(hashAt(chunk.bytes, at), chunk.number * CHUNK_BYTES + at)
    this.size -= 1
    chunk.liveBytes -= size
    if (at > chunk.from) writeNumber(writable(chunk), at + OWNER, 2, DELETED)
    else chunk.from = offsetsIn({ ...chunk, from: at + size }).next().value ?? chunk.to
  }

  /** Frees the memory of deleted records, which no budget counts, once they take an eighth of a chunk. */
  private tidy(chunk: Chunk): void {
    if (chunk.liveBytes === 0) {
      this.chunks.delete(chunk)
      this.chunksByNumber[chunk.number] = undefined
      if (chunk === this.last) this.last = null
      return
    }
    // The oldest chunk shrinks from its front with each sweep, and is soon gone.
    const spanBytes = chunk.bytes.length - (chunk === this.chunks.values().next().value ? chunk.from : 0)
    if (chunk === this.last || chunk.liveBytes >= (7 / 8) * spanBytes) return
    const [bytes, base] = [new Uint8Array(chunk.liveBytes), chunk.number * CHUNK_BYTES]
    let to = 0
    for (const at of offsetsIn(chunk)) {
      const size = sizeAt(chunk.bytes, at)
      this.index.move(hashAt(chunk.bytes, at), base + at, base + to)
      bytes.set(chunk.bytes.subarray(at, at + size), to)
      to += size
    }
    Object.assign(chunk, { bytes, from: 0, to, isShared: false })
  }

  /** Counts another record of an owner, and returns the owner's number. */
  private numberFor(name: string | null): number {
    const owner = this.owners.get(name) ?? { number: this.freeNumbers.pop() ?? this.names.length, records: 0 }
    if (owner.records++ === 0) {
      this.owners.set(name, owner)
      this.names[owner.number] = name
    }
    return owner.number
  }

  private release(name: string | null, records: number): void {
    const owner = this.owners.get(name)
    if (owner === undefined) return
    owner.records -= records
    if (owner.records > 0) return
    this.owners.delete(name)
    this.freeNumbers.push(owner.number)
  }
}

function writable(chunk: Chunk): Uint8Array {
  if (chunk.isShared) Object.assign(chunk, { bytes: chunk.bytes.slice(), isShared: false })
  return chunk.bytes
}

const hashAt = (bytes: Uint8Array, at: number): number => readNumber(bytes, at, 4)
const ownerAt = (bytes: Uint8Array, at: number): number => readNumber(bytes, at + OWNER, 2)
const sizeAt = (bytes: Uint8Array, at: number): number => RESULT + (readNumber(bytes, at + LENGTH, 2) & ~OF_LEASE)

/** Yields the offsets of the records that are not deleted. */
function* offsetsIn({ bytes, from, to }: Chunk): Generator<number, undefined> {
  for (let at = from; at < to; at += sizeAt(bytes, at)) if (ownerAt(bytes, at) !== DELETED) yield at
}

function unpack(bytes: Uint8Array, at: number, names: readonly (string | null)[]): IdempotencyRecord {
  const [decree, end] = [readInteger(bytes, at + DECREE), at + sizeAt(bytes, at)]
  return {
    id: readTag(bytes, at, at + FINGERPRINT),
    fingerprint: readTag(bytes, at + FINGERPRINT, at + OWNER),
    owner: names[ownerAt(bytes, at)] ?? null,
    decree,
    askedIn: readInteger(bytes, at + ASKED_IN),
    endsAt: readNumber(bytes, at + ENDS_AT, 4) * 1_000,
    result: end === at + RESULT ? putResult(decree) : (decodeUtf8(bytes.subarray(at + RESULT, end)) ?? ''),
    isOfLease: readNumber(bytes, at + LENGTH, 2) >= OF_LEASE,
  }
}

function readNumber(bytes: Uint8Array, at: number, length: number): number {
  let number = 0
  for (let i = 0; i < length; i++) number = number * 256 + (bytes[at + i] ?? 0)
  return number
}

function writeNumber(bytes: Uint8Array, at: number, length: number, number: number): void {
  for (let i = 0; i < length; i++) bytes[at + i] = number >>> (8 * (length - 1 - i))
}

/** The characters of a tag: those of base64url. The law also runs in browsers that cannot decode that. */
const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
const VALUES = Uint8Array.from({ length: 128 }, (_, code) => DIGITS.indexOf(String.fromCharCode(code)))

function writeTag(bytes: Uint8Array, at: number, text: string): void {
  for (let i = 0; i < text.length; i += 4) {
    let group = 0
    for (let j = i; j < i + 4; j++) group = (group << 6) | (VALUES[text.charCodeAt(j)] ?? 0)
    writeNumber(bytes, at + (i / 4) * 3, 3, group)
  }
}

function readTag(bytes: Uint8Array, from: number, to: number): string {
  const codes: number[] = []
  for (let at = from; at < to; at += 3) {
    const group = readNumber(bytes, at, 3)
    for (let shift = 18; shift >= 0; shift -= 6) codes.push(DIGITS.charCodeAt((group >>> shift) & 63))
  }
  return String.fromCharCode(...codes)
}

drawable((draw) => {
  CHUNK_BYTES = draw('CHUNK_BYTES', CHUNK_BYTES)
})
