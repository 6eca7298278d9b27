import { equal, match } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { killLeftovers } from '../testing/leftovers.cjs'
import { isOnPath } from '../testing/processes/machine.js'
import { Process } from '../testing/processes/process.js'
import { THIS_BUILD } from '../testing/processes/releases.js'
import { repositoryFiles } from '../testing/repository-files.js'

/**
 * Runs `./scripts/start`, and beside it `./scripts/test`, as a stranger would: not as root, from an archive, without
 * git and openssl, in a path with a space, in another time zone and language, and on one core. As on macOS, the
 * temporary folder lies behind a link. Root runs them as the user `nobody`. They install from npm's registry.
 *
 *   ./scripts/test-system stranger [--port N] [-- ARGUMENTS OF JEST]
 *
 * `--port` is passed on to `./scripts/start`, for a machine on which the usual ports are taken.
 */
const { values, positionals } = parseArgs({ options: { port: { type: 'string' } }, allowPositionals: true })
const { port } = values
const STEP_MS = 1_500_000

if (!isOnPath('taskset')) {
  console.log("the stranger's run, for lack of taskset")
  process.exit(77)
}

const home = mkdtempSync(join(tmpdir(), 'stranger-'))
const clone = join(home, 'Meine Entwürfe', 'paxon main')
const outputOf = (/** @type {string} */ program, /** @type {string[]} */ ...words) =>
  execFileSync(program, words, { encoding: 'utf8' }).trim()
const [uid, gid] = ['-u', '-g'].map((id) => Number(outputOf('id', id, ...(process.getuid?.() === 0 ? ['nobody'] : []))))
const [, core = '0'] = /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? []
const env = {
  HOME: home,
  PATH: `${home}/bin:${process.env.PATH}`,
  TMPDIR: `${home}/tmp/`,
  TZ: 'Pacific/Chatham',
  // Turkish has its own capital of i, and a decimal comma. Node knows it even if the system does not.
  LANG: 'tr_TR.UTF-8',
  // The stranger needs the same way to the registry.
  npm_config_registry: outputOf('npm', 'config', 'get', 'registry'),
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => /_proxy$|^NODE_EXTRA_CA_CERTS$/i.test(name))),
}
/** @type {Process[]} */
const started = []

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void cleanUp().finally(() => process.exit(130)))
try {
  unpack()
  await followReadme()
} finally {
  await cleanUp()
}

function unpack() {
  for (const path of repositoryFiles(THIS_BUILD)) cpSync(join(THIS_BUILD, path), join(clone, path))
  for (const folder of ['bin', 'private']) mkdirSync(join(home, folder))
  symlinkSync('private', join(home, 'tmp'))
  for (const lacking of ['git', 'openssl'])
    writeFileSync(join(home, 'bin', lacking), `#!/bin/sh\necho '${lacking}: not found' >&2\nexit 127\n`, {
      mode: 0o755,
    })
  outputOf('chown', '-R', `${uid}:${gid}`, home)
}

async function followReadme() {
  const readme = readFileSync(join(clone, 'README.md'), 'utf8')
  for (const line of [/^\.\/scripts\/start\b/m, /^\.\/scripts\/test\b/m]) match(readme, line)
  const facts =
    '[process.getuid() === 0, os.availableParallelism(), 1.5.toLocaleString(), new Date(0).getMinutes()].join(" ")'
  equal((await succeed('node', '-p', facts)).stdout, 'false 1 1,5 45\n')

  const up = start('./scripts/start', ...(port === undefined ? [] : ['--port', port]))
  await up.line('Ctrl-C', STEP_MS)
  console.log(up.stderr.replace(/^\{.*\n/gm, '').trim())
  await succeed('npx', 'parliament', 'put', 'colour', 'grün')
  const keys = async () => (await succeed('npx', 'parliament', 'list')).stdout
  const before = await keys()
  match(before, /colour.*grün/)

  const { stderr } = await succeed('./scripts/test', ...positionals)
  match(stderr, /^Tests: +\d+ passed/m)
  console.log(stderr.slice(stderr.lastIndexOf('Test Suites:')).trim())
  equal(await keys(), before, 'The tests have changed the keys of the parliament beside them.')
  equal(await up.stop('SIGINT'), 0, `${up}`)
  equal((await killLeftovers(`HOME=${home}`)).join('\n'), '')
}

/** @param {string[]} command */
function start(...command) {
  const running = new Process(['taskset', '-c', core, ...command], { cwd: clone, env, uid, gid, detached: true })
  started.push(running)
  return running
}

/** @param {string[]} command */
async function succeed(...command) {
  const running = start(...command)
  const code = await running.end(STEP_MS)
  if (code !== 0) throw new Error(`${running.stdout}${running.stderr}\n${command.join(' ')} ended with ${code}.`)
  return running
}

async function cleanUp() {
  await Promise.all(started.map((running) => running.stop()))
  await killLeftovers(`HOME=${home}`)
  rmSync(home, { recursive: true, force: true })
}
