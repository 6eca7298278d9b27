import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { startNginx } from '../testing/http/nginx.js'
import { THIS_BUILD } from '../testing/processes/releases.js'

/**
 * @typedef {{ method: string, path: string, body: string, headers: Record<string, string> }} Request
 * @typedef {{ status: number, text: string, isReplay: boolean }} Answer `isReplay`: the client has resent the request
 *   by itself, and got the first result
 * @typedef {(request: Request) => Promise<Answer>} Send
 * @typedef {import('../testing/processes/cluster.js').Cluster} Cluster
 */

export const REQUEST_MS = 90_000
/** Debian's package of urllib3 is for this Python, which need not be the first on the PATH. */
const PYTHON = process.env.SYSTEM_PYTHON ?? '/usr/bin/python3'

/**
 * Returns three clients that resend requests by themselves, set up as docs/reference/HTTP.md advises.
 * @param {Cluster} cluster
 * @param {readonly string[]} urls of the priests
 * @param {import('./random.js').Random} random
 * @returns {Promise<Record<string, Send>>}
 */
export async function resendingClients(cluster, urls, random) {
  const anyUrl = () => random.pick(urls)
  return { curl: curl(cluster, anyUrl), urllib3: urllib3(cluster, anyUrl), nginx: await nginx(cluster, urls) }
}

/** @param {Cluster} cluster @param {() => string} anyUrl @returns {Send} */
function curl(cluster, anyUrl) {
  const page = readFileSync(join(THIS_BUILD, 'docs/reference/HTTP.md'), 'utf8')
  const advised = /curl -f (.*) -H 'Idempotency-Key/.exec(page)?.[1]?.split(' ')
  if (advised === undefined) throw new Error('HTTP.md has no line for curl with an Idempotency-Key.')
  // Later flags win. These make curl resend sooner and more often, since it meets far more faults here.
  const sooner = ['--max-time', '2', '--retry', '40', '--retry-delay', '1']
  const access = ['--noproxy', '*', '--cacert', join(cluster.charter, 'ca.crt')]
  return async ({ method, path, body, headers }) => {
    const file = join(cluster.folder, randomUUID())
    const output = ['-sS', '-o', file, '-w', '%{http_code} %header{idempotent-replayed}']
    const named = Object.entries(headers).flatMap(([name, value]) => ['-H', `${name}: ${value}`])
    const words = [...advised, ...sooner, ...access, ...output, ...named, '-X', method, '-d', body, anyUrl() + path]
    const { stdout } = await promisify(execFile)('curl', words, { timeout: REQUEST_MS })
    const text = readFileSync(file, 'utf8')
    rmSync(file)
    return { status: Number.parseInt(stdout, 10), text, isReplay: stdout.endsWith('true') }
  }
}

/** @param {Cluster} cluster @param {() => string} anyUrl @returns {Send} */
function urllib3(cluster, anyUrl) {
  const python = cluster.launch([PYTHON, join(THIS_BUILD, 'chaos/urllib3-client.py'), join(cluster.charter, 'ca.crt')])
  let requests = 0
  return async ({ path, ...request }) => {
    const number = requests++
    python.child.stdin?.write(`${JSON.stringify({ number, url: anyUrl() + path, ...request })}\n`)
    return /** @type {Answer} */ (await python.says((line) => line.number === number, REQUEST_MS))
  }
}

/** @param {Cluster} cluster @param {readonly string[]} urls @returns {Promise<Send>} */
async function nginx(cluster, urls) {
  const url = await startNginx(cluster, { urls, resends: true })
  return async ({ path, ...request }) => {
    const signal = AbortSignal.timeout(REQUEST_MS)
    // nginx tries each priest once, so its caller still repeats a 5xx. Only the replays that nginx causes are counted.
    for (let isFirst = true; ; isFirst = false) {
      const response = await fetch(url + path, { ...request, signal })
      const { status, headers } = response
      const text = await response.text()
      if (status < 500) return { status, text, isReplay: isFirst && headers.has('idempotent-replayed') }
    }
  }
}
