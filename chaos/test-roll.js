import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Citizen } from 'paxon/client'
import { eventually } from '../testing/eventually.js'
import { signal } from '../testing/processes/machine.js'
import { errorsIn } from './checker.js'
import { allTakePart } from './faults.js'
import { readHistory, replyOf } from './history.js'
import { ledgersOf } from './ledgers.js'
import { Load } from './load.js'
import { Random } from './random.js'
import { runTest } from './run-test.js'

/**
 * Changes the roll of priests of `serve` from 1 to 3 to 5 to 3, until none of the first is left. Meanwhile sixteen
 * clients read and write, priests are killed, and a client that was given one address holds a lock and watches. No call
 * may fail, the lock may not be lost, the watch may miss nothing, and the audit must find no violation.
 *
 * With `--cut` newcomers begin with a snapshot. `--seed N` draws the same victims and pauses as an earlier run.
 */

/** Each command, and the roll after it. */
const CHANGES = [
  ['add beta gamma', 'alpha beta gamma'],
  ['add delta epsilon', 'alpha beta gamma delta epsilon'],
  ['remove alpha beta', 'gamma delta epsilon'],
  ['replace gamma zeta', 'delta epsilon zeta'],
]
/** Longer than any interruption: a killed priest starts again, and the machine may be busy. */
const PATIENCE_MS = 40_000
/** How many writes must be acknowledged under each roll. */
const WRITES_PER_ROLL = 1_500
/** A change takes a few heartbeats once its newcomers are there. The kill comes at any moment of this time. */
const KILL_WITHIN_MS = 400
/** A ledger always keeps the last 8,192 decrees, and is cut by whole pages. */
const CUT_WRITES = 20_000
/** The keys that the load writes once. */
const WATCHED = 'lasting-'
const SHOWN_ERRORS = 10

const { values } = parseArgs({ options: { cut: { type: 'boolean' }, seed: { type: 'string' } } })
const seed = Number(values.seed ?? Date.now() % 1_000_000)
const random = new Random(seed)
const text = (count) => count.toLocaleString('en-US')

/** @type {import('./run-test.js').Run} */
async function run(parliament, file) {
  const [at] = parliament.urls
  const witness = new Citizen({ at, ...parliament.access, deadlineMs: PATIENCE_MS })
  const lock = await witness.acquire('held throughout', { ttlMs: PATIENCE_MS / 2 })
  const watch = new Watch(witness)
  const load = new Load([at], file, new Random(seed + 1), { ...parliament.access, patienceMs: PATIENCE_MS })
  const write = async (count) => {
    const goal = load.acknowledged + count
    await eventually(`${count} more writes pass`, async () => load.acknowledged >= goal, 4 * PATIENCE_MS)
  }
  await write(values.cut === true ? CUT_WRITES : WRITES_PER_ROLL)
  for (const [place, [words, roll]] of CHANGES.entries()) {
    const isPresident = (place + seed) % 2 === 0
    const during = await change(parliament, witness, words.split(' '), roll.split(' '), isPresident)
    await write(WRITES_PER_ROLL / 2)
    const after = await kill(await victim(parliament, !isPresident), parliament)
    await write(WRITES_PER_ROLL / 2)
    console.log(`roll ${words}: ${during} was killed during the change, and ${after} after it`)
  }
  await load.stop()
  const { holders } = await witness.lockStatus(lock.name)
  if (holders[0]?.token !== lock.token || !(await lock.release())) throw new Error('The lock was lost.')
  const { decree } = await witness.put(`${WATCHED}end`, '')
  await eventually('the watch gets the last write', async () => watch.reached(decree), PATIENCE_MS)
  witness.close()
  await parliament.settled(decree, PATIENCE_MS)
  await load.readStates(parliament.urls)
  const ledgers = await ledgersOf(parliament)
  file.close()
  return () => check(readHistory(file.path).calls, ledgers, watch)
}

/** Changes the roll as an operator does, and kills a priest meanwhile. @returns the name of that priest */
async function change(parliament, citizen, words, roll, isPresident) {
  const target = await victim(parliament, isPresident)
  // The charter names only the founder, which may be gone.
  const flags = ['--at', parliament.urls.join()]
  const newcomers = roll.filter((name) => !parliament.names.includes(name)).map((name) => ({ name }))
  for (const name of await parliament.addHosts(...newcomers)) parliament.startPriest(name, { flags })
  const killing = async () => {
    const isNear = async () => {
      const { wanted, unready } = await citizen.roll()
      return isSame(wanted, roll) && (unready.length === 0 || unready.some(({ lag }) => lag > 0))
    }
    await eventually('the newcomers come', isNear, PATIENCE_MS)
    await pause(random.between(0, KILL_WITHIN_MS))
    await kill(target, parliament)
  }
  const [{ seats }] = await Promise.all([parliament.json('roll', ...words, ...flags, '--deadline', '2m'), killing()])
  const seated = seats.map(({ name }) => name)
  if (!isSame(seated, roll)) throw new Error(`After "roll ${words.join(' ')}" the roll is ${seated.join(', ')}.`)
  for (const name of parliament.names) if (!roll.includes(name)) await parliament.retire(name)
  return target.name
}

/** The status of the president or of another priest, once all take part. The only priest is the victim in any case. */
async function victim(parliament, isPresident) {
  const all = await allTakePart(parliament)
  return random.pick(all.filter(({ name, president }) => all.length === 1 || (name === president) === isPresident))
}

/** Waits until the priest is back. */
async function kill({ name, pid }, parliament) {
  signal(pid, 'SIGKILL')
  await parliament.becomes(name, 'is back after its kill', (status) => status.pid !== pid, PATIENCE_MS)
  return name
}

/** What a watch has told of the keys that are written once. */
class Watch {
  /** @type {Map<string, number>} */
  versions = new Map()
  /** How often it got the whole state, because its new priest did not have the changes that it lacked. */
  states = 0
  #decree = 0
  #failure = null

  constructor(citizen) {
    this.#follow(citizen).catch((error) => {
      this.#failure = error
    })
  }

  /** @throws if the watch has ended or told something wrong */
  reached(decree) {
    if (this.#failure !== null) throw this.#failure
    return this.#decree >= decree
  }

  async #follow(citizen) {
    for await (const event of citizen.watch({ prefix: WATCHED })) {
      const isInOrder = event.decree > this.#decree || (event.decree === this.#decree && event.kind !== 'change')
      if (!isInOrder) throw new Error(`The watch went from decree ${this.#decree} to ${event.decree}.`)
      if (event.first === true) {
        this.versions.clear()
        this.states += 1
      }
      for (const { key, version } of event.changes ?? event.entries ?? []) this.versions.set(key, version)
      if (event.more !== true) this.#decree = event.decree
    }
  }
}

/** @throws if a call has failed, an answer is wrong, or the watch lacks a write */
function check(calls, ledgers, watch) {
  const failed = calls.filter((call) => replyOf(call) === null)
  const watched = calls.filter(({ wish }) => wish.kind === 'put' && wish.key.startsWith(WATCHED))
  const missed = watched.filter((call) => watch.versions.get(call.wish.key) !== replyOf(call)?.decree)
  const errors = [
    ...failed.map(({ wish, ended }) => `${wish.kind} ${wish.key} has failed: ${JSON.stringify(ended?.how)}`),
    ...missed.map(({ wish }) => `The watch lacks ${wish.key}.`),
    ...errorsIn(calls, ledgers),
    ...(values.cut === true && ledgers.some(({ keptFrom }) => keptFrom === 1) ? ['A newcomer got no snapshot.'] : []),
  ]
  if (errors.length > 0) throw new Error(`${errors.length} errors:\n${errors.slice(0, SHOWN_ERRORS).join('\n')}`)
  console.log(`${text(calls.length)} calls, none failed; the answers are linearizable and agree with every ledger
the lock was held throughout; the watch has all ${text(watched.length)} writes, and got the whole state ${watch.states} times`)
}

const isSame = (names, others) => names.toSorted().join() === others.toSorted().join()

const lastNames = CHANGES.at(-1)[1].split(' ')
await runTest({ test: 'roll', seed, priests: 1, isCut: values.cut === true, lastNames }, run)
