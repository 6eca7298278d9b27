import { lookup, promises } from 'node:dns'
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'

// Finds the addresses of host names. The system's lookup cannot be cancelled: while a name server is silent, it holds
// one of the two threads that Node has for lookups, and the process cannot end. So on Linux the name servers are asked
// directly, which needs no thread, and the system is asked only where it will answer at once.

/** A name server that has not answered after this time is asked again, or the next one is. The time then doubles. */
const RETRY_MS = 500
const TRIES = 4
/** After this time a dial goes on with the addresses that its name had last, ms. */
const FRESH_MS = 150
/** Lookups end when no dial has wanted any for this time, ms. It outlasts the longest pause between two dials. */
const UNWANTED_MS = 1_600
const REMEMBERED_MAX = 1_024

/** As in `node:dns`. The package's types name no module of Node, since projects for browsers compile them too. */
type LookupAddress = { readonly address: string; readonly family: number }
type Found = (error: Error | null, addresses: readonly LookupAddress[]) => void

/** One for each name. A lookup outlasts the dial that began it, since a name server may be slower than a dial. */
const underWay = new Map<string, { readonly waiting: Set<Found>; readonly abort: AbortController }>()
const remembered = new Map<string, readonly LookupAddress[]>()
let dials = 0
let unwanted: NodeJS.Timeout | undefined

/**
 * Looks a name up for a dial, and calls back at most once.
 * @returns to be called once, when the dial no longer connects
 */
export function lookUp(name: string, done: Found): () => void {
  const { waiting } = underWay.get(name) ?? begin(name)
  const found: Found = (error, addresses) => {
    clearTimeout(late)
    waiting.delete(found)
    done(error, addresses)
  }
  const last = remembered.get(name)
  const late = last && setTimeout(found, FRESH_MS, null, last)
  waiting.add(found)
  dials += 1
  clearTimeout(unwanted)
  return () => {
    clearTimeout(late)
    waiting.delete(found)
    dials -= 1
    if (dials === 0 && underWay.size > 0) unwanted = setTimeout(abortAll, UNWANTED_MS).unref()
  }
}

/**
 * Says so if the host of an address cannot be dialled because its lookup has not ended; otherwise null.
 * @internal
 */
export function slowLookupText(url: string): string | null {
  const name = URL.canParse(url) ? new URL(url).hostname : ''
  return underWay.has(name) && !remembered.has(name) ? `the lookup of ${name} has got no answer in time` : null
}

function begin(name: string) {
  const begun = { waiting: new Set<Found>(), abort: new AbortController() }
  const end: Found = (error, addresses) => {
    underWay.delete(name)
    remembered.delete(name)
    if (addresses.length > 0) remembered.set(name, addresses)
    const [oldest = ''] = remembered.keys()
    if (remembered.size > REMEMBERED_MAX) remembered.delete(oldest)
    for (const found of begun.waiting) found(error, addresses)
  }
  underWay.set(name, begun)
  addressesOf(name, begun.abort.signal).then(
    (addresses) => end(null, addresses),
    (error: NodeJS.ErrnoException) => {
      // Only a name server that answers can say that a name is gone.
      const last = error.code === 'ENOTFOUND' ? undefined : remembered.get(name)
      end(last === undefined ? error : null, last ?? [])
    },
  )
  return begun
}

function abortAll(): void {
  for (const { abort } of underWay.values()) abort.abort()
}

async function addressesOf(name: string, signal: AbortSignal): Promise<readonly LookupAddress[]> {
  const candidates = namesToAsk(name)
  const begunAt = performance.now()
  let code = 'ENOTFOUND'
  for (const candidate of candidates) {
    const { addresses, isDenied } = await askNameServers(candidate, signal)
    if (addresses.length > 0) return addresses
    if (!isDenied) code = 'EAI_AGAIN'
    if (signal.aborted) break
  }
  if (performance.now() - begunAt >= RETRY_MS) {
    const why = code === 'ENOTFOUND' ? 'no such name' : 'the name server does not answer'
    throw Object.assign(new Error(`the lookup of ${name} has failed: ${why}`), { code })
  }
  // The system may have other sources, and the name servers will not hold it up.
  return new Promise((resolve, reject) =>
    lookup(name, { all: true }, (error, addresses) => (error === null ? resolve(addresses) : reject(error))),
  )
}

/** @returns `isDenied`: the name servers have said that there is no such address */
async function askNameServers(name: string, signal: AbortSignal) {
  // A new one reads the list of servers again, and has no cache.
  const resolver = new promises.Resolver({ timeout: RETRY_MS, tries: TRIES })
  const cancel = () => resolver.cancel()
  let enough: NodeJS.Timeout | undefined
  let isDenied = true
  const ask = async (family: 4 | 6) => {
    try {
      const addresses = await (family === 4 ? resolver.resolve4(name) : resolver.resolve6(name))
      // Some firewalls drop the questions for one of the two families.
      enough ??= setTimeout(cancel, RETRY_MS)
      return addresses.map((address) => ({ address, family }))
    } catch (error) {
      isDenied &&= /^(?:ENOTFOUND|ENODATA)$/.test(String((error as NodeJS.ErrnoException).code))
      return []
    }
  }
  signal.addEventListener('abort', cancel)
  const addresses = (await Promise.all([ask(4), ask(6)])).flat()
  signal.removeEventListener('abort', cancel)
  clearTimeout(enough)
  return { addresses, isDenied }
}

/** The machine answers for `localhost` itself, and its neighbours for `printer.local`. */
const WITHOUT_NAME_SERVER = /(?:^|\.)localhost\.?$|^[^.]+\.local\.?$/

/** With the search list, in the order of resolv.conf(5). None if the name is left to the system. */
function namesToAsk(name: string): string[] {
  if (process.platform !== 'linux' || WITHOUT_NAME_SERVER.test(name)) return []
  const settings = linesOf('/etc/resolv.conf')
  if (!settings.some(([key]) => key === 'nameserver')) return []
  const own = hostname().toLowerCase()
  if (name === own || linesOf('/etc/hosts').some((words) => words.includes(name, 1))) return []
  if (name.endsWith('.')) return [name]
  const { LOCALDOMAIN, RES_OPTIONS = '' } = process.env
  const domains =
    LOCALDOMAIN?.match(/\S+/g) ??
    settings.findLast(([key]) => key === 'search' || key === 'domain')?.slice(1) ??
    own.match(/(?<=\.).+/) ??
    []
  const options = [...settings.filter(([key]) => key === 'options').flat(), ...RES_OPTIONS.split(' ')]
  const dots = Number(options.findLast((option) => option.startsWith('ndots:'))?.slice('ndots:'.length) ?? 1)
  const searched = domains.map((domain) => (domain === '.' ? name : `${name}.${domain}`))
  return [...new Set(name.split('.').length > dots ? [name, ...searched] : [...searched, name])]
}

/** The words of each line, without comments. A file that cannot be read has none. */
function linesOf(path: string): string[][] {
  try {
    const lines = readFileSync(path, 'latin1').toLowerCase().split('\n')
    return lines.map((line) => line.split(/[#;]/, 1)[0]?.match(/\S+/g) ?? [])
  } catch {
    return []
  }
}
