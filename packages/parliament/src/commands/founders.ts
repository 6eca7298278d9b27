import { writeFile } from 'node:fs/promises'
import { asErrno } from '@paxon/ledger'
import { listOf, ParliamentError } from '@paxon/wire'
import { configText, readCharter } from '../charter/charter.ts'
import { foundersFrom } from '../charter/hosts.ts'
import { command } from '../define-command.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { charterPath, requiredCharter } from '../settings/charter.ts'

export const founders = command({
  usage: 'founders <host...>',
  describe: 'name other priests in this copy of a charter; its secrets, its authority and the roll stay as they are',
  settings: { charter: charterPath },
  args: { host: 'each priest, as NAME=HOST or NAME=HOST:PORT' },
  examples: [
    ['founders delta=d.example.org --charter charter', 'before "refound" at a second site'],
    ['founders alpha=a.example.org beta=b.example.org delta=d.example.org --charter charter', 'after "roll replace"'],
  ],
  run: async ({ values, all, json }) => {
    const { dir, files } = readCharter(requiredCharter(values))
    const hosts = all.flatMap(listOf)
    // `init` would call the first host alpha, which is seldom the name of the priest that runs there.
    if (!hosts.every((host) => host.includes('=')))
      throw new ParliamentError('USAGE', "give each host with its priest's name, such as delta=d.example.org")
    const named = foundersFrom(hosts)
    // Write in place, so that the file keeps its owner and mode, and a link to it stays.
    await writeFile(files.config, configText(named), { flush: true }).catch((error) => {
      const why = `${files.config} cannot be written (${asErrno(error).code}): run this as its owner, or on a copy of the charter`
      throw new ParliamentError('USAGE', why)
    })
    print(
      json,
      { charter: dir, founders: named.map(({ name, url }) => ({ name, url })) },
      `${files.config} now names ${named.map(({ name }) => name).join(', ')}.`,
    )
    return EXIT.DONE
  },
})
