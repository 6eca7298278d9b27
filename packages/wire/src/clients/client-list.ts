import { withoutControls } from '@paxon/law'
import type { PriestStatus } from '../citizen-messages.js'
import { LEASES_NAMED_MAX } from '../limits.js'
import type { ClientCounts, ClientIdentity, ClientRow, PriestClients, SecretUse } from './clients.js'

/** Makes one list of what priests tell of their clients, and joins it with locks. Commands and the console share it. */

export interface ListedClient extends ClientRow {
  /** Those that it is connected to, or was. */
  readonly priests: readonly string[]
}

/** A priest whose clients are missing. */
export interface UntoldClients {
  readonly priest: string
  readonly why: 'no answer' | 'too old' | 'forbidden'
  /** A sentence that names the priest. */
  readonly message: string
}

export interface ClientList {
  /** The busiest first. */
  readonly clients: readonly ListedClient[]
  /** The longest time that recent counts are of. */
  readonly recentMs: number
  /** At least so many more were left out, which are less busy. */
  readonly leftOut: number
  readonly untold: readonly UntoldClients[]
}

export type ClientsAnswer = (PriestClients & { readonly priest: string }) | UntoldClients

const UNTOLD_TEXTS: Readonly<Record<UntoldClients['why'], string>> = {
  'no answer': 'did not answer',
  'too old': 'is too old to say who its clients are',
  forbidden: 'is so old that it tells its clients only to the main secret',
}

export const untoldClients = (priest: string, why: UntoldClients['why']): UntoldClients => ({
  priest,
  why,
  message: `${priest} ${UNTOLD_TEXTS[why]}`,
})

/** @param told what the body of its status says; undefined without one */
export function clientsAnswerOf(priest: string, { entry }: PriestStatus, told?: PriestClients): ClientsAnswer {
  return told ? { priest, ...told } : untoldClients(priest, entry === undefined ? 'too old' : 'forbidden')
}

/** @param most how many of the busiest are wanted */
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

/** So many bytes count as much as a request. */
const BYTES_OF_REQUEST = 1_024

/** How busy a client is. */
export const loadOf = ({ reads, writes, connects, writtenBytes, sentBytes }: ClientCounts): number =>
  reads + writes + connects + (writtenBytes + sentBytes) / BYTES_OF_REQUEST

/** The part of that which its writes cause. */
export const writeLoadOf = ({ writes, writtenBytes }: ClientCounts): number => writes + writtenBytes / BYTES_OF_REQUEST

type Counted = Pick<ClientRow, 'recent' | 'total'>

export const busiestFirst = (a: Counted, b: Counted): number =>
  loadOf(b.recent) - loadOf(a.recent) || loadOf(b.total) - loadOf(a.total)

/**
 * Up to these loads a command or a console explains no trouble. The plan of an undo reads thousands of keys, while a
 * loop of `parliament put` should be seen.
 */
const QUIET_LOAD_MAX = 20_000
const QUIET_WRITES_MAX = 20

/**
 * Whether a list for people may leave this client out: a console, a command that has ended, or a connection that ended
 * before it said its name. Any client can choose such a name, so one that is busy or holds a lock is never left out.
 * @param counts those by which the list is ordered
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
 * A count that an older priest has not told is unknown in the sum too.
 * @param factor by which `b` counts; -1 gives the difference
 */
export function sumOfCounts<Counts extends ClientCounts>(a: Counts, b: Counts, factor = 1): Counts {
  const sum = (one?: number, other?: number) =>
    one === undefined || other === undefined ? undefined : one + factor * other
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
 * Groups the connections of each program. Without a process id only the port tells two programs on a machine apart.
 * That does not hold over HTTP, where one program has many connections.
 */
export function byProgram<T extends ClientIdentity>(items: Iterable<T>): [T, ...T[]][] {
  const groups = new Map<string, [T, ...T[]]>()
  for (const item of items) {
    const { via, name, host, pid, address, entry, connections } = item
    const where = via === 'socket' && pid === null && connections > 0 ? address : withoutPort(address)
    const key = `${via}\n${where}\n${entry}\n${pid}\n${host}\n${name}`
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return [...groups.values()]
}

type Program = Pick<SecretUse, 'via' | 'name' | 'host' | 'address'>

/** The same for all runs of a job, whose process id and port differ each time. */
export const programOf = ({ via, address, host, name }: Program): string =>
  `${via}\n${withoutPort(address)}\n${host}\n${name}`

/** Keeps the first use of each program. @param uses the latest first */
export function latestUses<T extends Program>(uses: readonly T[]): T[] {
  const latest = new Map<string, T>()
  for (const use of uses) if (!latest.has(programOf(use))) latest.set(programOf(use), use)
  return [...latest.values()]
}

/** How long ago a client did something, rounded down. */
export function timeText(ms: number): string {
  const seconds = Math.floor(ms / 1_000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7_200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3_600)} h`
}

/** Of the names of a client's locks, and of its leases, a row has so many. */
export const CLIENT_SAMPLES_MAX = 8

/** One row for the connections of one program. It has all leases that they name. */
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
  // After a move two priests name the same leases and locks.
  const leases = [...new Set(rows.flatMap((row) => row.leases))]
  const locks = [...new Set(rows.flatMap((row) => row.locks))]
  // A program that has moved to a new secret has left the old connection behind.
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
 * The label of a lock's holder or waiter. Priests name the connection that last used its lease, so after a move to
 * another connection a living program shows as the ended one until it renews.
 */
export const keeperLabel = (client: ClientIdentity): string => clientLabel(client, 'has left or reconnected')

interface Place {
  readonly lease: number
}

/** A lock, as far as it is needed here. */
export interface HeldAndAwaited {
  readonly holders: readonly Place[]
  readonly waiting: readonly Place[]
}

/** A holder or a waiter, with the client that keeps its lease. Null: not known. */
export type WithClient<P> = P & { readonly client: ClientIdentity | null }

export type WithClients<L extends HeldAndAwaited> = Omit<L, keyof HeldAndAwaited> & {
  readonly holders: readonly WithClient<L['holders'][number]>[]
  readonly waiting: readonly WithClient<L['waiting'][number]>[]
}

/** The leases to ask priests about, as many as one request may name. Those of holders come first. */
export function leasesOf(locks: readonly HeldAndAwaited[]): number[] {
  const places = [...locks.flatMap(({ holders }) => holders), ...locks.flatMap(({ waiting }) => waiting)]
  return [...new Set(places.map(({ lease }) => lease))].slice(0, LEASES_NAMED_MAX)
}

/** @param list the answer to a question for the {@link leasesOf} these locks */
export function withClients<L extends HeldAndAwaited>(
  locks: readonly L[],
  list: Pick<ClientList, 'clients'>,
): WithClients<L>[] {
  // A priest remembers a client that has moved on, so the one that was heard last keeps the lease.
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
