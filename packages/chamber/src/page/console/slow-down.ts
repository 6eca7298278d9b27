import { type Account, Citizen } from '@paxon/citizen'
import { type ListedClient, messageOf } from '@paxon/wire'
import { type Limits, limitsText, proposedLimits, whyNoLimit } from '../../live/account-use.ts'
import type { Follower } from '../../live/follower.ts'
import { circumstancesOf } from '../../live/use-reading.ts'
import { oneLine } from '../../live/value-texts.ts'
import { button, html, remark } from '../elements.ts'
import { askFirst, openDialog } from './dialog.ts'
import { storage } from './pending-writes.ts'
import { hrefOf } from './route.ts'

// The dialogs that set and lift an account's rate limits. On success they navigate to the account and reread it.

const whatOf = ({ name }: Account): string => `Changing the limits of the account ${name}`
const presentText = (limits: Limits): string => `It has ${limitsText(limits, 'a limit of ')} now`

/**
 * The `sessionStorage` key for an account's previous limits, which must survive the page's reloads when priests join or
 * leave.
 */
const memoryKey = ({ parliament }: Follower, { name }: Account): string => `limits ${parliament} ${name}`

/** Returns the account's limits from before this tab changed them; null if it did not, or they have changed again. */
export function limitsBefore(follower: Follower, account: Account): Limits | null {
  const { set, before } = JSON.parse(storage()?.getItem(memoryKey(follower, account)) ?? '{}')
  return set?.rate === account.rate && set?.bandwidth === account.bandwidth ? before : null
}

export function askToSlowClient(follower: Follower, client: ListedClient): void {
  const why = whyNoLimit(client, circumstancesOf(follower))
  if (why === null && client.entry !== null) void askToSlow(follower, client.entry)
  else tell(`No limit can slow ${client.name ?? 'this client'}`, why ?? '')
}

export async function askToSlow(follower: Follower, name: string): Promise<void> {
  const title = `Slow the writes of the account ${name}?`
  const { dialog, said } = tell(title, 'The account is being read…')
  try {
    const [account, list] = await Promise.all([
      Citizen.accountLimits(follower.citizen).one(name),
      follower.askClients({ only: 'accounts' }),
    ])
    if (!dialog.open) return
    dialog.close()
    askForLimits(follower, title, account, proposedLimits(account, list))
  } catch (error) {
    Object.assign(said, { className: 'bad', textContent: oneLine(`The account was not read: ${messageOf(error)}`) })
  }
}

function askForLimits(follower: Follower, title: string, account: Account, proposed: Limits): void {
  const field = (value: number | null, min: number, step: number | 'any') =>
    html('input', { type: 'number', value, min, max: 1e9, step, placeholder: 'no limit' })
  const [rate, kib] = [
    field(proposed.rate, 1, 1),
    field(proposed.bandwidth && proposed.bandwidth / 1_024, 2 ** -10, 'any'),
  ]
  const set = async () => {
    // A number field with invalid text reads as empty, which must not be taken for "no limit".
    if (!rate.validity.valid) return 'Nothing was changed: the writes must be a whole number from 1 to a billion.'
    if (!kib.validity.valid) return 'Nothing was changed: the KiB must be a number from 0.001 to a billion.'
    if (rate.value === '' && kib.value === '') return 'Nothing was changed: give at least one limit.'
    const limits = {
      rate: rate.value === '' ? null : rate.valueAsNumber,
      bandwidth: kib.value === '' ? null : Math.round(1_024 * kib.valueAsNumber),
    }
    const before = limitsBefore(follower, account) ?? { rate: account.rate, bandwidth: account.bandwidth }
    return await replaceLimits(follower, account, limits, before)
  }
  askFirst(
    {
      title,
      why: `${presentText(account)}. All its clients share the limits. Their writes beyond these wait, and fail at their deadline. Reads, and renewals of leases and locks, are not slowed.`,
      label: 'Set the limits',
      what: whatOf(account),
    },
    set,
    html(
      'div',
      { class: 'limits' },
      html('label', {}, 'Writes a second', rate),
      html('label', {}, 'KiB a second', kib),
    ),
    remark('The proposal is about a tenth of what it has written lately, and never above its present limits.'),
  )
}

export function askToLift(follower: Follower, account: Account): void {
  const why = `${presentText(account)}. This removes all of it, also a standing limit from before a flood. Its clients will write as fast as they can.`
  askFirst(
    { title: `Lift the limits of the account ${account.name}?`, why, label: 'Lift the limits', what: whatOf(account) },
    () => replaceLimits(follower, account, { rate: null, bandwidth: null }),
  )
}

export function askToPutBack(follower: Follower, account: Account, before: Limits): void {
  const why = `${presentText(account)}, and had ${limitsText(before)} before you slowed it.`
  askFirst(
    {
      title: `Put back the limits of the account ${account.name}?`,
      why,
      label: 'Put the limits back',
      what: whatOf(account),
    },
    () => replaceLimits(follower, account, before),
  )
}

/** @param kept the previous limits, remembered for "Put back" */
async function replaceLimits(
  follower: Follower,
  account: Account,
  limits: Limits,
  kept: Limits | null = null,
): Promise<null> {
  const before = location.hash
  await Citizen.accountLimits(follower.writer).replace(account, limits)
  storage()?.setItem(memoryKey(follower, account), JSON.stringify({ set: limits, before: kept }))
  // Do not take the user away from what they have turned to meanwhile.
  if (location.hash !== before) return null
  location.assign(hrefOf({ view: 'clients', team: account.name }))
  // If the URL did not change, fire `hashchange` anyway, so that the tab rereads the accounts immediately.
  if (location.hash === before) window.dispatchEvent(new HashChangeEvent('hashchange'))
  return null
}

function tell(title: string, text: string) {
  const said = html('p', { role: 'status' }, text)
  const close = button('Close', () => dialog.close())
  const dialog = openDialog(title, said, html('p', { class: 'buttons' }, close))
  return { dialog, said }
}
