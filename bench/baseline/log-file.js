import { fdatasync, fsyncSync, openSync, writeSync } from 'node:fs'
import { crc32 } from 'node:zlib'

/** The file to which each process of the baseline writes, and the format of its records. */
const FILE_BYTES = 64 * 1024 * 1024

/**
 * The file is filled with zeros at first, so that a sync does not have to allocate blocks. When it is full, it is
 * written again from its start.
 */
export class LogFile {
  #fd
  #offset = 0

  /** @param {string} path */
  constructor(path) {
    this.#fd = openSync(path, 'w')
    writeSync(this.#fd, Buffer.alloc(FILE_BYTES))
    fsyncSync(this.#fd)
  }

  /**
   * Writes a record and syncs it. The caller must wait for `synced` before it appends the next one.
   *
   * @param {Buffer} record
   * @param {() => void} synced
   */
  append(record, synced) {
    if (this.#offset + record.length > FILE_BYTES) this.#offset = 0
    const written = writeSync(this.#fd, record, 0, record.length, this.#offset)
    if (written !== record.length) throw new Error(`only ${written} of ${record.length} bytes were written`)
    this.#offset += record.length
    fdatasync(this.#fd, (error) => {
      if (error) throw error
      synced()
    })
  }
}

const HEADER_BYTES = 8

/**
 * A batch as it is written to the file and sent to the followers: length, CRC-32, and the client's messages.
 *
 * @param {Buffer[]} messages
 */
export function encodeRecord(messages) {
  const record = Buffer.concat([Buffer.alloc(HEADER_BYTES), ...messages])
  record.writeUInt32LE(record.length - HEADER_BYTES, 0)
  record.writeUInt32LE(crc32(record.subarray(HEADER_BYTES)), 4)
  return record
}

/** @param {Buffer} record @returns {Buffer} its messages */
export function decodeRecord(record) {
  const messages = record.subarray(HEADER_BYTES)
  if (record.readUInt32LE(0) !== messages.length || record.readUInt32LE(4) !== crc32(messages))
    throw new Error('a record has a wrong length or checksum')
  return messages
}
