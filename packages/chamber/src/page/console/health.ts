import { STORE_WARN_PERCENT } from '@paxon/wire'
import type { Follower } from '../../live/follower.js'
import { type Happening, storeOf } from '../../live/history.js'
import { bytesText, countOf, oneLine, timeText } from '../../live/value-texts.js'
import { byId, html, patch, remark, table } from '../elements.js'
import { link } from './place.js'

// The panels of the first page that show how full the store is, and what has happened.

export function showStore({ priests }: Follower): void {
  const store = storeOf(priests)
  byId('store').hidden = store === undefined
  if (store === undefined) return
  const { keys, usedBytes, limitBytes, usedPercent } = store
  const limit = limitBytes === null ? 'no limit set' : `limit ${bytesText(limitBytes)}`
  const prefixes = (store.prefixes ?? []).map(({ prefix, usedBytes, limitBytes, usedPercent }) => ({
    id: prefix,
    cells: [
      link({ view: 'keys', prefix }, oneLine(prefix)),
      `${bytesText(usedBytes)} (${usedPercent}%)`,
      bytesText(limitBytes),
    ],
    attributes: { class: usedPercent >= STORE_WARN_PERCENT ? 'bad' : null },
  }))
  patch(
    byId('store'),
    html(
      'div',
      { class: 'head' },
      html('h2', {}, 'The store'),
      html('b', { class: usedPercent >= STORE_WARN_PERCENT ? 'bad' : null }, `${usedPercent}% full`),
    ),
    remark(`${countOf(keys, 'key')} in ${bytesText(usedBytes)}, ${limit}`),
    ...(prefixes.length > 0 ? [html('div', { class: 'prefixes' }, table(['prefix', 'used', 'limit'], prefixes))] : []),
  )
}

export function showHappenings(happenings: readonly Happening[], now: number): void {
  const items = happenings.map(({ at, kind, text, isInitial }) =>
    html('li', { class: kind }, text, html('small', {}, isInitial ? 'at page load' : `${timeText(now - at)} ago`)),
  )
  patch(byId('happenings'), html('h2', {}, 'What has happened'), html('ol', { tabindex: 0 }, ...items))
}
