import { type Problem, sizeText } from '@paxon/wire'
import type { Follower } from '../../live/follower.ts'
import { rollOf, stateOf, toneOf } from '../../live/priest-rows.ts'
import { dateText, oneLine } from '../../live/value-texts.ts'
import { shortNumber } from '../../scene/labels.ts'
import { byId, html, patch, remark, table } from '../elements.ts'

/** @param isWide whether to add the address and role columns */
export function showPriests(follower: Follower, isWide: boolean): void {
  const { priests, verdict, roll } = follower
  const { rows: places, change } = rollOf(roll, priests)
  const rows = priests.map((priest) => {
    const { name, status, silence } = priest
    const said = silence === null ? status : null
    const problem = verdict?.problems.find((each) => each.priest === name)
    const tone = toneOf(priest, problem !== undefined)
    const title = `decree ${status?.applied}${said === null ? ', when last seen' : ''}`
    const cells = [
      name,
      ...(isWide ? [follower.urlOf(name) ?? '–', places.find((row) => row.name === name)?.place ?? ''] : []),
      html('span', { class: `sign ${tone}` }, stateOf(priest)),
      status === null
        ? '–'
        : html('span', { title }, `${said === null ? '≥\u00a0' : ''}${shortNumber(status.applied)}`),
      `${said?.lag ?? '–'}`,
    ]
    return { id: name, cells, attributes: { title: silence ?? problem?.text ?? null } }
  })
  const renamed = priests.flatMap(({ name, status }) =>
    status && status.incarnation > 1
      ? remark(`${name}.${status.incarnation} is ${name} with a new ledger, as after a lost disk.`)
      : [],
  )
  const heads = ['priest', ...(isWide ? ['address', 'role'] : []), 'state', 'applied', 'lag']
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

/** Renders the Priests tab, marking the figures for which the health verdict reports a problem. */
export function showMachines(follower: Follower): void {
  const { priests, verdict, roll } = follower
  const { rows: places, change } = rollOf(roll, priests)
  const rows = places.map(({ name, place, since, state }) => {
    const priest = priests.find((one) => one.name === name)
    const { status = null, silence = null } = priest ?? {}
    const has = (...kinds: Problem['problem'][]) =>
      verdict?.problems.some((each) => each.priest === name && kinds.includes(each.problem)) === true
    const cell = (text: string, kind: Problem['problem']) =>
      html('span', { class: has(kind) ? 'sign bad' : null }, text)
    const tone = toneOf(priest, has('absent', 'cut off', 'no vote', 'no seat', 'lags', 'law', 'files'))
    const known = [
      name,
      follower.urlOf(name) ?? '–',
      html('span', {}, place, ...(since === null ? [] : [remark(`since decree ${since}`)])),
      html('span', { class: `sign ${tone}` }, state),
    ]
    if (status === null || silence !== null) return { id: name, cells: [...known, ...FIGURES.map(() => '')] }
    const { release = '–', certificateEndsAt: end, historySince, historyFrom } = status
    const size = (bytes: number | undefined) => (bytes === undefined ? '–' : sizeText(bytes))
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
    html('div', { class: 'list' }, table(['priest', 'address', 'role', 'state', ...FIGURES], rows)),
    ...reasons,
    remark(
      'A priest is a server. A legislator is a priest with a seat on the roll, so it votes and can become president. A learner only copies the ledger.',
    ),
  )
}
