import type { Clock, Connection, Network } from '@paxon/messenger'
import {
  BadFrame,
  CITIZEN_VERSIONS,
  type CitizenReply,
  CLOSE,
  decodeReplies,
  encodeRequests,
  ParliamentError,
  PEER_FRAME_BYTES_MAX,
  type PriestStatus,
} from '@paxon/wire'
import type { PriestAddresses } from '../settings/priests.js'

// Finds all priests of a parliament, starting from a few addresses, and asks each for its status.

/**
 * One line of `parliament status`. Of a priest that does not tell its status, only the address is known, and perhaps
 * the name. `absent`: it was made absent, and says no more than that.
 */
export type StatusLine =
  | (PriestStatus & { readonly present: boolean; readonly absent: boolean; readonly parliament: string | null })
  | ({ readonly name: string | null; readonly url: string; readonly present: false; readonly absent: boolean } & {
      readonly [K in Exclude<keyof PriestStatus | 'parliament', 'name' | 'url' | 'present'>]: null
    })

/** The same name may occur in several parliaments. Null: not known. */
interface Identity {
  readonly parliament: string | null
  readonly name: string | null
}

/**
 * Asks the priests at the given addresses, and those that they know of, each address once.
 * @param ask gives null for an address where no priest answers, and 'absent' for a priest that was made absent
 */
export async function survey(
  addresses: PriestAddresses,
  ask: (url: string) => Promise<StatusAnswer | 'absent' | null>,
): Promise<StatusLine[]> {
  const asked = new Set<string>()
  const reached = new Map<string, StatusLine>()
  /** Who should be at an address, as `island.json` or another priest says. */
  const expected = new Map<string, Identity>(
    [...addresses.names].map(([url, name]) => [url, { parliament: null, name }]),
  )
  /** Where no status was told, and whether a priest there is absent. */
  const untold = new Map<string, boolean>()
  const visit = async (url: string): Promise<void> => {
    if (asked.has(url)) return
    asked.add(url)
    const answer = await ask(url)
    if (answer === null || answer === 'absent') {
      untold.set(url, answer === 'absent')
      return
    }
    const { status, parliament, priests } = answer
    // A priest may answer at several addresses. It reports the same URL at each of them.
    reached.set(`${parliament} ${status.name} ${status.url}`, { ...status, absent: !status.present, parliament })
    const isReached = (name: string) =>
      [...reached.values()].some((line) => line.name === name && line.parliament === parliament)
    const others = Object.entries(priests).filter(([name]) => !isReached(name))
    for (const [name, otherUrl] of others) expected.set(otherUrl, { parliament, name })
    await Promise.all(others.map(([, otherUrl]) => visit(otherUrl)))
  }
  await Promise.all(addresses.urls.map(visit))
  const known: Identity[] = [...reached.values()]
  const missing = [...untold].flatMap(([url, absent]) => {
    const identity = expected.get(url) ?? { parliament: null, name: nameInUrl(url, expected) }
    // A priest that answers at another address is not missing. Nor is anybody at an address that was only guessed.
    if (identity.name === null ? addresses.guessed && !absent : known.some((other) => mayBeSame(other, identity)))
      return []
    known.push(identity)
    return [untoldLine(url, identity.name, absent)]
  })
  const sortKey = ({ name, url }: StatusLine) => `${name ?? url} ${url}`
  return [...reached.values(), ...missing].sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
}

const mayBeSame = (one: Identity, other: Identity): boolean =>
  one.name !== null &&
  one.name === other.name &&
  (one.parliament === other.parliament || one.parliament === null || other.parliament === null)

/** In a network of containers the host is often named like the priest, while citizens outside use another address. */
function nameInUrl(url: string, expected: ReadonlyMap<string, Identity>): string | null {
  const { hostname } = new URL(url)
  return [...expected.values()].find(({ name }) => name === hostname)?.name ?? null
}

/** The line of an address where no priest tells its status. */
export const untoldLine = (url: string, name: string | null, absent = false): StatusLine => ({
  name,
  incarnation: null,
  url,
  present: false,
  absent,
  role: null,
  state: null,
  why: null,
  president: null,
  ballot: null,
  passed: null,
  applied: null,
  law: null,
  level: null,
  latestLevel: null,
  parliament: null,
  lag: null,
  keptFrom: null,
  snapshot: null,
  store: null,
  ledgerBytes: null,
  rss: null,
  pid: null,
})

/** What a priest reports. */
export interface StatusAnswer {
  readonly status: PriestStatus
  /** Null while the priest belongs to none yet. */
  readonly parliament: string | null
  /** The addresses of all priests that it knows, by name. */
  readonly priests: Readonly<Record<string, string>>
}

/**
 * Asks one priest for its status.
 * @param parliament priests of any other parliament refuse to answer; null: any may answer
 * @returns null when it does not answer in time, or refuses; 'absent' when that is why it refuses.
 * @throws ParliamentError WRONG_SECRET
 */
export function askStatus(
  network: Network,
  clock: Clock,
  url: string,
  deadlineMs: number,
  parliament: string | null,
): Promise<StatusAnswer | 'absent' | null> {
  return new Promise((resolve, reject) => {
    const dial = { url, door: 'citizen', timeoutMs: deadlineMs, maxFrameBytes: PEER_FRAME_BYTES_MAX } as const
    const giveUp = network.dial(dial, (connection, failure) => {
      if (connection !== null) askAt(connection, parliament, settle)
      else settle(failure?.kind === 'unproved' ? wrongSecret(failure.message) : null)
    })
    const cancel = clock.after(deadlineMs, () => {
      giveUp()
      settle(null)
    })
    function settle(answer: Settled): void {
      cancel()
      if (answer instanceof ParliamentError) reject(answer)
      else resolve(answer)
    }
  })
}

type Settled = StatusAnswer | 'absent' | ParliamentError | null

const wrongSecret = (why: string) => new ParliamentError('WRONG_SECRET', why)

function askAt(connection: Connection, parliament: string | null, settle: (answer: Settled) => void): void {
  let welcome: Pick<StatusAnswer, 'parliament' | 'priests'> = { parliament: null, priests: {} }
  connection.onClose = ({ code, reason }) => {
    if (code === CLOSE.UNPROVED) settle(wrongSecret(`${connection.remote}: ${reason}`))
    else settle(code === CLOSE.ABSENT ? 'absent' : null)
  }
  connection.onFrame = (frame) => {
    for (const reply of repliesIn(frame)) {
      if (reply.type === 'welcome') welcome = reply
      if (reply.type !== 'status') continue
      const { parliament, priests } = welcome
      settle({ status: reply.status, parliament, priests })
      connection.close(1000, 'done')
    }
  }
  connection.send(encodeRequests([{ type: 'hello', versions: [...CITIZEN_VERSIONS], parliament, seen: 0 }]))
  connection.send(encodeRequests([{ type: 'status', id: 1 }]))
}

function repliesIn(frame: Uint8Array): CitizenReply[] {
  try {
    return decodeReplies(frame)
  } catch (error) {
    if (error instanceof BadFrame) return []
    throw error
  }
}
