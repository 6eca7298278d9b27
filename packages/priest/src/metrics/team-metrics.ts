import { setImmediate as nextIteration } from 'node:timers/promises'
import { quotaFinder } from '@paxon/law'
import { fullestPrefixes } from '@paxon/wire'
import type { Member } from '../member.ts'
import { labelled, type Metric, type Series } from './exposition.ts'
import type { TeamCount, TeamCounts } from './team-counts.ts'

/** With more accounts and quotas than this, other events are handled between two metrics. */
const SERIES_AT_ONCE_MAX = 256

/** Renders the metrics of `--team-metrics`. Each has at most one series for each account, or for each quota. */
export async function teamMetrics(counts: TeamCounts, member: Member | null): Promise<Metric[]> {
  const law = member?.store?.law
  const accounts = member?.lawKeeper.accounts.all ?? []
  const quotas = law?.prefixUse ?? []
  const byAccount = (field: keyof TeamCount) => () =>
    [...counts.byAccount].map(([account, count]): Series => [{ account }, count[field]])
  const byPrefix = (field: 'usedBytes' | 'lockBytes' | 'limitBytes') => () =>
    quotas.map((quota): Series => [{ prefix: quota.prefix }, quota[field] ?? 0])
  const leases = () => accounts.map(({ name }): Series => [{ account: name }, law?.leaseBytesOf(name) ?? 0])
  const fullest = () => {
    const quotasOf = quotaFinder(quotas)
    return accounts.flatMap(({ name, write }): Series[] => {
      const [quota] = fullestPrefixes({ prefixes: quotasOf(write) })
      return quota === undefined ? [] : [[{ account: name, prefix: quota.prefix }, quota.usedPercent / 100]]
    })
  }
  const rows = [
    ['paxon_team_writes_total', 'counter', byAccount('writes'), 'Writes of its clients that have passed.'],
    ['paxon_team_written_bytes_total', 'counter', byAccount('writtenBytes'), 'The bytes of these writes.'],
    ['paxon_team_reads_total', 'counter', byAccount('reads'), 'Reads of its clients that were answered.'],
    [
      'paxon_team_limited_total',
      'counter',
      byAccount('limited'),
      'Tries of writes that the limit of the account has refused.',
    ],
    [
      'paxon_team_store_refused_total',
      'counter',
      byAccount('refused'),
      'Requests that the store has refused, as for a full quota.',
    ],
    ['paxon_team_quota_used_ratio', 'gauge', fullest, 'How full the fullest quota is that it may write to.'],
    ['paxon_team_lease_bytes', 'gauge', leases, 'Memory that its leases take.'],
    ['paxon_quota_used_bytes', 'gauge', byPrefix('usedBytes'), 'Memory that the keys with this prefix take.'],
    ['paxon_quota_lock_bytes', 'gauge', byPrefix('lockBytes'), 'Memory that the locks with this prefix take.'],
    [
      'paxon_quota_limit_bytes',
      'gauge',
      byPrefix('limitBytes'),
      'The memory that the keys may take, and the locks too.',
    ],
  ] as const
  const metrics: Metric[] = []
  for (const [name, type, series, help] of rows) {
    if (accounts.length + quotas.length > SERIES_AT_ONCE_MAX) await nextIteration()
    metrics.push(labelled(name, type, series(), help))
  }
  return metrics
}
