// Measures the throughput with TLS against that without.
// node bench/tls.js [ROUNDS] [SECONDS of each turn]
//
// Two parliaments of three processes each, with a secret and one client, are loaded in turn.
import { execFileSync, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { Citizen } from 'paxon/client'
import { builtProgram } from '../scripts/build-stamp.cjs'
import { compareTwo, load } from './measure.js'

const COMMAND = builtProgram()
const MAKE_CERTIFICATES = fileURLToPath(new URL('../testing/make-certificates.sh', import.meta.url))
const NAMES = ['alpha', 'beta', 'gamma']
const WARM_UP_SECONDS = 5

const [rounds = 20, seconds = 0.5] = process.argv.slice(2).map(Number)
const dir = mkdtempSync(join(tmpdir(), 'parliament-tls-'))
const secret = randomBytes(32).toString('hex')
const children = []
const citizens = []
try {
  writeFileSync(join(dir, 'secret'), secret)
  execFileSync(MAKE_CERTIFICATES, [dir, 'all'])
  const [cert, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map((name) => join(dir, 'all', name))
  const plain = await found('plain', [], {})
  const tls = await found('tls', ['--tls-cert', cert, '--tls-key', key, '--tls-ca', ca], { ca: readFileSync(ca) })
  for (const { citizen } of [plain, tls]) await load([citizen], 64, WARM_UP_SECONDS)
  console.log(`medians of ${rounds} rounds of ${seconds} s; the ratios are TLS : plain`)
  await compareTwo([plain, tls], { rounds, seconds })
} finally {
  for (const citizen of citizens) citizen.close()
  await Promise.all(children.map((child) => child.kill() && once(child, 'exit')))
  rmSync(dir, { recursive: true, force: true })
}

/** @returns {Promise<{ pid: number, url: string }>} once the process listens */
function start(...words) {
  const common = ['--listen', '127.0.0.1:0', '--secret-file', join(dir, 'secret'), '--json']
  const child = spawn(process.execPath, [COMMAND, ...words, ...common], { stdio: ['ignore', 'pipe', 'ignore'] })
  children.push(child)
  return new Promise((resolve, reject) => {
    createInterface({ input: child.stdout }).on('line', (line) => {
      const { event, god, citizens, error } = JSON.parse(line)
      if (event === 'listening') resolve({ pid: child.pid, url: god ?? citizens })
      else if (error !== undefined) reject(new Error(error.message))
    })
    child.once('close', (code) => reject(new Error(`parliament ${words[0]} has ended with ${code}`)))
  })
}

async function found(folder, flags, tls) {
  const god = await start('god', '--found', NAMES.join(), ...flags)
  const priest = (name) => start('priest', '--name', name, '--dir', join(dir, folder), '--god', god.url, ...flags)
  const priests = await Promise.all(NAMES.map(priest))
  const citizen = new Citizen({ at: priests.map(({ url }) => url), secret, tls, deadlineMs: 30_000 })
  citizens.push(citizen)
  await citizen.put('founded', 'yes')
  return { citizen, pids: priests.map(({ pid }) => pid) }
}
