import { markdown, median, whole } from '../figures.js'
import { faultOf } from './faults.js'

/** If the timers of a trial were so late, the servers have probably waited for the processor too. */
const BUSY_MS = 50

export const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`

const medianOf = (runs, figure) => median(runs.map((run) => run[figure]))
const share = (runs, holds) => `${runs.filter(holds).length} of ${runs.length}`
const finite = (value, textOf, otherwise) => (Number.isFinite(value) ? textOf(value) : otherwise)

/** @param {(pauses: number[]) => number} choose */
function pause(runs, choose) {
  const ms = choose(runs.map(({ pauseMs }) => pauseMs))
  return `${seconds(ms)}${runs.find(({ pauseMs }) => pauseMs === ms).isStalled ? ', no recovery' : ''}`
}

const COLUMNS = {
  'longest pause': (runs) => pause(runs, median),
  'in the worst run': (runs) => pause(runs, (pauses) => Math.max(...pauses)),
  'puts are slow for': (runs) => finite(medianOf(runs, 'slowForMs'), seconds, 'the whole trial'),
  'a put at the end': (runs) => finite(medianOf(runs, 'putMs'), (ms) => `${whole(ms)} ms`, 'fails'),
  'failed puts': (runs) => whole(medianOf(runs, 'failed')),
  elections: (runs) => whole(medianOf(runs, 'elections')),
  sent: (runs) => `${(medianOf(runs, 'bytes') / 1e6).toFixed(1)} MB`,
  'locks lost': (runs) => (runs[0].isLockLost === undefined ? '' : share(runs, ({ isLockLost }) => isLockLost)),
}

/** One row for each fault and side, and below them what fits into no column. @param results of `runTrials` */
export function table(results) {
  const nameOf = ({ fault, side }) => `${fault}, ${side}`
  const measured = results.filter(({ error }) => error === undefined)
  const groups = [...new Set(measured.map(nameOf))].map((name) => measured.filter((run) => nameOf(run) === name))
  const rows = groups.map((runs, i) => [
    groups[i - 1]?.[0].fault === runs[0].fault ? '' : faultOf(runs[0].fault).title,
    runs[0].side,
    ...Object.values(COLUMNS).map((cellOf) => cellOf(runs)),
  ])
  const acknowledged = measured.reduce((sum, run) => sum + run.acknowledged, 0)
  const notes = [
    `After these ${measured.length} trials, each server had all acknowledged writes (${whole(acknowledged)} in total).`,
  ]
  for (const runs of groups.filter(([{ probe }]) => probe)) {
    const [ready, writes] = ['isReady', 'writes'].map((figure) => share(runs, ({ probe }) => probe[figure]))
    notes.push(`${nameOf(runs[0])}: the follower said that it was ready in ${ready} runs, and took a put in ${writes}.`)
  }
  const isBusy = ({ lateMs }) => lateMs > BUSY_MS
  if (measured.some(isBusy))
    notes.push(`The machine was too busy for exact times in ${share(measured, isBusy)} trials.`)
  for (const run of results)
    if (run.error !== undefined) notes.push(`FAILED, and not in the table: ${nameOf(run)}: ${run.error}`)
  return `${markdown(['fault', 'system', ...Object.keys(COLUMNS)], rows)}\n\n${notes.join('\n')}`
}
