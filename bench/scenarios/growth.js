import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { httpToken } from '@paxon/messenger'
import { Citizen, refound } from 'paxon'
import { Cluster } from '../../testing/processes/cluster.js'
import { setTeams } from '../../testing/processes/many-teams.js'
import { programOf, THIS_BUILD } from '../../testing/processes/releases.js'
import { httpCaller } from '../http-caller.js'
import { inParallel, median, timed, times } from '../measure.js'
import { cell, table } from '../tables.js'
import { VALUE } from '../values.js'

const SCALES = [1, 10]
const REPEATS = 3

/** @typedef {Awaited<ReturnType<typeof start>>} Parliament */

/**
 * `usual` is the size at `--size 100`. `measure` returns times in ms, by their titles.
 * @type {Record<string, { usual: number, unit: string, measure: (at: Parliament, size: number) => Promise<object> }>}
 */
const CASES = {
  ranges: { usual: 1_000, unit: 'keys', measure: ranges },
  keyed: { usual: 1_000, unit: 'records', measure: keyed },
  accounts: { usual: 400, unit: 'accounts', measure: accounts },
  site: { usual: 20_000, unit: 'keys', measure: site },
}

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'The time of ranges, keyed writes, accounts and a second site at --size percent of a usual size, and tenfold.',
  sides: ['serve'],
  cases: Object.keys(CASES),
  full: { rounds: 1, size: 100 },
  tiny: { size: 1 },
  async measure(run) {
    let count = 0
    const measure = async (/** @type {string} */ _, /** @type {string} */ name) => {
      const { usual, unit, measure } = CASES[name]
      const size = Math.ceil((usual * run.plan.size) / 100)
      const figures = {}
      for (const scale of SCALES) {
        const at = await start(run, `${count++}`)
        for (const [title, ms] of Object.entries(await measure(at, scale * size)))
          figures[`${title}, with ${size} ${unit}|${scale}`] = [ms, 'ms']
        await at.cluster.stop('SIGKILL')
      }
      return figures
    }
    await run.measureEach(measure, { stuckMs: 600_000 })
  },
  tables({ measurements }) {
    const all = measurements.flatMap(({ figures }) => Object.entries(figures))
    const rows = [...new Set(all.map(([title]) => title.split('|')[0]))].map((title) => {
      const [usual, tenfold] = SCALES.map((scale) =>
        median(all.filter(([each]) => each === `${title}|${scale}`).map(([, [ms]]) => ms)),
      )
      return [title, cell(usual, 'ms'), cell(tenfold, 'ms'), cell(tenfold / usual, 'ratio')]
    })
    return [table(['what', 'time', 'with ten times as many', 'ratio'], rows)]
  },
}

/** @param {import('../rounds.js').Run} run @param {string} folder */
async function start(run, folder) {
  const cluster = new Cluster({ dir: join(run.folder, folder), spawn: { detached: true }, deadlineMs: 300_000 })
  await run.started({ stop: () => cluster.stop('SIGKILL') })
  await cluster.start()
  const president = await cluster.president()
  const url = cluster.urlOf(president).replace('wss:', 'https:')
  const callerWith = (/** @type {unknown} */ secret) =>
    run.started(httpCaller(url, `${cluster.access.tls?.ca}`, { authorization: `Bearer ${httpToken(`${secret}`)}` }))
  /** @param {string[]} words @param {string} [input] */
  const command = async (words, input) => {
    const started = cluster.launch([process.execPath, programOf(THIS_BUILD), ...words, '--json'], { input })
    if ((await started.end(300_000)) !== 0) throw new Error(`${words.join(' ')} has failed. ${started}`)
    return (await started.ended).stdout
  }
  const citizen = new Citizen({ ...cluster.access, at: cluster.urlOf(president), deadlineMs: 60_000 })
  await run.started({ stop: () => citizen.close() })
  return { cluster, citizen, command, callerWith, http: await callerWith(cluster.access.secret) }
}

/** The median of several calls. @param {(n: number) => unknown} call */
async function timeOf(call) {
  const all = []
  for (let n = 0; n < REPEATS; n++) all.push(await timed(() => call(n)))
  return median(all)
}

/** @param {Parliament} at @param {number} size */
const fill = ({ citizen }, size) => citizen.putAll(times(size, (n) => [`seats/${n}`, VALUE]))

/** Each interface lists a range, and writes on the condition that it is unchanged. @param {Parliament} at */
async function ranges(at, size) {
  const { cluster, citizen, command, http } = at
  await fill(at, size)
  const prefix = 'seats/'
  const transactionOn = (/** @type {{ version: number }[]} */ entries) => ({
    ifRanges: [{ prefix, count: entries.length, newest: Math.max(...entries.map(({ version }) => version)) }],
    then: [{ put: 'count', value: `${entries.length}` }],
  })
  return {
    '`tx.list` and a write': await timeOf(() =>
      citizen.atomically(async (tx) => tx.put('count', `${(await tx.list({ prefix })).length}`)),
    ),
    '`list` and `decree transact`': await timeOf(async () => {
      const lines = (await command(['list', prefix, ...cluster.target])).trim().split('\n')
      const entries = lines.map((line) => JSON.parse(line)).filter((line) => 'key' in line)
      await command(['decree', 'transact', ...cluster.target], JSON.stringify(transactionOn(entries)))
    }),
    '`/v1/list` and `/v1/transact`': await timeOf(async () => {
      let page = await http.post('v1/list', { prefix })
      const { entries } = page
      while (page.next) {
        page = await http.post('v1/list', { prefix, after: page.next })
        entries.push(...page.entries)
      }
      if (!(await http.post('v1/transact', transactionOn(entries))).ok) throw new Error('The range has changed.')
    }),
  }
}

/** Only HTTP has idempotency keys, since the library and the commands have sessions. @param {Parliament} at */
async function keyed({ http }, size) {
  const keys = times(size, () => randomUUID())
  const put = (/** @type {number} */ n) =>
    http.post('v1/put', { key: `seats/${n}`, value: VALUE }, { 'idempotency-key': keys[n] })
  return {
    'keyed puts by 64 callers, in all': await timed(() => inParallel(size, 64, put)),
    'their repeats, in all': await timed(() => inParallel(size, 64, put)),
  }
}

/** @param {Parliament} at */
async function accounts({ cluster, citizen, command, callerWith }, size) {
  const names = times(size, (n) => `team-${n}`)
  await setTeams(cluster, names, 2 ** 20)
  const run = (/** @type {string[]} */ ...words) => command([...words, ...cluster.target])
  const { secret } = await citizen.accounts.access(`team-${size - 1}`)
  return {
    '`accounts.list`': await timeOf(() => citizen.accounts.list()),
    '`accounts.add`': await timeOf((n) => citizen.accounts.add(`new-${n}`, { write: [`new-${n}/`] })),
    '`account list`': await timeOf(() => run('account', 'list')),
    '`account add`': await timeOf((n) => run('account', 'add', `more-${n}`, '--write', `more-${n}/`)),
    '`status`': await timeOf(() => run('status')),
    "an account's put on a new HTTPS connection": await timeOf(async () =>
      (await callerWith(secret)).post('v1/put', { key: `team-${size - 1}/key`, value: VALUE }),
    ),
  }
}

/** A standby joins a parliament, and becomes one of its own. HTTP has no part in that. @param {Parliament} at */
async function site(at, size) {
  const { cluster, command } = at
  await fill(at, size)
  const [name = ''] = await cluster.addHosts({})
  const joinMs = await timed(() => {
    cluster.startPriest(name, { flags: ['--no-seat', '--last-resort'] })
    return cluster.catchesUp(name)
  })
  await cluster.stopPriest(name)
  await cluster.stop('SIGKILL')
  const [folder, restored] = [cluster.folderOf(name), join(cluster.dir, 'restored')]
  const run = (/** @type {string[]} */ ...words) => timed(() => command([...words, ...cluster.target]))
  await run('founders', cluster.hostOf(name))
  return {
    'a new standby catches up': joinMs,
    '`refound` in a program': await timed(() => refound({ folders: [folder], dir: `${restored}-2`, priests: [name] })),
    'the command `refound`': await run('refound', folder, '--dir', restored),
    '`adopt`': await run('adopt', restored, '--host', cluster.hostOf(name), '--dir', cluster.diskOf(name)),
    'the start of the successor': await timed(() => {
      cluster.startPriest(name)
      return cluster.becomes(name, 'president', ({ president }) => president === name)
    }),
  }
}
