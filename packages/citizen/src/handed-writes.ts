import type { LawCalls } from './calls/law-calls.js'
import type { Citizen } from './citizen.js'
import { deleteKey } from './keys/get-and-delete.js'
import { cas, increment, put } from './keys/put-cas-increment.js'
import { transact } from './keys/transactions.js'
import { freeLockAtOnce } from './locks/lock-status.js'

/** The writes that the HTTP API makes with a single call. */
export type HandedWrites = Pick<Citizen, 'put' | 'delete' | 'cas' | 'increment' | 'transact' | 'freeLock'>

/** Returns these writes, sent through `calls`. None of them depends on a read, so a repeat sends the same bytes. */
export const writesThrough = (calls: LawCalls): HandedWrites => ({
  put: (key, value, options) => put(calls, key, value, options),
  delete: (key, options) => deleteKey(calls, key, options),
  cas: (key, change, options) => cas(calls, key, change, options),
  increment: (key, options) => increment(calls, key, options),
  transact: (request, options) => transact(calls, request, options),
  freeLock: (name, whose, options) => freeLockAtOnce(calls, name, whose, options),
})
