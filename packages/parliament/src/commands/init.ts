import { isKeptOutOfGit } from '@paxon/ledger'
import { commandLine } from '@paxon/wire'
import { serveLines } from '../charter/how-to-start.ts'
import { manifestThatPacks } from '../charter/packing.ts'
import { writeCharter } from '../charter/write-charter.ts'
import { command } from '../define-command.ts'
import { secretFrom } from '../input/secret-file.ts'
import { EXIT, print, warn } from '../output/print-and-exit-codes.ts'
import { charterPath, compose } from '../settings/charter.ts'
import { secretFile } from '../settings/shared-flags.ts'

const CHARTER = 'charter'

export const init = command({
  usage: 'init <host...>',
  describe: 'write the charter of a new parliament: its founders, its main secret, and an authority for TLS',
  settings: {
    charter: { ...charterPath, describe: 'the folder to write', defaultText: `./${CHARTER}` },
    'secret-file': {
      ...secretFile,
      describe: 'keep the main secret of a parliament that runs',
      defaultText: 'a new one',
    },
    compose,
  },
  args: { host: 'where each founder will run: HOST, or NAME=HOST:PORT; by default alpha, beta… at port 4701' },
  examples: [
    ['init a.example.org b.example.org c.example.org', 'three machines'],
    ['init 127.0.0.1:4701 127.0.0.1:4702 127.0.0.1:4703', 'three priests on this machine'],
    ['init ada=10.0.0.1 bob=10.0.0.2 eve=10.0.0.3 --secret-file secret', 'for a parliament that runs already'],
  ],
  run: async ({ values, origins, all, json }) => {
    const charter = values.charter ?? CHARTER
    const founders = await writeCharter({ charter, hosts: all, ...secretFrom(values['secret-file']) })
    if (values['secret-file'] !== null && origins['secret-file'] !== '--secret-file')
      warn(
        `the main secret was copied from ${origins['secret-file']}: if this is to be another parliament, delete the new charter, unset that, and run init again`,
      )
    for (const { host } of founders.filter(({ host }) => /_|-(?:\.|$)/.test(host)))
      warn(
        `Java and some other clients refuse the host ${host}: prefer a name without "_", and with no "-" at the end of a part`,
      )
    if (!isKeptOutOfGit(charter))
      warn(
        `${charter} is not a folder for the charter alone, so Paxon has not hidden it from git and npm: keep secret and ca.key out of both yourself`,
      )
    const manifest = manifestThatPacks(charter)
    if (manifest !== null)
      warn(
        `yarn and pnpm may publish the secrets in ${charter}, because of "files" in ${manifest}: move the charter out of that package`,
      )
    const forCompose = `The priests are ${founders.map(({ name }) => name).join(', ')}. Copy the charter to each machine, and go on with docs/operations/COMPOSE.md#install.`
    const steps = [
      'Copy it to each machine, and start the priest there, with the same line at every start:',
      ...serveLines({ dir: charter, founders }),
      'Then found the parliament, once and from anywhere:',
      `  ${commandLine('found', [], { charter })}`,
    ]
    print(
      json,
      { charter, founders: founders.map(({ name, url }) => ({ name, url })) },
      [
        `The charter is in ${charter}. It has the main secret and the authority's key, so keep it private.`,
        ...(values.compose ? [forCompose] : steps),
      ].join('\n'),
    )
    return EXIT.DONE
  },
})
