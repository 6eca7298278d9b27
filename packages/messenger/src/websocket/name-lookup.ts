import { lookup, promises } from 'node:dns'
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'

// Resolves host names. The system resolver cannot be cancelled: while a name server is silent, the lookup blocks one of
// Node's two lookup threads, and the process cannot exit. On Linux this file therefore queries the name servers
// directly, which needs no thread. It uses the system resolver only for names that will resolve or fail promptly.

/** A name server that has not answered after this time is asked again, or the next one is. The time then doubles. */
const RETRY_MS = 500
const TRIES = 4
/** If a lookup takes longer than this, the dial proceeds with the name's cached addresses. */
const FRESH_MS = 150
/**
 * Pending DNS lookups are aborted after this long without any dial in progress. This exceeds the longest pause between
 * redials, so a slow lookup survives until the next attempt.
 */
const UNWANTED_MS = 1_600
const REMEMBERED_MAX = 1_024

/**
 * A copy of the type in `node:dns`. Browser projects also compile this package's declarations, so those must not import
 * from Node.
 */
type LookupAddress = { readonly address: string; readonly family: number }
type Found = (error: Error | null, addresses: readonly LookupAddress[]) => void

/**
 * The lookup in flight for each name. It outlives the dial that started it, since DNS may be slower than the dial
 * timeout.
 */
const underWay = new Map<string, { readonly waiting: Set<Found>; readonly abort: AbortController }>()
const remembered = new Map<string, readonly LookupAddress[]>()
let dials = 0
let unwanted: NodeJS.Timeout | undefined

/**
 * Resolves a name for a dial, and calls back at most once.
 * @returns a function to call once, when the dial has finished or is cancelled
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
 * Returns an error message if the host of `url` is still being resolved and has no cached address; otherwise null.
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
      // Fall back on the cached addresses, unless a name server has answered that the name does not exist.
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
  // Try the system resolver, which may have other sources. It will not block, since no name server was slow.
  return new Promise((resolve, reject) =>
    lookup(name, { all: true }, (error, addresses) => (error === null ? resolve(addresses) : reject(error))),
  )
}

/**
 * Queries the IPv4 and IPv6 addresses of `name`. In the result, `isDenied` means that every failed query got the
 * definite answer "no such address", rather than a timeout or another error.
 */
async function askNameServers(name: string, signal: AbortSignal) {
  // A new resolver rereads the list of servers, and has no cache.
  const resolver = new promises.Resolver({ timeout: RETRY_MS, tries: TRIES })
  const cancel = () => resolver.cancel()
  let enough: NodeJS.Timeout | undefined
  let isDenied = true
  const ask = async (family: 4 | 6) => {
    try {
      const addresses = await (family === 4 ? resolver.resolve4(name) : resolver.resolve6(name))
      // Once one address family has answered, limit the wait for the other, whose queries some firewalls drop.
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

/** Names resolved without a name server: `localhost` locally, and names like `printer.local` by mDNS. */
const WITHOUT_NAME_SERVER = /(?:^|\.)localhost\.?$|^[^.]+\.local\.?$/

/** Expands `name` with the search list, in the order of resolv.conf(5). Empty if the system should resolve the name. */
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
