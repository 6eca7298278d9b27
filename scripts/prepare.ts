import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { dirname, join } from 'node:path'
import { isBuilt } from './build-stamp.ts'

/**
 * Installs the packages and builds, each only if something has changed since the last time. It writes only to stderr,
 * because scripts that call it have output of their own. If a step fails, it says why and exits with 1.
 */
const ROOT = dirname(import.meta.dirname)
/** The hash of what was last installed. `npm ci` deletes this file together with node_modules. */
const STAMP = join(ROOT, 'node_modules', '.prepared')

const QUIET = ['--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=error']
const NO_NETWORK =
  /\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ENETUNREACH|EHOSTUNREACH|ETIMEDOUT|ERR_SOCKET_TIMEOUT|ENOTCACHED)\b/

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

function fail(message: string): never {
  console.error(message)
  process.exit(1)
}

/**
 * Runs a command to its end. Whatever ends this process also ends the command first: `npm ci` would go on for minutes
 * after Ctrl-C, and remove what the next start installs.
 */
async function run(command: string, args: readonly string[]) {
  // In a process group of its own it can be ended together with what it has started.
  const child = spawn(command, args, { cwd: ROOT, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
  let signalled: NodeJS.Signals | undefined
  const end = (signal: NodeJS.Signals) => {
    signalled = signal
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
  }
  for (const signal of SIGNALS) process.once(signal, end)
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text) => (output += text))
  const [code] = await once(child, 'close').catch((error) => [error.message])
  if (signalled !== undefined) process.exit(128 + constants.signals[signalled])
  for (const signal of SIGNALS) process.off(signal, end)
  return { failed: code !== 0, output: typeof code === 'string' ? code : output.trim() }
}

/** Runs a command and shows on one line what it is for and how long it took. */
async function runStep(what: string, command: string, args: readonly string[]) {
  process.stderr.write(`${what} …`)
  const begin = performance.now()
  const { failed, output } = await run(command, args)
  const seconds = ((performance.now() - begin) / 1000).toFixed(1)
  process.stderr.write(failed ? '\n' : ` ${seconds} s\n`)
  return { failed, output }
}

/** Whether all packages are there that npm has noted as installed. */
function isInstalled() {
  try {
    const { packages } = JSON.parse(readFileSync(join(ROOT, 'node_modules', '.package-lock.json'), 'utf8'))
    return Object.keys(packages).every((path) => existsSync(join(ROOT, path, 'package.json')))
  } catch {
    return false
  }
}

/** @returns whether there was anything to install */
async function install() {
  const lock = hash(
    'sha256',
    `${process.platform} ${process.arch} ${readFileSync(join(ROOT, 'package-lock.json'), 'utf8')}`,
  )
  if (existsSync(STAMP) && readFileSync(STAMP, 'utf8') === lock && isInstalled()) return false
  rmSync(STAMP, { force: true })
  // Without a network `npm ci` would retry for minutes. With --offline it may succeed from its cache.
  const ping = await run('npm', ['ping', ...QUIET, '--fetch-retries=0', '--fetch-timeout=10000'])
  const from = ping.failed && NO_NETWORK.test(ping.output) ? '--offline' : '--prefer-offline'
  // With NODE_ENV=production npm would leave out the compiler, which is a development dependency.
  const { failed, output } = await runStep('Installing packages (npm ci)', 'npm', [
    'ci',
    '--include=dev',
    '--ignore-scripts',
    ...QUIET,
    from,
  ])
  if (failed && NO_NETWORK.test(output))
    fail('The packages could not be downloaded, because npm reaches no registry. Check the network and try again.')
  if (failed) fail(`npm ci failed:\n${output}`)
  writeFileSync(STAMP, lock)
  return true
}

async function build() {
  const { failed, output } = await runStep('Building', process.execPath, [join(ROOT, 'scripts', 'build-package.ts')])
  if (failed) fail(`The build failed:\n${output}`)
}

const hasInstalled = await install()
if (hasInstalled || !isBuilt()) await build()
