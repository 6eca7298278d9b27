import { hasGod, readIsland, setPresence } from '@paxon/god'
import { ParliamentError, shellWord } from '@paxon/wire'
import { command } from '../define-command.js'
import { EXIT, print } from '../output/print-and-exit-codes.js'
import { tlsFilesFrom } from '../reloading/certificates.js'
import { givenGods, godEnvironment, godSettings, tryGodsInTurn } from '../settings/god.js'
import { secretFrom } from '../settings/shared-flags.js'
import { priestArgument } from '../settings/value-parsers.js'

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
      await tryGodsInTurn(gods, values.deadline, (god, deadlines) =>
        setPresence({ ...secret, ...deadlines, tls, god, name: priest, present: what === 'present' }),
      )
      print(json, { name, present: what === 'present' }, `${name} is ${what}`)
      return EXIT.DONE
    },
  })

export const absent = presence('absent', 'cut a priest off from other priests and from citizens; only god reaches it')
export const present = presence('present', 'let an absent priest back in')

/**
 * The address of the god of a folder. Whether it lives is checked first, since the god of another island may use its
 * port by now.
 * @throws ParliamentError USAGE where there is no island; UNREACHABLE where its god does not live
 */
function godOf(dir: string): string {
  const island = readIsland(dir)
  if (island === null)
    throw new ParliamentError(
      'USAGE',
      `there is no parliament in ${dir}: name the folder that it was started in with --dir, or the address of god with --god`,
    )
  if (!isGodGone(dir)) return island.god
  throw new ParliamentError(
    'UNREACHABLE',
    `god is not running in ${dir}: start it with "parliament up --dir ${shellWord(dir)}", or name another with --god`,
  )
}

function isGodGone(dir: string): boolean {
  try {
    return !hasGod(godEnvironment().disk, dir)
  } catch {
    // Without write access to the folder this cannot be seen. God may live, so it is asked.
    return false
  }
}
