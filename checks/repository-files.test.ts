import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryFolder } from '../testing/folder.ts'
import { repositoryFiles } from '../testing/repository-files.js'

const KEPT = ['.ci/run', 'a b/grün.md', 'packages/god/src/island/island.ts', 'scripts/dist', 'tour.env']
const IGNORED = ['.bench-1/a', '.env', 'island/island.json', 'node_modules/a/b.js', 'a/dist/b.js']

test.each([
  ['an archive', []],
  ['a clone for which git gives no answer', ['.git']],
])('the files of %s are those that .gitignore leaves', (_, more) => {
  const root = temporaryFolder()
  cpSync(join(__dirname, '../.gitignore'), join(root, '.gitignore'))
  for (const path of [...KEPT, ...IGNORED, ...more]) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), '')
  }
  expect(repositoryFiles(root).sort()).toEqual([...KEPT, '.gitignore'].sort())
})

test('a pattern that only git understands is refused', () => {
  const root = temporaryFolder()
  writeFileSync(join(root, '.gitignore'), '# A comment.\n\n!kept\n')
  expect(() => repositoryFiles(root)).toThrow('!kept')
})
