import { setPresence } from '@paxon/god'
import { command } from '../define-command.ts'
import { secretFrom } from '../input/secret-file.ts'
import { priestArgument } from '../input/value-parsers.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { givenGods, godOf, godSettings, tryEachGod } from '../settings/god.ts'

const presence = (what: 'absent' | 'present', describe: string) =>
  command({
    usage: `${what} <name>`,
    describe,
    settings: godSettings,
    args: { name: 'the priest' },
    examples: [[`${what} beta`, `make beta ${what}`]],
    run: async ({ values, origins, args: { name = '' }, json }) => {
      const secret = secretFrom(values['secret-file'], values.url)
      const { tls } = await tlsFilesFrom(values)
      const priest = priestArgument(name)
      const gods = givenGods({ values, origins }) ?? [godOf(values.dir)]
      await tryEachGod(gods, values.deadline, (god, deadlines) =>
        setPresence({ ...secret, ...deadlines, tls, god, name: priest, present: what === 'present' }),
      )
      print(json, { name, present: what === 'present' }, `${name} is ${what}`)
      return EXIT.DONE
    },
  })

export const absent = presence('absent', 'cut a priest off from other priests and from citizens; only god reaches it')
export const present = presence('present', 'let an absent priest back in')
