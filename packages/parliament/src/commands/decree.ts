import type { Citizen, Put, TransactRequest, TransactStep, WriteOptions } from '@paxon/citizen'
import { MEMORY_MAX_LEAST } from '@paxon/law'
import { ParliamentError, sizeText } from '@paxon/wire'
import { type Call, type Command, command } from '../define-command.ts'
import { flag, type Settings, type Values, value } from '../input/settings.ts'
import {
  bytesOrStdin,
  keyArgument,
  keyTtl,
  size,
  slipIn,
  utf8Argument,
  valueOrStdin,
  wholeNumber,
} from '../input/value-parsers.ts'
import { EXIT, print, printAnswer, printNote, shown } from '../output/print-and-exit-codes.ts'
import { withUndoLine } from '../output/undo-line.ts'
import { fenced, lockOf } from '../settings/fenced.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'

/**
 * A write operation shared by two commands: `decree put` prints a line for humans and uses the common exit codes, while
 * plain `put` is meant for scripts (see `get-and-put.ts`).
 */
export interface Write<S extends Settings = Settings> extends Omit<Command<S>, 'run'> {
  readonly write: (call: Call<S>) => Promise<Written>
}

interface Written {
  readonly result: object
  readonly line: string
  /** False where the condition of a `cas` did not hold. */
  readonly ok: boolean
  /** The bare value that the short form of the command prints instead of `line`, if any. */
  readonly value?: string
}

/** Lets TypeScript infer the types of the settings for `write`. */
const writing = <S extends Settings>(of: Write<S>): Write => of as unknown as Write

const KEY = 'the key, UTF-8'

/** Defines `--ttl` as flag-only: a config file's `ttl` is meant for `lock`, and must not make keys expire. */
const ttlFlag = (describe: string) =>
  value<number | undefined>(describe, keyTtl, { default: undefined, defaultText: 'never', isFlagOnly: true })
const ttl = ttlFlag('delete the key after this time, such as 10s, 1h or 30d')

const writeSettings = { ...citizenSettings, fenced } satisfies Settings

const put = writing({
  usage: 'put <key> <value>',
  describe: 'write a value',
  settings: {
    ...writeSettings,
    ttl: { ...ttl, isFlagOnly: 'silently' },
    'keep-lease': {
      ...flag('keep the lease or TTL that the key has, so that a registered key still ends with its program'),
      isFlagOnly: true,
    },
  },
  args: { key: KEY, value: 'the value, UTF-8; - reads it from stdin, including line ends' },
  examples: [
    ['put x 3', 'write 3 under x'],
    ['put x - < FILE', 'write a file under x'],
    ['put x 3 --ttl 1m', 'a key that is deleted after a minute'],
    ['put nodes/a draining --keep-lease', 'change a key that a program has registered'],
    ['put x 3 --fenced', 'in the command of a lock: only while that lock is held'],
    ['put x 3 --at ws://127.0.0.1:4701', 'through one priest'],
    ['put x -- -3', 'a value that looks like a flag'],
  ],
  write: async ({ values, args: { key: word = '', value: given = '' } }) => {
    const key = keyArgument(word)
    if (values['keep-lease'] && values.ttl !== undefined)
      throw new ParliamentError('USAGE', 'a key has either a lease or a TTL: give only one of --keep-lease and --ttl')
    const lock = lockOf(values)
    const text = await valueOrStdin(given)
    const { decree, version } = await asCitizen(values, (citizen, signal) =>
      values['keep-lease']
        ? putKeepingLease(citizen, key, text, { signal, lock })
        : warningOfLease(citizen, key, signal, () => citizen.put(key, text, { signal, lock, ttlMs: values.ttl })),
    )
    const line = `decree ${decree}: ${shown(key)} is written, version ${version}`
    return { result: { decree, result: { version } }, line, ok: true }
  },
})

async function putKeepingLease(citizen: Citizen, key: string, text: string, options: WriteOptions): Promise<Put> {
  try {
    const { decree, version } = await citizen.update(key, () => text, { ...options, keepLease: true })
    return { decree, version: version ?? decree }
  } catch (error) {
    if (!(error instanceof ParliamentError) || error.code !== 'LEASE_ENDED' || options.lock) throw error
    const why = `the lease of ${shown(key)} belongs to another account or entry of the rights file, so nothing was written: use its secret, or the main secret`
    throw new ParliamentError(error.code, why, error.outcome, { cause: error })
  }
}

/**
 * Runs `write`, and warns if it detached the key from its lease. The write's result does not show that, so we also read
 * the key first. The read adds no latency, because the write must wait for its client session to open anyway. If the
 * read fails, only the warning is lost.
 */
async function warningOfLease<Result extends { readonly decree: number; readonly ok?: boolean }>(
  citizen: Citizen,
  key: string,
  signal: AbortSignal,
  write: () => Promise<Result>,
): Promise<Result> {
  const before = citizen.get(key, { signal }).catch(() => null)
  const result = await write()
  const lease = result.ok === false ? undefined : (await before)?.lease
  if (lease !== undefined)
    printNote(
      `${shown(key)} had the lease ${lease}, and no longer ends with its program. If that program has registered it, delete the key to give it back. "put --keep-lease" keeps a lease.`,
    )
  return result
}

const remove = writing({
  usage: 'delete <key>',
  describe: 'delete a key, or all keys with a prefix',
  // `prefix` is flag-only: a config file's `prefix` is meant for `watch`, and must not widen a delete.
  settings: {
    ...writeSettings,
    prefix: { ...flag('delete all keys that begin with <key>'), isFlagOnly: 'silently' },
  },
  args: { key: KEY },
  examples: [
    ['delete x', 'delete x'],
    ['delete old/ --prefix', 'delete all keys that begin with old/, however many there are'],
  ],
  write: async ({ values, args: { key: word = '' } }) => {
    const key = keyArgument(word)
    const lock = lockOf(values)
    if (values.prefix) return await deletePrefix(values, key, lock)
    const { decree, deleted } = await asCitizen(values, (citizen, signal) => citizen.delete(key, { signal, lock }))
    const line = `decree ${decree}: ${shown(key)} ${deleted ? 'is deleted' : 'did not exist'}`
    return { result: { decree, result: { deleted } }, line, ok: true }
  },
})

async function deletePrefix(
  values: Values<typeof citizenSettings>,
  prefix: string,
  lock: WriteOptions['lock'],
): Promise<Written> {
  if (prefix === '')
    throw new ParliamentError('USAGE', 'an empty prefix would delete all keys: see whether a variable is not set')
  const { decree, deleted } = await asCitizen(values, (citizen, signal) =>
    withUndoLine({ prefix }, signal, (noting) => citizen.deletePrefix(prefix, { ...noting, lock })),
  )
  const slip = deleted === 0 ? slipIn(prefix) : null
  if (slip !== null) printNote(`warning: no key began with ${slip}`)
  const line = `decree ${decree}: no key begins with ${shown(prefix)} any more, ${deleted} deleted`
  return { result: { decree, result: { deleted } }, line, ok: true }
}

const casSettings = {
  ...writeSettings,
  if: value<string | null>('only if the key has this value', (given) => given, { default: null }),
  'if-version': value<number | null>('only if the value has this version', wholeNumber(1, Number.MAX_SAFE_INTEGER), {
    default: null,
  }),
  'if-absent': flag('only if the key does not exist'),
  ttl,
} satisfies Settings

const cas = writing({
  usage: 'cas <key> <new>',
  describe: 'write a value if a condition holds',
  settings: casSettings,
  args: { key: KEY, new: 'the new value; - reads it from stdin' },
  examples: [
    ['cas x 4 --if 3', 'write 4 if the value is 3'],
    ['cas x 4 --if-version 17', 'write 4 if decree 17 wrote the value'],
    ['cas once/417 done --if-absent --ttl 1d', 'write only if the key does not exist, and keep it for a day'],
  ],
  write: async ({ values, args: { key: word = '', new: given = '' } }) => {
    const key = keyArgument(word)
    const condition = conditionOf(values)
    const lock = lockOf(values)
    const to = await valueOrStdin(given)
    const swap = await asCitizen(values, (citizen, signal) =>
      warningOfLease(citizen, key, signal, () =>
        citizen.cas(key, { ...condition, to, ttlMs: values.ttl }, { signal, lock }),
      ),
    )
    const { decree, ok, value, version } = swap
    const now = value === null ? `${shown(key)} is absent` : `${shown(key)} is ${shown(value)}, version ${version}`
    const line = `decree ${decree}: ${ok ? 'written' : 'not written'}; ${now}`
    return { result: { decree, result: { ok, value, version } }, line, ok }
  },
})

function conditionOf(values: Values<typeof casSettings>) {
  const conditions = [
    ...(values.if === null ? [] : [{ if: utf8Argument('--if', values.if, 'give --if-version N') }]),
    ...(values['if-version'] === null ? [] : [{ ifVersion: values['if-version'] }]),
    ...(values['if-absent'] ? [{ ifAbsent: true as const }] : []),
  ]
  const [condition, second] = conditions
  if (condition !== undefined && second === undefined) return condition
  throw new ParliamentError('USAGE', 'cas needs one condition: give one of --if VALUE, --if-version N and --if-absent')
}

const increment = writing({
  usage: 'increment <key>',
  describe: 'add to a whole number, and print the sum. A key that does not exist counts as 0',
  settings: {
    ...writeSettings,
    by: value('what to add', wholeNumber(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER), { default: 1 }),
    ttl: ttlFlag('if this creates the key, delete it after this time, such as 10s, 1h or 30d'),
  },
  args: { key: KEY },
  examples: [
    ['increment builds', 'the next number'],
    ['increment stock --by -5', 'subtract 5'],
    ['increment rate/ada --ttl 1m', 'count for a minute, and then begin again'],
  ],
  write: async ({ values, args: { key: word = '' } }) => {
    const key = keyArgument(word)
    const options = { by: values.by, ttlMs: values.ttl, lock: lockOf(values) }
    const sum = await asCitizen(values, (citizen, signal) => citizen.increment(key, { ...options, signal }))
    const { decree, ...result } = sum
    const line = `decree ${decree}: ${shown(key)} is ${sum.value}, version ${sum.version}`
    return { result: { decree, result }, line, ok: true, value: `${sum.value}` }
  },
})

export const WRITES = { put, remove, cas, increment }

const propose = command({
  usage: 'propose <decree>',
  describe: 'pass a decree for a law of your own (up --law FILE), and print what the law answers',
  settings: citizenSettings,
  args: { decree: 'what the law is to carry out, UTF-8; - reads it from stdin, byte for byte' },
  examples: [
    [`decree propose '{"from":null,"to":"ada","amount":100}'`, 'a decree for a law that reads JSON'],
    ['decree propose - < FILE', 'any bytes'],
  ],
  run: async ({ values, args: { decree: given = '' }, json }) => {
    const body = await bytesOrStdin('the decree', given)
    const { decree, answer } = await asCitizen(values, (citizen, signal) => citizen.propose(body, { signal }))
    printAnswer(json, { decree }, answer)
    return EXIT.DONE
  },
})

const limit = command({
  usage: 'limit <size>',
  describe: 'set how much memory all keys and values may take, or those with a prefix, on every priest',
  settings: {
    ...citizenSettings,
    // Flag-only: a config file's `prefix` is meant for `watch`, and must not change what is limited.
    prefix: value<string | null>('limit only the keys that begin with this', (given) => given, {
      default: null,
      isFlagOnly: true,
    }),
  },
  args: {
    size: 'such as 512MiB or 2GiB; at most half of the heap of the smallest priest. With --prefix, none removes the limit',
  },
  examples: [
    ['decree limit 512MiB', 'for priests with 2 GiB of memory'],
    ['decree limit 16MiB --prefix logins/', 'so that these keys cannot fill the store'],
    ['decree limit none --prefix logins/', 'remove that limit'],
  ],
  run: async ({ values, args: { size: given = '' }, json }) => {
    if (values.prefix !== null) return await limitPrefix(values, values.prefix, given, json)
    const bytes = memoryArgument(given)
    // Stop Node from printing the library's process warning, since it is printed in plainer form below.
    process.removeAllListeners('warning')
    const { decree, ...result } = await asCitizen(values, (citizen, signal) => citizen.limitMemory(bytes, { signal }))
    if (result.warning !== undefined) process.stderr.write(`parliament: ${result.warning}\n`)
    const line = `decree ${decree}: keys and values may take ${sizeText(result.limit)}, and take ${sizeText(result.used)}`
    print(json, { decree, result }, line)
    return EXIT.DONE
  },
})

async function limitPrefix(values: Values<typeof citizenSettings>, word: string, given: string, json: boolean) {
  if (word === '') throw new ParliamentError('USAGE', '--prefix is empty: see whether a variable is not set')
  const prefix = keyArgument(word)
  const bytes = given === 'none' ? null : memoryArgument(given, 'none')
  const { decree, ...result } = await asCitizen(values, async (citizen, signal) => {
    const slip = bytes === null ? null : slipIn(prefix)
    if (slip !== null && (await citizen.page({ prefix }, { limit: 1, values: false, signal })).entries.length === 0)
      throw new ParliamentError('USAGE', `nothing was limited, since no key begins with ${slip}`)
    return await citizen.limitPrefix(prefix, bytes, { signal })
  })
  const removed = result.previous === null ? 'had no limit' : 'have no limit any more'
  const what = bytes === null ? removed : `may take ${sizeText(bytes)}`
  print(
    json,
    { decree, result },
    `decree ${decree}: keys that begin with ${shown(prefix)} ${what}, and take ${sizeText(result.used)}`,
  )
  return EXIT.DONE
}

const limitRecords = command({
  usage: 'limit-records <size>',
  describe: "set how much memory the records of HTTP's idempotency keys may take, on every priest",
  settings: citizenSettings,
  args: { size: 'from 1MiB to 2GiB; 64MiB by default' },
  examples: [['decree limit-records 256MiB', 'for 8,000 keyed puts a second']],
  run: async ({ values, args: { size: given = '' }, json }) => {
    const bytes = memoryArgument(given)
    const { decree, ...result } = await asCitizen(values, (citizen, signal) => citizen.limitRecords(bytes, { signal }))
    const line = `decree ${decree}: idempotency keys may take ${sizeText(result.limit)}, and take ${sizeText(result.used)}`
    print(json, { decree, result }, line)
    return EXIT.DONE
  },
})

const transact = command({
  usage: 'transact',
  describe: 'change and read several keys at once. The exit code is 1 if a condition did not hold',
  settings: writeSettings,
  examples: [
    ['decree transact < t.json', 'with {"if":[{"key":"x","is":"3"}],"then":[{"put":"x","value":"4"},{"delete":"y"}]}'],
    [`decree transact <<< '{"then":[{"get":"x"},{"get":"y"}]}'`, 'several keys as of one decree'],
  ],
  run: async ({ values }) => {
    const lock = lockOf(values)
    const request = await transactionFrom(await bytesOrStdin('the transaction', '-'))
    const answer = await asCitizen(values, (citizen, signal) => citizen.transact(request, { signal, lock }))
    const { decree, ok, results } = answer
    print(true, { decree, result: { ok, results } }, '')
    return ok ? EXIT.DONE : EXIT.NOT_DONE
  },
})

/** Parses the transaction's JSON; the client library validates its content. @throws ParliamentError USAGE */
async function transactionFrom(bytes: Uint8Array) {
  // Imported lazily, so that `put` and the other writes start quickly.
  const { inputJson } = await import('../input/json-input.ts')
  try {
    return inputJson(bytes) as TransactRequest<readonly TransactStep[], readonly TransactStep[]>
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ParliamentError('USAGE', `the transaction on stdin ${error.message} (see decree transact --help)`)
  }
}

function memoryArgument(given: string, or?: string): number {
  try {
    return size(MEMORY_MAX_LEAST, or)(given)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ParliamentError('USAGE', `${shown(given)} cannot be the limit: ${error.message}`)
  }
}

const longForm = ({ write, ...of }: Write, describe = of.describe): Command => ({
  ...of,
  describe: `${describe}. The usual form is "parliament ${of.usage.split(' ')[0]}"`,
  examples: of.examples.map(([call, what]) => [`decree ${call}`, what]),
  run: async (call) => {
    const { result, line, ok } = await write(call)
    print(call.json, result, line)
    return ok ? EXIT.DONE : EXIT.NOT_DONE
  },
})

export const decrees = [
  longForm(put),
  longForm(remove),
  longForm(cas, `${cas.describe}. The exit code is 1 if it does not`),
  longForm(increment),
  transact,
  limit,
  limitRecords,
  propose,
]
