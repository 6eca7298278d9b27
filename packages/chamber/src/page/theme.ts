import { byId, html, svg } from './elements.ts'

const KEY = 'chamber-theme'

/** Applies the saved theme, if any, and adds the dark/light toggle. */
export function startTheme(): void {
  restore()
  const sun = [svg('circle', { cx: 8, cy: 8, r: 6.5 }), svg('path', { d: 'M8 1.5a6.5 6.5 0 0 0 0 13Z' })]
  const button = html(
    'button',
    { type: 'button', id: 'theme', 'aria-label': 'Dark or light', title: 'Dark or light' },
    svg('svg', { viewBox: '0 0 16 16', 'aria-hidden': true }, ...sun),
  )
  button.addEventListener('click', change)
  byId('sources').after(button)
}

function change(): void {
  const root = document.documentElement
  const isDark =
    (root.dataset.theme ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light')) === 'dark'
  root.dataset.theme = isDark ? 'light' : 'dark'
  try {
    localStorage.setItem(KEY, root.dataset.theme)
  } catch {
    // Some browsers deny storage to pages opened from a file.
  }
}

function restore(): void {
  try {
    const theme = localStorage.getItem(KEY)
    if (theme === 'dark' || theme === 'light') document.documentElement.dataset.theme = theme
  } catch {
    // Storage is unavailable, so the system's theme applies.
  }
}
