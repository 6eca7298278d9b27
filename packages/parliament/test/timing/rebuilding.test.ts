import { execFile } from 'node:child_process'
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { Terminal } from '../processes/terminal.ts'

/** Priests and commands of a clone load their modules from `dist/` at any time, also while npm runs `prepare` there. */

const ROOT = resolve(__dirname, '../../../..')
const LEFTOVER = join(ROOT, 'dist', 'chunk-of-an-older-build.txt')

const terminal = Terminal.forEachTest()
afterEach(() => rmSync(LEFTOVER, { force: true }))

/** With an empty cache, npx links the clone anew, for which it runs `prepare`. */
const run = (program: string, ...args: string[]) =>
  promisify(execFile)(program, args, {
    cwd: ROOT,
    env: { ...process.env, npm_config_cache: terminal.folder, npm_config_offline: 'true' },
  })

const filesAndTimes = () =>
  readdirSync(join(ROOT, 'dist'), { recursive: true, encoding: 'utf8' })
    .sort()
    .map((name) => `${name} ${statSync(join(ROOT, 'dist', name)).mtimeMs}`)

test('npx does not build a clone that is built', async () => {
  writeFileSync(LEFTOVER, '')
  const before = filesAndTimes()
  expect((await run('npx', 'paxon', '--version')).stdout).toMatch(/^\d+\.\d+\.\d+/)
  expect(filesAndTimes()).toEqual(before)
})

test('a build of the same sources touches none of its files, and removes all others', async () => {
  const before = filesAndTimes()
  writeFileSync(LEFTOVER, '')
  await run('npm', 'run', 'build')
  expect(filesAndTimes()).toEqual(before)
})
