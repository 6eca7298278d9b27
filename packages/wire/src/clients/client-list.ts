import { withoutControls } from '@paxon/law'
import { LEASES_NAMED_MAX } from '../limits.ts'
import type { ClientCounts, ClientIdentity, ClientRow, PriestClients, SecretUse } from './clients.ts'

/** Merges the priests' client reports into one list, and joins it with locks. Shared by commands and the console. */

export interface ListedClient extends ClientRow {
  /** The priests that the client is or was connected to. */
  readonly priests: readonly string[]
}

/** A priest that did not report its clients. */
export interface UntoldClients {
  readonly priest: string
  readonly why: 'no answer'
  /** A sentence that names the priest. */
  readonly message: string
}

export interface ClientList {
  /** The busiest first. */
  readonly clients: readonly ListedClient[]
  /** The longest period that any priest's `recent` counts cover. */
  readonly recentMs: number
  /** A lower bound on the number of less busy clients omitted. */
  readonly leftOut: number
  readonly untold: readonly UntoldClients[]
}

export type ClientsAnswer = (PriestClients & { readonly priest: string }) | UntoldClients

export const untoldClients = (priest: string): UntoldClients => ({
  priest,
  why: 'no answer',
  message: `${priest} did not answer`,
})

/** @param told the client report in the body of the priest's status; undefined if there was none */
export const clientsAnswerOf = (priest: string, told?: PriestClients): ClientsAnswer =>
  told ? { priest, ...told } : untoldClients(priest)

/** Merges the priests' reports into one row per program, and keeps the `most` busiest. */
export function clientListOf(answers: readonly ClientsAnswer[], most = Number.POSITIVE_INFINITY): ClientList {
  const told = answers.flatMap((answer) => ('why' in answer ? [] : [answer]))
  const rows = told.flatMap(({ priest, clients }) => clients.map((row) => ({ ...row, priests: [priest] })))
  const all = byProgram(rows).map((same) => {
    const priests = [...new Set(same.flatMap(({ priests }) => priests))].sort()
    return { ...mergedRow(same), priests }
  })
  const clients = all.sort(busiestFirst).slice(0, most)
  return {
    clients,
    recentMs: Math.max(0, ...told.map(({ recentMs }) => recentMs)),
    leftOut: all.length - clients.length + Math.max(0, ...told.map(({ leftOut }) => leftOut)),
    untold: answers.filter((answer) => 'why' in answer),
  }
}

/** In load scores, this many bytes weigh as much as one request. */
const BYTES_OF_REQUEST = 1_024

/** Returns a client's load score, which ranks clients by how busy they are. */
export const loadOf = ({ reads, writes, connects, writtenBytes, sentBytes }: ClientCounts): number =>
  reads + writes + connects + (writtenBytes + sentBytes) / BYTES_OF_REQUEST

/** Returns the part of {@link loadOf} that writes cause. */
export const writeLoadOf = ({ writes, writtenBytes }: ClientCounts): number => writes + writtenBytes / BYTES_OF_REQUEST

type Counted = Pick<ClientRow, 'recent' | 'total'>

export const busiestFirst = (a: Counted, b: Counted): number =>
  loadOf(b.recent) - loadOf(a.recent) || loadOf(b.total) - loadOf(a.total)

/**
 * A command or console with load scores up to these may be hidden from the client list. A command that reads thousands
 * of keys to plan an undo stays below them, while a loop of `parliament put` does not.
 */
const QUIET_LOAD_MAX = 20_000
const QUIET_WRITES_MAX = 20

/**
 * Whether a displayed list may hide this client: a console, a finished command, or a connection that closed before
 * giving a name. Names are self-reported, so any client could pose as a console. A client that is busy or holds a lock
 * is therefore never hidden.
 *
 * @param counts the counts by which the list is sorted
 */
export function isBystander(client: ClientRow, counts: 'recent' | 'total' = 'recent'): boolean {
  const { name, connections, lockCount, total, [counts]: done } = client
  const isConsole = name === 'parliament console' || name === 'parliament chamber'
  const isCommand = name === null ? total.reads + total.writes === 0 : name.startsWith('parliament ')
  const isQuiet = loadOf(done) <= QUIET_LOAD_MAX && writeLoadOf(done) <= QUIET_WRITES_MAX
  return (isConsole || (isCommand && connections === 0)) && isQuiet && lockCount === 0
}

export const NO_COUNTS = {
  reads: 0,
  writes: 0,
  refusals: 0,
  connects: 0,
  writtenBytes: 0,
  sentBytes: 0,
  passed: 0,
  passedBytes: 0,
  limited: 0,
}

/**
 * Adds two sets of counts.
 * @param factor multiplies `b`; -1 gives the difference
 */
export function sumOfCounts<Counts extends ClientCounts>(a: Counts, b: Counts, factor = 1): Counts {
  const sum = (one: number, other: number) => one + factor * other
  return {
    ...a,
    reads: sum(a.reads, b.reads),
    writes: sum(a.writes, b.writes),
    refusals: sum(a.refusals, b.refusals),
    connects: sum(a.connects, b.connects),
    writtenBytes: sum(a.writtenBytes, b.writtenBytes),
    sentBytes: sum(a.sentBytes, b.sentBytes),
    passed: sum(a.passed, b.passed),
    passedBytes: sum(a.passedBytes, b.passedBytes),
    limited: sum(a.limited, b.limited),
  }
}

export const withoutPort = (address: string): string => address.replace(/:\d+$/, '')

/**
 * Groups connections by program. Programs that report no process id are told apart by their port. HTTP callers are not,
 * since one of them uses many ports.
 */
export function byProgram<T extends ClientIdentity>(items: Iterable<T>): [T, ...T[]][] {
  const groups = new Map<string, [T, ...T[]]>()
  for (const item of items) {
    const { via, name, host, pid, address, entry, connections } = item
    const where = via === 'socket' && pid === null && connections > 0 ? address : withoutPort(address)
    const key = `${via}\n${where}\n${entry ?? ''}\n${pid}\n${host}\n${name}`
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return [...groups.values()]
}

type Program = Pick<SecretUse, 'via' | 'name' | 'host' | 'address'>

/** Returns a key that is the same for all runs of a program, since it omits the process id and port. */
export const programOf = ({ via, address, host, name }: Program): string =>
  `${via}\n${withoutPort(address)}\n${host}\n${name}`

/**
 * Returns each program's latest use of a secret.
 *
 * @param uses sorted newest first
 */
export function latestUses<T extends Program>(uses: readonly T[]): T[] {
  const latest = new Map<string, T>()
  for (const use of uses) if (!latest.has(programOf(use))) latest.set(programOf(use), use)
  return [...latest.values()]
}

/** How many lock names, and how many leases, a client's row lists by default. */
export const CLIENT_SAMPLES_MAX = 8

/** Merges the rows of one program's connections into one, keeping all their leases. */
export function mergedRow(rows: readonly [ClientRow, ...ClientRow[]]): ClientRow {
  if (rows.length === 1) return rows[0]
  const [first = rows[0], ...others] = [...rows].sort(
    (a, b) => Math.sign(b.connections) - Math.sign(a.connections) || busiestFirst(a, b),
  )
  const sum = (of: (row: ClientRow) => number) => rows.reduce((all, row) => all + of(row), 0)
  const latest = others.reduce(
    (best, row) => (best.lastKey === null || (row.lastKey !== null && row.idleMs < best.idleMs) ? row : best),
    first,
  )
  // Deduplicate: after a client moves to another priest, both report the same leases and locks.
  const leases = [...new Set(rows.flatMap((row) => row.leases))]
  const locks = [...new Set(rows.flatMap((row) => row.locks))]
  // Only rows with open connections count, since a program that switched secrets still has a row for its old
  // connection.
  const has = (mark: 'isAccount' | 'olderSecret' | 'otherMainSecret') =>
    rows.some((row) => row.connections > 0 && row[mark]) && { [mark]: true }
  return {
    ...first,
    ...has('isAccount'),
    ...has('olderSecret'),
    ...has('otherMainSecret'),
    connections: sum((row) => row.connections),
    ageMs: others.reduce((most, row) => Math.max(most, row.ageMs), first.ageMs),
    idleMs: others.reduce((least, row) => Math.min(least, row.idleMs), first.idleMs),
    recent: others.reduce((counts, row) => sumOfCounts(counts, row.recent), first.recent),
    total: others.reduce((counts, row) => sumOfCounts(counts, row.total), first.total),
    lastKey: latest.lastKey,
    watches: sum((row) => row.watches),
    leaseCount: rows.reduce((most, row) => Math.max(most, row.leaseCount), leases.length),
    leases,
    lockCount: rows.reduce((most, row) => Math.max(most, row.lockCount), locks.length),
    locks: locks.slice(0, CLIENT_SAMPLES_MAX),
  }
}

/** One line, such as `billing/worker.js (pid 412 on web-1, 10.0.0.7:51234)`. */
export function clientLabel(client: ClientIdentity | null, ended = 'has left'): string {
  if (client === null) return 'not known'
  const { via, name, host, pid, address, entry, connections } = client
  const where = [pid === null ? '' : `pid ${pid}`, host === null ? '' : `on ${host}`].join(' ').trim()
  const parts = [
    via === 'http' ? 'HTTP' : where,
    address,
    entry === null ? '' : `${client.isAccount ? 'account' : 'entry'} ${entry}`,
  ]
  const told = [...parts, connections === 0 ? ended : ''].filter((part) => part !== '')
  return withoutControls(`${name ?? 'no name'} (${told.join(', ')})`)
}

/**
 * Returns the label of a lock's holder or waiter. Priests know only the connection that last used the holder's lease.
 * If that one is closed, the program may have left, or reconnected and not yet renewed the lease.
 */
export const keeperLabel = (client: ClientIdentity): string => clientLabel(client, 'has left or reconnected')

interface Place {
  readonly lease: number
}

/** The fields of a lock that this file needs. */
export interface HeldAndAwaited {
  readonly holders: readonly Place[]
  readonly waiting: readonly Place[]
}

/** A lock's holder or waiter, with the client that holds its lease; null if unknown. */
export type WithClient<P> = P & { readonly client: ClientIdentity | null }

export type WithClients<L extends HeldAndAwaited> = Omit<L, keyof HeldAndAwaited> & {
  readonly holders: readonly WithClient<L['holders'][number]>[]
  readonly waiting: readonly WithClient<L['waiting'][number]>[]
}

/** Returns the leases of the locks' holders, then waiters, up to the limit for one request. */
export function leasesOf(locks: readonly HeldAndAwaited[]): number[] {
  const places = [...locks.flatMap(({ holders }) => holders), ...locks.flatMap(({ waiting }) => waiting)]
  return [...new Set(places.map(({ lease }) => lease))].slice(0, LEASES_NAMED_MAX)
}

/**
 * Adds the client to each holder and waiter.
 *
 * @param list the priests' answer to a query for the leases in `leasesOf(locks)`
 */
export function withClients<L extends HeldAndAwaited>(
  locks: readonly L[],
  list: Pick<ClientList, 'clients'>,
): WithClients<L>[] {
  // A client that has moved is reported by both its old and its new priest. Sort the most recently active last, so that
  // it wins in `keepers`.
  const lastHeardLast = [...list.clients].sort(
    (a, b) => Math.sign(a.connections) - Math.sign(b.connections) || b.idleMs - a.idleMs,
  )
  const keepers = new Map<number, ClientIdentity>()
  for (const { via, name, host, pid, release, address, entry, isAccount, connections, leases } of lastHeardLast) {
    const client = { via, name, host, pid, release, address, entry, ...(isAccount && { isAccount }), connections }
    for (const lease of leases) keepers.set(lease, client)
  }
  const named = <P extends Place>(place: P) => ({ ...place, client: keepers.get(place.lease) ?? null })
  return locks.map((lock) => ({ ...lock, holders: lock.holders.map(named), waiting: lock.waiting.map(named) }))
}
