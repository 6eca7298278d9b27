import { asSentence } from '../../scene/explain.ts'
import { breakable, type Child, html } from '../elements.ts'

/** A location within the console. It is stored in the URL fragment, which browsers do not send to servers. */
export interface Route {
  readonly view: string
  /** Filters the view's list. */
  readonly prefix?: string | undefined
  /** Filters the Clients tab by account or rights-file entry. */
  readonly team?: string | undefined
  /** The key that is open in the editor. */
  readonly key?: string | undefined
  /** The key whose history is open. */
  readonly history?: string | undefined
}

export const addressFields = (): URLSearchParams => new URLSearchParams(location.hash.slice(1))

export function routeNow(): Route {
  const fields = addressFields()
  const [view = '', prefix, team, key, history] = ['view', 'prefix', 'team', 'key', 'history'].map(
    (at) => fields.get(at) || undefined,
  )
  return { view, prefix, team, key, history }
}

/** Returns a link without token or secret, so sharing it reveals at most a key's name. */
export function hrefOf(place: Route): string {
  const fields = new URLSearchParams(Object.entries(place).filter(([, text]) => text))
  return `#${fields.toString().replaceAll('%2F', '/')}`
}

/** Updates the URL without adding a browser history entry. */
export const noteRoute = (place: Route): void => history.replaceState(history.state, '', hrefOf(place))

/** @param act runs on a plain click instead of navigation. Clicks with modifier keys are left to the browser. */
export function link(place: Route, label: string, style = 'link', act?: () => void): HTMLAnchorElement {
  const element = html(
    'a',
    { href: hrefOf(place), class: style },
    ...breakable(label.trim() === '' ? `"${label.replaceAll(' ', '\u00a0')}"` : label),
  )
  element.onclick = (event) => {
    // The second click of a double click would hit the link that has taken the place of the first.
    if (event.detail > 1) return event.preventDefault()
    if (act === undefined || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return
    event.preventDefault()
    act()
  }
  return element
}

/**
 * Links to a section of the runbook, which the build puts beside the page.
 * @param runbook the reference in a health verdict, ending in `#section`
 */
export function runbookLink(runbook: string | null | undefined): Child {
  const section = runbook?.split('#')[1]
  if (section === undefined) return ''
  const title = `Runbook: ${asSentence(section.replaceAll('-', ' '))}`
  return html('a', { class: 'runbook', href: `runbook.html#${section}`, target: '_blank' }, title)
}
