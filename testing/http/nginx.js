import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventually } from '../eventually.js'
import { freePort } from '../processes/machine.js'
import { THIS_BUILD } from '../processes/releases.js'

/**
 * Runs nginx with the block of docs/reference/HTTP.md, but with 2 s for an answer, not 60. It ends with `cluster`.
 * @param {import('../processes/cluster.js').Cluster} cluster
 * @param {{ urls?: readonly string[], resends?: boolean }} options `resends`: take the manual's location for writes
 *   that all have an `Idempotency-Key`
 * @returns its URL
 */
export async function startNginx(cluster, { urls = cluster.urls, resends = false } = {}) {
  const page = readFileSync(join(THIS_BUILD, 'docs/reference/HTTP.md'), 'utf8')
  const [resending] = /location [^`\n]*non_idempotent[^`\n]*/.exec(page) ?? []
  const host = `127.0.0.1:${await freePort()}`
  const block = (/^```nginx\n(.*?)^```$/ms.exec(page)?.[1] ?? '')
    .replace('127.0.0.1:8080', host)
    .replace(/([abc])\.example\.org:4701/g, (_, letter) => new URL(urls['abc'.indexOf(letter)] ?? '').host)
    .replace('/etc/nginx/paxon-ca.crt', join(cluster.charter, 'ca.crt'))
    .replace('proxy_read_timeout 60s', 'proxy_read_timeout 2s')
    .replace(/^ {2}location .*^ {2}}/ms, (locations) => (resends ? `${resending}` : locations))
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`)
  const file = join(cluster.folder, 'nginx.conf')
  const main = 'daemon off; master_process off; pid nginx.pid; error_log stderr; events {}'
  writeFileSync(file, `${main} http { access_log off; ${paths.join(' ')}\n${block}}`)
  const words = ['-p', cluster.folder, '-e', 'stderr', '-c', file]
  await promisify(execFile)('nginx', ['-t', ...words])
  cluster.launch(['nginx', ...words])
  await eventually('nginx', () => fetch(`http://${host}/v1/openapi.json`, { method: 'HEAD' }).catch(() => null))
  return `http://${host}`
}
