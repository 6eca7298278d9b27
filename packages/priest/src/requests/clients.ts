import type { KeyValueLaw } from '@paxon/law'
import { type Clock, LogLimit, type ProvedSecret } from '@paxon/messenger'
import {
  busiestFirst,
  byProgram,
  CLIENT_SAMPLES_MAX,
  type ClientIdentity,
  type ClientRow,
  type ClientsQuestion,
  loadOf,
  mergedRow,
  type PriestClients,
  withoutPort,
} from '@paxon/wire'
import { OlderSecrets } from '../rights/older-secrets.ts'
import { ClientRecord, type RecordKeeper } from './client-record.ts'

/** "Recent" counts cover the current period and the previous one. */
const PERIOD_MS = 30_000
/** How many records of disconnected clients are kept, and for how long. */
export const LEFT_CLIENTS_MAX = 1_000
const LEFT_KEPT_MS = 24 * 3_600_000
/**
 * A disconnected process that caused at least this much load keeps its own record, instead of being merged with other
 * runs of its program.
 */
const OWN_RECORD_LOAD = 1_000
/** Maximum number of leases attributed to clients. */
export const KNOWN_LEASES_MAX = 200_000
/**
 * A client's claim of a lease is believed up to this many decrees beyond the last applied one. Without a limit, made-up
 * leases could fill `KNOWN_LEASES_MAX` for good. A priest that lags further learns the client from a later renewal.
 */
const LEASES_AHEAD_MAX = 20_000
/** Minimum interval between log lines about the busiest clients, and how many each line names. */
const LOG_PAUSE_MS = 30_000
const LOGGED_MAX = 3

/** Local state of the law and the watches. It is read without a majority, so it may be slightly stale. */
export interface StoreFacts {
  readonly law: Pick<KeyValueLaw, 'hasLease' | 'locksHeldBy'>
  /** The last applied decree. */
  readonly applied: number
  watchesOf(connection: object): number
}

export interface ClientsOptions {
  readonly clock: Clock
  /** Null without the key-value law, and while the ledger is being opened. */
  readonly store: () => StoreFacts | null
  readonly onLoad: (how: 'refuses' | 'delays', busiest: PriestClients) => void
}

/** The clients of one priest: those that are connected, and a bounded number of those that have left. */
export class Clients implements RecordKeeper {
  /** Number of requests that the store has refused, including those over HTTP. */
  storeRefusals = 0
  readonly olderSecrets: OlderSecrets
  private readonly options: ClientsOptions
  /** Maps each record to the connection object that identifies its watches in the store. */
  private readonly connected = new Map<ClientRecord, object | null>()
  /** Records of disconnected clients; see {@link remember} for the keys. */
  private gone = new Map<string, ClientRecord>()
  /** The client last seen holding each lease. */
  private readonly keepers = new Map<number, ClientRecord>()
  private readonly logLimit = new LogLimit({ pauseMs: LOG_PAUSE_MS })
  private periodAt: number
  private recentAt: number

  constructor(options: ClientsOptions) {
    this.options = options
    this.olderSecrets = new OlderSecrets(options.clock)
    this.recentAt = this.periodAt = options.clock.now()
  }

  /** Creates a record. It appears in lists only after {@link enter}. */
  recordFor(who: Pick<ClientIdentity, 'via' | 'address' | 'entry'>, secret?: ProvedSecret): ClientRecord {
    return Object.assign(new ClientRecord(this, who, this.options.clock.now()), { secret })
  }

  enter(record: ClientRecord, connection: object | null = null): void {
    this.connected.set(record, connection)
  }

  /** Creates and lists the record for an HTTP connection. */
  callerArrived(address: string, agent: string | undefined, entry: string | null, secret?: ProvedSecret): ClientRecord {
    const record = this.recordFor({ via: 'http', address, entry }, secret)
    record.introduce({ name: agent })
    this.enter(record)
    return record
  }

  left(record: ClientRecord): void {
    if (!this.connected.delete(record)) return
    this.olderSecrets.left(record)
    record.leftAt(this.options.clock.now())
    this.dropEndedLeases(record)
    this.remember(record)
    if (this.gone.size > LEFT_CLIENTS_MAX) this.forgetLeastBusy()
  }

  claim(lease: number, by: ClientRecord): void {
    const before = this.keepers.get(lease)
    if (before === by || !this.connected.has(by) || !this.mayKeep(by, lease, this.options.store())) return
    if (before !== undefined || this.keepers.size < KNOWN_LEASES_MAX) this.hand(lease, by)
  }

  refusedForLoad(): void {
    this.report('refuses')
  }

  refusedByStore(): void {
    this.storeRefusals += 1
  }

  /** Reports that a request has been queued behind others for a long time. */
  delayed(): void {
    this.report('delays')
  }

  tick(now: number): void {
    if (now - this.periodAt < PERIOD_MS) return
    this.recentAt = this.periodAt
    this.periodAt = now
    const gone = [...this.gone.values()]
    for (const record of [...this.connected.keys(), ...gone]) {
      record.beginPeriod()
      this.dropEndedLeases(record)
    }
    this.gone = new Map()
    for (const record of gone) if (record.leases !== null || now - record.lastAt < LEFT_KEPT_MS) this.remember(record)
  }

  get records(): ClientRecord[] {
    return [...this.connected.keys(), ...this.gone.values()]
  }

  /**
   * Lists this priest's clients, busiest first.
   * @param team if given, lists only the clients of this account or rights entry. Their leases are shown too, since
   * these clients share them anyway
   */
  list({ most, leases: wanted, only }: ClientsQuestion, team?: string): PriestClients {
    const now = this.options.clock.now()
    const store = this.options.store()
    const asked = wanted && new Set(wanted)
    const records = asked ? new Set([...asked].flatMap((lease) => this.keepers.get(lease) ?? [])) : this.records
    const isWanted = ({ isConnected, secret }: ClientRecord) =>
      only === undefined || (isConnected && secret?.version !== undefined && (only === 'accounts' || secret.isOlder))
    const visible = [...records].filter(({ entry }) => team === undefined || entry === team)
    const rows = visible.filter(isWanted).map((record) => {
      const connection = this.connected.get(record)
      this.dropEndedLeases(record, store)
      return record.row(now, connection && store ? store.watchesOf(connection) : 0, [...(record.leases ?? [])])
    })
    const all = byProgram(rows).map(mergedRow).sort(busiestFirst)
    const clients = all.slice(0, most).map((row): ClientRow => {
      if (row.leases.length === 0) return row
      const locks = row.leases.flatMap((lease) => store?.law.locksHeldBy(lease) ?? [])
      const leases = asked ? row.leases.filter((lease) => asked.has(lease)) : row.leases.slice(0, CLIENT_SAMPLES_MAX)
      return { ...row, leases, lockCount: locks.length, locks: locks.slice(0, CLIENT_SAMPLES_MAX) }
    })
    return {
      clients,
      recentMs: Math.max(0, Math.floor(now - this.recentAt)),
      leftOut: all.length - clients.length,
      ...(only !== undefined && team === undefined && { rotations: this.olderSecrets.told(this.connected.keys()) }),
    }
  }

  private report(how: 'refuses' | 'delays'): void {
    if (this.logLimit.take(this.options.clock.now()) > 0) this.options.onLoad(how, this.list({ most: LOGGED_MAX }))
  }

  /**
   * Keeps the record of a disconnected client. Processes with the same name are merged, so that a frequently restarted
   * script shows up as one busy client. A process that was busy by itself, or has a live lease, stays separate to
   * preserve its pid.
   */
  private remember(record: ClientRecord): void {
    const { via, address, entry, host, name, pid } = record
    const shared = `${via}\n${withoutPort(address)}\n${entry ?? ''}\n${host}\n${name}`
    const own = `${shared}\n${pid}`
    const isOwn =
      pid !== null && (record.leases !== null || loadOf(record.total) >= OWN_RECORD_LOAD || this.gone.has(own))
    const key = isOwn ? own : shared
    const known = this.gone.get(key)
    if (known === undefined) return void this.gone.set(key, record)
    known.add(record)
    for (const lease of record.leases ?? []) this.hand(lease, known)
  }

  /** Evicts the least busy quarter of `gone`, so that sorting is rare. Records with leases are evicted last. */
  private forgetLeastBusy(): void {
    const ranked = [...this.gone]
      .map(([key, record]) => ({ key, record, recent: record.recent, total: record.total }))
      .sort((a, b) => Number(b.record.leases !== null) - Number(a.record.leases !== null) || busiestFirst(a, b))
    for (const { key, record } of ranked.slice(0.75 * LEFT_CLIENTS_MAX)) {
      this.gone.delete(key)
      for (const lease of record.leases ?? []) this.hand(lease, null)
    }
  }

  private dropEndedLeases(record: ClientRecord, store = record.leases && this.options.store()): void {
    for (const lease of record.leases ?? []) if (!this.mayKeep(record, lease, store)) this.hand(lease, null)
  }

  /**
   * Whether the lease may exist and belong to this client. A lease's id is the number of the decree that created it. If
   * that decree is not applied here yet, we cannot tell, and assume yes unless it is far ahead.
   */
  private mayKeep({ entry }: ClientRecord, lease: number, store: StoreFacts | null): boolean {
    if (store === null) return true
    return lease > store.applied ? lease - store.applied <= LEASES_AHEAD_MAX : store.law.hasLease(lease, entry)
  }

  private hand(lease: number, to: ClientRecord | null): void {
    const from = this.keepers.get(lease)
    if (from?.leases?.delete(lease) && from.leases.size === 0) from.leases = null
    if (to === null) return void this.keepers.delete(lease)
    this.keepers.set(lease, to)
    to.leases = (to.leases ?? new Set<number>()).add(lease)
  }
}
