import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { samplesOf } from '../../../../testing/scrape.ts'
import { MONITORING, promtool, withPrometheus } from './prometheus.ts'

jest.setTimeout(TEST_MS)

const SECRET = '0123456789abcdef'.repeat(4)
/** It would end its label, and begin another series. */
const PREFIX = 'shop"} 1\nup{a="\\\r\té/'

let island: Cluster
let folder: string
let prometheus: ChildProcess | null
beforeEach(() => {
  island = new Cluster({ mode: 'up', access: { secret: SECRET } })
  folder = mkdtempSync(join(tmpdir(), 'prometheus-'))
  prometheus = null
})
afterEach(async () => {
  if (prometheus?.kill('SIGKILL')) await once(prometheus, 'exit')
  await island.remove()
  rmSync(folder, { recursive: true })
})

const metricsAt = (host: string) => fetch(`http://${host}/metrics`)

async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as { port: number }
  await new Promise((resolve) => server.close(resolve))
  return `127.0.0.1:${port}`
}

function secretFile(): string {
  writeFileSync(join(folder, 'secret'), SECRET, { mode: 0o600 })
  return join(folder, 'secret')
}

/** Starts a priest that has a secret and no parliament. @returns its answer to `GET /metrics` */
async function scrapeUnfounded(): Promise<Response> {
  const [listen, secret] = [await freeAddress(), secretFile()]
  island.spawn('priest', '--name', 'alpha', '--dir', island.dir, '--listen', listen, '--secret-file', secret)
  return await eventually('its metrics', () => metricsAt(listen).catch(() => null))
}

test('GET /metrics needs no secret and no parliament', async () => {
  const response = await scrapeUnfounded()
  expect(response.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8')
  const samples = samplesOf(await response.text())
  expect(samples.paxon_has_president).toBe(0)
  expect(samples.nodejs_heap_size_used_bytes).toBeGreaterThan(2 ** 20)
})

withPrometheus('the metrics', () => {
  test('promtool accepts the configuration with its rules, and the metrics before the founding', async () => {
    promtool(['check', 'config', '--lint-fatal', join(MONITORING, 'prometheus.yml')])
    promtool(['check', 'metrics'], await (await scrapeUnfounded()).text())
  })

  test('Prometheus scrapes three priests while the president is killed, and each query of the dashboard has data', async () => {
    await island.start('--priests', '3', '--no-restart', '--team-metrics', '--secret-file', secretFile())
    const admin = island.citizen()
    await admin.limitPrefix(PREFIX, 10_000)
    await admin.accounts.add('shop', { write: [PREFIX] })
    const hostOf = (name: string) => new URL(island.urlOf(name)).host
    const query = await startPrometheus(island.priests.map(({ name }) => hostOf(name)))
    const holds = (expr: string) => eventually(expr, async () => ((await query(expr)).length > 0 ? true : null))
    await holds('sum(paxon_ready) == 3 and sum(paxon_presides) == 1 and min(paxon_seats_present) == 3')
    await holds(`paxon_team_quota_used_ratio{account="shop",prefix=${JSON.stringify(PREFIX)}}`)
    const president = await island.president()
    promtool(['check', 'metrics'], await (await metricsAt(hostOf(president))).text())

    await island.signal(president, 'SIGKILL')
    await holds('sum(up) == 2 and sum(paxon_presides) == 1 and max(paxon_seats_present) == 2')
    // On a busy machine there may be more than one election. The simulated priests count exactly.
    await holds('count(increase(paxon_president_changes_total[1m]) > 0) >= 2')
    await holds('count(ALERTS{alertname=~"PaxonSeatAbsent|PaxonPriestDown"}) == 2')
    await admin.put('colour', 'blue')
    await Citizen.reportBackup(admin)
    await holds('sum(paxon_write_seconds_count) > 0')
    await admin.put('colour', (await admin.get('colour')).value ?? '')
    await holds('sum(paxon_requests_total{kind="petition"}) > 0 and max(paxon_keys) == 1')

    const { panels } = JSON.parse(readFileSync(join(MONITORING, 'dashboard.json'), 'utf8')) as {
      panels: { targets: { expr: string }[] }[]
    }
    const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr))
    expect(queries.length).toBeGreaterThan(20)
    for (const metric of [
      'account_limited',
      'store_refused',
      'prefix_used',
      'team_writes',
      'team_limited',
      'quota_used',
    ])
      expect(queries.join()).toContain(`paxon_${metric}`)
    // Other programs under the same job have these too.
    for (const expr of queries.filter((each) => /process_|nodejs_/.test(each)))
      expect(expr).toContain('and on (instance)')
    // Not even NaN is at least 0.
    // `up` has no standby. The tests of the alerts have one.
    for (const expr of queries.filter((each) => !each.includes('paxon_standby_lag_seconds')))
      await holds(
        `(${expr.replaceAll('$job', 'paxon').replaceAll('$namespace', '').replaceAll('$__rate_interval', '1m')}) >= 0`,
      )

    const second = await island.president(president)
    await island.signal(second, 'SIGKILL')
    await holds('ALERTS{alertname="PaxonNoPresident"} and on () sum(up) == 1 and on () max(paxon_has_president) == 0')
    const last = island.priests.find(({ name }) => name !== president && name !== second)?.name ?? ''
    promtool(['check', 'metrics'], await (await metricsAt(hostOf(last))).text())
  })
})

/** With the configuration of deploy/, but other addresses and every second. @returns what asks it */
async function startPrometheus(targets: readonly string[]): Promise<(expr: string) => Promise<unknown[]>> {
  const config = readFileSync(join(MONITORING, 'prometheus.yml'), 'utf8')
    .replaceAll('15s', '1s')
    .replace(/targets: .*/, `targets: ${JSON.stringify(targets)}`)
  writeFileSync(join(folder, 'prometheus.yml'), config)
  copyFileSync(join(MONITORING, 'alerts.yml'), join(folder, 'alerts.yml'))
  const address = await freeAddress()
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`]
  prometheus = spawn('prometheus', flags, { cwd: folder, stdio: 'ignore' })
  await eventually('Prometheus', () =>
    fetch(`http://${address}/-/ready`).then(
      ({ ok }) => ok || null,
      () => null,
    ),
  )
  return async (expr) => {
    const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expr)}`)
    const { data, error } = (await response.json()) as { data?: { result: unknown[] }; error?: string }
    if (data === undefined) throw new Error(`${expr}: ${error}`)
    return data.result
  }
}
