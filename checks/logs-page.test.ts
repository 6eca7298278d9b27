import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(__dirname, '..')
const read = (name: string) => readFileSync(join(root, 'docs', name), 'utf8')
const page = `${read('reference/LOGS.md')}${/^## The steps in the log$.*?^## /ms.exec(read('internals/MESSAGEBOOK.md'))}`

/** Events that commands print with `--json` and that are not logged. */
const PRINTED = ['down', 'ready', 'simulated']

/** What the first group of the pattern finds in the sources of these packages. */
function inSources(names: readonly string[], pattern: RegExp): string[] {
  return names.flatMap((name) => {
    const folder = join(root, 'packages', name, 'src')
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'))
    return files.flatMap((file) =>
      [...readFileSync(join(folder, file), 'utf8').matchAll(pattern)].map(([, found = '']) => found),
    )
  })
}

test('docs/reference/LOGS.md lists every event that is logged', () => {
  const named = inSources(['synod', 'priest', 'god', 'parliament'], /\bevent: (?:\w+ \? )?'([a-z ]+)'/g)
  const events = [...new Set(named)].filter((event) => !PRINTED.includes(event))
  expect(events.length).toBeGreaterThan(30)
  expect(events.filter((event) => !page.includes(`\`${event}\``))).toEqual([])
})
