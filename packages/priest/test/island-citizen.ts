import { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import type { Island } from './island.js'

export function citizenOf(island: Island, name: string): Citizen {
  const { clock, chance, hub } = island
  return new Citizen({ at: island.host(name).url, network: new MemoryNetwork(hub, 'citizen'), clock, chance })
}

/** Lets the island's time pass until the call has ended. */
export async function done<T>(island: Island, call: Promise<T>, ms = 10_000): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  call.then(settle, settle)
  await island.until(() => isSettled, ms)
  return await call
}
