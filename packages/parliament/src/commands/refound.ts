import { basename, join, resolve } from 'node:path'
import { type Refounded, refound as refoundIsland } from '@paxon/god'
import { Leftovers } from '@paxon/priest'
import { restoredFor } from '../charter/charter.ts'
import { howToStart, warnOfOtherRoll } from '../charter/how-to-start.ts'
import { command } from '../define-command.ts'
import { secretFrom } from '../input/secret-file.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { path } from '../input/value-parsers.ts'
import { oldLeasesText } from '../output/old-leases.ts'
import { EXIT, print, printFailure } from '../output/print-and-exit-codes.ts'
import { accessText } from '../output/restored-access.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { secretFileIn } from '../settings/island-secret.ts'
import { lawFrom } from '../settings/law-module.ts'
import { newParliament, newParliamentOptions } from '../settings/new-parliament.ts'
import { secretFile } from '../settings/shared-flags.ts'
import { tlsCa } from '../settings/tls.ts'

const settings = {
  ...newParliament,
  law: value<string | null>('the module with the law of the old parliament', path, {
    env: 'PARLIAMENT_LAW',
    defaultText: 'keys and values',
    default: null,
  }),
  gone: {
    ...newParliament.priests,
    describe: 'old priests that you know are stopped, although a proxy keeps their ports open',
    defaultText: 'none',
  },
  'rewrite-past': flag('go on although the law answers old decrees differently; confirmed calls may be undone'),
  'secret-file': secretFile,
  'tls-ca': tlsCa,
} satisfies Settings

export const refound = command({
  usage: 'refound <folder...>',
  describe: 'found another parliament from the ledgers that are left, when a majority of the old one is lost for good',
  settings,
  args: { folder: 'the folders of all priests that are left, each DIR/NAME; they are only read' },
  examples: [
    ['refound ./saved/alpha --charter charter --dir restored', 'a folder for each founder, for "adopt"'],
    ['refound ./saved/alpha ./saved/delta --dir ./island2', 'from two of five; says which decrees may be missing'],
    ["refound ./saved/alpha --priests 'ada,bob,eve' --dir ./island2", 'with other priests'],
  ],
  run: async ({ values, all, json }) => {
    const [ofIsland = null] = all.flatMap((folder) => secretFileIn(join(folder, '..')) ?? [])
    const options = newParliamentOptions(values, (values['secret-file'] ?? ofIsland) === null)
    const { dir, secrets } = options
    const { charter, priests } = restoredFor(values)
    if (values.law !== null) outliveOldCommands(json)
    const refounded = await refoundIsland({
      ...secretFrom(values['secret-file'] ?? charter?.files.secret ?? ofIsland),
      tls: (await tlsFilesFrom({ 'tls-ca': values['tls-ca'] ?? charter?.files.ca ?? null })).tls,
      folders: all,
      gone: values.gone ?? [],
      rewritePast: values['rewrite-past'],
      ...options,
      priests,
      ...(values.law === null ? {} : { law: await lawFrom(values.law) }),
    })
    const { parliament, decree, from, running, unreached, leases, accounts } = refounded
    print(
      json,
      { parliament, decree, priests: refounded.priests, from, running, unreached, leases, accounts, secrets },
      [
        `Parliament ${parliament} is founded in ${dir}, with the state of parliament ${from.parliament} as of decree ${from.decree}.`,
        ...(from.date ? [`The last write that it has is from ${from.date}, by the clock of the old president.`] : []),
        ...(from.damage ?? []).map((what) => `Damage in ${what}.`),
        ...missingText(from),
        ...running.map(
          (name) =>
            `${name} of the old parliament still runs: end it, and run this again with its folder too and another --dir.`,
        ),
        ...unreached.map(
          (name) =>
            `${name} of the old parliament could not be asked: make sure that it does not run before you start the new one.`,
        ),
        ...oldLeasesText(leases),
        ...accessText(accounts, options, values),
        howToStart(refounded, dir, values.law, charter, values.compose),
      ].join('\n'),
    )
    // A charter that names only priests whose folders are at hand, as at a second site, is not an outdated one.
    const survivors = all.map((folder) => basename(resolve(folder)))
    if (!refounded.priests.every((name) => survivors.includes(name))) warnOfOtherRoll(refounded, charter)
    return EXIT.DONE
  },
})

/**
 * Ignores uncaught errors from timers and promises that a law's commands leave running when they are replayed. The old
 * priests ignored these errors too, so they must not abort the refounding. Only a process-level handler can catch them.
 */
function outliveOldCommands(json: boolean): void {
  const leftovers = new Leftovers()
  const onError = (error: unknown, promise?: object) =>
    leftovers.originOf(error, promise) ?? process.exit(printFailure(error, json))
  process.on('uncaughtException', (error) => onError(error)).on('unhandledRejection', onError)
}

function missingText({ decree, isMajority, lacking, uncertain, missing }: Refounded['from']): string[] {
  const numbers = (ranges: Refounded['from']['missing']) =>
    ranges.map(([from, to]) => (from === to ? String(from) : `${from} to ${to}`)).join(', ')
  if (isMajority)
    return ['These are the ledgers of a majority: nothing is missing, unless one of the folders is an old copy.']
  return [
    ...(missing.length === 0
      ? []
      : [
          `Missing: decrees ${numbers(missing)}. None of these ledgers holds them, or they had no effect without an earlier one. Later writes may have had other results than their clients were told.`,
        ]),
    ...(uncertain.length === 0
      ? []
      : [`Uncertain: decrees ${numbers(uncertain)}. Votes for them were found; others may have passed instead.`]),
    `Decrees after ${decree} may be missing: the ledgers of ${lacking.join(', ')} may have had more, also a change of the roll.`,
  ]
}
