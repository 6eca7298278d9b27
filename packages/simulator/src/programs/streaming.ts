import { WRITE_ORDER_LEVEL } from '@paxon/law'
import type { Chance } from '../world/chance.ts'
import type { Call, Program } from './program.ts'

const PREFIX = 'stream/'
const KEYS = ['a', 'b', 'c'].map((name) => PREFIX + name)
const KINDS = [
  'put',
  'put',
  'put',
  'increment',
  'increment',
  'delete',
  'cas',
  'transact',
  'transact',
  'deletePrefix',
] as const
/** A call gets a turn for the third run of its function. */
const DISTURBED_RUNS = 3
const UPDATE_MS = 2_000
const THINK_MS_MAX = 60

type Written = Call<{ readonly decree: number }>

/** What the job has begun to write at one key, in the order of its calls. */
type Writes = { readonly call: Written; readonly isIncrement: boolean }[]

/** Starts the job that writes a few keys without awaiting each write, so that faults and turns can reorder them. */
export function stream(program: Program, chance: Chance): void {
  const byKey = new Map<string, Writes>(KEYS.map((key) => [key, []]))
  const burst = async (most: number, pauses: number) => {
    const open: Promise<unknown>[] = []
    for (let left = chance.integer(2, most); left > 0 && !program.isEnding; left--) {
      open.push(writeOnce(program, chance, byKey))
      if (chance.happens(pauses)) await program.wait(chance.logBetween(0.1, program.scene.writeMs))
    }
    return open
  }
  // An update whose function goes on with the stream loses until it has a turn, for which the stream must then wait.
  const update = (key: string) =>
    program.call(`update ${key}`, (call) => {
      let runs = 0
      const change = async () => {
        if (++runs <= DISTURBED_RUNS && !program.isEnding) {
          void writeOnce(program, chance, byKey, key, 'put')
          void burst(runs === DISTURBED_RUNS ? 8 : 2, 0)
        }
        await program.wait(chance.logBetween(1, 25))
        return `${call.number}`
      }
      return program.citizen.update(key, change, { ...program.limits(chance), deadlineMs: UPDATE_MS })
    })
  const updates = program.scene.isQuiet || !program.scene.habit('updates streams', 0.9) ? 0 : 0.7
  const step = async () =>
    chance.happens(updates) ? await Promise.all(KEYS.map(update)) : await Promise.race(await burst(8, 0.6))
  void program.repeat(chance, step, { thinkMs: Math.min(program.plan.thinkMs, THINK_MS_MAX) })
}

function writeOnce(
  program: Program,
  chance: Chance,
  byKey: ReadonlyMap<string, Writes>,
  key = chance.pick(KEYS),
  kind = chance.pick(KINDS),
): Promise<unknown> {
  const { citizen } = program
  const [other, options] = [chance.pick(KEYS), program.limits(chance)]
  const keys = kind === 'deletePrefix' ? KEYS : kind === 'transact' ? new Set([key, other]) : [key]
  return program.call(`${kind} in a stream`, (call: Written): Promise<{ readonly decree: number }> => {
    for (const written of keys) checkOrder(program, call, kind === 'increment', byKey.get(written) ?? [])
    const value = `${call.number}`
    if (kind === 'put') return citizen.put(key, value, options)
    if (kind === 'increment') return citizen.increment(key, options)
    if (kind === 'delete') return citizen.delete(key, options)
    if (kind === 'cas') return citizen.cas(key, { ifAbsent: true, to: value }, options)
    const steps = kind === 'transact' ? [{ put: key, value }, { delete: other }] : [{ deletePrefix: PREFIX }]
    return citizen.transact({ then: steps }, options)
  })
}

/** Checks at the end of the run that `call`, if it has succeeded, has passed after the earlier writes that have. */
function checkOrder(program: Program, call: Written, isIncrement: boolean, writes: Writes): void {
  const earlier = writes.filter((write) => write.call.ending === null && !(isIncrement && write.isIncrement))
  writes.splice(0, writes.length, ...writes.filter((write) => write.call.ending === null), { call, isIncrement })
  if (program.scene.level < WRITE_ORDER_LEVEL) return
  program.check(call, () => {
    const decree = call.result?.decree ?? Number.POSITIVE_INFINITY
    const overtaken = earlier.find((write) => (write.call.result?.decree ?? 0) > decree)
    return overtaken === undefined ? null : `it has overtaken ${overtaken.call}, which writes the same key`
  })
}
