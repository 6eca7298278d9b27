import { styleText } from 'node:util'

export type Style = Parameters<typeof styleText>[0]

/** Styles a text whatever stdout is, since the caller has decided that its reader wants colours. */
export const coloured = (style: Style, text: string): string => styleText(style, text, { validateStream: false })

/** Colours that are readable on dark and light backgrounds, the most distinct ones first. */
const HUES = ['cyan', 'yellow', 'green', 'magenta', 'blue', 'red'] as const
const COLOURS = [...HUES, ...HUES.map((hue) => `${hue}Bright` as const)]

/** @returns a function that gives each of these names a colour of its own, wherever it stands in a line */
export function colouredNames(names: readonly string[]): (line: string) => string {
  const colours = new Map(names.map((name, index) => [name, COLOURS[index % COLOURS.length]]))
  // Match whole names only, counting dashes as part of a name: `alpha` must not match in `alpha-2`.
  const pattern = new RegExp(`(?<![\\w-])(?:${names.join('|')})(?![\\w-])`, 'g')
  return (line) => line.replaceAll(pattern, (name) => coloured(colours.get(name) ?? [], name))
}
