import { Citizen } from '@paxon/citizen'
import { JsonKeys } from '../../../citizen/src/json/json-keys.ts'
import { CALLS, callName, optionsOf } from '../documented-calls.ts'

/** The owner of the calls of what a call returns, or passes to its function. */
const GIVES: Readonly<Record<string, string>> = {
  'citizen.lease': 'lease',
  'citizen.acquire': 'held',
  'citizen.register': 'registration',
  'citizen.consume': 'consuming',
}

/** Observes all clients, and returns the documented calls and options that they have used in calls that succeeded. */
export function observeCalls(): ReadonlySet<string> {
  const made = new Set<string>()
  const options = new Map([...CALLS.keys()].map((call) => [call, optionsOf(call)]))
  const observed = new WeakSet<object>()
  const observe = <T>(owner: string | undefined, target: T): T => {
    if (owner === undefined || typeof target !== 'object' || target === null || observed.has(target)) return target
    observed.add(target)
    for (const call of CALLS.keys()) {
      const member = call.slice(owner.length).replace(/^\./, '')
      const key = member === '[Symbol.asyncDispose]' ? Symbol.asyncDispose : member
      if (call === callName(owner, member)) Object.assign(target, { [key]: recording(call, Object(target)[key]) })
    }
    return target
  }
  const recording = (call: string, original: (...given: unknown[]) => unknown) =>
    function (this: unknown, ...given: unknown[]) {
      const [work, ...rest] = given
      const withTx = call === 'citizen.atomically' && typeof work === 'function'
      const result = original.apply(this, withTx ? [(tx: object) => work(observe('tx', tx)), ...rest] : given)
      const succeeded = (value: unknown) => {
        observe(GIVES[call], value)
        const fields = new Set(given.flatMap(fieldsIn))
        made.add(call)
        for (const option of options.get(call) ?? []) if (fields.has(option.replace(/.*\./, ''))) made.add(option)
      }
      if (result instanceof Promise) result.then(succeeded, () => {})
      else succeeded(result)
      return call === 'citizen.consume' ? observe(GIVES[call], result) : result
    }
  observe('citizen', Citizen.prototype)
  observe('jsonKeys', JsonKeys.prototype)
  for (const owner of ['accounts', 'locks']) {
    const { get } = Object.getOwnPropertyDescriptor(Citizen.prototype, owner) ?? {}
    Object.defineProperty(Citizen.prototype, owner, {
      get() {
        return observe(owner, get?.call(this))
      },
    })
  }
  return made
}

/** The names of the fields that have a value, also in the lists of a transaction. */
function fieldsIn(given: unknown): string[] {
  if (Array.isArray(given)) return given.slice(0, 10).flatMap(fieldsIn)
  if (typeof given !== 'object' || given === null || Object.getPrototypeOf(given) !== Object.prototype) return []
  return Object.entries(given).flatMap(([name, value]) =>
    value === undefined ? [] : [name, ...(Array.isArray(value) ? fieldsIn(value) : [])],
  )
}
