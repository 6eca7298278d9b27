import { Citizen, type CitizenOptions } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import type { Island } from '../priest/island.ts'

/** The citizens' library, with real priests of an island in memory. */

let drawn = 0
/** A citizen at some of the priests, on the island's clock. */
export const citizenOf = (island: Island, names: readonly string[], more: Partial<CitizenOptions> = {}): Citizen =>
  new Citizen({
    at: names.map((name) => island.host(name).url),
    learn: false,
    network: new MemoryNetwork(island.hub, 'citizen'),
    clock: island.clock,
    chance: () => 0,
    randomHex: (bytes) => (++drawn).toString(16).padStart(2 * bytes, '0'),
    ...more,
  })

/** What a call gives. The simulated time of the island goes on until then. */
export async function settled<T>(island: Island, call: Promise<T>, ms = 15_000): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  call.then(settle, settle)
  await island.until(() => isSettled, ms)
  return call
}

/** The code, outcome and message of the error of a call, or its answer if it succeeds. */
export const failure = (island: Island, call: Promise<unknown>): Promise<unknown> =>
  settled(island, call).catch((error: unknown) => {
    if (!(error instanceof ParliamentError)) throw error
    const { code, outcome, message } = error
    return { code, outcome, message }
  })

/** @param message names and numbers that the message must contain; its wording may change */
export const said = (code: string, outcome: string, message = /./) => ({
  code,
  outcome,
  message: expect.stringMatching(message),
})
