import type { HealthReport, Problem } from '@paxon/wire'
import type { Follower } from '../../live/follower.js'
import { oneLine } from '../../live/value-texts.js'
import { asSentence } from '../../scene/explain.js'
import { byId, type Child, html, patch } from '../elements.js'

/** Says above every view, and in the title of the tab, which parliament this is and how it is. */
export function showVerdict({ verdict, parliament, priests }: Follower, urls: readonly string[]): void {
  const hosts = [...new Set(urls.map((url) => new URL(url).hostname))].join(', ')
  const entry = priests.find(({ status }) => status?.entry)?.status?.entry
  const id = html('b', { title: parliament }, parliament?.slice(0, 8) ?? '')
  patch(byId('which'), 'Parliament ', id, ` at ${hosts}${entry ? `, with the rights of ${entry}` : ''}`)
  if (verdict === null) return showBanner('unknown', ['Asking the priests…'])
  const { health, summary, runbook, problems, code } = verdict
  const word = asSentence(health)
  const steps = runbook === null || problems.some((each) => each.runbook === runbook) ? '' : sectionOf(runbook)
  showBanner(health, [html('b', {}, `${word}: `), `${summary}. `, steps], problems)
  if (health !== 'healthy') document.title = `${code === 'NO_MAJORITY' ? 'No majority' : word}! The Chamber`
}

export function showBanner(
  health: HealthReport['health'] | 'unknown',
  headline: readonly Child[],
  problems: readonly Problem[] = [],
): void {
  // A long list of problems scrolls, which the keyboard can do only with the focus.
  Object.assign(byId('verdict'), { className: health, tabIndex: problems.length > 0 ? 0 : -1 })
  document.title = 'The Chamber: live'
  patch(byId('alarm'), ...(health === 'unavailable' ? headline : []))
  patch(byId('summary'), ...(health === 'unavailable' ? [] : headline))
  const items = problems.map(({ problem, text, runbook }) =>
    html('li', { 'data-name': problem }, `${asSentence(oneLine(text))}. `, sectionOf(runbook)),
  )
  patch(byId('problems'), ...items)
}

/** The manual is not served with the page, so this names the file. */
function sectionOf(runbook: string): HTMLElement {
  const [file, section = ''] = runbook.split('#')
  return html('small', {}, `See “${asSentence(section.replaceAll('-', ' '))}” in ${file}.`)
}
