import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { errorCode, isDiskFullError, replaceFile } from '@paxon/ledger'
import { ISLAND_NAMES, isName, type Name } from '@paxon/synod'
import { fileJson, isAddress, nameValue, ParliamentError } from '@paxon/wire'

/** One priest in `island.json`. */
export interface IslandPriest {
  readonly name: Name
  /** The address for citizens; null until the priest has picked a free port. */
  readonly url: string | null
  /** Null unless the priest is known to be running. Valid only while its ledger's lock is held. */
  readonly pid: number | null
}

/** The contents of `DIR/island.json`, which lets a new god take over running priests, and local clients find them. */
export interface IslandRecord {
  /** The parliament's id; null until one is founded. */
  readonly parliament: string | null
  /** God's address. */
  readonly god: string
  /** God's pid; null while none runs. */
  readonly pid: number | null
  readonly priests: readonly IslandPriest[]
  /**
   * The decree number of the latest membership change, made or requested, that `priests` reflects. Omitted if there has
   * been none.
   */
  readonly rollAt?: number
  /** @internal The parliament whose state `restore` or `refound` has used, and the addresses of its priests. */
  readonly origin?: { readonly parliament: string; readonly addresses: readonly string[] }
}

/** The address on which god and the priests of an island listen: they are reached from this machine only. */
export const ISLAND_HOST = '127.0.0.1'
/** God's default port. The priests use the ports after it. */
export const ISLAND_PORT = 4_700
/** The default number of priests in a new island. */
export const ISLAND_SIZE = 3
const PORT_MAX = 65_535

export const ISLAND_FILE = 'island.json'
/** The name, or name suffix, of the temporary folder in which `restore` and `refound` write an island. */
export const UNFINISHED = '.unfinished'

/**
 * Reads `DIR/island.json`.
 * @returns null where there is no such file
 * @throws ParliamentError USAGE when it cannot be read, or is damaged
 */
export function readIsland(dir: string): IslandRecord | null {
  const path = join(dir, ISLAND_FILE)
  let bytes: Uint8Array
  try {
    bytes = readFileSync(path)
  } catch (error) {
    if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR') return null
    throw new ParliamentError(
      'USAGE',
      `${path} cannot be read (${codeOf(error)}): see whether it is a file, and who owns it`,
    )
  }
  try {
    return parse(fileJson(bytes))
  } catch (error) {
    const why = (error as RangeError).message
    throw new ParliamentError(
      'USAGE',
      `${path} is damaged, or is not the file of an island (it ${why}): end its priests, move only this file away, and run "parliament up" with the same --priests and --port`,
    )
  }
}

/**
 * Replaces `island.json` atomically, even across a power failure.
 *
 * @throws ParliamentError USAGE
 */
export function writeIsland(dir: string, record: IslandRecord): void {
  const path = join(dir, ISLAND_FILE)
  try {
    replaceFile(path, islandText(record))
  } catch (error) {
    const help = isDiskFullError(error) ? 'make room on its disk' : 'see who owns the folder'
    throw new ParliamentError('USAGE', `${path} cannot be written (${codeOf(error)}): ${help}`)
  }
}

export const islandText = (record: IslandRecord): string => `${JSON.stringify(record, null, 2)}\n`

export const removeIsland = (dir: string): void => rmSync(join(dir, ISLAND_FILE), { force: true })

/** The caller's settings; null where unspecified. */
export interface IslandRequest {
  readonly size: number | null
  /** God's port, with the priests on the ports after it; 0 picks free ones. */
  readonly port: number | null
}

/**
 * Returns the island record in `dir`, or a new one if there is none.
 * @throws ParliamentError USAGE if the file cannot be read, the island is unfinished or has another size, or the ports
 * are out of range
 */
export function islandIn(
  dir: string,
  request: IslandRequest,
): { readonly isOld: boolean; readonly record: IslandRecord } {
  const record = readIsland(dir)
  // A restore into `dir` is unfinished. Going on would found an empty parliament where the user expects the restored
  // one.
  if (record === null && existsSync(join(dir, UNFINISHED)))
    throw new ParliamentError(
      'USAGE',
      `a restore or refound into ${dir} has not finished: wait for it, run it again, or give another --dir`,
    )
  if (record === null) return { isOld: false, record: newIsland(request) }
  const { size } = request
  if (size !== null && size !== record.priests.length)
    throw new ParliamentError(
      'USAGE',
      `${dir} is an island of ${record.priests.length} priests, not ${size}: leave out --priests, or give another --dir. "parliament roll add" and "roll remove" change a running one`,
    )
  return { isOld: true, record }
}

const newIsland = ({ size, port }: IslandRequest): IslandRecord =>
  islandOf(ISLAND_NAMES.slice(0, size ?? ISLAND_SIZE), port ?? ISLAND_PORT)

/** Returns the record of a restored island that has never run. Its priests get their ports at the first start. */
export const unstartedIsland = (names: readonly Name[]): IslandRecord => ({
  ...islandOf(names, 0),
  god: islandOf(names, ISLAND_PORT).god,
})

/**
 * @param port god's port, with the priests on the ports after it
 * @throws ParliamentError USAGE when the last priest's port would be beyond 65535
 */
function islandOf(names: readonly Name[], port: number): IslandRecord {
  const size = names.length
  if (port + size > PORT_MAX)
    throw new ParliamentError(
      'USAGE',
      `${size} priests have the ports after god's ${port}, and the last port is ${PORT_MAX}: give a --port up to ${PORT_MAX - size}`,
    )
  const url = (index: number) => `ws://${ISLAND_HOST}:${port + index}`
  const priests = names.map((name, index) => ({ name, url: port === 0 ? null : url(index + 1), pid: null }))
  return { parliament: null, god: url(0), pid: null, priests }
}

/**
 * Returns `record` with god on `port`, and the priests on the following ports.
 * @throws ParliamentError USAGE if the ports are out of range
 */
export function withPort(port: number, record: IslandRecord): IslandRecord {
  const names = record.priests.map(({ name }) => name)
  const { god, priests } = islandOf(names, port)
  const urls = priests.map(({ url }) => url)
  return { ...record, god, priests: record.priests.map((priest, index) => ({ ...priest, url: urls[index] ?? null })) }
}

/**
 * Returns the port of a `ws://host:port` URL. Returns 0 (any free port) for other URLs, such as `wss://`, whose port
 * belongs to a proxy. The `URL` class is not used, since it drops port 80.
 */
export const portOf = (url: string): number => Number(/^ws:\/\/[^/]+:(\d+)\/?$/.exec(url)?.[1] ?? 0)

/** @throws RangeError whose message completes a sentence about the file, such as "has no priests" */
function parse(json: unknown): IslandRecord {
  const { parliament, god, pid, priests, rollAt, origin } = fieldsOf(json)
  if (!isTextOrNull(parliament)) throw wrongField('parliament', parliament)
  if (!isUrl(god)) throw wrongField('god', god)
  if (!isPidOrNull(pid)) throw wrongField('pid', pid)
  if (!Array.isArray(priests) || priests.length === 0) throw new RangeError('has no priests')
  const parsed = priests.map(parsePriest)
  if (new Set(parsed.map(({ name }) => name)).size !== parsed.length) throw new RangeError('names a priest twice')
  if (rollAt !== undefined && !Number.isSafeInteger(rollAt)) throw wrongField('rollAt', rollAt)
  return {
    parliament,
    god,
    pid,
    priests: parsed,
    ...(rollAt !== undefined && { rollAt: Number(rollAt) }),
    ...(origin !== undefined && { origin: parseOrigin(origin) }),
  }
}

function parseOrigin(json: unknown): NonNullable<IslandRecord['origin']> {
  const { parliament, addresses } = fieldsOf(json)
  if (typeof parliament !== 'string' || !Array.isArray(addresses)) throw wrongField('origin', json)
  return { parliament, addresses: addresses.filter(isUrl) }
}

function parsePriest(json: unknown): IslandPriest {
  const { name, url, pid } = fieldsOf(json)
  if (typeof name !== 'string' || !isName(name)) throw wrongField('the name of a priest', name)
  if (url !== null && !isUrl(url)) throw wrongField(`the url of ${name}`, url)
  if (!isPidOrNull(pid)) throw wrongField(`the pid of ${name}`, pid)
  return { name, url, pid }
}

const fieldsOf = (json: unknown): Readonly<Record<string, unknown>> => Object(json)
const wrongField = (field: string, given: unknown) => new RangeError(`has ${nameValue(given)} as ${field}`)

/** Whether this is an address that `island.json` may hold. */
export const isUrl = (json: unknown): json is string =>
  typeof json === 'string' && isAddress({ peer: json, citizens: json }) && URL.canParse(json)

const isTextOrNull = (json: unknown): json is string | null => json === null || typeof json === 'string'
const isPidOrNull = (json: unknown): json is number | null =>
  json === null || (Number.isSafeInteger(json) && Number(json) > 0)

/** Inside jest, errors of the file system are not `instanceof Error`. */
const codeOf = (error: unknown): string => errorCode(error) ?? String(error)
