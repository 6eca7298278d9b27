/** ANSI colour codes that are readable on dark and light backgrounds, the most distinct ones first. */
const COLOURS = [36, 33, 32, 35, 34, 31, 96, 93, 92, 95, 94, 91]

/** @returns a function that gives each of these names a colour of its own, wherever it stands in a line */
export function colouredNames(names: readonly string[]): (line: string) => string {
  const colours = new Map(names.map((name, index) => [name, COLOURS[index % COLOURS.length]]))
  // Match whole names only, counting dashes as part of a name: `alpha` must not match in `alpha-2`.
  const pattern = new RegExp(`(?<![\\w-])(?:${names.join('|')})(?![\\w-])`, 'g')
  return (line) => line.replaceAll(pattern, (name) => `\u001b[${colours.get(name)}m${name}\u001b[39m`)
}
