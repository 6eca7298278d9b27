import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { CLOSE, ERROR_CODES, ERROR_REASONS } from '@paxon/wire'

/** The first two cells of each row in the table below a heading, without backticks. */
function rows(name: string, heading: string): [string, string][] {
  const page = readFileSync(join(__dirname, '..', 'docs', name), 'utf8')
  const [, after = ''] = page.split(`\n## ${heading}\n`)
  const [section = ''] = after.split('\n## ')
  return [...section.matchAll(/^\| `?(\w+)`? \| `?(\w+)`? \|/gm)]
    .map(([, first = '', second = '']): [string, string] => [first, second])
    .filter(([first]) => first !== 'code')
}

test('docs/reference/ERRORS.md lists exactly the error codes that exist, with their outcomes', () => {
  expect(rows('reference/ERRORS.md', 'Codes')).toEqual(Object.entries(ERROR_CODES))
})

test('docs/reference/ERRORS.md lists exactly the reasons that exist', () => {
  const page = readFileSync(join(__dirname, '../docs/reference/ERRORS.md'), 'utf8')
  const [, section = ''] = /\n## Reasons\n(.*?)\n## /s.exec(page) ?? []
  expect([...section.matchAll(/^\| `([a-z-]+)` \|/gm)].map(([, reason]) => reason)).toEqual(ERROR_REASONS)
})

test('docs/internals/PROTOCOL.md lists exactly the close codes that exist, with their names', () => {
  expect(rows('internals/PROTOCOL.md', 'Close codes')).toEqual(
    Object.entries(CLOSE).map(([name, code]) => [String(code), name]),
  )
})
