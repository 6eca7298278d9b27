import { CLOSE } from '@paxon/wire'
import type { PriestConnection } from '../connection/priest-connection.js'
import { PriestSearch, type SearchOptions } from '../connection/priest-search.js'

/**
 * Asks other priests at once where their histories begin. One that does not answer in the time of an attempt is left
 * out, so that a frozen priest costs no more than that.
 * @param done gets the oldest decree whose changes any of them can tell, or infinity. It is not called at once
 * @returns cancels the question
 */
export function askForReach(options: SearchOptions, urls: readonly string[], done: (from: number) => void): () => void {
  const { clock, times, chance, lastSeen } = options
  const open = new Set<PriestConnection>()
  let oldest = Number.POSITIVE_INFINITY
  function cancel(): void {
    stopTimer()
    for (const connection of open) connection.close(CLOSE.GOING, 'has asked for the history')
  }
  function finish(): void {
    cancel()
    done(oldest)
  }
  function leave(connection: PriestConnection): void {
    connection.close(CLOSE.GOING, 'has asked for the history')
    if (open.delete(connection) && open.size === 0) finish()
  }
  const stopTimer = clock.after(urls.length === 0 ? 0 : times.firstTimeoutMs + times.graceMs, finish)
  for (const url of urls) {
    const dialler = new PriestSearch(
      { ...options, first: chance() },
      {
        welcomed: (connection) => connection.send([{ type: 'status', id: 1 }]),
        received(connection, replies) {
          for (const reply of replies) {
            // Priests name their release from 0.7 on, and earlier ones cannot tell a history.
            if (reply.type === 'status' && reply.status.release !== undefined)
              oldest = Math.min(oldest, reply.status.historyFrom ?? oldest)
            if (reply.type === 'status' || reply.type === 'error') leave(connection)
          }
        },
        ended: leave,
      },
    )
    open.add(dialler.dialPresident(url, lastSeen.parliament))
  }
  return cancel
}
