import type {
  Account,
  AccountAccess,
  AccountChanged,
  AccountSettings,
  Accounts,
  AccountUse,
  ListedAccount,
} from '@paxon/citizen'
import { withoutControls } from '@paxon/law'
import { cleanText, counted, ParliamentError, quoted, sizeText, timeText } from '@paxon/wire'
import { type Command, command } from '../define-command.ts'
import { flag, type Reader, type Setting, type Settings, type Values, value } from '../input/settings.ts'
import { keyTtl as daysOrLess, wholeNumber } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { EXIT, print, printLines, printNote } from '../output/print-and-exit-codes.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'
import { quotaText } from '../survey/status-table.ts'

// Defines the flag `--read` or `--write`. Neither can be set in a config file, where it would apply to every account.

const prefixes = (what: string): Setting<readonly string[] | null> => ({
  kind: 'list',
  describe: `the prefixes that it may ${what}; repeatable. '*' means all keys, and none means no keys`,
  default: null,
  isFlagOnly: true,
  read: (texts) => {
    const given = texts.flatMap((text) => {
      // Split at commas only, unlike other lists: a prefix cut at a space would grant access to more keys.
      const parts = cleanText(text).split(',').map(cleanText).filter(Boolean)
      return parts.length === 0 ? [''] : parts
    })
    if (given.includes('')) throw new RangeError(`it is empty: see whether a variable is not set, or write '*' or none`)
    if (given.some((prefix) => prefix !== '*' && prefix.endsWith('*')))
      throw new RangeError('a prefix is not a pattern, so leave out the * at its end')
    return given.filter((prefix) => prefix !== 'none').map((prefix) => (prefix === '*' ? '' : prefix))
  },
})

const limit = (describe: string, read: Reader<number>) =>
  value<number | 'none' | null>(`${describe}, or none`, (text) => (cleanText(text) === 'none' ? 'none' : read(text)), {
    default: null,
    isFlagOnly: true,
  })

const onlyFlag = (describe: string): Setting<boolean> => ({ ...flag(describe), isFlagOnly: true })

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
  backup: onlyFlag('let it make backups, and so read all data'),
  operate: onlyFlag('let it see all teams, free locks, choose the president, and set quotas and rate limits'),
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
  examples: [
    ['account add billing --write billing/ --read cfg/', 'a service with keys and locks of its own'],
    ['account add backups --backup', 'the host that makes the backups'],
    ['account add ada --operate', 'a person on call'],
  ],
  run: async ({ values, args: { name = '' }, json }) => {
    const wanted = settingsFrom(values)
    if (wanted.read === undefined && wanted.write === undefined && !wanted.backup && !wanted.operate)
      throw new ParliamentError('USAGE', 'the account could do nothing: give it --read, --write, --backup or --operate')
    const added = await withAccounts(values, (accounts, signal) => accounts.add(name, wanted, { signal }))
    return printUrl(json, added)
  },
})

const set = command({
  usage: 'set <name>',
  describe: 'replace the rights or limits that are given, and keep the others',
  settings: {
    'no-backup': onlyFlag('take the right --backup away'),
    'no-operate': onlyFlag('take the right --operate away'),
    ...settings,
  },
  args,
  examples: [
    ['account set billing --rate 100 --bandwidth 20KiB', 'slow its writes down'],
    ["account set billing --rate none --write 'billing/,invoices/'", 'lift a limit, and give it a second prefix'],
    ['account set ada --no-operate', 'take that right away'],
  ],
  run: async ({ values, args: { name = '' }, json }) => {
    const wanted = { ...settingsFrom(values) }
    for (const right of ['backup', 'operate'] as const) {
      if (!values[`no-${right}`]) continue
      if (values[right]) throw new ParliamentError('USAGE', `give either --${right} or --no-${right}`)
      wanted[right] = false
    }
    if (Object.values(wanted).every((given) => given === undefined))
      throw new ParliamentError(
        'USAGE',
        'nothing would change: give --read, --write, --rate, --bandwidth, --backup or --operate',
      )
    const changed = await withAccounts(values, (accounts, signal) => accounts.set(name, wanted, { signal }))
    const lost = changed.isNarrowed && changed.lost ? `, and has lost its right to ${allowedText(changed.lost)}` : ''
    return printChange(json, changed, `${name} ${rightsText(changed.account)}${lost}`)
  },
})

const rotate = command({
  usage: 'rotate <name>',
  describe: 'print a new URL, while the old one still works; with --finish, end the old one',
  settings: {
    finish: onlyFlag('end the older secret, unless a client is connected with it'),
    force: onlyFlag('with --finish: end it even then'),
    'unused-for': value<number | null>(
      'with --finish: end it only if every priest has seen no use of it for this long, such as 1d',
      daysOrLess,
      { default: null, isFlagOnly: true },
    ),
    ...citizenSettings,
  },
  args,
  examples: [
    ['account rotate billing', 'then give the service the new URL'],
    ['account rotate billing --finish', 'once it has that'],
    ['account rotate billing --finish --unused-for 1d', 'only if no daily job still has the old one'],
  ],
  run: async ({ values, args: { name = '' }, json }) => {
    const { finish, force } = values
    if (force && !finish) throw new ParliamentError('USAGE', '--force ends the older secret: give it with --finish')
    const unusedForMs = values['unused-for'] ?? undefined
    if (unusedForMs !== undefined && (force || !finish))
      throw new ParliamentError('USAGE', '--unused-for is a check of --finish: give it with that, and without --force')
    if (!finish) {
      const rotated = await withAccounts(values, (all, signal) => all.rotate(name, { signal }))
      if (rotated.wasRotating)
        printNote(
          'a rotation is under way, so this URL is not new. If it has leaked, finish that rotation and begin another',
        )
      return printUrl(json, rotated)
    }
    const finished = await withAccounts(values, (all, signal) =>
      all.finishRotation(name, { force, unusedForMs, signal }),
    )
    if (unusedForMs === undefined) warnOfUses(name, finished.olderSecretUses)
    return printChange(json, finished, `the older secret of ${name} has ended`)
  },
})

const remove = command({
  usage: 'remove <name>',
  describe: 'shut an account out at every priest; its keys stay',
  settings: citizenSettings,
  args,
  examples: [['account remove billing', 'its URL can no longer write, or read new data']],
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
  describe: 'show the rights, limits and quotas of each account, and who uses which secret; the default',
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

function settingsFrom(values: Values<typeof settings>): AccountSettings {
  const { read, write, rate, bandwidth } = values
  for (const prefix of [...(read ?? []), ...(write ?? [])].filter((each) => /[\p{L}\p{N}]$/u.test(each)))
    printNote(
      `the prefix ${quoted(prefix)} also covers keys such as ${quoted(`${prefix}-old/a`)}: a folder ends with /`,
    )
  const limitOf = (given: number | 'none' | null) => (given === 'none' ? null : (given ?? undefined))
  return {
    read: read ?? undefined,
    write: write ?? undefined,
    rate: limitOf(rate),
    bandwidth: limitOf(bandwidth),
    backup: values.backup || undefined,
    operate: values.operate || undefined,
  }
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

/**
 * Warns about past uses of an account's older secret. It is only a warning, since those clients may have been restarted
 * with the new URL since.
 */
function warnOfUses(name: string, uses: readonly AccountUse[] = []): void {
  if (uses.length === 0) return
  const more = uses.length - CLIENTS_SHOWN_MAX
  const named = uses.slice(0, CLIENTS_SHOWN_MAX).map(({ label, agoMs }) => `${label} ${timeText(agoMs)} ago`)
  printNote(
    `the older secret was used by ${named.join(', ')}${more > 0 ? ` and ${more} more` : ''}. A program that still has it fails at its next run, until it gets the URL that "${advice('account url', [name])}" prints`,
  )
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

function allowedText({ read, write, backup, operate }: Pick<Account, 'read' | 'write' | 'backup' | 'operate'>): string {
  const keys = (given: readonly string[]) =>
    given.includes('') ? 'all keys' : given.map((prefix) => JSON.stringify(prefix)).join(', ')
  const rights = [
    write.length > 0 && `write ${keys(write)}`,
    read.length > 0 && `read ${keys(read)}`,
    backup && 'make backups',
    operate && 'operate',
  ]
  return rights.filter(Boolean).join(' and ')
}

function rightsText(account: Account): string {
  const { rate, bandwidth } = account
  const limits = [rate !== null && counted(rate, 'write'), bandwidth !== null && sizeText(bandwidth)].filter(Boolean)
  return `may ${allowedText(account) || 'do nothing'}, ${limits.length === 0 ? 'without a limit' : `with at most ${limits.join(' and ')} a second`}`
}

const CLIENTS_SHOWN_MAX = 10
const USES_SHOWN_MAX = 16

const firstLines = (lines: readonly string[], most: number): readonly string[] =>
  lines.length > most ? [...lines.slice(0, most), `${lines.length - most} more are shown with --json`] : lines

function accountLines(account: ListedAccount): string[] {
  const { name, isRotating, clients, olderSecretUses = [], olderSecretUnusedMs, quotas = [] } = account
  // List the clients that still use an old secret first.
  const lines = [...clients]
    .sort((a, b) => Number(b.olderSecret || b.otherMainSecret) - Number(a.olderSecret || a.otherMainSecret))
    .map(({ label, priests, olderSecret, otherMainSecret }) => {
      const secret = olderSecret ? 'older secret' : isRotating ? 'new secret' : 'connected'
      return `${secret}${otherMainSecret ? ', from another main secret' : ''}: ${label} at ${priests.join(', ')}`
    })
  const ended = olderSecretUses
    .filter(({ isConnected }) => !isConnected)
    .map(({ label, priests, agoMs }) => `older secret, ${timeText(agoMs)} ago: ${label} at ${priests.join(', ')}`)
  const details = [
    ...quotas.map((quota) => `the quota of ${quotaText(quota)}`),
    ...(isRotating ? [`two secrets work, until "${advice('account rotate', [name], { finish: true })}"`] : []),
    ...(olderSecretUnusedMs ? [`no priest has seen the older secret for ${timeText(olderSecretUnusedMs)}`] : []),
    ...firstLines(ended, USES_SHOWN_MAX),
    ...(lines.length === 0 ? ['no client is connected'] : firstLines(lines, CLIENTS_SHOWN_MAX)),
  ]
  return [`${name} ${rightsText(account)}`, ...details.map((line) => `  ${line}`)]
}
