import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Cluster } from '../../testing/processes/cluster.js'
import { setTeams } from '../../testing/processes/many-teams.js'
import { cpuTimeOf, inParallel, times } from '../measure.js'
import { figuresTable } from '../tables.js'

const FEW = 64
const QUOTA_BYTES = 2 ** 20
const VALUE = 'x'.repeat(100)
/** The two parliaments take turns so often, since the speed of a machine drifts within seconds. */
const SLICES = 6

/** @typedef {Awaited<ReturnType<typeof start>>} Parliament */

/**
 * @type {Record<string, { title: string, inFlight: number, call: (at: Parliament, n: number) => Promise<unknown> }>}
 */
const CASES = {
  connect: { title: 'a connection of the newest account', inFlight: 1, call: (at) => visit(at, at.secret) },
  stranger: {
    title: 'a refused stranger',
    inFlight: 4,
    call: (at) =>
      visit(at, randomBytes(32).toString('hex')).catch((error) => {
        if (error.code !== 'WRONG_SECRET') throw error
      }),
  },
  put: { title: 'a put', inFlight: 64, call: ({ team, name }, n) => team.put(`${name}/${n % 1_000}`, VALUE) },
  increment: {
    title: 'an increment',
    inFlight: 64,
    call: ({ team, name }, n) => team.increment(`${name}/n${n % 1_000}`),
  },
  change: {
    title: 'a change of an account',
    inFlight: 1,
    call: ({ admin }, n) => admin.accounts.set('team-0', { rate: 1 + n }),
  },
}

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: `A priest's CPU time for each call with ${FEW} accounts and quotas, and with as many as the size.`,
  sides: ['serve'],
  cases: Object.keys(CASES),
  full: { rounds: 3, seconds: 6, size: 4_096 },
  tiny: { seconds: 0.6, size: 66 },
  async measure(run) {
    const { size, seconds } = run.plan
    const parliaments = [await start(run, 'few', FEW), await start(run, 'many', size)]
    await run.measureEach(async (_, each) => {
      const { title, inFlight, call } = CASES[each]
      const sides = parliaments.map((at) => ({ at, calls: 0, cpuBefore: cpuTimeOf(at.pids) }))
      for (let slice = 0; slice < SLICES; slice++)
        for (const side of slice % 2 === 0 ? sides : sides.toReversed()) {
          const end = performance.now() + (1_000 * seconds) / SLICES / sides.length
          await inParallel(inFlight, inFlight, async () => {
            while (performance.now() < end) await call(side.at, side.calls++)
          })
        }
      const [few, many] = sides.map(({ at, calls, cpuBefore }) => (cpuTimeOf(at.pids) - cpuBefore) / calls / 1_000)
      return {
        [`${title}, with ${FEW} accounts`]: [few, 'ms'],
        [`${title}, with ${size}`]: [many, 'ms'],
        [`${title}, with ${size} against ${FEW}`]: [many / few, 'ratio'],
      }
    })
  },
  tables: (run) => [figuresTable(run)],
}

/**
 * Starts one priest with `count` accounts, each with a quota.
 * @param {import('../rounds.js').Run} run @param {string} folder @param {number} count
 */
async function start(run, folder, count) {
  const cluster = new Cluster({
    dir: join(run.folder, folder),
    hosts: [{}],
    spawn: { detached: true },
    deadlineMs: 60_000,
  })
  await run.started({ stop: () => cluster.stop('SIGKILL') })
  await cluster.start()
  const [admin, president] = [cluster.citizen(), await cluster.president()]
  const names = times(count, (n) => `team-${n}`)
  await setTeams(cluster, names, QUOTA_BYTES)
  const name = `${names.at(-1)}`
  const { secret } = await admin.accounts.access(name)
  const team = cluster.citizen(president, { secret })
  return { cluster, president, pids: [cluster.processOf(president).pid], admin, team, name, secret }
}

/** Connects, reads a key and disconnects. @param {Parliament} at @param {string} secret */
async function visit({ cluster, president, name }, secret) {
  const citizen = cluster.citizen(president, { secret })
  await citizen.get(`${name}/0`).finally(() => citizen.close())
}
