import type { Clock, HttpAnswer } from '@paxon/messenger'
import { fullestPrefixes, isChangeWaiting, type PriestStatus, RELEASE } from '@paxon/wire'
import type { HttpCounts } from '../http-host.ts'
import type { Member } from '../member.ts'
import type { Health } from '../status-and-ready.ts'
import type { Counts } from './counts.ts'
import {
  CONTENT_TYPE,
  counter,
  counterBy,
  gauge,
  histogram,
  histogramBy,
  labelled,
  type Metric,
  textOf,
} from './exposition.ts'
import { processMetrics } from './process-metrics.ts'
import { teamMetrics } from './team-metrics.ts'

export interface MetricsFacts {
  readonly status: PriestStatus
  readonly health: Health
  readonly counts: Counts
  /** Null until the priest takes part in a parliament. */
  readonly member: Member | null
  /** Number of connected citizens. */
  readonly citizens: number
  readonly storeRefusals: number
  /** Certificate expiry as Unix time in ms; null without a certificate. */
  readonly certificateEndsAt: number | null
  /** Undefined if the HTTP API is off. */
  readonly http: HttpCounts | undefined
  readonly showsTeams: boolean
  /** Unix time in ms; undefined without a wall clock. */
  readonly date: number | undefined
}

/**
 * Renders the metrics listed in docs/reference/METRICS.md. It reads only values already in memory: waiting for a hung
 * disk or counting keys would block heartbeats. The endpoint is unauthenticated, so no label comes from a client, and
 * accounts and prefixes appear only if the operator opts in.
 */
export const metricsText = async (facts: MetricsFacts): Promise<string> =>
  textOf([
    ...ofParliament(facts),
    ...ofCitizens(facts),
    ...(facts.showsTeams ? await teamMetrics(facts.counts.teams, facts.member) : []),
    ...ofHttp(facts),
    ...ofStorage(facts),
    ...processMetrics(facts.status.rss),
  ])

function ofParliament({ status, health, counts, member, certificateEndsAt: end }: MetricsFacts): Metric[] {
  const { name, president, seats, roll, standbyLagMs } = status
  const verdict = member?.lawKeeper.verdict
  return [
    gauge('paxon_presides', member?.core.presides === true, 'Whether this priest is the president.'),
    gauge('paxon_has_president', president !== null, 'Whether it hears a president, or presides itself.'),
    counter('paxon_president_changes_total', counts.presidentChanges, 'Elections that gave it a new president.'),
    gauge('paxon_seats', seats?.length, 'Seats of the roll in force.'),
    gauge(
      'paxon_seats_present',
      seats?.filter(({ present }) => present).length,
      'Seats whose priests it hears, its own included.',
    ),
    gauge(
      'paxon_has_seat',
      seats?.some((seat) => seat.name === name),
      'Whether its name is on the roll in force.',
    ),
    gauge('paxon_learners', member?.attendance.learnerCount, 'Other priests that are connected and have no seat.'),
    gauge(
      'paxon_standby_lag_seconds',
      standbyLagMs === null ? Number.POSITIVE_INFINITY : standbyLagMs && standbyLagMs / 1_000,
      'At the president: how far the standby is behind at most.',
    ),
    gauge('paxon_roll_change_waits', roll && isChangeWaiting(roll), 'Whether a change of the roll is pending.'),
    gauge('paxon_roll_unsettled', roll && !roll.isSettled, 'Whether the last change of the roll is not settled.'),
    gauge('paxon_ready', health.notReady === null, 'Whether GET /ready answers 200.'),
    gauge('paxon_applied_decree', status.applied, 'The number of the last decree that its law has carried out.'),
    gauge('paxon_lag_decrees', status.lag, 'Decrees known to have passed that its law has not carried out.'),
    gauge('paxon_law_answers', verdict?.isReady, 'Whether its law may answer citizens.'),
    gauge(
      'paxon_law_paused',
      verdict?.mayRead ? member?.ownLaw?.amendments.holdsCommands === true : null,
      'Whether a law of your own is paused, or waits for a migration.',
    ),
    labelled('paxon_release_info', 'gauge', [[{ release: RELEASE }, 1]], 'The release that it runs.'),
    gauge('paxon_feature_level', status.level, 'The feature level of the parliament.'),
    gauge('paxon_feature_level_supported', status.latestLevel, 'The highest feature level of its release.'),
    gauge('paxon_certificate_end_seconds', end && end / 1_000, 'When its certificate or an authority ends, Unix time.'),
    gauge(
      'paxon_files_unusable',
      status.unusableFiles === true,
      'Whether a file that its next start needs is unusable.',
    ),
    gauge(
      'paxon_memory_too_small',
      status.safeLimitBytes !== undefined,
      'Whether a full store would outgrow its heap or container.',
    ),
    histogram('paxon_loop_stall_seconds', counts.stalls, 'Times in which it was paused or busy for over 150 ms.'),
    histogramBy(
      'paxon_peer_round_trip_seconds',
      'peer',
      counts.latencies.roundTrips,
      'How long its pings to a peer took.',
    ),
  ]
}

function ofCitizens({ status, counts, member, citizens, storeRefusals }: MetricsFacts): Metric[] {
  const store = status.store ?? status.ownLaw?.memory
  const law = member?.store?.law
  const [fullest] = fullestPrefixes(status.store)
  const overdueMs = law?.overdueMs()
  return [
    gauge('paxon_citizens', citizens, 'Connections of citizens.'),
    counterBy('paxon_requests_total', 'kind', counts.requests, 'Requests of the citizens connected to it.'),
    histogram('paxon_write_seconds', counts.latencies.writes, 'How long their writes took, from arrival to reply.'),
    histogram('paxon_read_seconds', counts.latencies.reads, 'How long their reads took, from arrival to reply.'),
    counterBy('paxon_refused_total', 'code', counts.refused, 'Errors that it has sent to these citizens.'),
    counter('paxon_account_limited_total', counts.limited, 'Their writes that were beyond the limit of an account.'),
    counter(
      'paxon_store_refused_total',
      storeRefusals,
      'Their requests that the store has refused, as when it is full.',
    ),
    gauge('paxon_watches', member && (member.store?.watches.size ?? 0), 'Watches that it serves.'),
    gauge('paxon_watches_behind', member?.store?.watches.behindCount, 'Watches that have not been sent all changes.'),
    gauge('paxon_history_oldest_decree', status.historyFrom, 'The oldest decree whose changes it can tell.'),
    gauge(
      'paxon_history_oldest_seconds',
      status.historySince === undefined ? null : Date.parse(status.historySince) / 1_000,
      'The date at which its history begins, Unix time.',
    ),
    gauge('paxon_leases', law?.leaseCount, 'Leases that have not ended.'),
    gauge('paxon_locks', law?.lockCount.locks, 'Locks that somebody holds or waits for.'),
    gauge('paxon_lock_waiters', law?.lockCount.waiters, 'Places in the queues of all locks.'),
    gauge('paxon_idempotency_records', law?.recordUse.count, 'Idempotency keys that are remembered.'),
    gauge('paxon_idempotency_bytes', law?.recordUse.bytes, 'Memory that their records take.'),
    gauge(
      'paxon_idempotency_used_ratio',
      status.store && Math.max(0, ...(status.store.records ?? []).map(({ usedPercent }) => usedPercent / 100)),
      'How near the caller with the most records is to being refused.',
    ),
    gauge('paxon_keys', store?.keys, 'Keys in the store.'),
    gauge('paxon_keys_expiring', law?.expiringCount, 'Keys that have a time to live.'),
    gauge(
      'paxon_keys_overdue_seconds',
      overdueMs && overdueMs / 1_000,
      'How far sweeps are behind the keys that are due.',
    ),
    gauge('paxon_memory_used_bytes', store?.usedBytes, 'Memory that keys, values, leases and locks take.'),
    gauge('paxon_memory_limit_bytes', store?.limitBytes, 'The memory that they may take, if a limit was decreed.'),
    gauge('paxon_store_used_ratio', store && store.usedPercent / 100, 'How near the store is to its nearest limit.'),
    gauge(
      'paxon_prefix_used_ratio',
      fullest && fullest.usedPercent / 100,
      'How near the fullest prefix is to its limit.',
    ),
  ]
}

function ofHttp({ http }: MetricsFacts): Metric[] {
  return [
    gauge('paxon_http_connections', http?.connections, 'Connections over HTTP that were let in.'),
    gauge('paxon_http_streams', http?.streams, 'Watches over HTTP.'),
    counterBy('paxon_http_answers_total', 'status', http?.answers ?? {}, 'Answers to requests over HTTP.'),
  ]
}

function ofStorage({ status, health, counts, member, date }: MetricsFacts): Metric[] {
  const { snapshot, applied } = status
  const snapshotAge = member && Math.max(0, applied - (snapshot?.decree ?? 0))
  // A priest that is catching up passes through the reports of old backups.
  const backedUpAt = member?.isCatchingUp === false ? member.lawKeeper.backedUpAt : 0
  const backupAge = backedUpAt && date ? Math.max(0, date - backedUpAt) / 1_000 : null
  return [
    histogram('paxon_sync_seconds', counts.syncs, 'How long it took to write and sync a batch of the ledger.'),
    gauge('paxon_sync_pending_seconds', (health.syncingMs ?? 0) / 1_000, 'How long the sync under way has taken.'),
    gauge('paxon_ledger_bytes', status.ledgerBytes, 'The size of its ledger, without snapshots.'),
    gauge('paxon_disk_free_bytes', status.diskFreeBytes, 'Free space on the disk of its ledger.'),
    gauge('paxon_snapshot_bytes', snapshot?.bytes ?? 0, 'The size of its last snapshot.'),
    gauge('paxon_snapshot_age_decrees', snapshotAge, 'Decrees carried out since its last snapshot.'),
    gauge('paxon_backup_age_seconds', backupAge, 'Time since "parliament backup" last wrote a file.'),
  ]
}

/** How long the rendered metrics are cached at least, in ms. Scrapes are unauthenticated, so a flood must be cheap. */
const SAME_TEXT_MS = 100
/** A large page, as with thousands of teams, is cached longer: its number of lines divided by this, in ms. */
const SAME_TEXT_LINES_PER_MS = 20

/** Returns the handler for `GET /metrics`. */
export function metricsPage(clock: Clock, text: () => Promise<string>): () => Promise<HttpAnswer> {
  let last: Promise<string> | null = null
  let endsAt = 0
  const render = async () => {
    const begunAt = clock.now()
    endsAt = Number.POSITIVE_INFINITY
    let page = ''
    try {
      page = await text()
      return page
    } finally {
      endsAt = begunAt + Math.max(SAME_TEXT_MS, page.split('\n').length / SAME_TEXT_LINES_PER_MS)
    }
  }
  return async () => {
    if (last === null || clock.now() >= endsAt) last = render()
    return { status: 200, body: await last, headers: { 'content-type': CONTENT_TYPE } }
  }
}
