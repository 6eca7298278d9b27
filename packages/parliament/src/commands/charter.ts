import { setTimeout as sleep } from 'node:timers/promises'
import { TlsNetwork, withTls } from '@paxon/messenger'
import { findPriests } from '../charter-check/find-priests.ts'
import { readLocalCharter } from '../charter-check/local-charter.ts'
import { reportOn } from '../charter-check/report.ts'
import { obstacleIn, reportText } from '../charter-check/report-text.ts'
import { command } from '../define-command.ts'
import { value } from '../input/settings.ts'
import { duration } from '../input/value-parsers.ts'
import { EXIT, print, printNote } from '../output/print-and-exit-codes.ts'
import { STATUS_ROUND_TRIPS } from '../scaled-timeouts.ts'
import { charterPath, compose, pastablePath, requiredCharter } from '../settings/charter.ts'
import { godEnvironment } from '../settings/god.ts'
import { at } from '../settings/priests.ts'
import { countdown, networkDefault, roundTrip } from '../settings/shared-flags.ts'
import { askStatus, isOver } from '../survey/ask-all-priests.ts'

const LOOK_AGAIN_MS = 1_000

export const charter = command({
  usage: 'charter',
  describe:
    'say whether every priest has loaded this charter, and print the next step of a change of the secret or the CA. It changes nothing, and exits with 7 until that step is safe',
  settings: {
    charter: charterPath,
    at: { ...at, defaultText: 'those of the charter' },
    deadline: value('how long each priest may take', duration, networkDefault(5_000, STATUS_ROUND_TRIPS)),
    wait: value<number | null>('try again for this long, until it can exit with 0', duration, { default: null }),
    'round-trip': roundTrip,
    compose,
  },
  examples: [['charter --charter charter --wait 2m', 'after you have copied a changed charter to the machines']],
  run: async ({ values, json }) => {
    const dir = pastablePath(requiredCharter(values), values.compose)
    const waitMs = countdown(values.wait ?? 0)
    const environment = godEnvironment()
    let reached: string[] = []
    for (let told = ''; ; await sleep(Math.min(LOOK_AGAIN_MS, waitMs()))) {
      // Reread the charter on each attempt: in a Kubernetes pod the local copy changes too.
      const local = await readLocalCharter(dir)
      const network = new TlsNetwork(environment.network, { ca: local.authorities }, environment)
      const given = values.at?.map(withTls) ?? local.founders.map(({ url }) => url)
      const found = await findPriests(local, [...reached, ...given], (url, secret) =>
        askStatus(url, null, { ...environment, network, secret }, countdown(values.deadline), {
          most: 0,
          charter: true,
        }),
      )
      const report = reportOn(local, found)
      if (report.isReady || isOver(waitMs)) {
        print(json, report, reportText(report, local, values.compose))
        return report.isReady ? EXIT.DONE : EXIT.DEGRADED
      }
      reached = [...found.priests.values()].flatMap((visit) => (visit?.status ? visit.url : []))
      if (obstacleIn(report) !== told) printNote(`waiting, since ${obstacleIn(report)}`)
      told = obstacleIn(report)
    }
  },
})
