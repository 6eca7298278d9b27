import type { Banner } from '../../live/banner.ts'
import type { Follower } from '../../live/follower.ts'
import type { Advice } from '../../live/reach-advice.ts'
import { oneLine } from '../../live/value-texts.ts'
import { asSentence } from '../../scene/explain.ts'
import { byId, html, patch } from '../elements.ts'
import { runbookLink } from './route.ts'

// Shows the parliament's id and hosts above every view.

export function showParliament({ parliament, team }: Follower, priests: readonly { readonly url: string }[]): void {
  const hosts = [...new Set(priests.map(({ url }) => new URL(url).hostname))].join(', ')
  const id = html('b', { title: parliament }, parliament?.slice(0, 8) ?? '')
  patch(byId('which'), 'Parliament ', id, ` at ${hosts}${team ? `, with the rights of ${team.name}` : ''}`)
}

export function showBanner({ health, word, summary, runbook, items }: Banner): void {
  // Make the list of problems focusable, so that the keyboard can scroll it.
  Object.assign(byId('verdict'), { className: health, tabIndex: items.length > 0 ? 0 : -1 })
  document.title = `${word} · Paxon`
  const headline = [html('b', { class: 'sign' }, `${word}: `), `${summary}. `, runbookLink(runbook)]
  patch(byId('alarm'), ...(health === 'unavailable' ? headline : []))
  patch(byId('summary'), ...(health === 'unavailable' ? [] : headline))
  const lines = items.map(({ problem = 'note', text, runbook }) =>
    html('li', { 'data-name': problem }, `${asSentence(oneLine(text))}. `, runbookLink(runbook)),
  )
  patch(byId('problems'), ...lines)
}

export function showAdvice(advice: Advice | null): void {
  if (advice === null) return patch(byId('reach'))
  const links = advice.links.flatMap((href) => [' ', html('a', { href, target: '_blank' }, href)])
  patch(byId('reach'), html('b', {}, advice.problem), ` ${advice.cure}`, ...links)
}
