import { type Account, type Accounts, narrows, powersOf } from '@paxon/law'
import type { Log } from './log.ts'

/** Logs the account changes that a decree has made. Salts are not logged. */
export function logAccounts(log: Log, decree: number, before: Accounts, now: Accounts): void {
  const changes = now.changesSince(before)
  for (const { name, now: account } of changes)
    if (account === undefined)
      log.info({ event: 'account removed', decree, account: name }, `notes that the account ${name} is removed`)
  for (const { before: old, now: account } of changes) {
    if (account?.changedAt !== decree) continue
    const { name, read, write, rate, bandwidth } = account
    const fields = { decree, account: name, read, write, rate, bandwidth, ...powersOf(account) }
    if (old === undefined) log.info({ event: 'account added', ...fields }, `notes that the account ${name} is added`)
    else {
      const change = changeOf(old, account)
      log.info({ event: 'account changed', ...fields, change }, `notes a change of the account ${name}: ${change}`)
    }
  }
}

/** Logs what an account has asked for with its right `backup` or `operate`. The request may still fail. */
export function logAction(log: Log, account: string, action: string, remote: string): void {
  log.info({ event: 'right used', account, action, remote }, `is asked by the account ${account} to ${action}`)
}

function changeOf(old: Account, now: Account): string {
  if (now.secrets.length > old.secrets.length) return 'rotation begun'
  if (now.secrets.length < old.secrets.length) return 'rotation finished'
  if (narrows(old, now)) return 'rights narrowed'
  if (narrows(now, old)) return 'rights widened'
  return old.rate === now.rate && old.bandwidth === now.bandwidth ? 'none' : 'limits changed'
}
