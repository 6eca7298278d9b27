// The runner behind `npm run bench`. docs/internals/BENCHMARKS.md explains the scenarios.
import { existsSync, readdirSync } from 'node:fs'
import { availableParallelism, cpus } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { Process } from '../testing/processes/process.js'
import { runBenchmark } from './measure.js'
import { isInstalled } from './peers/servers.js'
import { buildCommit, commitOf, isBuilt } from './product.js'
import { Run } from './rounds.js'
import { SIDES } from './sides.js'
import { figuresTable } from './tables.js'

/** @import { Plan, Scenario } from './rounds.js' */

const SCENARIOS = readdirSync(new URL('scenarios', import.meta.url)).map((file) => basename(file, '.js'))

const USAGE = `npm run bench -- [SCENARIO... | all] [FLAGS]

--tiny                runs the smallest sizes, which only show that a scenario works
--against DIR|COMMIT  also measures another built clone, or a commit, which it builds first
--only SIDE,...       chooses among ${Object.keys(SIDES).join(', ')}
--cases CASE,...      chooses the cases of one scenario; --loads is the same
--rounds N            how often each side is measured in each case
--seconds N           how long one measurement takes
--warm-up N           for how many seconds a side warms up or settles first
--size N              how large the scenario is
--etcd PROGRAM        the server of etcd; by default the one on the PATH
--parallel N          gray: how many trials run at the same time; round-trips: above 1, all sides do
--keep DIR            gray: copies the servers' logs to this folder
--messagebook         loads: compares puts with and without messagebooks
--keep-books          loads: does not empty the messagebooks after each measurement
--at-least PART       loads: fails if 64 or 256 puts in flight stay below this part of the baseline in every round

Without a scenario it runs loads, also under "up" (the side "product"). Then --against, --etcd (with a bare gRPC
client), --messagebook and --at-least compare only puts, under "up" and without TLS unless you add --serve or --only.

The scenarios, with their defaults:`

const [TEXT, SWITCH] = /** @type {const} */ ([{ type: 'string' }, { type: 'boolean' }])
const FLAGS = {
  ...{ against: TEXT, only: TEXT, cases: TEXT, loads: TEXT, etcd: TEXT, keep: TEXT },
  ...{ rounds: TEXT, seconds: TEXT, 'warm-up': TEXT, size: TEXT, parallel: TEXT, 'at-least': TEXT },
  ...{ tiny: SWITCH, messagebook: SWITCH, 'keep-books': SWITCH, serve: SWITCH, help: SWITCH },
}

const { values: flags, positionals } = await orUsage(() => parseArgs({ options: FLAGS, allowPositionals: true }))
if (flags.help) {
  console.log(USAGE)
  for (const name of SCENARIOS) {
    const { about, cases, full } = await scenarioOf(name)
    console.log(`\n${name} ${flagsOf(full).join(' ')}\n  ${about}\n  Cases: ${cases.join(', ')}`)
  }
  process.exit()
}
const names = positionals.flatMap((name) => (name === 'all' ? SCENARIOS : name))
const plans = await orUsage(() => Promise.all((names.length === 0 ? ['loads'] : names).map(planOf)))
const commit = await orUsage(commitToBuild)

await runBenchmark(async (folder, started, over) => {
  const against = commit ? buildCommit(commit, join(folder, 'clone')) : flags.against && resolve(flags.against)
  for (const plan of plans) {
    if (over.aborted) return
    if (plans.length === 1) return await runScenario({ ...plan, against }, folder, started, over)
    // Each scenario gets a process of its own, so that neither its failure nor its garbage affects the next one.
    const words = [import.meta.filename, plan.name, ...flagsOf({ ...flags, against })]
    const child = await started(new Process([process.execPath, ...words], { stdio: 'inherit' }))
    if ((await child.ended).code !== 0) process.exitCode = 1
  }
})

/**
 * @param {Plan} plan @param {string} folder @param {import('./measure.js').Started} started
 * @param {AbortSignal} over
 */
async function runScenario(plan, folder, started, over) {
  const scenario = await scenarioOf(plan.name)
  const lacking = scenario.lacks?.()
  if (lacking && plan.isTiny) return console.log(`${plan.name} is skipped, because it needs ${lacking}.\n`)
  if (lacking) throw new Error(`${plan.name} needs ${lacking}.`)
  const sides = plan.sides.filter((side) => isInstalled(side, plan.etcd, plan.isBare))
  const run = new Run(scenario, { ...plan, sides }, folder, started, over)
  const sizes = flagsOf(Object.fromEntries(Object.entries(plan).filter(([flag]) => flag in scenario.full)))
  const machine = `${availableParallelism()} cores (${cpus()[0]?.model}), Node ${process.versions.node}`
  console.log(`## ${plan.name}\n\n${sizes.join(' ')}${plan.isPlain ? ', under `up` without TLS' : ''}; ${machine}`)
  // What has been measured is printed also after a failure or Ctrl-C.
  over.addEventListener('abort', () => {
    for (const table of scenario.tables?.(run) ?? [figuresTable(run)]) if (table) console.log(`\n${table}`)
    console.log(`\n${plan.name} ${process.exitCode ? 'FAILED after' : 'took'} ${process.uptime().toFixed(0)} s.\n`)
  })
  await scenario.measure(run)
  run.checkFigures()
}

/** @param {string} name @returns {Promise<Scenario>} */
async function scenarioOf(name) {
  if (!SCENARIOS.includes(name)) throw new Error(`"${name}" is not one of ${SCENARIOS.join(', ')}.`)
  return (await import(`./scenarios/${name}.js`)).scenario
}

/** @param {string} name of a scenario @returns {Promise<Plan>} @throws if the flags are wrong */
async function planOf(name) {
  const scenario = await scenarioOf(name)
  const defaults = { rounds: 1, seconds: 1, 'warm-up': 0, size: 1, parallel: 1, 'at-least': 0 }
  const given = {
    ...defaults,
    ...scenario.full,
    ...(flags.tiny && { rounds: 1, 'warm-up': 0, ...scenario.tiny }),
    ...flags,
  }
  /** @param {keyof typeof defaults} flag @param {number} least */
  const number = (flag, least, isWhole = false) => {
    const value = Number(given[flag])
    if (value >= least && (isWhole ? Number.isInteger(value) : Number.isFinite(value))) return value
    throw new Error(`--${flag} must be a ${isWhole ? 'whole ' : ''}number of at least ${least}, not ${given[flag]}.`)
  }
  const { against, etcd, messagebook } = flags
  const atLeast = number('at-least', 0)
  const only = listOf(flags.only, Object.keys(SIDES))
  const chosen = flags.loads ?? flags.cases
  const isBare = names.length === 0 && etcd !== undefined
  if (chosen && names.length > 1) throw new Error('--cases needs a single scenario.')
  if ((messagebook || atLeast > 0) && (only || name !== 'loads'))
    throw new Error('--messagebook and --at-least go only with loads, and not with --only.')
  if (atLeast > 0 && chosen) throw new Error('--at-least cannot go with --cases.')
  if (flags['keep-books'] && !messagebook) throw new Error('--keep-books needs --messagebook.')
  if (only && only.some((side) => side.startsWith('against')) !== (against !== undefined))
    throw new Error('--against and the side "against" of --only need each other.')
  if (etcd !== undefined && !existsSync(etcd)) throw new Error(`--etcd: the file ${etcd} does not exist.`)

  // These flags each ask one question, for which the puts and a few sides are enough.
  const isShort = !only && Boolean(messagebook || atLeast > 0 || isBare || (names.length === 0 && against))
  const usual = isShort
    ? [
        'serve',
        'against',
        messagebook ? ['book', 'digests', 'against-book'] : [],
        isBare ? 'etcd' : [],
        atLeast > 0 ? 'baseline' : [],
      ].flat()
    : [...scenario.sides, ...(names.length === 0 ? ['product'] : [])]
  const puts = scenario.cases.filter((each) => each.startsWith('put-'))
  const cases =
    listOf(chosen, isBare ? puts : scenario.cases) ??
    (isShort || isBare ? puts : (given.cases?.split(',') ?? scenario.cases))
  const sides = (only?.filter((side) => name === 'loads' || usual.includes(side)) ?? usual)
    .filter((side) => against !== undefined || !side.startsWith('against'))
    .filter((side) => cases.some((each) => scenario.canRun?.(side, each) ?? true))
  if (sides.length === 0) throw new Error(`None of these sides can run any of these cases of ${name}.`)
  return {
    ...{ name, sides, cases, atLeast, against, keep: flags.keep, etcd: etcd ? resolve(etcd) : 'etcd' },
    rounds: number('rounds', 1, true),
    seconds: number('seconds', 0.001),
    'warm-up': number('warm-up', 0),
    size: number('size', 1, true),
    parallel: number('parallel', 1, true),
    isTiny: flags.tiny === true,
    isPlain: isShort && names.length === 0 && !flags.serve,
    isBare: isBare || scenario.isBare === true,
    keepsBooks: flags['keep-books'] === true,
  }
}

/** @param {string | undefined} text names with commas; a fault may end in `=N` @param {string[]} known */
function listOf(text, known) {
  const unknown = text?.split(',').find((name) => !known.includes(name.replace(/=.*/, '')))
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${known.join(', ')}.`)
  return text === undefined ? undefined : [...new Set(text.split(','))]
}

function commitToBuild() {
  if (flags.against === undefined || isBuilt(resolve(flags.against))) return null
  const hash = commitOf(flags.against)
  if (hash === null)
    throw new Error(`--against: ${flags.against} is neither a commit nor a built clone (npm run build).`)
  return hash
}

/** @param {object} values by the names of flags */
function flagsOf(values) {
  const given = Object.entries(values).filter(([, value]) => value !== undefined)
  return given.flatMap(([flag, value]) => (value === true ? [`--${flag}`] : [`--${flag}`, `${value}`]))
}

/** @template T @param {() => T} read */
async function orUsage(read) {
  try {
    return await read()
  } catch (wrong) {
    console.error(`${wrong instanceof Error ? wrong.message : wrong}\nSee npm run bench -- --help.`)
    return process.exit(2)
  }
}
