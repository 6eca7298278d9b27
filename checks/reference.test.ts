import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

test('the pages in docs/reference are those that the built code gives', () => {
  const script = join(__dirname, '../scripts/write-reference.js')
  const { stderr, status } = spawnSync(process.execPath, [script, '--check'], { encoding: 'utf8' })
  expect({ stderr, status }).toEqual({ stderr: '', status: 0 })
})

test('the pages that are written by hand for users have at most 28,000 words, as `wc -w` counts them', () => {
  const docs = join(__dirname, '../docs')
  const pages = ['../README.md', ...readdirSync(docs).filter((name) => name.endsWith('.md'))]
  const words = pages.flatMap((name) => readFileSync(join(docs, name), 'utf8').match(/\S+/g) ?? [])
  expect(pages.length).toBeGreaterThan(10)
  expect(words.length).toBeLessThanOrEqual(28_000)
})
