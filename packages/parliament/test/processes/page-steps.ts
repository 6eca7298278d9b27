import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Process } from '../../../../testing/processes/process.js'
import type { Terminal } from './terminal.ts'

/** The commands of a page in docs/operations, each with the output that the page shows for it. */
export function stepsBySection(name: string) {
  const page = readFileSync(join(__dirname, `../../../../docs/operations/${name}.md`), 'utf8')
  return new Map(
    page.split(/^## /m).map((section) => {
      const steps = [...section.matchAll(/```\w+\n(.*?)```/gs)]
        .flatMap(([, block = '']) => block.split(/^ *\$ /m).filter((step) => step !== ''))
        .map((step) => ({ line: step.slice(0, step.indexOf('\n')), shown: step.slice(step.indexOf('\n')) }))
      return [section.slice(0, section.indexOf('\n')), steps]
    }),
  )
}

/** Priests, machines and numbers of several digits differ from run to run, and `…` stands for any text. */
export function patternOf(shown: string): RegExp {
  const pattern = shown
    .trim()
    .replace(/(?<=on )web-\d, [^)]*|(?<=at )\w+(?= for at least)/g, '…')
    .replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
    .replace(/\d{2,}/g, '\\d+')
    .replace(', alpha presides', ', \\w+ presides')
    .replace(/ ?… ?/g, '.+')
    .replace(/\s+/g, '\\s+')
  return new RegExp(`^${pattern}\\s*$`, 's')
}

/** Runs the lines in one shell, which knows the command `parliament`. */
export const typeLines = (terminal: Terminal, lines: readonly string[]) =>
  terminal.run([], { shell: ['program=$1; parliament() { "$0" "$program" "$@"; }', ...lines].join('\n') })

/** Starts a script of a package, which does this work and then stays connected. */
export async function startService(terminal: Terminal, path: string, url: string, work: string): Promise<Process> {
  const name = dirname(path)
  mkdirSync(terminal.path(name), { recursive: true })
  writeFileSync(terminal.path(`${name}/package.json`), JSON.stringify({ name, type: 'module' }))
  const client = pathToFileURL(join(__dirname, '../../../../dist/entries/client.js'))
  const lines = [`import { Citizen } from '${client}'`, `const citizen = new Citizen('${url.trim()}')`, work]
  writeFileSync(terminal.path(path), [...lines, "console.log('done')"].join('\n'))
  const started = terminal.start([], { shell: `exec "$0" ${path}` })
  await started.line('done')
  return started
}
