import { command } from '../define-command.ts'
import { value } from '../input/settings.ts'
import { duration } from '../input/value-parsers.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { FOUND_MS, found as foundParliament } from '../serving/found.ts'
import { charterDir, requiredCharter } from '../settings/charter.ts'
import { at } from '../settings/priests.ts'
import { networkDefault, roundTrip } from '../settings/shared-flags.ts'
import { tlsCa } from '../settings/tls.ts'

export const found = command({
  usage: 'found',
  describe:
    'found the parliament of a charter, once, and end when it is healthy. If a priest has a parliament already, nothing is founded',
  settings: {
    charter: charterDir,
    at: { ...at, describe: 'another priest that may have a parliament already; repeatable', defaultText: 'none' },
    'tls-ca': { ...tlsCa, defaultText: 'those of the charter' },
    deadline: value('how long to wait for the founders, and for health', duration, networkDefault(FOUND_MS)),
    'round-trip': roundTrip,
  },
  examples: [['found --charter charter', 'when "parliament serve" runs on all machines of the charter']],
  run: async ({ values, json }) => {
    const founded = await foundParliament({
      charter: requiredCharter(values),
      at: values.at ?? [],
      tls: (await tlsFilesFrom(values)).tls,
      deadlineMs: values.deadline,
      roundTripMs: values['round-trip'],
      onWaiting: (text) => void process.stderr.write(`parliament: ${text}\n`),
    })
    const what = founded.isNew ? 'is founded' : 'exists already, so nothing was founded'
    print(json, founded, `parliament ${founded.parliament} ${what}\n${founded.text}`)
    return EXIT.DONE
  },
})
