import { setTimeout as sleep } from 'node:timers/promises'
import type { HealthReport } from '@paxon/wire'
import type { Logger } from 'pino'

// The priests of docker-compose.yml log nothing while idle, so god logs a greeting to show that they work.

const LOOK_AGAIN_MS = 1_000
/** Limits the health checks of a parliament that stays degraded, since each check passes a decree. */
const CHECKS_MAX = 300

interface Greeting {
  /** Whether all priests on the roll are connected to god. Until then a health check cannot succeed. */
  readonly areAllHere: () => boolean
  readonly check: () => Promise<Pick<HealthReport, 'health' | 'president'>>
  readonly log: Pick<Logger, 'info'>
  readonly isJson: boolean
  /** Aborts when god shuts down. God does not wait for the greeting. */
  readonly signal: AbortSignal
}

/** Logs `works` once, as soon as a decree has passed with all priests present. It never rejects. */
export async function greet(
  { areAllHere, check, log, isJson, signal }: Greeting,
  pauseMs = LOOK_AGAIN_MS,
): Promise<void> {
  for (let checks = 0; checks < CHECKS_MAX && !signal.aborted; await sleep(pauseMs, null, { ref: false })) {
    if (!areAllHere()) continue
    checks += 1
    const report = await check().catch(() => null)
    if (report?.health !== 'healthy' || report.president === null || signal.aborted) continue
    const { president } = report
    const text = `The parliament works, and ${president} presides.`
    return log.info({ event: 'works', president }, isJson ? `${text} ${whatToTry(president)}` : text)
  }
}

const whatToTry = (president: string): string =>
  "In a second terminal, write a key with 'docker compose run --rm parliament put colour blue'. " +
  `Kill the president with 'docker compose kill ${president}', write again, and bring it back with 'docker compose start ${president}'. ` +
  "For a tour with readable logs, press Ctrl-C and run 'cp tour.env .env && docker compose up'."
