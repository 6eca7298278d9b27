import { withoutControls } from '@paxon/law'
import {
  type ClientList,
  clientLabel,
  counted,
  isBystander,
  type ListedClient,
  ParliamentError,
  sizeText,
  timeText,
} from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { duration, oneOf } from '../input/value-parsers.ts'
import { EXIT, print, printLines, printNote } from '../output/print-and-exit-codes.ts'
import { STATUS_ROUND_TRIPS } from '../scaled-timeouts.ts'
import { citizenSettings, priestAddresses, sayGuessed } from '../settings/priests.ts'
import { networkDefault } from '../settings/shared-flags.ts'
import { askForClients } from './ask-for-clients.ts'

const SHOWN_MAX = 20

const settings = {
  ...citizenSettings,
  deadline: value('how long to wait for answers', duration, networkDefault(5_000, STATUS_ROUND_TRIPS)),
  by: value(
    'the order: by the recent load, or by all bytes that each has written',
    oneOf(['load', 'written'] as const),
    {
      default: 'load',
      defaultText: 'load',
    },
  ),
  all: flag(
    `show more than the first ${SHOWN_MAX}, and also consoles and ended commands that did little; --json always does`,
  ),
} satisfies Settings

export const clients = command({
  usage: 'clients',
  describe:
    "show the clients of all priests, the busiest first; a team's URL shows its own. It needs no majority. The exit code is 1 if no priest tells them",
  settings,
  examples: [
    ['clients', 'which program floods the priests'],
    ['clients --by written', 'which program has filled the store'],
    ['clients --json', 'one object with all clients, and with the priests that told none'],
  ],
  run: async ({ values, json }) => {
    const asked = await askForClients(values, {}, values.deadline)
    if ((await priestAddresses(values)).guessed) sayGuessed()
    // Detect a team's secret, which sees only that team's clients. With the main secret, the list would include this
    // very command, with a null `entry`. We fail below, so that a script with the wrong secret file does not mistake
    // one team's clients for all.
    const isOfTeam =
      asked.clients.length > 0 && asked.leftOut === 0 && asked.clients.every(({ entry }) => entry !== null)
    if (isOfTeam && values.url === null)
      throw new ParliamentError(
        'FORBIDDEN',
        'this is the secret of a team, which cannot see all clients. To see its own, give its URL with --url or PARLIAMENT_URL',
      )
    const list = values.by === 'load' ? asked : { ...asked, clients: [...asked.clients].sort(mostWrittenFirst) }
    // Any priest that answers lists at least this command, so an empty list means that none did.
    const exit = list.clients.length > 0 ? EXIT.DONE : EXIT.NOT_DONE
    if (json) print(true, list, '')
    else if (exit === EXIT.DONE) await printLines(tableOf(list, values.by === 'load' ? 'recent' : 'total', values.all))
    if (!json) for (const { message } of list.untold) printNote(message)
    return exit
  },
})

const mostWrittenFirst = (a: ListedClient, b: ListedClient): number => b.total.writtenBytes - a.total.writtenBytes

const HEADS = ['reads', 'writes', 'refused', 'written', 'received']

/**
 * Formats two lines per client. Clients choose their own names and keys, so control characters are escaped even in a
 * pipe.
 * @param counts which counters to show: the ones that the list is sorted by
 */
function tableOf({ clients, recentMs, leftOut }: ClientList, counts: 'recent' | 'total', showsAll: boolean): string[] {
  const shown = showsAll ? clients : clients.filter((client) => !isBystander(client, counts)).slice(0, SHOWN_MAX)
  const rows = shown.map(({ [counts]: { reads, writes, refusals, writtenBytes, sentBytes } }) => [
    ...[reads, writes, refusals].map(String),
    ...[writtenBytes, sentBytes].map(sizeText),
  ])
  const widths = HEADS.map((head, at) => rows.reduce((most, row) => Math.max(most, row[at]?.length ?? 0), head.length))
  const line = (cells: readonly string[], text: string) =>
    withoutControls([...widths.map((width, at) => (cells[at] ?? '').padStart(width)), text].join('  '))
  const more = clients.length - shown.length
  return [
    line(HEADS, counts === 'total' ? 'since each connected' : `in the last ${Math.ceil(recentMs / 1_000)} s at most`),
    ...shown.flatMap((client, at) => [line(rows[at] ?? [], clientLabel(client)), line([], `  ${detailsOf(client)}`)]),
    ...(more > 0 ? [`${more} more ${more === 1 ? 'is' : 'are'} shown with --all`] : []),
    ...(leftOut > 0 ? [`at least ${leftOut} more, which are less busy, did not fit into the answers`] : []),
  ]
}

function detailsOf(client: ListedClient): string {
  const { priests, ageMs, total, lastKey, watches, leaseCount, lockCount, locks } = client
  const otherLocks = lockCount > locks.length ? ` and ${lockCount - locks.length} more` : ''
  return [
    `at ${priests.join(', ')} for at least ${timeText(ageMs)}`,
    client.olderSecret && 'uses an older secret',
    client.otherMainSecret && 'uses a URL from another main secret',
    total.connects > 1 && counted(total.connects, 'connect'),
    lastKey !== null && `last key "${lastKey}"`,
    watches > 0 && `${watches} ${watches === 1 ? 'watch' : 'watches'}`,
    leaseCount > 0 && counted(leaseCount, 'lease'),
    lockCount > 0 && `holds ${locks.join(', ')}${otherLocks}`,
  ]
    .filter(Boolean)
    .join('; ')
}
