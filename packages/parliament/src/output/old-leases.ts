import type { OldLeases } from '@paxon/law'
import { counted } from '@paxon/wire'

/** Lists the locks and leases that a restored or refounded parliament inherited, or dropped with `--end-leases`. */
export function oldLeasesText({ ended, count, leases, holders }: OldLeases): string[] {
  if (count.leases === 0) return []
  const what = `${counted(count.leases, 'lease')} with ${counted(count.holders, 'held lock')}, ${counted(count.waiters, 'waiter')} and ${counted(count.keys, 'key')}`
  const more = (all: number, named: number, noun: string) =>
    all > named ? [`  and ${counted(all - named, noun)}`] : []
  return [
    ended
      ? `It does not have the old parliament's ${what}:`
      : `It has the old parliament's ${what}. A lease ends when its TTL has passed once more without a renewal; --end-leases leaves all of them out:`,
    ...holders.map(
      ({ lock, value, token, lease }) =>
        `  lock ${JSON.stringify(lock)}, held by ${JSON.stringify(value)} with token ${token} and lease ${lease}`,
    ),
    ...more(count.holders, holders.length, 'other lock'),
    ...leases.map(({ lease, ttlMs, keys, firstKey }) => {
      const owns = firstKey === null ? '' : `, ${counted(keys, 'key')} from ${JSON.stringify(firstKey)} on`
      return `  lease ${lease}, TTL ${ttlMs / 1_000} s${owns}`
    }),
    ...more(count.leases, leases.length, 'other lease'),
  ]
}
