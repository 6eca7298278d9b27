import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { transactBody, withTag } from '@paxon/law'
import { DISK_WARN_BYTES } from '@paxon/wire'
import { citizenOf, failure, settled } from '../../../../testing/citizen/citizen.ts'
import { SECRET } from '../../../../testing/citizen/rights-island.ts'
import { TEST_MS } from '../../../../testing/eventually.js'
import { Authority } from '../../../../testing/messenger/authority.ts'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TwistedLaw } from '../../../../testing/priest/twisted-law.ts'
import { samplesOf } from '../../../../testing/scrape.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'
import { MONITORING, promtool, withPrometheus } from './prometheus.ts'

/**
 * Each alert is tested with its cause. Real priests suffer it in simulated time, and promtool runs the
 * rules as they are shipped over what they were scraped for.
 */

const NAMES = ['alpha', 'beta', 'gamma']
const RULES = join(MONITORING, 'alerts.yml')
const SHARED = 'job="kubernetes-pods",namespace="default"'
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
  /** The accounts and prefixes that they name. */
  readonly names?: readonly string[]
  readonly options?: () => HostOptions
  /** How many scrapes the cause lasts, if not the usual number. */
  readonly scrapes?: number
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

const withTeams = (): HostOptions => ({ secret: SECRET, teamMetrics: true })
let shop: Citizen

/** Adds two teams with a quota and a limit, of which only shop gets into trouble. */
async function addTeams({ island, citizen }: Scene): Promise<void> {
  for (const name of ['billing', 'shop']) {
    await settled(island, citizen.limitPrefix(`${name}/`, 10_000))
    const { secret } = await settled(island, citizen.accounts.add(name, { write: [`${name}/`], rate: 1 }))
    shop = citizenOf(island, NAMES, { secret })
    await settled(island, shop.put(`${name}/a`, '1'))
  }
}

const flood = ({ island }: Scene) =>
  settled(island, Promise.allSettled([1, 2, 3, 4].map((i) => shop.put(`shop/${i}`, '1', { deadlineMs: 300 }))))

const backedUpHoursAgo =
  (hours: number) =>
  async ({ island, citizen }: Scene) => {
    for (const host of hostsOf(island)) host.date = () => 1e12
    await settled(island, Citizen.reportBackup(citizen))
    for (const host of hostsOf(island)) host.date = () => 1e12 + hours * 3_600_000
  }

/** Makes one write while each message between priests takes 150 ms. Through a follower, that takes four of them. */
async function writeFromAfar({ island }: Scene): Promise<void> {
  const citizen = citizenOf(island, [island.follower.name])
  island.delayMs = (from, to) => (NAMES.includes(from) && NAMES.includes(to) ? 150 : 0)
  await settled(island, citizen.put('key', 'value'))
  island.delayMs = () => 0
  citizen.close()
}

const CAUSES: readonly Cause[] = [
  { what: 'writes pass', fires: [], options: certifiedFor(15), again: write },
  { what: 'the last backup is 25 hours old', fires: [], once: backedUpHoursAgo(25) },
  { what: 'the last backup is 27 hours old', fires: ['PaxonBackupOld'], once: backedUpHoursAgo(27) },
  {
    what: 'the standby follows',
    fires: [],
    options: () => ({ standby: 'delta' }),
    once: ({ island }) => void island.host('delta').start({ noSeat: true }),
  },
  { what: 'the standby never comes', fires: ['PaxonStandbyLags'], options: () => ({ standby: 'delta' }) },
  {
    what: 'the standby is lost',
    fires: ['PaxonStandbyLags'],
    options: () => ({ standby: 'delta' }),
    once: ({ island }) => void island.host('delta').start({ noSeat: true }),
    again: ({ island }, scrape) => scrape === 1 && island.host('delta').kill(),
  },
  { what: 'writes take 600 ms', fires: ['PaxonWritesSlow'], again: writeFromAfar, scrapes: 24 },
  { what: 'one write takes 600 ms', fires: [], once: writeFromAfar, staysFor: 24 },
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
    what: 'the room for idempotency keys fills up',
    fires: ['PaxonIdempotencyKeysNearlyFull'],
    once: async ({ island, citizen }) => {
      await settled(island, citizen.limitRecords(2 ** 20))
      await settled(island, citizen.put('job', 'v'.repeat(4_000)))
      const read = transactBody({ if: [], then: [{ get: 'job' }], else: [] })
      for (let i = 0; i < 170; i++)
        await settled(island, citizen.propose(withTag(read, { id: `${i}`.padEnd(16, '_'), fingerprint: 'ffffffff' })))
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
    what: 'the prefix of a team fills up',
    fires: ['PaxonPrefixNearlyFull', 'PaxonTeamPrefixNearlyFull'],
    names: ['account="shop",prefix="shop/"'],
    options: withTeams,
    once: async (scene) => {
      await addTeams(scene)
      await settled(scene.island, shop.put('shop/a', 'v'.repeat(9_000)))
    },
  },
  {
    what: 'a team keeps exceeding its limit',
    fires: ['PaxonTeamLimited'],
    names: ['account="shop"'],
    options: withTeams,
    once: addTeams,
    again: flood,
    scrapes: 44,
  },
  {
    what: 'a team exceeds its limit for 3 minutes',
    fires: [],
    options: withTeams,
    once: addTeams,
    again: flood,
    staysFor: 40,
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
async function suffer(cause: Cause): Promise<{ series: string; values: string }[]> {
  const { options, once, again, scrapes: count = SCRAPES, staysFor = 0 } = cause
  const secret = options === withTeams ? SECRET : undefined
  const island = new Island(...NAMES)
  island.god(island.names, secret)
  for (const host of hostsOf(island)) {
    host.disk.capacityBytes = 2 ** 30
    void host.start(options?.())
  }
  await island.until(() => hostsOf(island).every((host) => host.get('/ready')?.status === 200))
  await island.pass(1_000)
  const { president, follower } = island
  const scene = { island, president, follower, citizen: citizenOf(island, NAMES, { secret }) }
  const scrapes = [await scrapeAll(island)]
  await once?.(scene)
  for (let scrape = 0; scrape < (again ? count : SETTLED_SCRAPES); scrape++) {
    const end = island.clock.now() + SCRAPE_S * 1_000
    await again?.(scene, scrape)
    while (island.clock.now() < end) {
      island.clock.advance(50)
      await island.pass(0)
    }
    scrapes.push(await scrapeAll(island))
  }
  scrapes.push(...Array(1 + count + staysFor - scrapes.length).fill(scrapes.at(-1)))
  const all = new Set(scrapes.flatMap((samples) => [...samples.keys()]))
  return [...all].map((series) => ({
    series,
    values: scrapes.map((at) => String(at.get(series) ?? 'stale').replace('Infinity', 'Inf')).join(' '),
  }))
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
function expectAlerts(
  { fires, names = [] }: Pick<Cause, 'fires' | 'names'>,
  series: readonly object[],
  scrapeS: number,
  endS: number,
): void {
  const check = {
    expr: `group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[${endS}s]))`,
    eval_time: `${endS}s`,
    exp_samples: fires.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  }
  const ofTeams = {
    expr: `group by (account, prefix) (last_over_time(ALERTS{alertstate="firing",account!=""}[${endS}s]))`,
    eval_time: `${endS}s`,
    exp_samples: names.map((labels) => ({ labels: `{${labels}}`, value: 1 })),
  }
  const ofOthers = {
    expr: `last_over_time(ALERTS{instance="other"}[${endS}s])`,
    eval_time: `${endS}s`,
    exp_samples: [],
  }
  expectResults([check, ofTeams, ofOthers], series, scrapeS)
}

function expectResults(checks: readonly object[], series: readonly object[], scrapeS: number): void {
  const tests = [{ interval: `${scrapeS}s`, input_series: series, promql_expr_test: checks }]
  const folder = mkdtempSync(join(tmpdir(), 'alerts-'))
  try {
    const file = join(folder, 'test.yml')
    writeFileSync(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: `${SCRAPE_S}s`, tests }))
    promtool(['test', 'rules', file])
  } finally {
    rmSync(folder, { recursive: true })
  }
}

withPrometheus('the dashboard', () => {
  test(
    'has the team in trouble at the top of each panel of its row for teams',
    async () => {
      const again = async (scene: Scene) => {
        await failure(scene.island, shop.put('shop/large', 'v'.repeat(20_000)))
        await settled(scene.island, shop.get('shop/a'))
        await flood(scene)
        await settled(scene.island, shop.put('shop/a', 'v'.repeat(1_000)))
      }
      const series = await suffer({ what: 'trouble', fires: [], options: withTeams, once: addTeams, again, scrapes: 4 })
      const { panels } = JSON.parse(readFileSync(join(MONITORING, 'dashboard.json'), 'utf8')) as {
        panels: { type: string; targets: { expr: string }[] }[]
      }
      const row = panels.slice(panels.findIndex(({ type }) => type === 'row')).flatMap(({ targets }) => targets)
      const checks = row.map(({ expr }) => ({
        expr: `topk(1, ${expr.replaceAll('$job', 'paxon').replaceAll('$namespace', '').replaceAll('$__rate_interval', '45s')} > 0) > bool 0`,
        eval_time: `${4 * SCRAPE_S}s`,
        exp_samples: [{ labels: expr.includes('by (prefix)') ? '{prefix="shop/"}' : '{account="shop"}', value: 1 }],
      }))
      expect(checks).toHaveLength(6)
      expectResults(checks, series, SCRAPE_S)
    },
    TEST_MS,
  )
})

withPrometheus('the alert rules', () => {
  test.each(CAUSES)(
    'when $what: $fires, also under a job that other pods share',
    async (cause) => {
      const scrapes = (cause.scrapes ?? SCRAPES) + (cause.staysFor ?? 0)
      const own = await suffer(cause)
      expectAlerts(cause, own, SCRAPE_S, scrapes * SCRAPE_S)
      const shared = own.map(({ series, values }) => ({ series: series.replace('job="paxon"', SHARED), values }))
      const others = [SHARED, SHARED.replace('default', 'web')].map((labels) => ({
        series: `up{${labels},instance="other"}`,
        values: `1 0+0x${scrapes}`,
      }))
      expectAlerts(cause, [...shared, ...others], SCRAPE_S, scrapes * SCRAPE_S)
    },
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
    expectAlerts({ fires }, series, 60, 12 * 60)
  })

  test.each([
    ['a priest was never reached', 'job="paxon"', { up: '0+0x12' }, ['PaxonNoPresident', 'PaxonPriestDown']],
    ['all priests vanish', SHARED, { up: '1 stale', paxon_presides: '1 stale' }, ['PaxonNoPresident']],
    ['it has only a learner', 'job="web"', { up: '1+0x5 0+0x6', paxon_presides: '0+0x5', paxon_has_seat: '0+0x5' }, []],
  ])('under a job, when %s', (_, labels, metrics, fires) => {
    const series = Object.entries(metrics).map(([name, values]) => ({
      series: `${name}{${labels},instance="alpha"}`,
      values,
    }))
    expectAlerts({ fires }, series, 60, 12 * 60)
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
