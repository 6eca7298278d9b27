import { type ClientRow, clientLabel, type PriestClients, sizeText } from '@paxon/wire'
import type { Log } from './log.js'

/** Names the busiest clients of a priest that refuses or delays requests for load. */
export function logBusiestClients(log: Log, how: 'refuses' | 'delays', { clients, recentMs }: PriestClients): void {
  const seconds = Math.ceil(recentMs / 1_000)
  const named = clients.length === 0 ? 'none, so ask the other priests' : clients.map(textOf).join('; ')
  // A failover also makes requests wait or fail for a moment, so this is no warning by itself.
  log.info(
    { event: 'busiest clients', how, recentMs, clients: clients.map(fieldsOf) },
    `${how} requests for load; its busiest clients in the last ${seconds} s: ${named}`,
  )
}

/** Keys stay out of logs, which more people read than the store. */
const fieldsOf = ({ via, name, host, pid, address, entry, recent }: ClientRow) => ({
  via,
  name,
  host,
  pid,
  address,
  entry,
  ...recent,
})

function textOf(client: ClientRow): string {
  const { reads, writes, writtenBytes, sentBytes } = client.recent
  return `${clientLabel(client)} with ${reads} reads, ${writes} writes and ${sizeText(writtenBytes + sentBytes)}`
}
