import { asErrno, isFileError } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { readCharter } from '../charter/charter.ts'
import { command } from '../define-command.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { adoptFolder } from '../serving/adopt.ts'
import { placeOf } from '../serving/place.ts'
import { requiredCharter } from '../settings/charter.ts'
import { deadline } from '../settings/shared-flags.ts'
import { accessWith } from '../survey/ask-all-priests.ts'
import { settings as ofServe } from './serve.ts'

const { charter, host, dir, 'secret-file': secretFile, 'tls-ca': tlsCa } = ofServe

export const adopt = command({
  usage: 'adopt <restored>',
  describe:
    "put what restore or refound has written in the place of this machine's ledger, and use up the copy. Run it on each machine while all priests are stopped. Do not use it to replace a lost disk",
  settings: { charter, host, dir, 'secret-file': secretFile, 'tls-ca': tlsCa, deadline },
  args: { restored: "this machine's copy of the --dir of restore or refound" },
  examples: [['adopt restored --charter charter', 'with the same --host and --dir as serve, if it has any']],
  run: async ({ values, args: { restored = '' }, json }) => {
    const { founders, files } = readCharter(requiredCharter(values))
    const { tls } = await tlsFilesFrom({ 'tls-ca': values['tls-ca'] ?? files.ca })
    const adopted = await adoptFolder({
      restored,
      dir: values.dir,
      me: placeOf(founders, values.host ?? undefined),
      founders,
      access: accessWith(values['secret-file'] ?? files.secret, tls),
      answerMs: values.deadline,
    }).catch((error) => {
      if (!isFileError(error)) throw error
      const advice = `run it again before you start the priest, with room on the disk, as a user who may write ${values.dir} and delete ${restored}`
      throw new ParliamentError('USAGE', `adopt has not finished (${asErrno(error).message}): ${advice}`)
    })
    const { name, parliament, folder, hasSeat, aside, unreached, oldRunsAt } = adopted
    print(
      json,
      adopted,
      [
        hasSeat
          ? `${name} now has the ledger of parliament ${parliament} in ${folder}.`
          : `${name} has no seat in parliament ${parliament}, so ${folder} is now empty, and ${name} will start as a learner.`,
        ...(aside === null ? [] : [`Its old folder is now ${aside}.`]),
        ...unreached.map((other) => `${other} could not be asked: make sure that it does not run.`),
        ...(oldRunsAt === null
          ? []
          : [
              `The old parliament still runs at ${oldRunsAt}. If the new one is to replace it, stop all its priests, and then restore and adopt once more, so that they stop if they return.`,
            ]),
        `The copy in ${restored} is used up. Never use another copy for ${name}, not even after a lost disk.`,
        'Start the priests when every machine has got this far.',
      ].join('\n'),
    )
    return EXIT.DONE
  },
})
