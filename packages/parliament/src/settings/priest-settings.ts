import { resolve } from 'node:path'
import { LIVE_LEVEL } from '@paxon/law'
import { WebSocketNetwork } from '@paxon/messenger'
import { type BookForm, HOLD_ADVICE, isStopId, nodeEnvironment, type PriestOptions } from '@paxon/priest'
import type { Name } from '@paxon/synod'
import { cleanText } from '@paxon/wire'
import { flag, list, orNull, type Setting, switchWord, textsFor, type Values, value } from '../input/settings.ts'
import { type HostPort, hostPort, name, path, size, url, urls, wholeNumber } from '../input/value-parsers.ts'
import { logFormat, logLevel } from '../output/logger.ts'
import { lawFrom } from './law-module.ts'
import { islandDir } from './priests.ts'
import { acceptSecrets, insecure, originFrom, rightsFile, roundTrip, secretFile } from './shared-flags.ts'
import { tlsSettings } from './tls.ts'

type Options = Partial<PriestOptions>

export interface Uses<T, Up> {
  /** Whether `up` takes the setting too, and passes it on to its priests. */
  readonly up?: Up
  /** Converts the value to `Priest` options. It is not called for null. */
  option?(value: NonNullable<T>): Options | Promise<Options>
}

type Row<T, Up extends boolean = boolean> = Setting<T> & Uses<T, Up>

function row<T, Up extends boolean = false>(setting: Setting<T>, uses: Uses<T, Up> = {}): Row<T, Up> {
  return { ...setting, ...uses }
}

/**
 * The settings of a priest, in the order of `--help`. The commands `priest` and `up`, `--print-config` and
 * docs/reference/COMMANDS.md are made from these rows.
 *
 * A row's `option` converts its value into options of the `Priest` class. Rows without it are handled by the command
 * itself, such as the files of secrets and certificates, which it keeps rereading.
 */
export const priestSettings = {
  name: row<Name | null>(value('its name', name, { env: 'PARLIAMENT_NAME', default: null })),
  god: row(list('the address of god, ws://host:port; repeatable', urls, { env: 'PARLIAMENT_GOD', default: [] }), {
    option: (god) => ({ god }),
  }),
  dir: row({ ...islandDir, describe: 'the folder of the island; this priest has DIR/NAME' }),
  listen: row(
    value<HostPort>('HOST:PORT to listen on; port 0 stands for any free one', hostPort, {
      env: 'PARLIAMENT_LISTEN',
      defaultText: '127.0.0.1:4701',
      default: { host: '127.0.0.1', port: 4_701 },
    }),
    { option: (listen) => ({ listen }) },
  ),
  advertise: row(
    orNull('the address at which other priests reach it', url, 'ws://HOST:PORT of --listen', 'PARLIAMENT_ADVERTISE'),
    { option: (advertise) => ({ advertise, advertiseCitizens: advertise }) },
  ),
  'advertise-citizens': row(
    orNull(
      'the address at which citizens reach it',
      url,
      'the address that priests use',
      'PARLIAMENT_ADVERTISE_CITIZENS',
    ),
    { option: (advertiseCitizens) => ({ advertiseCitizens }) },
  ),
  law: row(orNull('a module with your own law', path, 'keys and values', 'PARLIAMENT_LAW'), {
    up: true,
    option: async (file) => ({ law: await lawFrom(file) }),
  }),
  messagebook: row(
    {
      ...value('keep a messagebook in DIR/NAME; "digest": with decrees as SHA-256 only', messagebookForm, {
        env: 'PARLIAMENT_MESSAGEBOOK',
        defaultText: 'none',
        default: null,
      }),
      kind: 'optional value',
    },
    { up: true, option: (messagebook) => ({ messagebook }) },
  ),
  // Sizes are kept as strings, so that `--print-config` shows the user's unit.
  'messagebook-limit': row(
    orNull(
      'the size at which the messagebook ends, such as 64MiB',
      bookLimitText,
      'none',
      'PARLIAMENT_MESSAGEBOOK_LIMIT',
    ),
    { up: true, option: (text) => ({ messagebookLimitBytes: bookLimit(text) }) },
  ),
  history: row(
    value(
      'how much of old decrees the ledger keeps for watches, history and export, such as 64MiB, or all',
      (text) => (historyFrom(text) === 'all' ? 'all' : cleanText(text)),
      { env: 'PARLIAMENT_HISTORY', defaultText: '64MiB', default: '64MiB' },
    ),
    { up: true, option: (text) => ({ history: historyFrom(text) }) },
  ),
  'snapshot-every': row(
    value('after how many decrees this priest, as president, lets all save a snapshot', wholeNumber(1, 1_000_000_000), {
      env: 'PARLIAMENT_SNAPSHOT_EVERY',
      defaultText: '100000',
      default: 100_000,
    }),
    { up: true, option: (decrees) => ({ snapshotIntervals: { decrees } }) },
  ),
  'no-seat': row(
    { ...flag('it is meant to stay a learner, and is ready once it has caught up'), env: 'PARLIAMENT_NO_SEAT' },
    { option: (noSeat) => ({ noSeat }) },
  ),
  standby: row(
    orNull(
      'the learner at your second site; this priest stops if a parliament that has replaced its own answers there',
      name,
      'none',
      'PARLIAMENT_STANDBY',
    ),
    { option: (standby) => ({ standby }) },
  ),
  'last-resort': row(
    { ...flag('it is far away or weak, and presides only if no other priest can'), env: 'PARLIAMENT_LAST_RESORT' },
    { option: (lastResort) => ({ lastResort }) },
  ),
  'team-metrics': row(
    {
      ...flag('name each account and quota in /metrics, which needs no secret'),
      env: 'PARLIAMENT_TEAM_METRICS',
    },
    { up: true, option: (teamMetrics) => ({ teamMetrics }) },
  ),
  'hold-level': row(
    orNull(
      'keep the feature level from rising above this one, so that an upgrade can be taken back',
      wholeNumber(LIVE_LEVEL, 1_000, HOLD_ADVICE),
      'none',
      'PARLIAMENT_HOLD_LEVEL',
    ),
    { up: true, option: (holdLevel) => ({ holdLevel }) },
  ),
  'secret-file': row(secretFile, { up: true }),
  insecure: row(insecure, { option: (insecure) => ({ insecure }) }),
  'round-trip': row(roundTrip, { up: true, option: (roundTripMs) => ({ roundTripMs }) }),
  'accept-secrets': row(acceptSecrets, { up: true }),
  rights: row(rightsFile, { up: true }),
  ...tlsSettings,
  'allow-origin': row(
    list<readonly string[]>(
      'the origin of a web page, https://host, that may connect as a citizen; repeatable',
      (texts) => texts.map(originFrom),
      { env: 'PARLIAMENT_ALLOW_ORIGIN', defaultText: 'none', default: [] },
    ),
    { up: true, option: (allowOrigins) => ({ environment: nodeEnvironment(new WebSocketNetwork({ allowOrigins })) }) },
  ),
  resume: row(flag('start although it stopped because of an error (STOPPED.json)'), {
    option: (resume) => ({ resume }),
  }),
  lift: row(
    list<readonly string[]>(
      'the id of a stop to lift, after its parliament was replaced or its folder was taken for a clone; repeatable',
      (texts) => texts.map(stopId),
      { env: 'PARLIAMENT_LIFT', defaultText: 'none', default: [] },
    ),
    { up: true, option: (lift) => ({ lift }) },
  ),
  'print-config': row(flag('show each setting and where it came from, and exit')),
  'log-level': row(logLevel, { up: true }),
  'log-format': row(logFormat),
  'log-file': row(orNull('a file for its log, rolled at 16 MiB', path, 'stdout')),
}

type Table = typeof priestSettings
type UpTable = { readonly [K in keyof Table as true extends Table[K]['up' & keyof Table[K]] ? K : never]: Table[K] }

const rows: [string, Row<unknown>][] = Object.entries(priestSettings)
const upRows = rows.filter(([, { up }]) => up)

/** The rows that `up` takes too. */
export const passedOnSettings = Object.fromEntries(upRows) as UpTable

/** The flags with which `up` starts each priest. Paths are made absolute. */
export const flagsToPassOn = (values: Values<UpTable>): string[] =>
  upRows.flatMap(([name, setting]) => {
    const given: unknown = Reflect.get(values, name)
    if (setting.kind === 'switch') return given ? [`--${name}`] : []
    return textsFor(setting, given).flatMap((text) => [`--${name}`, setting.isPath ? resolve(text) : text])
  })

/** Converts the settings to `Priest` options. A later row wins. @throws ParliamentError USAGE */
export async function optionsOf(values: Partial<Omit<Values<Table>, 'listen'>>): Promise<Options> {
  const options: Options = {}
  for (const [name, { option }] of rows) {
    const given: NonNullable<unknown> | null = Reflect.get(values, name) ?? null
    if (given !== null) Object.assign(options, await option?.(given))
  }
  return options
}

function historyFrom(text: string): number | 'all' {
  return cleanText(text).toLowerCase() === 'all' ? 'all' : size(0, 'all')(text)
}

const bookLimit = size(2 ** 20)

function bookLimitText(text: string): string {
  bookLimit(text)
  return cleanText(text)
}

function messagebookForm(text: string): BookForm | null {
  const word = cleanText(text).toLowerCase()
  if (word === 'digest') return word
  const isOn = word === '' || word === 'whole' || switchWord(word)
  if (isOn === null) throw new RangeError('write it alone, or write digest')
  return isOn ? 'whole' : null
}

function stopId(given: string): string {
  const id = cleanText(given)
  if (!isStopId(id)) throw new RangeError('write the 32 hex digits that the stop names, which are also in STOPPED.json')
  return id
}
