import type { LookupAddress } from 'node:dns'
import { connect, isIP, type Socket } from 'node:net'
import { lookUp } from './name-lookup.ts'

/**
 * If a host has several IP addresses, the next is tried after this delay (RFC 8305). It is short enough that a host 300
 * ms away, with a dead first address, is reached within the 1 s dial timeout.
 */
const NEXT_ADDRESS_MS = 150

/** A connection error from Node. If the host has several addresses, `errors` has one error for each. */
export interface DialError extends Error {
  readonly code?: string
  readonly errors?: readonly DialError[]
}

type Connected = (error: DialError | null, socket: Socket | null) => void

/**
 * Connects to the first IP address of a host that answers. Earlier attempts continue while later addresses are tried.
 * Node's built-in fallback aborts each attempt after 250 ms, so it never reaches a host with a longer round trip.
 *
 * @param record the index of the address to try first. Vary it between retries: a frozen process still accepts
 * connections, so its address would win every time.
 * @returns a function that cancels without calling `done`. Call it after a failure too.
 */
export function connectToHost(host: string, port: number, record: number, done: Connected): () => void {
  const attempts = new Set<Socket>()
  const errors: DialError[] = []
  let untried: readonly LookupAddress[] = []
  let nextTimer: NodeJS.Timeout | undefined
  let isOver = false
  let endLookup = () => {}

  const end = () => {
    if (!isOver) endLookup()
    isOver = true
    clearTimeout(nextTimer)
    for (const socket of attempts) socket.destroy()
  }
  const tryNext = () => {
    clearTimeout(nextTimer)
    const [next, ...others] = untried
    untried = others
    if (next !== undefined) attempt(next)
    else if (attempts.size === 0) done(joined(errors), null)
    if (others.length > 0) nextTimer = setTimeout(tryNext, NEXT_ADDRESS_MS)
  }
  const attempt = ({ address }: LookupAddress) => {
    const socket = connect({ host: address, port })
    attempts.add(socket)
    socket.once('connect', () => {
      attempts.delete(socket)
      end()
      done(null, socket)
    })
    // This listener is never removed, since an unhandled error would crash the process.
    socket.on('error', (error) => {
      if (isOver) return
      attempts.delete(socket)
      errors.push(error)
      tryNext()
    })
  }
  const found = (error: Error | null, addresses: readonly LookupAddress[]) => {
    if (error !== null) return done(error, null)
    untried = interleaved(addresses, record)
    tryNext()
  }
  const family = isIP(host)
  // Under Deno, let `connect` resolve the name. Deno's network permission for HOST:PORT does not allow a separate
  // lookup.
  if (family === 0 && !('Deno' in globalThis)) endLookup = lookUp(host, found)
  else found(null, [{ address: host, family }])
  return end
}

/**
 * Orders a host's addresses for dialling. IPv6 and IPv4 alternate, since a whole family may be unreachable; the first
 * address's family leads. Each family is sorted, then rotated by `record`. Without sorting, a name server that rotates
 * its answers could cancel that rotation.
 */
function interleaved(addresses: readonly LookupAddress[], record: number): LookupAddress[] {
  const sorted = [...addresses].sort((a, b) => Number(a.address > b.address) - Number(a.address < b.address))
  const preferred = sorted.filter(({ family }) => family === addresses[0]?.family)
  const others = sorted.filter((address) => !preferred.includes(address))
  const at = (kind: LookupAddress[], rank: number) => (rank < kind.length && kind[(rank + record) % kind.length]) || []
  return addresses.flatMap((_, rank) => [at(preferred, rank), at(others, rank)].flat())
}

function joined(errors: readonly DialError[]): DialError {
  const [first] = errors
  if (first !== undefined && errors.length === 1) return first
  return Object.assign(new AggregateError(errors), { code: first?.code ?? 'ENOTFOUND' })
}
