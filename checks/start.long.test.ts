import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { isAlive } from '../testing/processes/machine.js'

/** A clone in which the preparation and the program only print how they were called. */
let clone: string
/** The folder in which the script is called. */
let folder: string
beforeEach(() => {
  clone = mkdtempSync(join(tmpdir(), 'a clone-'))
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'caller-')))
  for (const script of ['start', 'need-node.sh']) cpSync(join('scripts', script), join(clone, 'scripts', script))
  write('scripts/prepare.ts', 'console.error("prepared in", process.cwd())')
  write('bin/paxon.js', 'console.log(JSON.stringify([process.cwd(), ...process.argv.slice(2)]))')
})
afterEach(() => {
  for (const path of [clone, folder]) rmSync(path, { recursive: true, force: true })
})

function write(path: string, text: string): void {
  mkdirSync(dirname(join(clone, path)), { recursive: true })
  writeFileSync(join(clone, path), text)
}

test.each([[[]], [['--dir', './mine', '--law', './law.js']]])(
  'scripts/start with the arguments %j runs `parliament up` with them in the folder of the caller',
  (given) => {
    const { status, stdout, stderr } = spawnSync(join(clone, 'scripts/start'), given, { cwd: folder, encoding: 'utf8' })
    expect({ status, stderr }).toEqual({ status: 0, stderr: `prepared in ${realpathSync(clone)}\n` })
    expect(JSON.parse(stdout)).toEqual([folder, 'up', ...given])
  },
)

test('scripts/start does not run anything if the preparation fails', () => {
  write('scripts/prepare.ts', 'process.exit(1)')
  const { status, stdout } = spawnSync(join(clone, 'scripts/start'), { cwd: folder, encoding: 'utf8' })
  expect({ status, stdout }).toEqual({ status: 1, stdout: '' })
})

/** A clone with a compiler that does nothing, which npm can install without a registry. */
function writeProject(): NodeJS.ProcessEnv {
  for (const script of ['prepare.ts', 'build-stamp.ts']) cpSync(join('scripts', script), join(clone, 'scripts', script))
  const devDependencies = { typescript: 'file:compiler' }
  const compiler = { name: 'typescript', version: '1.0.0', bin: { tsc: 'tsc.js' } }
  const packages = {
    '': { devDependencies },
    compiler: { ...compiler, dev: true },
    'node_modules/typescript': { resolved: 'compiler', link: true },
  }
  write('package.json', JSON.stringify({ type: 'module', devDependencies }))
  write('package-lock.json', JSON.stringify({ lockfileVersion: 3, packages }))
  write('compiler/package.json', JSON.stringify(compiler))
  write('compiler/tsc.js', '#!/usr/bin/env node\n')
  write(
    'scripts/build-package.ts',
    `import { mkdirSync, writeFileSync } from 'node:fs'
    import { STAMP, sourcesHash } from './build-stamp.ts'
    mkdirSync('dist', { recursive: true })
    writeFileSync(STAMP, sourcesHash())`,
  )
  write('packages/parliament/src/index.ts', '')
  // Nothing listens at this address, so npm can only install from this folder.
  return { ...process.env, npm_config_registry: 'http://127.0.0.1:1' }
}

const nextPoll = () => new Promise((resolve) => setTimeout(resolve, 20))

const prepare = (env: NodeJS.ProcessEnv) => {
  const { status, stderr } = spawnSync(process.execPath, ['scripts/prepare.ts'], { cwd: clone, env, encoding: 'utf8' })
  return { status, steps: stderr.match(/^\w+/gm) ?? [] }
}

test('scripts/prepare.ts installs the compiler and builds even if NODE_ENV is production', () => {
  const env = { ...writeProject(), NODE_ENV: 'production' }
  expect(prepare(env)).toEqual({ status: 0, steps: ['Installing', 'Building'] })
  expect(prepare(env)).toEqual({ status: 0, steps: [] })
})

test('after a change of a source, tests refuse the build until scripts/prepare.ts has built again', () => {
  const env = writeProject()
  const ask = ['-p', "require('./scripts/build-stamp.ts').builtProgram()"]
  const refusal = () => spawnSync(process.execPath, ask, { cwd: clone, encoding: 'utf8' }).stderr
  prepare(env)
  write('packages/parliament/src/index.ts', 'changed')
  expect(refusal()).toContain('npm run build')
  expect(prepare(env)).toEqual({ status: 0, steps: ['Building'] })
  expect(refusal()).toBe('')
})

test('scripts/prepare.ts installs again if a package is missing that it had installed', () => {
  const env = writeProject()
  prepare(env)
  rmSync(join(clone, 'node_modules', 'typescript'))
  expect(prepare(env)).toEqual({ status: 0, steps: ['Installing', 'Building'] })
})

test('Ctrl-C during scripts/prepare.ts ends npm before it, so that it cannot change what is installed next', async () => {
  const env = writeProject()
  const program = `#!/usr/bin/env node
    import { writeFileSync } from 'node:fs'
    if (process.argv[2] !== 'ci') process.exit()
    process.on('SIGINT', () => {})
    setInterval(() => {}, 1_000)
    writeFileSync('npm.pid', String(process.pid))`
  write('programs/npm', program)
  chmodSync(join(clone, 'programs/npm'), 0o755)
  const PATH = `${join(clone, 'programs')}:${env.PATH}`
  const child = spawn(process.execPath, ['scripts/prepare.ts'], { cwd: clone, env: { ...env, PATH }, detached: true })
  const ended = once(child, 'exit')
  const pid = () => Number(existsSync(join(clone, 'npm.pid')) && readFileSync(join(clone, 'npm.pid'), 'utf8'))
  while (pid() === 0 && child.exitCode === null) await Promise.race([ended, nextPoll()])
  process.kill(-(child.pid ?? 0), 'SIGINT')
  await ended
  const wasAlive = isAlive(pid())
  if (wasAlive) process.kill(pid(), 'SIGKILL')
  expect({ wasAlive, code: child.exitCode }).toEqual({ wasAlive: false, code: 130 })
})

test.each([
  [{ npm_command: 'ci' }, 0, /^$/],
  [{ npm_command: 'pack' }, 1, /npm ci/],
  [{ npm_command: 'install', npm_config_global: 'true' }, 1, /npm pack/],
  [{ npm_command: 'install', npm_config_location: 'global' }, 1, /npm pack/],
])('scripts/build-package.ts without a compiler, run with %j, ends with exit code %d', (npm, status, advice) => {
  for (const script of ['build-package.ts', 'build-licences.ts', 'build-stamp.ts'])
    cpSync(join('scripts', script), join(clone, 'scripts', script))
  write('package.json', '{ "type": "module" }')
  const options = { cwd: clone, env: { ...process.env, ...npm }, encoding: 'utf8' } as const
  const ended = spawnSync(process.execPath, ['scripts/build-package.ts'], options)
  expect(ended).toMatchObject({ status, stderr: expect.stringMatching(advice) })
})

test('the command line of a package that was installed without scripts says that', () => {
  cpSync(join('bin', 'paxon.js'), join(folder, 'bin', 'paxon.mjs'))
  const ended = spawnSync(process.execPath, ['bin/paxon.mjs', 'status'], { cwd: folder, encoding: 'utf8' })
  expect(ended).toMatchObject({ status: 2, stderr: expect.stringContaining('--ignore-scripts') })
})
