import { command } from '../define-command.js'
import { value } from '../input/settings.js'
import { duration } from '../input/value-parsers.js'
import { EXIT, print } from '../output/print-and-exit-codes.js'
import { tlsFilesFrom } from '../reloading/certificates.js'
import { FOUND_MS, found as foundParliament } from '../serving/found.js'
import { charterDir, requiredCharter } from '../settings/charter.js'
import { at } from '../settings/priests.js'
import { networkDefault, roundTrip } from '../settings/shared-flags.js'
import { tlsCa } from '../settings/tls.js'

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
