import { createHash } from 'node:crypto'
import { join } from 'node:path'
import {
  encodeEnvelope,
  getQuestion,
  KeyValueLaw,
  LawExecutor,
  putBody,
  readGetAnswer,
  SESSION_ID_MIN,
} from '@paxon/law'
import { type BackupHead, backupStart, type Disk, readLedger, readSnapshot } from '@paxon/ledger'
import { type Name, nameOf } from '@paxon/synod'
import { temporaryFolder } from '../folder.ts'
import { memoryInUse } from '../memory.ts'

/** What the tests of this folder share. */

export const PARLIAMENT = '00112233445566778899aabbccddeeff'
export const SESSION = SESSION_ID_MIN + 1

/** Decrees 1 to 3 open a session and write two keys. */
export const DECREES = [
  encodeEnvelope({ kind: 'session', time: 5, uniqueId: SESSION }),
  ...['colour', 'shape'].map((key, index) => petition(index + 1, putBody(key, `value of ${key}`))),
]

export function petition(seq: number, body: Uint8Array): Uint8Array {
  return encodeEnvelope({ kind: 'decree', session: SESSION, seq, acked: 0, time: 10 * seq, body })
}

/** Decree 4 grants a lease with a key and a lock, for which lease 7 waits. */
export const LEASED = [
  ...DECREES,
  ...[
    { op: 'lease', ttl: 60_000 },
    { op: 'put', key: 'nodes/a', value: 'here', lease: 4 },
    { op: 'lock', lock: 'nightly', lease: 4, permits: 1, value: 'ada', wait: true },
    { op: 'lease', ttl: 5_000 },
    { op: 'lock', lock: 'nightly', lease: 7, permits: 1, value: 'bob', wait: true },
  ].map((operation, index) => petition(index + 3, Buffer.from(JSON.stringify(operation)))),
]

function snapshotAfter(decrees: readonly Uint8Array[]): Uint8Array {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 4_096, level: 3 })
  for (const [index, decree] of decrees.entries()) executor.apply(index + 1, decree)
  return executor.snapshot()
}

function startOf(snapshot: Iterable<Uint8Array>, change: Partial<BackupHead>): Buffer {
  const hash = createHash('sha256')
  let bytes = 0
  for (const piece of snapshot) {
    hash.update(piece)
    bytes += piece.length
  }
  return backupStart({
    parliament: PARLIAMENT,
    decree: DECREES.length,
    digest: hash.digest('hex').slice(0, 32),
    bytes,
    level: 3,
    law: { name: 'key-value', version: 1 },
    alpha: 4_096,
    priests: namesOf('alpha', 'beta', 'gamma'),
    ...change,
  })
}

export function backupOf(change: Partial<BackupHead> = {}, decrees: readonly Uint8Array[] = DECREES): Buffer {
  const snapshot = snapshotAfter(decrees)
  return Buffer.concat([startOf([snapshot], { decree: decrees.length, ...change }), snapshot])
}

/** A backup of 48 MiB, made while it is drawn. `grownBytes` is how much more the process holds at its last piece. */
export class LargeBackup {
  grownBytes = Number.NaN

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    const inUse = () => {
      const { heapUsed, arrayBuffers } = memoryInUse()
      return heapUsed + arrayBuffers
    }
    const before = inUse()
    yield startOf(this.snapshot(), {})
    yield* this.snapshot()
    this.grownBytes = inUse() - before
  }

  private *snapshot(): Generator<Uint8Array> {
    yield snapshotAfter(DECREES)
    for (let key = 100; key < 196; key++) yield Buffer.from(`["z${key}","${'x'.repeat(2 ** 19)}",3]\n`)
  }
}

/** What the law of a priest that has not run yet begins with. */
export function beginningOf(disk: Disk, folder: string) {
  const reading = readLedger(disk, folder)
  if (reading?.me == null) throw new Error(`no ledger in ${folder}`)
  const { founding, passedTo } = reading.durableState
  const [snapshot] = reading.snapshots
  const bytes = snapshot === undefined ? null : readSnapshot(disk, folder, snapshot)
  if (founding === null || snapshot === undefined || bytes === null) throw new Error(`no snapshot in ${folder}`)
  const law = new KeyValueLaw()
  const executor = new LawExecutor(law, { seats: founding.roll, alpha: founding.alpha })
  executor.restore(bytes)
  const get = (key: string) => readGetAnswer(law.query(getQuestion(key)))
  return { reading, founding, passedTo, number: snapshot.number, executor, get }
}

/** A folder that is removed after the tests of the file. */
export function temporaryPaths(): (name: string) => string {
  const folder = temporaryFolder()
  return (name) => join(folder, name)
}

export const namesOf = (...names: string[]): Name[] => names.map(nameOf)
