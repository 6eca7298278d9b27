import { type ClientCounts, type ClientList, type ListedClient, NO_COUNTS } from '@paxon/wire'

/** All its writes have passed, unless the counts say otherwise. */
export function clientOf(counts: Partial<ClientCounts>, more: Partial<ListedClient> = {}): ListedClient {
  const done = { ...NO_COUNTS, passed: counts.writes ?? 0, passedBytes: counts.writtenBytes ?? 0, ...counts }
  const who = { via: 'socket', name: 'worker.js', host: null, pid: 1, release: null, address: '10.0.0.1:1' } as const
  const keeps = { watches: 0, leaseCount: 0, leases: [], lockCount: 0, locks: [] }
  const use = { connections: 1, ageMs: 600_000, idleMs: 0, recent: done, total: done, lastKey: null }
  return { ...who, ...keeps, ...use, entry: 'billing', isAccount: true, priests: ['alpha'], ...more }
}

export const listOf = (...clients: ListedClient[]): ClientList => ({
  clients,
  recentMs: 50_000,
  leftOut: 0,
  untold: [],
})
