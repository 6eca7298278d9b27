import { type KeySpan, KeySpans, readOperation, rowOfOperation, spanOfKey, spanOfRange } from '@paxon/law'
import type { PendingRequest } from './request.ts'

/** What a write to the built-in store depends on (`read`) and may change (`write`). */
interface Accesses {
  readonly keys: Readonly<Record<'read' | 'write', KeySpan[]>>
  readonly locks: Readonly<Record<'read' | 'write', string[]>>
}

const parsed = new WeakMap<PendingRequest, Accesses>()

/** Returns what a request reads and writes. Each is parsed only once. */
export const accessesOf = (request: PendingRequest): Accesses => parsed.getOrInsertComputed(request, parse)

function parse({ message }: PendingRequest): Accesses {
  const { keys, locks }: Accesses = { keys: { read: [], write: [] }, locks: { read: [], write: [] } }
  const operation = message.type === 'petition' ? readOperation(message.body) : ''
  if (typeof operation === 'string') return { keys, locks }
  if (operation.op === 'cas') keys.read.push(spanOfKey(operation.key))
  for (const access of rowOfOperation(operation).accesses(operation)) {
    if (access.kind === 'range') keys.read.push(spanOfRange(access))
    else if (!('name' in access)) continue
    else if (access.subject === 'the key') keys[access.kind].push(spanOfKey(access.name))
    else if (access.subject === 'the lock') locks[access.kind].push(access.name)
    else keys[access.kind].push(spanOfRange({ prefix: access.name }))
  }
  return { keys, locks }
}

/** The keys that several writes read or change, and the locks that they change. */
export class Footprint {
  private readonly keys = new KeySpans<null>()
  private readonly locks = new Set<string>()

  add(write: PendingRequest): void {
    const { keys, locks } = accessesOf(write)
    for (const span of [...keys.read, ...keys.write]) this.keys.set(span, null)
    for (const lock of locks.write) this.locks.add(lock)
  }

  /** Whether `write` reads or changes one of these keys or locks. */
  meets(write: PendingRequest): boolean {
    const { keys, locks } = accessesOf(write)
    return (
      [...keys.read, ...keys.write].some((span) => this.keys.meets(span)) ||
      [...locks.read, ...locks.write].some((lock) => this.locks.has(lock))
    )
  }
}
