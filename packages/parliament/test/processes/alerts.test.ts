import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Citizen } from '@paxon/citizen'
import { DISK_WARN_BYTES } from '@paxon/wire'
import { citizenOf, failure, settled } from '../../../../testing/citizen/citizen.js'
import { TEST_MS } from '../../../../testing/eventually.js'
import { Authority } from '../../../../testing/messenger/authority.js'
import type { Host, HostOptions } from '../../../../testing/priest/host.js'
import { Island } from '../../../../testing/priest/island.js'
import { TwistedLaw } from '../../../../testing/priest/twisted-law.js'
import { samplesOf } from '../../../../testing/scrape.js'
import { expectWarnings } from '../../../../testing/warnings.js'
import { MONITORING, promtool, withPrometheus } from './prometheus.js'

/**
 * Each alert is tested with its cause. Real priests suffer it in simulated time, and promtool runs the
 * rules as they are shipped over what they were scraped for.
 */

const NAMES = ['alpha', 'beta', 'gamma']
const RULES = join(MONITORING, 'alerts.yml')
const SCRAPE_S = 15
const SCRAPES = 12
/** After so many scrapes all has followed from a cause that is not repeated, and further ones would be the same. */
const SETTLED_SCRAPES = 3

interface Scene {
  readonly island: Island
  /** As they were at the start. */
  readonly president: Host
  readonly follower: Host
  readonly citizen: Citizen
}

interface Cause {
  readonly what: string
  /** All alerts that fire in the end. */
  readonly fires: readonly string[]
  readonly options?: () => HostOptions
  /** How many more scrapes the alert needs, in which all stays as it was. */
  readonly staysFor?: number
  readonly once?: (scene: Scene) => unknown
  /** Between two scrapes. */
  readonly again?: (scene: Scene, scrape: number) => unknown
}

const hostsOf = (island: Island) => NAMES.map((name) => island.host(name))
const write = ({ island, citizen }: Scene) => settled(island, citizen.put('key', 'value'))

async function restart(island: Island, host: Host): Promise<void> {
  host.kill()
  await island.pass(2_000)
  void host.start()
}

/** A law whose answers differ from those of every other. */
function wrongLaw(): TwistedLaw {
  const law = new TwistedLaw()
  law.twist = () => Uint8Array.from(String(++twists), (digit) => digit.charCodeAt(0))
  return law
}
let twists = 0

const certifiedFor = (days: number) => (): HostOptions => {
  const names = NAMES.map((name) => `DNS:${name}`).join()
  return { tls: { ...new Authority().issue({ names, to: days }), allowPlain: true } }
}

const CAUSES: readonly Cause[] = [
  { what: 'writes pass', fires: [], options: certifiedFor(15), again: write },
  { what: 'certificates end in 13 days', fires: ['PaxonCertificateEnds'], options: certifiedFor(13) },
  {
    what: 'the limit of the store is as large as the heap',
    fires: ['PaxonMemoryTooSmall'],
    once: async ({ island, citizen }) => {
      await settled(island, citizen.limitMemory(2 ** 32))
      expectWarnings('PAXON_MEMORY_LIMIT')
    },
  },
  {
    what: 'a priest cannot use its files',
    fires: ['PaxonFilesUnusable'],
    once: ({ follower }) => {
      follower.priest.hasUnusableFiles = () => true
    },
  },
  {
    what: 'each priest is restarted once, as in an upgrade',
    fires: [],
    again: ({ island }, scrape) => scrape < NAMES.length && restart(island, island.president),
  },
  {
    what: 'a follower is killed',
    fires: ['PaxonPriestDown', 'PaxonSeatAbsent'],
    once: ({ follower }) => follower.kill(),
  },
  {
    what: 'a follower is cut off',
    fires: ['PaxonPriestNotReady', 'PaxonSeatAbsent'],
    once: ({ follower }) => follower.priest.setPresent(false),
  },
  {
    what: 'a follower is removed, and stopped a minute later',
    fires: [],
    once: ({ island, citizen, follower }) => settled(island, citizen.changeRoll({ remove: [follower.name] })),
    again: ({ follower }, scrape) => scrape === 4 && follower.kill(),
  },
  {
    what: 'a newcomer does not come',
    fires: ['PaxonRollChangeWaits'],
    staysFor: 30,
    once: ({ island, citizen }) => failure(island, citizen.changeRoll({ add: ['delta'] }, { deadlineMs: 100 })),
  },
  {
    what: 'a majority is killed',
    fires: ['PaxonNoPresident', 'PaxonPriestDown'],
    once: ({ president, follower }) => [president.kill(), follower.kill()],
  },
  {
    what: 'all are killed',
    fires: ['PaxonNoPresident', 'PaxonPriestDown'],
    once: ({ island }) => hostsOf(island).map((host) => host.kill()),
  },
  {
    what: 'presidents keep being cut off',
    fires: ['PaxonFrequentElections'],
    again: async ({ island }) => {
      const { priest } = island.president
      priest.setPresent(false)
      await island.pass(2_000)
      priest.setPresent(true)
    },
  },
  { what: 'a priest keeps standing still', fires: ['PaxonPriestStalls'], again: ({ follower }) => follower.work(500) },
  {
    what: 'syncs take 300 ms',
    fires: ['PaxonDiskSlow'],
    again: async (scene) => {
      scene.follower.disk.hang()
      await write(scene)
      await scene.island.pass(300)
      scene.follower.disk.release()
    },
  },
  {
    what: 'a sync does not end',
    fires: ['PaxonDiskHangs'],
    once: (scene) => [scene.follower.disk.hang(), write(scene)],
  },
  {
    what: 'a disk fills up',
    fires: ['PaxonDiskNearlyFull'],
    once: ({ follower: { disk } }) => {
      disk.capacityBytes = disk.usedBytes + DISK_WARN_BYTES - 1
    },
  },
  {
    what: 'the store fills up',
    fires: ['PaxonStoreNearlyFull'],
    once: async ({ island, citizen }) => {
      await settled(island, citizen.limitMemory(2 ** 20))
      for (let i = 0; (island.president.status.store?.usedPercent ?? 0) < 80; i++)
        await settled(island, citizen.put(`key ${i}`, 'v'.repeat(10_000)))
    },
  },
  {
    what: 'a prefix fills up',
    fires: ['PaxonPrefixNearlyFull'],
    once: async ({ island, citizen }) => {
      await settled(island, citizen.limitPrefix('shop/', 10_000))
      await settled(island, citizen.put('shop/a', 'v'.repeat(9_000)))
    },
  },
  {
    what: 'the law is not deterministic',
    fires: ['PaxonLawSilent', 'PaxonPriestNotReady'],
    options: () => ({ law: wrongLaw() }),
    once: ({ citizen }) => void citizen.put('key', 'value').catch(() => {}),
  },
  {
    what: 'nobody resumes the law',
    fires: ['PaxonLawPaused'],
    options: () => ({ law: new TwistedLaw() }),
    once: ({ island, citizen }) => settled(island, citizen.pauseLaw()),
    staysFor: 30,
  },
  {
    what: 'more is asked than may wait',
    fires: ['PaxonRefusingLoad'],
    options: () => ({ requestLimits: { waitingMax: 2 } }),
    again: ({ island, citizen }) => settled(island, Promise.all(['a', 'b', 'c', 'd'].map((key) => citizen.get(key)))),
  },
]

/** @returns for each series its values, as promtool reads them */
async function suffer({ options, once, again, staysFor = 0 }: Cause): Promise<{ series: string; values: string }[]> {
  const island = new Island(...NAMES)
  island.god()
  for (const host of hostsOf(island)) {
    host.disk.capacityBytes = 2 ** 30
    void host.start(options?.())
  }
  await island.until(() => hostsOf(island).every((host) => host.get('/ready')?.status === 200))
  await island.pass(1_000)
  const { president, follower } = island
  const scene = { island, president, follower, citizen: citizenOf(island, NAMES) }
  const scrapes = [await scrapeAll(island)]
  await once?.(scene)
  for (let scrape = 0; scrape < (again ? SCRAPES : SETTLED_SCRAPES); scrape++) {
    const end = island.clock.now() + SCRAPE_S * 1_000
    await again?.(scene, scrape)
    while (island.clock.now() < end) {
      island.clock.advance(50)
      await island.pass(0)
    }
    scrapes.push(await scrapeAll(island))
  }
  scrapes.push(...Array(1 + SCRAPES + staysFor - scrapes.length).fill(scrapes.at(-1)))
  const all = new Set(scrapes.flatMap((samples) => [...samples.keys()]))
  return [...all].map((series) => ({ series, values: scrapes.map((at) => at.get(series) ?? 'stale').join(' ') }))
}

/** With the labels and the series `up` that Prometheus adds. */
async function scrapeAll(island: Island): Promise<Map<string, number>> {
  const all = new Map<string, number>()
  for (const host of hostsOf(island)) {
    const samples = host.isUp ? { ...samplesOf(await host.priest.metrics()), up: 1 } : { up: 0 }
    for (const [series, value] of Object.entries(samples)) {
      // The time of promtool begins in 1970.
      const shifted = series === 'paxon_certificate_end_seconds' ? value - Date.now() / 1_000 : value
      all.set(series.replace(/\{|$/, `{job="paxon",instance="${host.name}",`).replace(/,$/, '}'), shifted)
    }
  }
  return all
}

/** Expects that exactly these alerts have fired at some time up to the end. */
function expectAlerts(fires: readonly string[], series: readonly object[], scrapeS: number, endS: number): void {
  const check = {
    expr: `group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[${endS}s]))`,
    eval_time: `${endS}s`,
    exp_samples: fires.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  }
  const tests = [{ interval: `${scrapeS}s`, input_series: series, promql_expr_test: [check] }]
  const folder = mkdtempSync(join(tmpdir(), 'alerts-'))
  try {
    const file = join(folder, 'test.yml')
    writeFileSync(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: `${SCRAPE_S}s`, tests }))
    promtool(['test', 'rules', file])
  } finally {
    rmSync(folder, { recursive: true })
  }
}

withPrometheus('the alert rules', () => {
  test.each(CAUSES)(
    'when $what: $fires',
    async (cause) =>
      expectAlerts(cause.fires, await suffer(cause), SCRAPE_S, (SCRAPES + (cause.staysFor ?? 0)) * SCRAPE_S),
    TEST_MS,
  )

  test.each([
    ['all priests vanish from discovery', '1 1 stale', '0 0 stale', ['PaxonNoPresident']],
    ['requests keep being refused', '1+0x12', '0+1000x12', ['PaxonRefusingLoad']],
    ['requests are refused once', '1+0x12', '0 0 1000+0x10', []],
  ])('with a scrape each minute, when %s', (_, up, refused, fires) => {
    const labels = 'job="paxon",instance="alpha"'
    const series = [
      { series: `up{${labels}}`, values: up },
      { series: `paxon_presides{${labels}}`, values: up },
      { series: `paxon_refused_total{${labels},code="OVERLOADED"}`, values: refused },
    ]
    expectAlerts(fires, series, 60, 12 * 60)
  })
})

test('each alert has a cause here and its steps in the runbook, and a disk is nearly full for it as for `health`', () => {
  const rules = readFileSync(RULES, 'utf8')
  const namesIn = (text: string, pattern: RegExp) => new Set([...text.matchAll(pattern)].map(([, name]) => name))
  const alerts = namesIn(rules, /- alert: (\w+)/g)
  expect(new Set(CAUSES.flatMap(({ fires }) => fires))).toEqual(alerts)
  const page = readFileSync(join(MONITORING, '../../docs/reference/METRICS.md'), 'utf8')
  expect(namesIn(page, /^\| `(Paxon\w+)`/gm)).toEqual(alerts)
  const linksIn = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, name, link]) => [name, link])
  const links = linksIn(rules, /- alert: (\w+).*?runbook: docs\/operations\/(\S+)/gs)
  expect(links).toHaveLength(alerts.size)
  expect(linksIn(page, /^\| `(Paxon\w+)`.*\/(RUNBOOK\.md#[\w-]+)\) \|$/gm)).toEqual(links)
  expect(rules).toContain(`paxon_disk_free_bytes < ${DISK_WARN_BYTES} + paxon_snapshot_bytes`)
})
