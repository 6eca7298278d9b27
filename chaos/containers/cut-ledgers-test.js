import { eventually } from '../../testing/eventually.js'
import { errorsIn } from '../checker.js'
import { HistoryFile, readHistory } from '../history.js'
import { Load } from '../load.js'
import { Random } from '../random.js'
import { compose } from './docker.js'

/** A snapshot about every second, and as little history as a ledger can have. */
const SETTINGS = { PARLIAMENT_SNAPSHOT_EVERY: '200', PARLIAMENT_HISTORY: '0MiB' }
/** Two of five, so that decrees go on passing. */
const KILLED = ['gamma', 'delta']
const BACK_MS_MAX = 20_000
const SAVED_MS_MAX = 30_000
/** A ledger always keeps the last 8,192 decrees, and is cut by whole pages. */
const DECREES_MIN = 14_000
const DECREES_MS_MAX = 120_000
const SHOWN_ERRORS = 10

/**
 * Gives the priests settings by which they save snapshots often and cut their ledgers, and kills two of them while
 * clients write. Their ledgers must be cut, and everything that was acknowledged must be in the state of each priest.
 * The settings stay for the tests after this one.
 *
 * @param {import('./docker.js').ComposeParliament} parliament
 * @param {string} path of a new file for the history
 * @param {{ seed: number, secret: string }} options
 * @returns {Promise<number>} a decree that has passed
 */
export async function testCutLedgers(parliament, path, { seed, secret }) {
  Object.assign(process.env, SETTINGS)
  await compose('up', '-d', '--no-deps', ...parliament.names)
  await parliament.allCaughtUp(1, BACK_MS_MAX)
  const file = new HistoryFile(path, { test: 'cut ledgers', seed, priests: parliament.names })
  const load = new Load(parliament.urls, file, new Random(seed), { keySuffix: ' of cut ledgers', secret })
  try {
    // Decrees are cut up to the older of two snapshots.
    await nextSnapshot(parliament, await nextSnapshot(parliament, 0))
    const areEnough = async () => load.highest >= DECREES_MIN
    await eventually(`the clients get to decree ${DECREES_MIN}`, areEnough, DECREES_MS_MAX)
    await compose('kill', ...KILLED)
    await compose('start', ...KILLED)
    const areCut = async () => {
      const statuses = await parliament.statuses()
      return KILLED.every((name) => (statuses.find((status) => status?.name === name)?.keptFrom ?? 1) > 1)
    }
    await eventually(`the ledgers of ${KILLED.join(' and ')} are cut`, areCut, SAVED_MS_MAX)
  } finally {
    await load.stop()
  }
  await parliament.allCaughtUp(load.highest, BACK_MS_MAX)
  await load.readStates()
  file.close()
  const errors = errorsIn(readHistory(path).calls, [])
  if (errors.length > 0) throw new Error(`${errors.length} errors:\n${errors.slice(0, SHOWN_ERRORS).join('\n')}`)
  const kept = (await parliament.statuses()).map((status) => status?.keptFrom)
  console.log(
    `  cut ledgers: they begin with decrees ${kept.join(', ')}; each priest has all ${load.acknowledged} writes`,
  )
  return load.highest
}

/**
 * Waits until all priests have an agreed snapshot after this decree.
 * @returns {Promise<number>} the decree of the last one
 */
async function nextSnapshot(parliament, after) {
  let decrees = []
  const areSaved = async () => {
    decrees = (await parliament.statuses()).map((status) =>
      status?.snapshot?.state === 'agreed' ? status.snapshot.decree : 0,
    )
    return decrees.every((decree) => decree > after)
  }
  await eventually(`the priests all save a snapshot after decree ${after}`, areSaved, SAVED_MS_MAX)
  return Math.max(...decrees)
}
