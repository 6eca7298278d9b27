import { fullestPrefixes, STORE_WARN_PERCENT, sizeText, timeText } from '@paxon/wire'
import type { Follower } from '../../live/follower.ts'
import { HAPPENINGS_MAX, type Happening, storeOf } from '../../live/history.ts'
import { countOf } from '../../live/value-texts.ts'
import { byId, html, patch, remark } from '../elements.ts'
import { quotaBar, recordsBar } from './teams.ts'

// The overview's panels for store usage and recent events.

/** Of very many quotas, only the fullest are shown. */
const FULLEST_SHOWN = 8

export function showStore({ priests }: Follower): void {
  const store = storeOf(priests)
  byId('store').hidden = store === undefined
  if (store === undefined) return
  const { keys, usedBytes, limitBytes, usedPercent } = store
  const limit = limitBytes === null ? 'no limit set' : `limit ${sizeText(limitBytes)}`
  const { prefixes = [], morePrefixes } = store
  const quotas = morePrefixes ? fullestPrefixes(store).slice(0, FULLEST_SHOWN) : prefixes
  const more = (morePrefixes ?? 0) + prefixes.length - quotas.length
  patch(
    byId('store'),
    html(
      'div',
      { class: 'head' },
      html('h2', {}, 'The store'),
      html('b', { class: usedPercent >= STORE_WARN_PERCENT ? 'sign bad' : null }, `${usedPercent}% full`),
    ),
    remark(`${countOf(keys, 'key')} in ${sizeText(usedBytes)}, ${limit}`),
    ...quotas.map(quotaBar),
    more > 0 ? remark(`${countOf(more, 'more quota')}, none of them fuller. Clients shows those of each account.`) : '',
    ...(store.records ?? []).map(recordsBar),
  )
}

/** @param hasHour whether the priests have told this page the events of their last hour */
export function showHappenings(happenings: readonly Happening[], now: number, hasHour: boolean): void {
  const items = happenings.map(({ at, kind, text, isInitial }) =>
    html(
      'li',
      { class: `sign ${kind}` },
      html('span', {}, text),
      html('small', {}, isInitial ? 'at page load' : `${timeText(now - at)} ago`),
    ),
  )
  const reach =
    happenings.length >= HAPPENINGS_MAX
      ? `Only the latest ${HAPPENINGS_MAX} events are shown.`
      : hasHour
        ? 'From before this page was opened, it has at most an hour, and only what running priests remember.'
        : 'Events from before this page was opened are missing.'
  patch(byId('happenings'), html('h2', {}, 'What has happened'), html('ol', { tabindex: 0 }, ...items), remark(reach))
}
