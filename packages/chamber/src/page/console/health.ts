import { STORE_WARN_PERCENT } from '@paxon/wire'
import type { Follower } from '../../live/follower.js'
import { SAMPLES_MAX, type Sample, storeOf } from '../../live/history.js'
import { bytesText, countText, oneLine, timeText } from '../../live/value-texts.js'
import { byId, html, patch, remark, svg, table } from '../elements.js'
import { link } from './place.js'

// The panels of the live page that show the last minutes.

const PLOT_HEIGHT = 30

export function showPlots({ history: { samples }, priests }: Follower): void {
  const store = storeOf(priests)
  const limit = store?.limitBytes ?? null
  /** @param top the value at the upper edge; null for the largest one */
  const plot = (field: keyof Sample, title: string, text: (value: number) => string, top: number | null = null) => {
    const values = samples.map((sample) => sample[field])
    const most = Math.max(0, ...values.map((value) => value ?? 0))
    const points = values.map((value, index) => {
      if (value === null) return ''
      const point = `${SAMPLES_MAX - values.length + index} ${PLOT_HEIGHT * (1 - value / (Math.max(top ?? 0, most) || 1))}`
      return (values[index - 1] ?? null) === null ? `M${point}h0` : `L${point}`
    })
    const last = values.at(-1) ?? null
    const isFull = field === 'usedBytes' && (store?.usedPercent ?? 0) >= STORE_WARN_PERCENT
    return html(
      'figure',
      { 'data-name': field, class: isFull ? 'bad' : null },
      html('figcaption', {}, remark(title), html('b', {}, last === null ? '–' : text(last))),
      svg(
        'svg',
        { viewBox: `0 0 ${SAMPLES_MAX - 1} ${PLOT_HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': true },
        svg('path', { class: 'limit', d: top === null ? '' : `M0 0H${SAMPLES_MAX - 1}` }),
        svg('path', { d: points.join('') }),
      ),
      remark(top !== null ? `limit ${text(top)}` : field === 'usedBytes' ? 'no limit set' : `peak ${text(most)}`),
    )
  }
  const prefixes = (store?.prefixes ?? []).map(({ prefix, usedBytes, limitBytes, usedPercent }) => ({
    id: prefix,
    cells: [
      link({ view: 'keys', prefix }, oneLine(prefix)),
      `${bytesText(usedBytes)} (${usedPercent}%)`,
      bytesText(limitBytes),
    ],
    attributes: { class: usedPercent >= STORE_WARN_PERCENT ? 'bad' : null },
  }))
  patch(
    byId('plots'),
    html('h2', {}, 'The last minute'),
    plot('decreesPerSecond', 'decrees/s', countText),
    plot('latencyMs', 'read latency', (ms) => `${countText(ms)} ms`),
    plot('usedBytes', 'memory of keys', bytesText, limit),
    ...(prefixes.length > 0 ? [html('div', { class: 'prefixes' }, table(['prefix', 'used', 'limit'], prefixes))] : []),
  )
}

export function showHappenings({ history }: Follower, now: number): void {
  const items = history.happenings.map(({ at, kind, text, isInitial }) =>
    html('li', { class: kind }, text, html('small', {}, isInitial ? 'at page load' : `${timeText(now - at)} ago`)),
  )
  patch(byId('happenings'), html('h2', {}, 'What has happened'), html('ol', { tabindex: 0 }, ...items))
}
