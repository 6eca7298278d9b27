import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { FAULTS, faultOf } from '../testing/gray/faults.js'
import { runTrials } from '../testing/gray/run-trials.js'
import { table } from '../testing/gray/table.js'
import { isOnPath } from '../testing/processes/machine.js'
import { programVersion } from './peers/servers.js'
import { isBuilt } from './product.js'
import { machine } from './report.js'

/** Measures `serve` beside etcd under gray failures: networks and disks that are half broken, and stay so. */
const USAGE = `node bench/gray.js [FAULT[=N] ...] [--runs 3] [--parallel 1] [--limit 30] [--only SIDE,...]
                   [--etcd PROGRAM] [--against DIR] [--keep DIR]

--runs      how many trials each fault gets on each side
--parallel  how many trials run at the same time
--limit     after how many seconds a trial stops waiting for writes to recover
--only      which sides: paxon, against, etcd
--etcd      the server of etcd; by default the one on the PATH, if there is one
--against   measures another built clone too
--keep      copies the servers' logs to this folder

The faults, of which all run by default:
${Object.entries(FAULTS)
  .map(([name, { title, n }]) => `  ${(n === undefined ? name : `${name}=${n}`).padEnd(24)} ${title}`)
  .join('\n')}`

const FLAGS = {
  runs: { type: 'string', default: '3' },
  parallel: { type: 'string', default: '1' },
  limit: { type: 'string', default: '30' },
  only: { type: 'string' },
  etcd: { type: 'string' },
  against: { type: 'string' },
  keep: { type: 'string' },
  help: { type: 'boolean' },
}

/** @throws if a flag is wrong */
function sidesOf({ against, only, etcd = isOnPath('etcd') ? 'etcd' : undefined }) {
  if (against !== undefined && !isBuilt(resolve(against))) throw new Error(`${against} is not a built clone.`)
  if (etcd === undefined && only === undefined) console.error('etcd is left out, since it is not on the PATH.')
  const sides = {
    paxon: { side: 'Paxon' },
    ...(against && { against: { side: against, clone: resolve(against) } }),
    ...(etcd && { etcd: { side: `etcd ${programVersion(etcd)}`, etcd } }),
  }
  return (only?.split(',') ?? Object.keys(sides)).map((name) => {
    if (!Object.hasOwn(sides, name)) throw new Error(`--only takes ${Object.keys(sides).join(', ')} here, not ${name}.`)
    return sides[name]
  })
}

/** @throws if an argument is wrong */
function planOf({ values, positionals }) {
  const [runs, parallel, limit] = ['runs', 'parallel', 'limit'].map((flag) => {
    if (!/^[1-9]\d*$/.test(values[flag])) throw new Error(`--${flag} must be a whole number of at least 1.`)
    return Number(values[flag])
  })
  const sides = sidesOf(values)
  // etcd syncs without the C library, so slow-sync.c cannot delay it.
  const round = (positionals.length > 0 ? positionals : Object.keys(FAULTS)).flatMap((fault) =>
    sides.flatMap((side) => (faultOf(fault).isOfDisks && side.etcd ? [] : { ...side, fault, limit })),
  )
  if (round.length === 0) throw new Error('Faults of disks cannot be measured for etcd.')
  return { trials: Array(runs).fill(round).flat(), runs, parallel, keep: values.keep }
}

let plan
try {
  const args = parseArgs({ options: FLAGS, allowPositionals: true })
  if (args.values.help) {
    console.log(USAGE)
    process.exit(0)
  }
  plan = planOf(args)
} catch (wrong) {
  console.error(`${wrong.message}\n\n${USAGE}`)
  process.exit(2)
}
const results = await runTrials(plan.trials, plan)
console.log(`Medians of ${plan.runs} runs, with ${plan.parallel} at a time; ${machine()}\n\n${table(results)}`)
process.exitCode = results.some(({ error }) => error !== undefined) ? 1 : 0
