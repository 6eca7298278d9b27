// Measures the throughput with TLS against that without.
// node bench/tls.js [ROUNDS] [SECONDS of each turn]
//
// Two parliaments of three processes each, with a secret and one client, are loaded in turn.
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Citizen } from 'paxon/client'
import { Cluster } from '../testing/processes/cluster.js'
import { compareTwo, load } from './measure.js'

const MAKE_CERTIFICATES = fileURLToPath(new URL('../testing/make-certificates.sh', import.meta.url))
const NAMES = ['alpha', 'beta', 'gamma']
const WARM_UP_SECONDS = 5

const [rounds = 20, seconds = 0.5] = process.argv.slice(2).map(Number)
// `serve` always has TLS, so both sides are a god and plain priests.
const cluster = new Cluster()
const dir = cluster.folder
const secret = randomBytes(32).toString('hex')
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
  await cluster.remove()
}

/** @returns {Promise<{ pid: number, url: string }>} once the process listens */
async function start(...words) {
  const started = cluster.spawn(...words, '--listen', '127.0.0.1:0', '--secret-file', join(dir, 'secret'))
  const { god, citizens } = await started.says('listening')
  return { pid: started.pid, url: god ?? citizens }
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
