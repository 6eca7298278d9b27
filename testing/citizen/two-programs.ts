import type { CitizenOptions } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import type { HostOptions } from '../priest/host.ts'
import { Island } from '../priest/island.ts'
import { citizenOf, settled } from './citizen.ts'

/** One priest in memory, and two programs on hosts of their own. */
export async function twoPrograms(options: Partial<CitizenOptions> = {}, ofPriest: HostOptions = {}) {
  const island = await Island.foundedWith(ofPriest, 'alpha')
  const on = (host: string) =>
    citizenOf(island, ['alpha'], { network: new MemoryNetwork(island.hub, host), ...options })
  const soon = <T>(call: Promise<T>) => settled(island, call, 60_000)
  const link = (how: 'cut' | 'mend') => (host: string) => {
    island.hub[how](host, 'alpha')
    island.hub[how]('alpha', host)
  }
  const observer = on('observer')
  return {
    island,
    soon,
    ada: on('ada'),
    bob: on('bob'),
    cut: link('cut'),
    mend: link('mend'),
    pause: (ms: number) => new Promise<void>((done) => island.clock.after(ms, done)),
    read: async (key: string) => (await soon(observer.get(key))).value,
    holders: async (name: string) => (await soon(observer.lockStatus(name))).holders,
  }
}

export const aborted = ({ signal }: { signal: AbortSignal }) =>
  new Promise((done) => signal.addEventListener('abort', done))
