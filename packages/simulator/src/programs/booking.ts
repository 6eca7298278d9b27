import type { KeyRange, Tx } from '@paxon/citizen'
import { RANGES_LEVEL } from '@paxon/law'
import { difference } from '../checkers/store-model.ts'
import type { Chance } from '../world/chance.ts'
import type { Call, Program } from './program.ts'

const SEATS = 'seats/'
const SEATS_MAX = 3
/** Each booking also writes this key, which is outside the range, so that its decree can be found. */
const MARK = 'seats0'
const RANGES: readonly KeyRange[] = [{ prefix: SEATS }, { from: SEATS, to: MARK }]

type Seats = readonly { readonly key: string; readonly version: number }[]
type Step = { readonly put: string; readonly value: string; readonly ttlMs?: number } | { readonly delete: string }

/**
 * Starts the job that lists a range, and adds a key to it if there is room. Each new key has a name of its own, so two
 * bookings share no key that either has read: only the check of the range keeps them from both taking the last seat.
 */
export function book(program: Program, chance: Chance): void {
  if (program.scene.level < RANGES_LEVEL) return
  for (const task of [chance.split(1), chance.split(2)])
    void program.repeat(task, () => program.call('booking', (call) => bookOnce(program, task, call)))
}

async function bookOnce(program: Program, chance: Chance, call: Call): Promise<unknown> {
  const { citizen } = program
  const [range, options] = [chance.pick(RANGES), program.limits(chance)]
  let attempts = 0
  const decide = (seats: Seats, limit?: number): Step[] => {
    const value = JSON.stringify(`${call.tag}-${++attempts}`)
    checkCommit(program, call, value, seats, limit)
    // A list that was cut short may have missed seats, so it shows no free one.
    const hasRoom = seats.length < (limit ?? SEATS_MAX)
    return [...stepsFor(seats, hasRoom, SEATS + call.tag, value, chance), { put: MARK, value }]
  }
  const work = async (tx: Tx) => {
    const limit = chance.pick([undefined, undefined, 1, 2])
    const seats = await Array.fromAsync(tx.list(range, { limit }))
    await program.stumble(chance)
    for (const step of decide(seats, limit))
      if ('delete' in step) tx.delete(step.delete)
      else tx.put(step.put, step.value, { ttlMs: step.ttlMs })
  }
  if (chance.happens(0.7)) return await citizen.atomically(work, options)
  const seats = await Array.fromAsync(citizen.list(range, options))
  const newest = Math.max(0, ...seats.map(({ version }) => version))
  return await citizen.transact({ ifRanges: [{ ...range, count: seats.length, newest }], then: decide(seats) }, options)
}

/** Takes a free seat. Otherwise frees, rewrites or replaces one, of which the last two keep the number of keys. */
function stepsFor(seats: Seats, hasRoom: boolean, own: string, value: string, chance: Chance): Step[] {
  const take = { put: own, value, ...(chance.happens(0.3) && { ttlMs: chance.integer(1, 300) }) }
  if (seats.length === 0 || (hasRoom && chance.happens(0.7))) return [take]
  const { key } = chance.pick(seats)
  return chance.pick([[{ delete: key }], [{ put: key, value }], [{ delete: key }, take]])
}

/** Checks at the end of the run that an attempt, if it has committed, has found the range as it had listed it. */
function checkCommit(program: Program, call: Call, value: string, seats: Seats, limit?: number): void {
  program.check(call, (_, store) => {
    const decree = store.keys.of(MARK).find((written) => written.value?.value === value)?.from
    if (decree === undefined) return null
    const { length } = store.rangeAfter(decree, { prefix: SEATS })
    if (length > SEATS_MAX) return `after decree ${decree}, ${length} of ${SEATS_MAX} seats are taken`
    const listed = seats.map(({ key, version }) => ({ key, version }))
    const why = difference(store.rangeAfter(decree - 1, { prefix: SEATS }).slice(0, limit), listed)
    return why && `it has committed as decree ${decree}, when the seats were ${why}`
  })
}
