import type { CasCondition, IncrementResult } from '@paxon/law'
import { badRequest } from '@paxon/wire'
import { checkText, type LawCalls, type Stored, stepFrom } from '../calls/law-calls.ts'
import { limitsOn } from '../deadline.ts'
import { premisesOf } from '../premises.ts'
import type { WriteOptions } from './fence.ts'
import type { Put } from './results.ts'
import { type Has, passWrite, tryWrite } from './write.ts'
import { type KeyTtl, type PutOptions, termsOf } from './write-options.ts'

// Calls that write one key. Each describes its write for write.ts, and shapes the result.

/** What `cas` writes, and on which condition. `lease` may be given here or in the options. */
export type CasChange<Value = string> = { readonly to: Value } & (
  | Exclude<CasCondition, { readonly if: string }>
  | { readonly if: Value }
  | { readonly ifVersion: number | null }
) &
  Pick<PutOptions, 'lease'> &
  KeyTtl

/** Options of `increment`. */
export interface IncrementOptions extends WriteOptions {
  /** The integer to add, which may be negative. Default 1. */
  readonly by?: number | undefined
  /** If this call creates the key, it is deleted after this many ms. Later calls do not extend that. */
  readonly ttlMs?: number | undefined
}

/** The result of `increment`. */
export interface Incremented extends IncrementResult {
  /** The number of the decree. It equals `version`. */
  readonly decree: number
}

/** The result of `cas`. `value` and `version` describe the key after the call, whether or not it was written. */
export type Swapped<Value = string> = {
  /** The number of the decree. */
  readonly decree: number
} & (
  | {
      /** Whether the condition held, so that the value was written. */
      readonly ok: true
      readonly value: Value
      readonly version: number
    }
  | ({ readonly ok: false } & Stored<Value>)
)

export function put(calls: LawCalls, key: string, text: string, options?: PutOptions & KeyTtl): Promise<Put> {
  const write = () => {
    const { lifetime, fence } = termsOf('put', options)
    return { key, value: { kind: 'put', text }, lifetime, condition: null, fence } as const
  }
  return passWrite(calls, write, options, (decree, { version }) => ({ decree, version }))
}

/** Adds to a counter. Errors reject the promise. */
export function increment(calls: LawCalls, key: string, options?: IncrementOptions): Promise<Incremented> {
  const write = () => {
    if (typeof options === 'number')
      throw badRequest(`The options must be an object, and not ${options}: write increment(key, { by: ${options} }).`)
    const terms = termsOf('increment', options)
    const { by = 1 } = options ?? {}
    return { key, value: { kind: 'increment', by: stepFrom('by', by) }, condition: null, ...terms } as const
  }
  return passWrite(calls, write, options, (decree, result) => ({ decree, ...result }))
}

/** Compares and sets. Errors reject the promise. */
export async function cas(calls: LawCalls, key: string, change: CasChange, options?: PutOptions): Promise<Swapped> {
  if (change === undefined) throw badRequest('The second argument of cas is undefined: give { to } with a condition.')
  const { lifetime: ofOptions, fence } = termsOf('cas', options)
  const { lifetime } = termsOf(
    'the second argument of cas',
    change,
    ofOptions.kind === 'lease' ? ofOptions.lease : undefined,
  )
  checkText('to', change.to)
  const condition = { has: expectedBy(change), tellsValue: true }
  const written = await tryWrite(
    calls,
    { key, value: { kind: 'put', text: change.to }, lifetime, condition, fence, keepsOrder: true },
    limitsOn(options, premisesOf(change)),
  )
  const { decree } = written
  return written.ok ? { decree, ok: true, value: change.to, version: decree } : { decree, ok: false, ...written.found }
}

/** @throws ParliamentError BAD_REQUEST */
function expectedBy(change: CasChange): Has {
  const { if: is, ifVersion: version, ifAbsent } = Object(change)
  if ([is, version, ifAbsent].filter((given) => given !== undefined).length === 1) {
    if (ifAbsent === true || version === null) return { is: null }
    if (Number.isSafeInteger(version) && version >= 1) return { version }
    if (is !== undefined) {
      checkText('if', is)
      return { is }
    }
  }
  throw badRequest(
    'A cas has one condition: "if" with a value, "ifVersion" with a whole number from 1, or "ifAbsent":true.',
  )
}
