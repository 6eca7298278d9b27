import type { ListedLock, LockWaiter } from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { type ClientIdentity, keeperLabel, LEASES_NAMED_MAX, ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { utf8Argument, wholeNumber } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { EXIT, print, printLines, shown } from '../output/print-and-exit-codes.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'
import { prefixAnyway } from '../settings/shared-flags.ts'
import { nameClients } from './ask-for-clients.ts'

export const locks = command({
  usage: 'locks [prefix]',
  describe: 'print who holds each lock and who waits for it, all as of one decree',
  settings: { ...citizenSettings, prefix: prefixAnyway },
  args: { prefix: 'only locks whose names begin with this text, UTF-8' },
  examples: [
    ['locks', 'a line for each holder and each waiter, with its program'],
    ['locks jobs/ --json', 'a line for each lock'],
  ],
  run: async ({ values, args, json }) => {
    const prefix = utf8Argument('the prefix', args.prefix ?? '', 'leave its last character out')
    await asCitizen(values, async (citizen, signal) => {
      for await (const batch of inBatches(citizen.listLocks({ prefix }, { signal })))
        for (const lock of await nameClients(values, batch)) await printLines(json ? [jsonLine(lock)] : linesOf(lock))
    })
    return EXIT.DONE
  },
})

/**
 * Groups locks into batches of at most `LEASES_NAMED_MAX` holders and waiters, the most that one query to the priests
 * may name. A lock with more than that gets a batch of its own.
 */
async function* inBatches(all: AsyncIterable<ListedLock>): AsyncGenerator<readonly ListedLock[]> {
  let batch: ListedLock[] = []
  let places = 0
  for await (const lock of all) {
    const more = lock.holders.length + lock.waiting.length
    if (places + more > LEASES_NAMED_MAX) {
      yield batch
      batch = []
      places = 0
    }
    batch.push(lock)
    places += more
  }
  yield batch
}

/** Formats one line per holder and waiter. Clients choose the names and values, so tabs and newlines are escaped. */
function linesOf({ name, holders, waiting }: ListedLock): string[] {
  const line = (...parts: readonly string[]) => [name, ...parts].map((part) => withoutControls(part)).join('\t')
  // Append the client to an existing column. A new column would break scripts, which count columns from either end of
  // the line.
  const by = ({ client }: LockWaiter & { readonly client?: ClientIdentity | null }) =>
    client === undefined ? '' : ` by ${client === null ? 'a program that is not known' : keeperLabel(client)}`
  return [
    ...holders.map((holder) => {
      const { mode, token, lease, heldMs, value: who } = holder
      const held = `held for at least ${Math.floor(heldMs / 1_000)} s${by(holder)}`
      return line(held, mode, `token ${token}`, `lease ${lease}`, who)
    }),
    ...waiting.map((each) => line(`waited for${by(each)}`, each.mode, 'no token', `lease ${each.lease}`, each.value)),
  ]
}

const decreeNumber = wholeNumber(1, Number.MAX_SAFE_INTEGER)

const unlockSettings = {
  ...citizenSettings,
  token: value<number | null>('the token of the holder, as "parliament locks" shows it', decreeNumber, {
    default: null,
    defaultText: 'none; it must be given',
  }),
  lease: value<number | null>('the lease of the holder, where several readers have the token', decreeNumber, {
    default: null,
    defaultText: 'that of the only holder',
  }),
  all: flag('take the lock from all readers that have the token'),
} satisfies Settings

export const unlock = command({
  usage: 'unlock <name>',
  describe:
    'take a lock from a holder that is gone. One that still runs gets no time to stop, and works on for a while',
  settings: unlockSettings,
  args: { name: 'the name of the lock, UTF-8' },
  examples: [
    [
      'unlock jobs/nightly --token 417',
      `the next in the queue gets it; exit code ${EXIT.NOT_MET} if nobody has this token`,
    ],
    ['unlock catalogue --token 417 --lease 409', 'one of several readers'],
  ],
  run: async ({ values, args, json }) => {
    const name = utf8Argument('the name of the lock', args.name ?? '', 'copy it from "parliament locks"')
    const { token, lease, all } = values
    if (token === null)
      throw new ParliamentError('USAGE', '--token is missing: "parliament locks" shows the token of each holder')
    if (lease !== null && all) throw new ParliamentError('USAGE', '--lease and --all exclude each other: give one')
    const result = await asCitizen(values, (citizen, signal) =>
      citizen.freeLock(name, { token, lease: lease ?? undefined, all }, { signal }),
    )
    const { freed, decree } = result
    const whose = `token ${token}${lease === null ? '' : ` and lease ${lease}`}`
    if (freed > 0 || json)
      print(json, result, `decree ${decree}: ${shown(name)} was taken from ${holdersText(freed)} with ${whose}`)
    else
      process.stderr.write(`parliament: nobody holds ${withoutControls(name)} with ${whose}: see ${advice('locks')}\n`)
    return freed > 0 ? EXIT.DONE : EXIT.NOT_MET
  },
})

const holdersText = (count: number): string => (count === 1 ? 'the holder' : `${count} holders`)
