import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Runs the lines of the manual as it prints them. */

export const textOf = (path: string): string => readFileSync(join(__dirname, '../..', path), 'utf8')

/** A module of examples/ as lines that can stand before those that import it. */
export const moduleOf = (path: string): string => textOf(`examples/${path}.js`).replace(/^export /gm, '')

/** A block of code below a heading of a page in docs/programs. */
export function blockOf(page: string, heading: string, at = 0): string {
  const [, below = ''] = textOf(`docs/programs/${page}.md`).split(`## ${heading}\n`)
  const code = [...below.matchAll(/^```[jt]s\n(.*?)^```/gms)][at]?.[1]
  if (code === undefined) throw new Error(`${page} has no such block below "${heading}"`)
  return code
}

/** @param names what the code uses or imports */
export const run = <T>(code: string, names: object): Promise<T> =>
  new Function(...Object.keys(names), `return (async () => { ${code.replace(/^import .*/gm, '')} })()`)(
    ...Object.values(names),
  )
