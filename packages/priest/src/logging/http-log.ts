import { type Clock, LogLimit } from '@paxon/messenger'
import type { HttpHost } from '../http-host.ts'
import type { Log } from './log.ts'

/** Anybody can trigger these lines, so they are limited to a burst of this many, then one per `PAUSE_MS`. */
const AT_ONCE = 10
const PAUSE_MS = 10_000

/** Returns the logging callbacks for the HTTP endpoint. */
export function httpLog(log: Log, clock: Clock): Pick<HttpHost, 'onTurnedAway' | 'onBroken'> {
  const refusals = new LogLimit({ atOnce: AT_ONCE, pauseMs: PAUSE_MS })
  const failures = new LogLimit({ atOnce: AT_ONCE, pauseMs: PAUSE_MS })
  return {
    onTurnedAway(remote, reason) {
      if (!refusals.take(clock.now())) return
      log.warn({ event: 'turned away', door: 'http', remote, reason }, `refused a request from ${remote}: ${reason}`)
    },
    onBroken(error) {
      if (!failures.take(clock.now())) return
      log.error({ event: 'request failed', err: error }, `failed at a request over HTTP, which is a bug: ${error}`)
    },
  }
}
