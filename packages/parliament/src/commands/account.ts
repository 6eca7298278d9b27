import type { Account, AccountAccess, AccountChanged, AccountList, AccountSettings, Accounts } from '@paxon/citizen'
import { withoutControls } from '@paxon/law'
import { cleanText, ParliamentError, quoted } from '@paxon/wire'
import { type Command, command } from '../define-command.js'
import { advice } from '../output/advice.js'
import { counted, EXIT, print, printLines, printNote } from '../output/print-and-exit-codes.js'
import { asCitizen, citizenSettings } from '../settings/priests.js'
import { flag, type Reader, type Setting, type Settings, type Values, value } from '../settings/settings.js'
import { wholeNumber } from '../settings/value-parsers.js'

// A config file sets none of these flags, since it is not meant for one account.

const prefixes = (what: string): Setting<readonly string[] | null> => ({
  kind: 'list',
  describe: `the prefixes that it may ${what}; repeatable. '*' is all keys, and none is none`,
  default: null,
  isFlagOnly: true,
  read: (texts) => {
    const given = texts.flatMap((text) => {
      // Other lists are split at spaces too, but the part of a prefix before a space would reach more keys.
      const parts = cleanText(text).split(',').map(cleanText).filter(Boolean)
      return parts.length === 0 ? [''] : parts
    })
    if (given.includes('')) throw new RangeError(`it is empty: see whether a variable is not set, or write '*' or none`)
    if (given.some((prefix) => prefix !== '*' && prefix.endsWith('*')))
      throw new RangeError('a prefix is no pattern, so leave out the * at its end')
    return given.filter((prefix) => prefix !== 'none').map((prefix) => (prefix === '*' ? '' : prefix))
  },
})

const limit = (describe: string, read: Reader<number>) =>
  value<number | 'none' | null>(`${describe}, or none`, (text) => (cleanText(text) === 'none' ? 'none' : read(text)), {
    default: null,
    isFlagOnly: true,
  })

const UNITS = { b: 1, kb: 1_000, kib: 2 ** 10, mb: 1_000_000, mib: 2 ** 20, gb: 1_000_000_000, gib: 2 ** 30 }

function bytesEachSecond(text: string): number {
  const [, digits, unit = ''] = /^(\d{1,6})\s*([a-z]+)(?:\/s)?$/i.exec(cleanText(text)) ?? []
  const bytes = Number(digits) * (UNITS[unit.toLowerCase() as keyof typeof UNITS] ?? Number.NaN)
  if (!(bytes >= 1)) throw new RangeError('write a size such as 20KiB or 2MiB, or none')
  return bytes
}

const settings = {
  read: prefixes('read'),
  write: prefixes('write and read, of keys and locks'),
  rate: limit('the most writes in a second', wholeNumber(1, 1_000_000_000)),
  bandwidth: limit('the most bytes of writes in a second, such as 20KiB', bytesEachSecond),
  ...citizenSettings,
} satisfies Settings

const args = { name: 'the name of the account' }

const add = command({
  usage: 'add <name>',
  describe: 'add an account, and print only its URL',
  settings,
  args,
  examples: [['account add billing --write billing/ --read cfg/', 'a service with keys and locks of its own']],
  run: async ({ values, args: { name = '' }, json }) => {
    const wanted = settingsFrom(values)
    if (wanted.read === undefined && wanted.write === undefined)
      throw new ParliamentError('USAGE', 'the account could do nothing: give it --read or --write')
    const added = await withAccounts(values, (accounts, signal) => accounts.add(name, wanted, { signal }))
    return printUrl(json, added)
  },
})

const set = command({
  usage: 'set <name>',
  describe: 'replace the rights or limits that are given, and keep the others',
  settings,
  args,
  examples: [
    ['account set billing --rate 100 --bandwidth 20KiB', 'slow its writes down'],
    ['account set billing --rate none --write billing/,invoices/', 'lift a limit, and give it a second prefix'],
  ],
  run: async ({ values, args: { name = '' }, json }) => {
    const wanted = settingsFrom(values)
    if (Object.values(wanted).every((given) => given === undefined))
      throw new ParliamentError('USAGE', 'nothing would change: give --read, --write, --rate or --bandwidth')
    const changed = await withAccounts(values, (accounts, signal) => accounts.set(name, wanted, { signal }))
    const lost = changed.isNarrowed ? ', and has lost its other rights' : ''
    return printChange(json, changed, `${name} ${rightsText(changed.account)}${lost}`)
  },
})

const rotate = command({
  usage: 'rotate <name>',
  describe: 'print a new URL, while the old one still works; with --finish, end the old one',
  settings: {
    finish: { ...flag('end the older secret, unless a client is connected with it'), isFlagOnly: true },
    force: { ...flag('with --finish: end it even then'), isFlagOnly: true },
    ...citizenSettings,
  },
  args,
  examples: [
    ['account rotate billing', 'then give the service the new URL'],
    ['account rotate billing --finish', 'once it has that'],
  ],
  run: async ({ values, args: { name = '' }, json }) => {
    const { finish, force } = values
    if (force && !finish) throw new ParliamentError('USAGE', '--force ends the older secret: give it with --finish')
    if (!finish) {
      const rotated = await withAccounts(values, (all, signal) => all.rotate(name, { signal }))
      if (rotated.wasRotating)
        printNote(
          'a rotation is under way, so this URL is not new. If it has leaked, finish that rotation and begin another',
        )
      return printUrl(json, rotated)
    }
    const finished = await withAccounts(values, (all, signal) => all.finishRotation(name, { force, signal }))
    return printChange(json, finished, `the older secret of ${name} has ended`)
  },
})

const remove = command({
  usage: 'remove <name>',
  describe: 'shut an account out at every priest; its keys stay',
  settings: citizenSettings,
  args,
  examples: [['account remove billing', 'no later call with its URL works']],
  run: async ({ values, args: { name = '' }, json }) => {
    const removed = await withAccounts(values, (accounts, signal) => accounts.remove(name, { signal }))
    return printChange(json, removed, `the account ${name} is removed`)
  },
})

const url = command({
  usage: 'url <name>',
  describe: 'print the newest URL of an account again',
  settings: citizenSettings,
  args,
  examples: [['account url billing', 'after a change of the roll or of the main secret']],
  run: async ({ values, args: { name = '' }, json }) => {
    const { url } = await accessOf(name, values)
    print(json, { url }, url)
    return EXIT.DONE
  },
})

const list = command({
  usage: 'list',
  describe: 'show the rights and limits of each account, and who uses which secret; the default',
  settings: citizenSettings,
  examples: [['account list', 'before you finish a rotation']],
  run: async ({ values, json }) => {
    const listed = await withAccounts(values, (accounts, signal) => accounts.list({ signal }))
    if (json) print(true, listed, '')
    else if (listed.accounts.length === 0) printNote('there are no accounts: "parliament account add" adds one')
    else await printLines(listed.accounts.flatMap(accountLines).map((line) => withoutControls(line)))
    for (const { name, entryAt } of listed.accounts) warnOfEntry(name, entryAt)
    warnOfUnanswered(listed.unanswered)
    return EXIT.DONE
  },
})

export const accountCommands: readonly Command[] = [add, set, rotate, remove, url, list]

/** Asks the parliament for the salt of an account, and derives its secret. */
export const accessOf = (name: string, values: Values<typeof citizenSettings>): Promise<AccountAccess> =>
  withAccounts(values, (accounts, signal) => accounts.access(name, { signal }))

const withAccounts = <T>(
  values: Values<typeof citizenSettings>,
  act: (accounts: Accounts, signal: AbortSignal) => Promise<T>,
): Promise<T> => asCitizen({ ...values, knowsSecret: true }, (citizen, signal) => act(citizen.accounts, signal))

function settingsFrom({ read, write, rate, bandwidth }: Values<typeof settings>): AccountSettings {
  for (const prefix of [...(read ?? []), ...(write ?? [])].filter((each) => /[\p{L}\p{N}]$/u.test(each)))
    printNote(
      `the prefix ${quoted(prefix)} also covers keys such as ${quoted(`${prefix}-old/a`)}: a folder ends with /`,
    )
  const limitOf = (given: number | 'none' | null) => (given === 'none' ? null : (given ?? undefined))
  return { read: read ?? undefined, write: write ?? undefined, rate: limitOf(rate), bandwidth: limitOf(bandwidth) }
}

function printUrl(json: boolean, { secret: _, ...changed }: AccountChanged & AccountAccess): number {
  print(json, changed, changed.url)
  return warnOfRest(changed)
}

function printChange(json: boolean, changed: AccountChanged, text: string): number {
  print(json, changed, `decree ${changed.decree}: ${text}`)
  return warnOfRest(changed)
}

function warnOfRest({ account, entryAt, unanswered }: AccountChanged): number {
  warnOfEntry(account.name, entryAt)
  warnOfUnanswered(unanswered)
  return EXIT.DONE
}

function warnOfEntry(name: string, priests: readonly string[]): void {
  if (priests.length > 0)
    printNote(
      `the rights file of ${priests.join(', ')} has an entry ${name} too. Its secrets keep their rights and have no limit, until you remove it from that file`,
    )
}

function warnOfUnanswered(priests: readonly string[]): void {
  if (priests.length > 0)
    printNote(
      `${priests.join(', ')} did not answer. The accounts hold there too, but clients and entries of the rights file there are not known`,
    )
}

function rightsText({ read, write, rate, bandwidth }: Account): string {
  const keys = (given: readonly string[]) =>
    given.includes('') ? 'all keys' : given.map((prefix) => JSON.stringify(prefix)).join(', ')
  const rights = [write.length > 0 && `write ${keys(write)}`, read.length > 0 && `read ${keys(read)}`].filter(Boolean)
  const limits = [rate !== null && counted(rate, 'write'), bandwidth !== null && bytesText(bandwidth)].filter(Boolean)
  return `may ${rights.join(' and ') || 'do nothing'}, ${limits.length === 0 ? 'without a limit' : `with at most ${limits.join(' and ')} a second`}`
}

const bytesText = (bytes: number): string =>
  bytes % UNITS.mib === 0
    ? `${bytes / UNITS.mib} MiB`
    : bytes % UNITS.kib === 0
      ? `${bytes / UNITS.kib} KiB`
      : counted(bytes, 'byte')

const CLIENTS_SHOWN_MAX = 10

function accountLines(account: AccountList['accounts'][number]): string[] {
  const { name, isRotating, clients } = account
  // Those that still have to move come first.
  const lines = [...clients]
    .sort((a, b) => Number(b.olderSecret || b.otherMainSecret) - Number(a.olderSecret || a.otherMainSecret))
    .map(({ label, priests, olderSecret, otherMainSecret }) => {
      const secret = olderSecret ? 'older secret' : isRotating ? 'new secret' : 'connected'
      return `${secret}${otherMainSecret ? ', from another main secret' : ''}: ${label} at ${priests.join(', ')}`
    })
  const more = lines.length - CLIENTS_SHOWN_MAX
  const details = [
    ...(isRotating ? [`two secrets work, until "${advice('account rotate', [name], { finish: true })}"`] : []),
    ...(lines.length === 0 ? ['no client is connected'] : lines.slice(0, CLIENTS_SHOWN_MAX)),
    ...(more > 0 ? [`${more} more are shown with --json`] : []),
  ]
  return [`${name} ${rightsText(account)}`, ...details.map((line) => `  ${line}`)]
}
