import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../testing/folder.ts'
import { repositoryFiles } from '../testing/repository-files.js'

const ROOT = join(__dirname, '..')

test('each file keeps its bytes through Git for Windows, which has core.autocrlf', () => {
  const [store, copy] = [temporaryFolder(), temporaryFolder()]
  const paths = repositoryFiles(ROOT)
  // A hook of git has variables that would lead to the real repository.
  const env = { PATH: process.env.PATH, GIT_DIR: store, GIT_WORK_TREE: ROOT }
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'core.autocrlf=true', ...words], { cwd: ROOT, env, stdio: 'pipe' })
  git('init')
  git('update-index', '--add', '--', ...paths)
  git('checkout-index', '--all', `--prefix=${copy}/`)
  expect(paths).toContain('bin/paxon.js')
  expect(paths.filter((path) => !readFileSync(join(copy, path)).equals(readFileSync(join(ROOT, path))))).toEqual([])
})
