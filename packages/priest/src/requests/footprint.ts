import { type Access, readOperation, rowOfOperation } from '@paxon/law'
import type { PendingRequest } from './request.ts'

/** A key, or the prefix of keys, that a write depends on or changes. */
export type KeyAccess = Extract<Access, { readonly name: string }>

const parsed = new WeakMap<PendingRequest, readonly KeyAccess[]>()

/** Returns what a request for the built-in store reads and writes, without its locks. Each is parsed only once. */
export function keyAccessesOf(request: PendingRequest): readonly KeyAccess[] {
  const known = parsed.get(request)
  if (known !== undefined) return known
  const operation = request.message.type === 'petition' ? readOperation(request.message.body) : ''
  const all = typeof operation === 'string' ? [] : rowOfOperation(operation).accesses(operation)
  const accesses = all.filter(
    (each): each is KeyAccess => 'name' in each && (isPrefix(each) || each.subject === 'the key'),
  )
  if (typeof operation !== 'string' && operation.op === 'cas')
    accesses.push({ kind: 'read', subject: 'the key', name: operation.key })
  parsed.set(request, accesses)
  return accesses
}

export const isPrefix = ({ subject }: KeyAccess): boolean => subject === 'the keys with the prefix'

/** The keys and prefixes that several writes have accessed. */
export class Footprint {
  private readonly keys = new Set<string>()
  private readonly prefixes = new Set<string>()

  add(accesses: readonly KeyAccess[]): void {
    for (const access of accesses) (isPrefix(access) ? this.prefixes : this.keys).add(access.name)
  }

  /** Whether `access` may concern one of these keys. Any prefix is taken to, which saves comparing it with them all. */
  meets(access: KeyAccess): boolean {
    if (isPrefix(access) || this.keys.has(access.name)) return true
    return [...this.prefixes].some((prefix) => access.name.startsWith(prefix))
  }
}
