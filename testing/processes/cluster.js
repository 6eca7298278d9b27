import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Citizen, ParliamentError } from 'paxon/client'
import { inStep, isAdministrative, waitAfterChanges } from '../administration.js'
import { DEADLINE_MS, eventually } from '../eventually.js'
import { liveAWhile } from './ageing.js'
import { freePorts, haveEnded, isAlive, isFrozen, isOwn, processesIn, runsWith, signal } from './machine.js'
import { linesOf, Process } from './process.js'
import { programOf, THIS_BUILD } from './releases.js'

/**
 * @typedef {import('./process.js').Json} Json
 * @typedef {import('./process.js').ProcessOptions} ProcessOptions
 * @typedef {import('@paxon/citizen').PriestStatus} Status
 * @typedef {Partial<import('@paxon/citizen').CitizenOptions>} CitizenOptions
 * @typedef {{ readonly name: string, readonly url: string, readonly pid: number }} Priest
 * @typedef {{ readonly parliament: string, readonly god: string, readonly priests: readonly Priest[] }} Ready what `up`
 *   or `found` has printed. Only `up` has a god.
 */
/**
 * @typedef {object} Host the machine of one priest under `serve`
 * @property {string} [name] by default the next of NAMES
 * @property {string} [address] HOST:PORT, by default a free port of 127.0.0.1
 * @property {string} [release] by default that of the cluster
 * @property {readonly string[]} [runner] a command that runs a program there, such as `nsenter` or `env`
 * @property {string} [disk] its `--dir`
 * @property {string} [charter] its own copy of the charter
 */
/**
 * @typedef {object} ClusterOptions
 * @property {'serve' | 'up'} [mode] `serve` by default, as in production: `init`, priests with TLS, and `found`
 * @property {number} [count] how many priests; 3 by default
 * @property {readonly Host[]} [hosts] instead of `count`, under `serve`
 * @property {string | undefined} [release] see releases.js; this build by default
 * @property {readonly string[]} [command] runs the command line in place of a release, such as `npx paxon`
 * @property {string} [dir] where its files are; by default in a new temporary folder
 * @property {boolean} [restart] whether a priest of `serve` starts again after SIGKILL, as under systemd
 * @property {CitizenOptions} [access] what clients of `up` need, such as a secret
 * @property {number} [deadlineMs] of each wait and each command
 * @property {ProcessOptions} [spawn] for all its processes. Linux shares the processor among sessions, so whatever
 *   measures times gives each priest its own with `detached`, as systemd does.
 */

export const NAMES = ['alpha', 'beta', 'gamma', 'delta', 'epsilon', 'zeta', 'eta']
const START_MS = 60_000
/** A priest that has not answered by then counts as not answering. */
const STATUS_MS = 1_000
/** A round of ageing writes 8 MiB, and the default history has 64. */
const AGEING_ROUNDS_MAX = 100
/** The default of systemd. */
const RESTART_MS = 100

/** A parliament of real processes, for tests, `chaos/` and `bench/`. */
export class Cluster {
  /**
   * Runs short commands of this build without a process for each. A test file that imports command-server.ts has it.
   * @type {((request: import('./process.js').ShortCommand) => Promise<import('./process.js').Ended>) | null}
   */
  static runShort = null
  /** Those that have started a process since their last stop. @type {Set<Cluster>} */
  static #running = new Set()
  /** The priests that were started and not retired. @type {readonly Priest[]} */
  priests = []
  /** The priests that a test holds back, so that no change waits for them. @type {readonly string[]} */
  lagging = []
  #options
  #deadlineMs
  /** @type {readonly string[]} */
  #flags = []
  /** @type {Ready | undefined} */
  #ready
  /** @type {Map<string, Host & { address: string }>} */
  #hosts = new Map()
  /** All that it has started. @type {Process[]} */
  #processes = []
  /** The last process of each priest, and of `up`. @type {Map<string, Process>} */
  #last = new Map()
  /** Processes that were told to end, and so are not restarted. @type {WeakSet<Process>} */
  #stopped = new WeakSet()
  /** Of all priests that have answered. @type {Set<number>} */
  #pids = new Set()
  /** The clients that ask for statuses, by address. @type {Map<string, Citizen>} */
  #observers = new Map()
  /** @type {Citizen[]} */
  #citizens = []

  /** @param {ClusterOptions} options */
  constructor(options = {}) {
    this.#options = options
    this.#deadlineMs = options.deadlineMs ?? DEADLINE_MS
    this.mode = options.mode ?? 'serve'
    /** Of the processes that start from now on, unless their host has its own. */
    this.release = options.release ?? THIS_BUILD
    /** The island of `up`; or the charter, the disks and the logs of `serve`. */
    this.dir = options.dir ?? join(mkdtempSync(join(tmpdir(), 'parliament-')), 'island')
    /** The folder around `dir`, which has room for the files of a test. */
    this.folder = dirname(this.dir)
    this.charter = join(this.dir, 'charter')
  }

  // Starting and stopping

  /**
   * Starts all priests, and waits until the parliament answers. After `stop` it starts them on the same data.
   * @param {readonly string[]} flags of `up`, or of each `serve`
   */
  async start(...flags) {
    this.#flags = flags
    // A test that has prepared the folder may have done so to keep a priest out.
    const isNew = !existsSync(this.dir)
    try {
      const line = await (this.mode === 'up' ? this.#startUp(flags) : this.#startServe())
      this.#ready = /** @type {Ready} */ (line)
      // `found` waits for all priests, but `up` is ready with a majority.
      if (this.mode === 'up' && isNew && this.#isPlain) await this.inStep()
      return this.ready
    } catch (error) {
      await this.stop('SIGKILL')
      throw error
    }
  }

  async #startServe() {
    if (!existsSync(this.charter)) await this.init()
    for (const name of this.#hosts.keys()) this.startPriest(name)
    return await this.found()
  }

  /** Founds the parliament of `serve`. It waits longer than other commands, since the priests may still be starting. */
  found() {
    return this.#succeed(['found', '--deadline', `${START_MS}ms`], 2 * START_MS)
  }

  /** @param {readonly string[]} flags @returns {Promise<Json>} */
  async #startUp(flags) {
    const { count } = this.#options
    const size = count === undefined ? [] : ['--priests', `${count}`]
    const level = flags.includes('--log-level') ? [] : ['--log-level', 'warn']
    this.#last.set('up', this.spawn('up', ...this.target, '--port', '0', ...size, ...level, ...flags))
    // The address of the chamber page has another token at each start.
    const { chamber: _, ...line } = await this.up.says(() => true, START_MS)
    if (line.event !== 'ready') throw new Error(`${this.up}`)
    this.priests = /** @type {Priest[]} */ (line.priests)
    // On folders without an island.json, a majority may answer before the last priest has a port. One that has stopped
    // for good never gets one.
    if (this.priests.some(({ name, url }) => url === null && !this.lagging.includes(name)))
      await this.comesTo(...this.names).catch(() => {})
    return line
  }

  /**
   * Lets the parliament live until all that was written so far is older than the history of each priest, as it is after
   * months. All priests must run. It leaves no keys, and takes about 130 MiB of writes with the default `--history`.
   *
   * Do not call it within a minute after a priest has sent a backup or a snapshot. That priest keeps all later decrees
   * for so long, and a fast machine has used up its rounds by then.
   */
  async age() {
    const [{ passed } = { passed: 0 }] = await this.settled()
    for (let round = 0; round < AGEING_ROUNDS_MAX; round++) {
      await liveAWhile(() => this.citizen())
      if ((await this.settled()).every(({ historyFrom = 0 }) => historyFrom > passed + 1)) return
    }
    throw new Error(`Decree ${passed} is still in the history: ${JSON.stringify(await this.statuses())}`)
  }

  /** Writes the charter. Call it before `start` to change that, or to fill disks. @param {readonly string[]} flags */
  async init(...flags) {
    const { count = 3, hosts = Array.from({ length: count }, () => ({})) } = this.#options
    const names = await this.addHosts(...hosts)
    await this.json('init', ...names.map((name) => this.hostOf(name)), ...flags)
  }

  /** Adds or replaces machines, on which `startPriest` can run. @param {readonly Host[]} hosts @returns their names */
  async addHosts(...hosts) {
    mkdirSync(this.dir, { recursive: true })
    // The port of a priest that is not running is free too.
    const taken = [...this.#hosts.values()].map(({ address }) => address)
    const ports = await freePorts(hosts.length + taken.length)
    const free = ports.map((port) => `127.0.0.1:${port}`).filter((address) => !taken.includes(address))
    return hosts.map((host, place) => {
      const name = host.name ?? known(NAMES[this.#hosts.size], 'further name')
      this.#hosts.set(name, { address: `${free[place]}`, ...host })
      return name
    })
  }

  /**
   * Starts one priest at its address, without waiting for it. Under `up`, it knows god only through `flags`.
   * @param {string} name
   * @param {{ release?: string, flags?: readonly string[] }} options under `serve`, the host keeps this `release`
   * @returns {Process}
   */
  startPriest(name, { release, flags = [] } = {}) {
    const url = this.urlOf(name)
    const host = this.#hosts.get(name)
    if (host !== undefined && release !== undefined) host.release = release
    const words =
      host === undefined
        ? ['priest', '--name', name, '--listen', new URL(url).host]
        : ['serve', '--charter', host.charter ?? this.charter, '--host', this.hostOf(name), ...this.#flags]
    const command = [...(host?.runner ?? []), ...this.#commandOf(release ?? host?.release), ...words, ...flags]
    const log = host && { log: join(this.dir, `${name}.log`) }
    const started = this.launch([...command, '--dir', this.diskOf(name), '--json'], log)
    this.#last.set(name, started)
    const [priest, place] = [{ name, url, pid: started.pid }, this.names.indexOf(name)]
    this.priests = place < 0 ? [...this.priests, priest] : this.priests.with(place, priest)
    if (this.#options.restart)
      void started.ended.then(async () => {
        await sleep(RESTART_MS)
        if (started.child.signalCode === 'SIGKILL' && !this.#stopped.has(started)) this.startPriest(name, { flags })
      })
    return started
  }

  /** Ends a priest, and waits for that. Only god restarts it. @param {string} name @param {NodeJS.Signals} how */
  async stopPriest(name, how = 'SIGTERM') {
    if (this.mode === 'up') return await haveEnded([await this.signal(name, how)])
    const priest = this.processOf(name)
    this.#stopped.add(priest)
    const code = await priest.stop(how)
    if (code !== (how === 'SIGKILL' ? null : 0)) throw new Error(`${name} did not end by ${how}. ${priest}`)
  }

  /** Stops a priest of `serve` for good. Its disk stays. @param {string} name @param {NodeJS.Signals} [how] */
  async retire(name, how) {
    await this.stopPriest(name, how)
    this.priests = this.priests.filter((priest) => priest.name !== name)
    this.#hosts.delete(name)
  }

  /** Signals the process that the status names. @param {string} name @param {NodeJS.Signals} how @returns its pid */
  async signal(name, how) {
    const { pid } = await this.becomes(name, 'answers', () => true)
    process.kill(pid, how)
    return pid
  }

  /** Lets all frozen priests go on. */
  thaw() {
    for (const pid of this.#livingPids()) signal(pid, 'SIGCONT')
  }

  /** Closes its clients and ends its processes. @param {NodeJS.Signals} how @returns how many had to be killed */
  async stop(how = 'SIGTERM') {
    for (const citizen of this.#citizens.splice(0)) citizen.close()
    this.#observers.clear()
    Cluster.#running.delete(this)
    this.thaw()
    for (const each of this.#processes) this.#stopped.add(each)
    const running = this.#processes.filter(({ hasEnded }) => !hasEnded)
    await Promise.all(running.map((each) => each.stop(how)))
    // The priests of `up` outlive a god that was killed. One that it has not recorded yet is found by `down`.
    const orphans = this.#livingPids()
    for (const pid of orphans) signal(pid, 'SIGKILL')
    if (orphans.length > 0 && this.#last.has('up')) await this.run('down')
    return orphans.length + running.filter(({ child }) => child.signalCode === 'SIGKILL').length
  }

  /** Kills what is still running, and removes the files. */
  async remove() {
    await this.stop('SIGKILL')
    // What it has started may have started more: the priests of another island, or the command of a lock.
    if (this.#options.dir === undefined && this.#processes.length > 0)
      await eventually(`the end of all in ${this.folder}`, () => {
        const left = processesIn(this.folder).filter(isOwn)
        for (const pid of left) signal(pid, 'SIGKILL')
        return left.length === 0
      })
    rmSync(this.#options.dir ?? this.folder, { recursive: true, force: true, maxRetries: 5 })
  }

  #livingPids() {
    const recorded = existsSync(join(this.dir, 'island.json')) ? this.record().priests : []
    const pids = new Set([...this.#pids, ...[...this.priests, ...recorded].flatMap(({ pid }) => pid ?? [])])
    return [...pids].filter((pid) => runsWith(pid, this.dir))
  }

  // Where things are

  /** @returns {Ready} */
  get ready() {
    return { ...known(this.#ready, 'parliament before the start'), priests: this.priests }
  }

  get names() {
    return this.priests.map(({ name }) => name)
  }

  get urls() {
    return this.priests.map(({ url }) => url)
  }

  /** The flags with which a command finds this parliament. */
  get target() {
    return this.mode === 'up' ? ['--dir', this.dir] : ['--charter', this.charter]
  }

  /** The options that a client needs besides `at`. @returns {CitizenOptions} */
  get access() {
    if (this.mode === 'up') return this.#options.access ?? {}
    const read = (/** @type {string} */ file) => readFileSync(join(this.charter, file), 'utf8')
    return { secret: read('secret').trim(), tls: { ca: read('ca.crt') } }
  }

  /** The process of `up`, which is god. */
  get up() {
    return this.processOf('up')
  }

  /** The last one that `startPriest` has started. Its log is on stdout. @param {string} name */
  processOf(name) {
    return known(this.#last.get(name), `process of ${name}`)
  }

  /** @param {string} name */
  urlOf(name) {
    const host = this.#hosts.get(name)
    return host ? `wss://${host.address}` : known(this.urls[this.names.indexOf(name)], name)
  }

  /** Its `--host`. @param {string} name */
  hostOf(name) {
    return `${name}=${new URL(this.urlOf(name)).host}`
  }

  /** Its `--dir`. @param {string} name */
  diskOf(name) {
    return this.mode === 'up' ? this.dir : (this.#hosts.get(name)?.disk ?? join(this.dir, `disk-of-${name}`))
  }

  /** The folder of its ledger. @param {string} name */
  folderOf(name) {
    return join(this.diskOf(name), name)
  }

  /** The island.json of `up`. @returns {Json & { priests: readonly Priest[] }} */
  record() {
    return JSON.parse(readFileSync(join(this.dir, 'island.json'), 'utf8'))
  }

  // Commands

  /**
   * Starts any program, which ends with the cluster.
   * @param {readonly string[]} command
   * @param {ProcessOptions} [options]
   */
  launch(command, options) {
    const started = new Process(command, { ...this.#options.spawn, ...options })
    this.#processes.push(started)
    Cluster.#running.add(this)
    return started
  }

  /** Starts `parliament WORDS --json`. @param {readonly string[]} words */
  spawn(...words) {
    return this.launch([...this.#commandOf(), ...words, '--json'])
  }

  /** Runs `parliament WORDS --json` for this parliament, to its end. @param {readonly string[]} words */
  async run(...words) {
    const { code, stdout } = await this.#finish(words, this.#deadlineMs)
    return { code, said: linesOf(stdout) }
  }

  /** As `run`, but it must succeed. @param {readonly string[]} words @returns {Promise<Json>} its first line */
  json(...words) {
    return this.#succeed(words, this.#deadlineMs)
  }

  /** @param {readonly string[]} words @param {number} deadlineMs */
  async #succeed(words, deadlineMs) {
    const { code, stdout, stderr } = await this.#finish(words, deadlineMs)
    if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}:\n${stdout}${stderr}\n${this.#report()}`)
    return linesOf(stdout)[0] ?? {}
  }

  /** @param {readonly string[]} words @param {number} deadlineMs */
  async #finish(words, deadlineMs) {
    try {
      if (this.#isPlain && Cluster.runShort !== null)
        return await Cluster.runShort({ args: [...words, ...this.target, '--json'], cwd: process.cwd(), deadlineMs })
      const command = this.spawn(...words, ...this.target)
      if ((await command.end(deadlineMs)) === 0 && isAdministrative(words)) await this.inStep()
      return await command.ended
    } catch (error) {
      throw new Error(`${error}\n${JSON.stringify(await this.statuses())}\n${this.#report()}`)
    }
  }

  /** Waits after a command that has succeeded, at whichever parliament of a test. @param {readonly string[]} words */
  static async afterCommand(words) {
    if (isAdministrative(words)) await Promise.all([...Cluster.#running].map((cluster) => cluster.inStep()))
  }

  get #isPlain() {
    return this.release === THIS_BUILD && !this.#options.command && !this.#options.spawn
  }

  #commandOf(release = this.release) {
    return this.#options.command ?? [process.execPath, programOf(release)]
  }

  /** What may explain a hang, since the files are removed after a test. */
  #report() {
    const files = this.names.flatMap((name) =>
      ['STOPPED.json', 'log.jsonl'].map((file) => join(this.folderOf(name), file)),
    )
    const ends = files
      .filter(existsSync)
      .flatMap((file) => [file, ...readFileSync(file, 'utf8').split('\n').slice(-40)])
    return [...this.#last.values(), ...ends].join('\n')
  }

  // Asking the priests

  /**
   * A client of all priests, or one that stays with this priest. Its administrative changes wait for `inStep`.
   * @param {string} [name]
   * @param {CitizenOptions} [options]
   */
  citizen(name, options) {
    const at = name === undefined ? this.urls : this.urlOf(name)
    const citizen = new Citizen({ at, learn: name === undefined, ...this.access, ...options })
    this.#citizens.push(citizen)
    return waitAfterChanges(citizen, () => this.inStep())
  }

  /** Waits until the priests have applied what one of them has, except those that are dead, frozen or `lagging`. */
  async inStep() {
    const lacksSecret = this.#flags.includes('--secret-file') && this.access.secret === undefined
    const running = () =>
      (this.#last.has('up') ? this.record().priests : this.priests).filter(
        ({ name, url, pid }) => url && pid && isAlive(pid) && !isFrozen(pid) && !this.lagging.includes(name),
      )
    if (lacksSecret || running().length < 2) return
    // These clients leave at once and have the name of a command, so that no table of clients shows them.
    const ask = (/** @type {Priest} */ { url }) => {
      const observer = new Citizen({ at: url, learn: false, name: 'parliament status', ...this.access })
      return observer
        .status({ deadlineMs: this.#deadlineMs / 4 })
        .catch(() => null)
        .finally(() => observer.close())
    }
    await inStep(() => Promise.all(running().map(ask)), this.#deadlineMs)
  }

  /** Null if it does not answer soon. To insist, use `becomes`. @param {string} name */
  async status(name) {
    const url = this.urlOf(name)
    const observer = this.#observers.get(url) ?? this.citizen(name)
    // A client is used again only if it got an answer, since it would otherwise pause ever longer between its dials.
    this.#observers.delete(url)
    const status = await statusOf(observer)
    if (status === null || this.#observers.has(url)) observer.close()
    else this.#observers.set(url, observer)
    if (status !== null) this.#pids.add(status.pid)
    return status
  }

  statuses(names = this.names) {
    return Promise.all(names.map((name) => this.status(name)))
  }

  /** Waits for such a status. @param {string} name @param {string} what @param {(status: Status) => boolean} is */
  becomes(name, what, is, deadlineMs = this.#deadlineMs) {
    const look = () => this.status(name).then((status) => (status !== null && is(status) ? status : null))
    return eventually(`${name} ${what}`, look, deadlineMs)
  }

  /**
   * Waits until a priest knows a president, and has applied what it had heard of by then.
   * Under load its lag is seldom 0.
   * @param {string} name
   */
  async catchesUp(name) {
    // It may still be loading its modules and its ledger, for which a first start has this time too.
    const startMs = Math.max(START_MS, this.#deadlineMs)
    const { applied, lag } = await this.becomes(name, 'is back', ({ president }) => president !== null, startMs)
    await this.becomes(name, 'has caught up', (status) => status.applied >= applied + lag)
  }

  /**
   * Waits until all priests answer with such a status.
   * @param {string} what
   * @param {(status: Status, first: Status) => boolean} is also gets the status of the first priest
   */
  all(what, is, deadlineMs = this.#deadlineMs, names = this.names) {
    const look = async () => {
      const all = (await this.statuses(names)).filter((status) => status !== null)
      return all.length === names.length && all.every((status) => is(status, all[0] ?? status)) ? all : null
    }
    return eventually(`all priests ${what}`, look, deadlineMs)
  }

  /** Waits until all priests but the absent ones name the same president. @param {readonly string[]} absent */
  async president(...absent) {
    const names = this.names.filter((name) => !absent.includes(name))
    /** @type {(status: Status, first: Status) => boolean} */
    const agrees = ({ president }, first) => president === first.president && names.includes(`${president}`)
    const [first] = await this.all('name one president', agrees, this.#deadlineMs, names)
    return `${first?.president}`
  }

  /** Waits until all priests hold the same decrees, at least up to this one. */
  settled(upTo = 0, deadlineMs = this.#deadlineMs) {
    return this.all(`hold decree ${upTo}`, ({ passed }, first) => passed >= upTo && passed === first.passed, deadlineMs)
  }

  /** Waits until `up` runs these priests and no others, after a change of the roll. @param {readonly string[]} names */
  async comesTo(...names) {
    const look = () => {
      const { priests } = this.record()
      const running = priests.filter(({ name, url, pid }) => names.includes(name) && url !== null && pid !== null)
      return priests.length === names.length && running.length === names.length ? priests : null
    }
    this.priests = await eventually(`an island of ${names.join(', ')}`, look, this.#deadlineMs)
    return this.priests
  }

  /** How often a priest of `serve` has become president so far, which it logs at the level `info`. */
  elections() {
    return this.#processes.reduce((sum, each) => sum + each.count('"event":"presides"'), 0)
  }
}

/** @param {Citizen} citizen of one priest @returns {Promise<Status | null>} null if the priest does not answer */
export async function statusOf(citizen) {
  try {
    return await citizen.status({ deadlineMs: STATUS_MS })
  } catch (error) {
    if (error instanceof ParliamentError) return null
    throw error
  }
}

/** @template T @param {T | undefined} value @param {string} what @returns {T} */
function known(value, what) {
  if (value === undefined) throw new Error(`The cluster has no ${what}.`)
  return value
}
