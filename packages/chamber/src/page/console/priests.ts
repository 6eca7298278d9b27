import type { Problem } from '@paxon/wire'
import type { Follower } from '../../live/follower.js'
import { rollOf, stateOf } from '../../live/priest-rows.js'
import { bytesText, dateText, oneLine } from '../../live/value-texts.js'
import { shortNumber } from '../../scene/labels.js'
import { byId, html, patch, remark, table } from '../elements.js'

// The table of priests on the first page, and the one in their own tab.

/** @param isWide there is room for addresses and seats */
export function showPriests(follower: Follower, isWide: boolean): void {
  const { priests, verdict, roll } = follower
  const { rows: places, change } = rollOf(roll, priests)
  const rows = priests.map((priest) => {
    const { name, status, silence } = priest
    const said = silence === null ? status : null
    const cells = [
      name,
      ...(isWide ? [follower.urlOf(name) ?? '–', places.find((row) => row.name === name)?.place ?? ''] : []),
      stateOf(priest),
      status === null ? '–' : html('span', { title: `decree ${status.passed}` }, shortNumber(status.passed)),
      `${said?.lag ?? '–'}`,
    ]
    const problem = verdict?.problems.find((each) => each.priest === name)
    return { id: name, cells, attributes: { title: silence ?? problem?.text ?? null, class: problem ? 'bad' : null } }
  })
  const renamed = priests.flatMap(({ name, status }) =>
    status && status.incarnation > 1
      ? remark(`${name}.${status.incarnation} is ${name} with a new ledger, as after a lost disk.`)
      : [],
  )
  const heads = ['priest', ...(isWide ? ['address', 'roll'] : []), 'state', 'passed', 'lag']
  patch(
    byId('priests'),
    html('h2', {}, 'Priests'),
    html('div', { class: isWide ? 'list' : null }, table(heads, rows)),
    ...(isWide ? waiting(change) : []),
    ...renamed,
  )
}

const waiting = (change: string | null): HTMLElement[] =>
  change === null ? [] : [html('p', { class: 'waits' }, change)]

const FIGURES = ['release', 'free disk', 'memory in use', 'heap limit', 'certificate ends', 'history since']

/** Each priest's place on the roll, and its machine. A figure is marked where the verdict has a problem with it. */
export function showMachines(follower: Follower): void {
  const { priests, verdict, roll } = follower
  const { rows: places, change } = rollOf(roll, priests)
  const rows = places.map(({ name, place, since, state }) => {
    const { status = null, silence = null } = priests.find((priest) => priest.name === name) ?? {}
    const cell = (text: string, ...kinds: Problem['problem'][]) => {
      const isBad = verdict?.problems.some((each) => each.priest === name && kinds.includes(each.problem))
      return html(isBad ? 'b' : 'span', { class: isBad ? 'bad' : null }, text)
    }
    const known = [
      name,
      follower.urlOf(name) ?? '–',
      html('span', {}, place, ...(since === null ? [] : [remark(`since decree ${since}`)])),
      cell(state, 'absent', 'cut off', 'no vote', 'no seat', 'lags', 'law', 'files'),
    ]
    if (status === null || silence !== null) return { id: name, cells: [...known, ...FIGURES.map(() => '')] }
    const { release = 'before 0.7', certificateEndsAt: end, historySince, historyFrom } = status
    const size = (bytes: number | undefined) => (bytes === undefined ? '–' : bytesText(bytes))
    const cells = [
      ...known,
      release,
      cell(size(status.diskFreeBytes), 'disk'),
      size(status.rss),
      cell(size(status.heapLimitBytes), 'memory'),
      end === undefined ? '–' : dateText(end),
      historySince ? dateText(historySince) : historyFrom === undefined ? '–' : `decree ${historyFrom}`,
    ]
    return { id: name, cells }
  })
  const reasons = priests.flatMap(({ name, status, silence }) => {
    const why = silence ?? status?.why
    return why ? [remark(html('b', {}, name), `: ${oneLine(why)}`)] : []
  })
  patch(
    byId('machines'),
    ...waiting(change),
    html('div', { class: 'list' }, table(['priest', 'address', 'roll', 'state', ...FIGURES], rows)),
    ...reasons,
    remark('The roll is the list of members: only they have a seat and vote. A learner only copies the ledger.'),
  )
}
