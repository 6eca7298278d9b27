import { createHash } from 'node:crypto'
import { nameOf } from '@paxon/synod'
import { BackupCheck, type BackupHead, backupStart } from '../src/index.ts'
import { bytesOf } from './kit.ts'

const snapshot = bytesOf('a state of some bytes')
const head: BackupHead = {
  parliament: '00112233445566778899aabbccddeeff',
  decree: 17,
  digest: createHash('sha256').update(snapshot).digest('hex').slice(0, 32),
  bytes: snapshot.length,
  level: 3,
  law: { name: 'key-value', version: 1 },
  alpha: 4_096,
  priests: ['alpha', 'beta', 'gamma'].map(nameOf),
}
const file = Buffer.concat([backupStart(head), snapshot])
function readBackup(bytes: Uint8Array, pieceBytes: number) {
  const check = new BackupCheck()
  const pieces: Uint8Array[] = []
  for (let at = 0; at < bytes.length; at += pieceBytes) pieces.push(check.add(bytes.subarray(at, at + pieceBytes)))
  return { ...check.finish(), snapshot: Buffer.concat(pieces) }
}

const refusalOf = (bytes: Uint8Array): string => {
  try {
    readBackup(bytes, 50)
  } catch (error) {
    if (error instanceof RangeError) return error.message
    throw error
  }
  return 'read'
}

test.each([1, 7, 1_000])('a backup is read back as it was written, in pieces of %d bytes', (pieceBytes) => {
  const { snapshot: read, ...rest } = readBackup(file, pieceBytes)
  expect(rest).toEqual(head)
  expect(Buffer.compare(read, snapshot)).toBe(0)
})

test('a file that was cut anywhere is said to be cut short', () => {
  expect(refusalOf(Buffer.alloc(0))).toMatch(/^is empty/)
  for (let length = 1; length < file.length; length++)
    expect(`${length} ${refusalOf(file.subarray(0, length))}`).toMatch(/^\d+ is cut short/)
})

test('one changed byte anywhere is found', () => {
  for (let at = 0; at < file.length; at++) {
    const changed = Buffer.from(file)
    changed[at] = (changed[at] ?? 0) ^ 1
    expect(`${at} ${refusalOf(changed)}`).toMatch(at < 8 ? /is not a backup/ : /is damaged|is cut short/)
  }
})

test('bytes after the end are found', () => {
  expect(refusalOf(Buffer.concat([file, bytesOf('\n')]))).toMatch(/bytes follow/)
})

test('a backup of a higher feature level is checked like any other', () => {
  const later = backupStart({ ...head, level: 99 })
  expect(refusalOf(Buffer.concat([later, snapshot]))).toBe('read')
})

test('another file is not a backup', () => {
  expect(refusalOf(bytesOf('{"parliament":null}'))).toMatch(/is not a backup/)
})

test.each([
  ['28b52ffd04580100', /zstd -dc/],
  ['fd377a585a000004', /xz -dc/],
  ['425a683931415926', /bzip2 -dc/],
  [Buffer.from('\ufeffPAXONBAK', 'utf16le').toString('hex'), /PowerShell.*--to/],
])('a file that begins with %s is named for what it is', (first, cause) => {
  expect(refusalOf(Buffer.from(first, 'hex'))).toMatch(cause)
})
