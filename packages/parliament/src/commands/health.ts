import { setTimeout as sleep } from 'node:timers/promises'
import { type HealthReport, isAtWork, judgeHealth, ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { type Settings, value } from '../input/settings.ts'
import { duration } from '../input/value-parsers.ts'
import { withReach } from '../output/advice.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { STATUS_ROUND_TRIPS } from '../scaled-timeouts.ts'
import { charter, founderNames } from '../settings/charter.ts'
import { at, dir, priestAddresses, sayGuessed } from '../settings/priests.ts'
import { countdown, networkDefault, roundTrip, secretFile } from '../settings/shared-flags.ts'
import { tlsCa } from '../settings/tls.ts'
import { parliamentUrl } from '../settings/url.ts'
import { accessWith, isOver } from '../survey/ask-all-priests.ts'
import { ATTEMPT_SHARE, examine } from '../survey/examine.ts'

/** With `--wait`, the pause between health checks, each of which costs a decree. */
const LOOK_AGAIN_MS = 1_000

const EXIT_OF = { healthy: EXIT.DONE, degraded: EXIT.DEGRADED, unavailable: EXIT.NOT_DONE } as const

const settings = {
  url: parliamentUrl,
  charter,
  at,
  dir,
  'secret-file': secretFile,
  'tls-ca': tlsCa,
  deadline: value(
    'how long it may take; a priest that needs longer is absent or lags',
    duration,
    networkDefault(5_000, STATUS_ROUND_TRIPS / ATTEMPT_SHARE),
  ),
  wait: value<number | null>(
    'try again for this long, and exit with 0 once only the size of the store or memory is a problem',
    duration,
    { default: null },
  ),
  'round-trip': roundTrip,
} satisfies Settings

export const health = command({
  usage: 'health',
  describe: 'say whether a write could pass now: exit code 0, 1 if not, 7 if a seat is absent, lags or is nearly full',
  settings,
  examples: [
    ['health', 'the parliament of ./island'],
    ['health --at ws://10.0.0.2:4701 --json', 'the parliament of that priest'],
    ['health --wait 5m', 'after a restart, before the next one'],
  ],
  run: async ({ values, json }) => {
    const founders = await founderNames(values)
    const waitMs = countdown(values.wait ?? 0)
    const addresses = await priestAddresses(values)
    const access = accessWith(values['secret-file'], (await tlsFilesFrom(values)).tls, values.url)
    const look = () => examine(addresses, access, countdown(values.deadline), founders)
    const report = await (values.wait === null ? look() : untilAtWork(look, waitMs))
    if (addresses.guessed) sayGuessed()
    print(json, report, withReach(report.text))
    // Print runbook links only on a terminal: scripts expect one line, and can get the links from `--json`.
    if (!json && process.stderr.isTTY)
      for (const section of new Set([report, ...report.problems].flatMap(({ runbook }) => runbook ?? [])))
        process.stderr.write(`parliament: see ${section}\n`)
    return values.wait !== null && isAtWork(report) ? EXIT.DONE : EXIT_OF[report.health]
  },
})

/**
 * Repeats the health check until the parliament works or time is up, printing the reason on stderr. The last check gets
 * its full deadline, since a shortened one would blame healthy priests.
 */
async function untilAtWork(look: () => Promise<HealthReport>, leftMs: () => number): Promise<HealthReport> {
  for (let told = ''; ; await sleep(Math.min(LOOK_AGAIN_MS, leftMs()))) {
    const report = await look().catch((error) => {
      const isEarly = error instanceof ParliamentError && error.code === 'UNREACHABLE' && !isOver(leftMs)
      return isEarly ? judgeHealth([]) : Promise.reject(error)
    })
    if (isAtWork(report) || isOver(leftMs)) return report
    if (report.text !== told) process.stderr.write(`parliament: waiting, since it is ${report.text}\n`)
    told = report.text
  }
}
