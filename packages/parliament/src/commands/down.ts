import { commandGod, endIsland } from '@paxon/god'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { secretFrom } from '../input/secret-file.ts'
import { openStderrLog } from '../output/logger.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { commandEnvironment, givenGods, godSettings, islandEnvironment, tryEachGod } from '../settings/god.ts'

export const down = command({
  usage: 'down',
  describe: 'end god, if it is running, and all priests of a folder',
  settings: godSettings,
  examples: [
    ['down', 'end everything in ./island'],
    ['down --god ws://10.0.0.1:4700', 'end a god elsewhere, and all priests that are connected to it'],
  ],
  run: async ({ values, origins, json }) => {
    if (values.charter !== null && origins.god === 'default')
      throw new ParliamentError(
        'USAGE',
        `${origins.charter} names priests of "parliament serve", which this command does not end: send each of them SIGTERM, or name the folder of an island with --dir`,
      )
    const log = await openStderrLog({ 'log-level': 'warn', 'log-format': null })
    const secret = secretFrom(values['secret-file'], values.url)
    const gods = givenGods({ values, origins })
    if (gods !== null) {
      const { tls } = await tlsFilesFrom(values)
      await tryEachGod(gods, values.deadline, (url, deadlines) =>
        commandGod({ ...commandEnvironment(), ...secret, ...deadlines, tls, url, command: 'down' }),
      )
    } else
      await endIsland({ ...islandEnvironment(), ...secret, dir: values.dir, deadlineMs: values.deadline, logger: log })
    print(json, { event: 'down' }, 'all have left')
    return EXIT.DONE
  },
})
