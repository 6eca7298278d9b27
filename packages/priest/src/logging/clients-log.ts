import { type ClientRow, clientLabel, type PriestClients, sizeText } from '@paxon/wire'
import type { Log } from './log.ts'

/** Logs the busiest clients when a priest refuses or delays requests because of load. */
export function logBusiestClients(log: Log, how: 'refuses' | 'delays', { clients, recentMs }: PriestClients): void {
  const seconds = Math.ceil(recentMs / 1_000)
  const named = clients.length === 0 ? 'none, so ask the other priests' : clients.map(textOf).join('; ')
  // Not a warning, since a failover also delays or fails requests for a moment.
  log.info(
    { event: 'busiest clients', how, recentMs, clients: clients.map(fieldsOf) },
    `${how} requests for load; its busiest clients in the last ${seconds} s: ${named}`,
  )
}

/** Picks the fields to log. The client's store keys are omitted, since more people can read the logs than the store. */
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
