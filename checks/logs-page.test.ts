import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(__dirname, '..')
const read = (name: string) => readFileSync(join(root, 'docs', name), 'utf8')
const page = `${read('LOGS.md')}${/^## The steps in the log$.*?^## /ms.exec(read('internals/MESSAGEBOOK.md'))}`

/** Events that commands print with `--json` and that are not logged. */
const PRINTED = ['down', 'ready', 'simulated']

/** All events that the sources name. */
function eventsInSources(): Set<string> {
  const found = new Set<string>()
  for (const name of ['synod', 'priest', 'god', 'parliament']) {
    const folder = join(root, 'packages', name, 'src')
    for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) =>
      path.endsWith('.ts'),
    ))
      for (const [, event = ''] of readFileSync(join(folder, file), 'utf8').matchAll(
        /\bevent: (?:\w+ \? )?'([a-z ]+)'/g,
      ))
        found.add(event)
  }
  return found
}

test('docs/LOGS.md lists every event that is logged', () => {
  const events = [...eventsInSources()].filter((event) => !PRINTED.includes(event))
  expect(events.length).toBeGreaterThan(30)
  expect(events.filter((event) => !page.includes(`\`${event}\``))).toEqual([])
})
