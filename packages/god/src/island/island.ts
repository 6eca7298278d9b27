import { join, resolve } from 'node:path'
import type { Disk } from '@paxon/ledger'
import type { Clock, Network } from '@paxon/messenger'
import type { Founding, Name } from '@paxon/synod'
import {
  checkOptionsOf,
  commandLine,
  KILL_AFTER_MS,
  type OptionNames,
  ParliamentError,
  shellWord,
  stretch,
} from '@paxon/wire'
import type { Logger } from 'pino'
import { chamberPages, PRIEST_CHANGES, type PriestChange } from '../chamber-server.ts'
import { God } from '../god.ts'
import { type GodSecrets, type Pages, portError, requireFreePort } from '../listen.ts'
import { waitUntil } from '../wait.ts'
import { hasPriest, lockIsland, pidOfPriest, requireWritable } from './folders.ts'
import {
  ISLAND_HOST,
  ISLAND_PORT,
  type IslandPriest,
  type IslandRecord,
  type IslandRequest,
  islandIn,
  isUrl,
  portOf,
  removeIsland,
  withPort,
  writeIsland,
} from './island-file.ts'
import {
  folderObjection,
  isUnfounded,
  parliamentObjection,
  requireNoCopyRunning,
  requireOneParliament,
  requireSameSecret,
} from './priest-checks.ts'
import {
  hasStoppedFile,
  isProcessRunning,
  isStoppedExit,
  LIFT_ADVICE,
  lastLogMessage,
  logFileIn,
  needsLift,
  PriestProcess,
  USAGE_EXIT,
} from './priest-process.ts'

/** How long a killed process may take to exit. */
const KILL_MS = 2_000
/** How long to wait for a priest to report its address, so that a hung one does not block the others. */
const ADDRESS_MS = 30_000
/** How often locks are checked while priests start or leave. */
const POLL_MS = 10
/**
 * How long to wait for a process to disappear after it releases its lock. Kept short, because an unreaped zombie never
 * disappears, and would use up the whole wait.
 */
const EXIT_MS = 300

export interface IslandOptions extends IslandRequest, Pick<GodSecrets, 'acceptSecrets'> {
  /** The folder of the island, with a folder for each priest. */
  readonly dir: string
  /** Whether priests that die are started again. */
  readonly restarts: boolean
  /** The folder with the chamber page, which god's port then serves; no page unless given. */
  readonly site?: string | undefined
  /**
   * @internal Lets other machines reach the priests. `listen` is the address to bind, `0.0.0.0` or `::`, and
   * `advertise` is the host name given to clients. Without a secret, anybody can then connect. God, and the addresses
   * in `island.json`, stay on loopback.
   */
  readonly exposure?: { readonly listen: string; readonly advertise: string } | undefined
  /** How priests are started. Null if this object is only used to stop priests that are already running. */
  readonly launch: {
    /** The script that provides the `priest` command. */
    readonly program: string
    /** More flags for each priest. */
    readonly flags: readonly string[]
  } | null
  readonly disk: Disk
  readonly network: Network
  readonly clock: Clock
  /** A random number in [0, 1). */
  readonly chance: () => number
  /**
   * The secret that priests, citizens and god share; none unless given. Priests read it from the file that
   * `launch.flags` names.
   */
  readonly secret?: string | undefined
  /** Returns this many random bytes, as hex digits. */
  readonly randomHex: (bytes: number) => string
  readonly logger: Logger
  /** God's `roundTripMs`. The priests get theirs through `launch.flags`. */
  readonly roundTripMs?: number | undefined
}

/** The options that `Island` shares with `endIsland`. */
export const ISLAND_OPTIONS: OptionNames<Omit<IslandOptions, 'size' | 'port' | 'restarts' | 'launch'>> = {
  dir: true,
  site: true,
  exposure: true,
  disk: true,
  network: true,
  clock: true,
  chance: true,
  secret: true,
  acceptSecrets: true,
  randomHex: true,
  logger: true,
  roundTripMs: true,
}

/**
 * A parliament on one machine, in one folder: god, and a process for each priest. This is what `parliament up` runs. An
 * operating system lock allows only one god per folder, and is released if god is killed.
 */
export class Island {
  /** Resolves once the priests being stopped have exited and god is closed. */
  readonly done: Promise<void>
  private readonly options: IslandOptions
  private readonly dir: string
  private readonly unlock: () => void
  private priests: readonly PriestProcess[]
  private readonly god: God
  /** The token required to change priests from the chamber page. */
  private readonly token: string
  private current: IslandRecord
  /** The id of the parliament in the ledgers at startup, or null. */
  private parliament: string | null = null
  /** The JSON that was written last. */
  private saved = ''
  /** Whether the last write of `island.json` failed and was logged. */
  private isUnwritten = false
  /** Whether the folder had an `island.json`. */
  private readonly isOld: boolean
  /** Whether god has ever started listening. */
  private entered = false
  /**
   * The queue of tasks that start or stop priest processes when the roll changes. Null until the priests in
   * `island.json` have been started.
   */
  private following: Promise<void> | null = null
  private ending: Promise<void> | null = null
  private readonly founded: Promise<Founding | ParliamentError>
  private readonly stopped: StoppedPriests
  private settle: (outcome: Founding | ParliamentError) => void = () => {}
  private end: (closing: Promise<void>) => void = () => {}

  /**
   * Locks the folder and reads what is there. Nothing is started before {@link raise}.
   * @throws ParliamentError USAGE: another god has the folder, the island has another size, or files cannot be read
   */
  constructor(options: IslandOptions) {
    checkOptionsOf('an Island', options, { ...ISLAND_OPTIONS, size: true, port: true, restarts: true, launch: true })
    this.options = options
    this.dir = resolve(options.dir)
    // Validate before locking, since locking creates a file and a refused call must change nothing.
    const { record } = islandIn(this.dir, options)
    if (options.launch !== null) requireWritable(record.priests.map(({ name }) => join(this.dir, name)))
    this.unlock = lockIsland(options.disk, this.dir)
    this.founded = new Promise((settle) => {
      this.settle = settle
    })
    this.done = new Promise((end) => {
      this.end = end
    })
    try {
      // Read again under the lock: until then another god may have changed it.
      const { isOld, record } = islandIn(this.dir, options)
      this.isOld = isOld
      this.current = record
    } catch (error) {
      this.unlock()
      throw error
    }
    const names = this.current.priests.map((priest) => priest.name)
    this.stopped = new StoppedPriests(
      this.dir,
      () => this.priests.map(({ name }) => name),
      (name) => this.argumentsOf(name),
    )
    this.priests = names.map((name) => this.processOf(name))
    this.token = options.randomHex(16)
    const { network, clock, chance, randomHex, secret, acceptSecrets, roundTripMs, logger } = options
    this.god = new God({
      ...{ network, clock, chance, randomHex, secret, acceptSecrets, roundTripMs, logger },
      ...(options.site === undefined ? {} : { pages: this.pages(options.site) }),
      names,
      host: ISLAND_HOST,
      port: portOf(this.current.god),
      objection: (hello) =>
        options.launch === null
          ? folderObjection(hello, options.disk, this.dir)
          : parliamentObjection(hello, this.parliament),
      listener: {
        onMet: ({ name, pid, address }) => {
          this.priest(name)?.connected(pid)
          // For a priest exposed to other machines, record its loopback address, which has the same port and needs no
          // DNS lookup.
          const url =
            address.peer === `ws://${ISLAND_HOST}:${portOf(address.citizens)}` ? address.peer : address.citizens
          this.update(name, isUrl(url) ? { url, pid } : { pid })
          if (url !== address.citizens && options.exposure === undefined && options.launch !== null)
            this.warnOfExposure(name, address.citizens)
        },
        onLost: (name) => this.priest(name)?.disconnected(),
        onFounded: (founding) => {
          // A new parliament in the same folder restarts decree numbering, so drop the old `rollAt`.
          const { rollAt, ...rest } = this.current
          if (rollAt !== undefined && rest.parliament !== founding.parliament) this.current = rest
          this.write({ parliament: founding.parliament })
          this.settle(founding)
        },
        onRoll: () => this.followRoll(),
        onStopped: (why) => this.settle(new ParliamentError('USAGE', why)),
        onDown: () => this.leave(),
      },
    })
  }

  /**
   * Resolves with the error to show once so many priests have halted themselves that no majority remains. An operator
   * must then restart some of them.
   */
  get withoutMajority(): Promise<ParliamentError> {
    return this.stopped.tooMany
  }

  /** The URL of the chamber page, including the token for changing priests. Null if there is no page. */
  get chamber(): string | null {
    return this.options.site === undefined ? null : `${this.origin}/#token=${this.token}`
  }

  /** @internal Where other machines reach the first priest, with the option `exposure`. */
  get advertised(): string | undefined {
    const { exposure } = this.options
    return exposure && `ws://${exposure.advertise}:${portOf(this.current.priests[0]?.url ?? '')}`
  }

  /** @internal Keeps loggers from printing this object's fields, which hold secrets and keys. */
  toJSON(): object {
    return { dir: this.dir }
  }

  /** @internal Like `toJSON`, for `console.log`. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.toJSON()
  }

  /** See {@link God.setSecrets}. Affects only god: the priests read their own secret files. */
  setSecrets(secrets: GodSecrets): void {
    this.god.setSecrets(secrets)
  }

  /** The content of `island.json`. */
  get record(): IslandRecord {
    return this.current
  }

  /**
   * Opens god's port, takes over priests that are already running, and starts the others. Then waits until a parliament
   * is founded or discovered, and the priests' addresses are known.
   *
   * @throws ParliamentError USAGE if that is impossible. Priests started here are then stopped; the others keep
   * running.
   */
  async raise(): Promise<Founding> {
    try {
      this.parliament = requireOneParliament(this.options.disk, this.dir, this.current)
      if (this.parliament !== null) await this.requireNoCopyRunning(this.parliament)
      this.requireNoAdoptionIfExposed()
      await this.choosePorts()
      await this.requireFreePorts()
      await this.enter()
      if (this.entered) this.save()
      await this.requireSameSecrets()
      for (const priest of this.priests) priest.start(this.entry(priest.name).pid)
      this.following = Promise.resolve()
      this.followRoll()
    } catch (error) {
      await this.giveUp()
      throw error
    }
    const outcome = await Promise.race([this.founded, this.withoutMajority])
    if (outcome instanceof ParliamentError) {
      await this.giveUp()
      throw outcome
    }
    await this.awaitAddresses()
    return outcome
  }

  /**
   * Stops the priests of an island whose god is gone: adopts them, waits for them to reconnect, and tells them to exit.
   * Uses signals if another program has god's port.
   * @param reconnectMs how long priests may take to connect
   * @throws ParliamentError UNREACHABLE, as for {@link leave}
   */
  async endAll(reconnectMs: number): Promise<void> {
    const { clock, logger } = this.options
    await this.enter().catch((error: unknown) => logger.warn({ event: 'god not entered' }, String(error)))
    this.adoptRunning()
    await waitUntil(clock, this.entered ? reconnectMs : 0, POLL_MS, () =>
      this.priests.every((priest) => !priest.isAlive || this.god.connected.includes(priest.name)),
    )
    await this.leave()
    await this.done
  }

  /**
   * Stops all priests, including adopted ones, within 3 s, then closes god.
   * @throws ParliamentError UNREACHABLE, naming the priests that have not exited
   */
  leave(): Promise<void> {
    this.ending ??= this.leaveNow()
    return this.ending
  }

  /** Calls `leave` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.leave()
  }

  /**
   * After a failed start, stops god and the priests that this object started. Priests that were already running stay
   * up.
   */
  giveUp(): Promise<void> {
    this.ending ??= this.giveUpNow()
    return this.ending
  }

  /** Kills all priests immediately, without waiting for a graceful shutdown. */
  kill(): void {
    this.options.logger.info({ event: 'all killed' }, 'killing the priests that still run')
    for (const priest of this.priests) {
      priest.stopRestarting()
      priest.signal('SIGKILL')
    }
  }

  private followRoll(): void {
    const failed = (error: unknown) => this.options.logger.error({ event: 'roll not followed' }, String(error))
    this.following &&= this.following.then(() => this.matchRoll()).catch(failed)
  }

  /** Starts a process for each current or requested member of the roll, and stops the others. Their folders stay. */
  private async matchRoll(): Promise<void> {
    const { roll } = this.god
    // Ignore an outdated roll: the first priest to connect may have missed the latest changes.
    if (roll === null || roll.changedAt === 0 || roll.changedAt < (this.current.rollAt ?? 0)) return
    const needed = new Set([...roll.seats.map(({ name }) => name), ...roll.wanted])
    for (const name of needed) {
      // Skip a priest that was started by hand in another folder.
      const runsElsewhere = this.god.connected.includes(name) && !this.runs(name)
      if (this.priest(name) === undefined && !runsElsewhere) await this.addPriest(name)
    }
    if (this.ending === null) this.write({ rollAt: roll.changedAt })
    if (roll.isSettled) await this.removePriests(this.priests.filter(({ name }) => !needed.has(name)))
  }

  /**
   * Starts a new priest on the first port after god's that the island does not use, or on any free port if that one is
   * taken.
   */
  private async addPriest(name: Name): Promise<void> {
    const { network, clock } = this.options
    const taken = this.current.priests.map(({ url }) => portOf(url ?? ''))
    let port = portOf(this.current.god) + 1
    while (taken.includes(port)) port += 1
    const isFree = (await portError({ network, host: ISLAND_HOST, port }, clock)) === null
    if (this.ending !== null) return
    this.write({
      priests: [...this.current.priests, { name, url: isFree ? `ws://${ISLAND_HOST}:${port}` : null, pid: null }],
    })
    const priest = this.processOf(name)
    this.priests = [...this.priests, priest]
    priest.start()
    if (this.options.exposure === undefined) return
    this.options.logger.warn(
      { event: 'priest exposed', priest: name, url: this.entry(name).url },
      `is added, but "up --listen" starts only an island with one priest: before you stop "up", take all but one out with "${commandLine('roll remove', ['NAME'], { dir: this.dir })}"`,
    )
  }

  private async removePriests(priests: readonly PriestProcess[]): Promise<void> {
    if (priests.length === 0 || this.ending !== null) return
    for (const priest of priests) {
      const text = `has no seat and is ended; ${join(this.dir, priest.name)} is not needed any more`
      this.options.logger.info({ event: 'priest removed', priest: priest.name }, text)
      priest.stopRestarting()
      priest.signal('SIGTERM')
      this.stopped.remove(priest.name)
    }
    await this.awaitEnd(priests)
    if (this.ending !== null) return
    this.priests = this.priests.filter((priest) => !priests.includes(priest))
    this.write({ priests: this.current.priests.filter(({ name }) => this.priest(name) !== undefined) })
  }

  /** Opens god's port, unless the island is already shutting down. */
  private async enter(): Promise<void> {
    if (this.ending !== null) return
    await this.god.enter(portOf(this.current.god))
    this.entered = true
    this.current = { ...this.current, god: `ws://${ISLAND_HOST}:${this.god.port}`, pid: process.pid }
  }

  /**
   * Checks that these priests are not already running from a copy of this folder. It probes their previous addresses,
   * so it must run before `choosePorts` changes them.
   *
   * @throws ParliamentError USAGE
   */
  private async requireNoCopyRunning(parliament: string): Promise<void> {
    const isRunningHere = (name: Name) => this.runs(name)
    const urls = this.current.priests.flatMap(({ name, url }) => (url === null || isRunningHere(name) ? [] : url))
    await requireNoCopyRunning({ dir: this.dir, parliament, urls, isRunningHere }, this.options)
  }

  /**
   * Warns that a priest that was already running is reachable from other machines. Not an error, since it may be
   * intentional.
   */
  private warnOfExposure(priest: Name, url: string): void {
    this.options.logger.warn(
      { event: 'priest exposed', priest, url },
      `was started earlier for clients at ${url}, so other machines may still reach it: stop "up" and start it again to close that port`,
    )
  }

  /**
   * Refuses the option `exposure` (listening for other machines) if a priest is already running, since its listen
   * address cannot change.
   *
   * @throws ParliamentError USAGE
   */
  private requireNoAdoptionIfExposed(): void {
    const running = this.options.exposure && this.current.priests.find(({ name }) => this.runs(name))
    if (running === undefined) return
    throw new ParliamentError(
      'USAGE',
      `${running.name} is still running, so --listen cannot apply to it: stop it first with "${commandLine('down', [], { dir: this.dir })}"`,
    )
  }

  /**
   * Chooses the ports when starting from an existing folder:
   *
   * - By default, the recorded ports are kept. A freshly restored folder has none, and gets them here.
   * - `--port 0` replaces only those that another program has taken.
   * - A different `--port` is refused while a priest is running, since that priest would look for god on the old port.
   *
   * @throws ParliamentError USAGE
   */
  private async choosePorts(): Promise<void> {
    const { port } = this.options
    const own = portOf(this.current.god)
    const hasPorts = this.current.priests.some(({ url }) => url !== null)
    const staysOwn = port === null || port === own
    if (!this.isOld || (hasPorts && staysOwn)) return
    const running = this.current.priests.flatMap(({ name }) => (this.runs(name) ? [name] : []))
    if (running.length === 0)
      this.current =
        hasPorts && port === 0
          ? await this.withoutTakenPorts(this.current)
          : withPort(port ?? ISLAND_PORT, this.current)
    else if (!staysOwn && port !== 0)
      throw new ParliamentError(
        'USAGE',
        `god's port in ${this.dir} stays ${own} while priests are running there (${running.join(', ')}): leave out --port, or end them first with "${commandLine('down', [], { dir: this.dir })}"`,
      )
  }

  /** Returns `record` with each port that another program has taken cleared, so that a free one is picked. */
  private async withoutTakenPorts(record: IslandRecord): Promise<IslandRecord> {
    const { network, clock } = this.options
    const isFree = async (url: string) =>
      (await portError({ network, host: ISLAND_HOST, port: portOf(url) }, clock)) === null
    const withFreePort = async (priest: IslandPriest) =>
      priest.url === null || (await isFree(priest.url)) ? priest : { ...priest, url: null }
    return {
      ...record,
      god: (await isFree(record.god)) ? record.god : `ws://${ISLAND_HOST}:0`,
      priests: await Promise.all(record.priests.map(withFreePort)),
    }
  }

  /**
   * Waits until each running priest's address is known. A priest that picks a free port reports it on connecting to
   * god, which may be after an existing parliament is discovered.
   */
  private async awaitAddresses(): Promise<void> {
    const isKnown = ({ name, url }: IslandPriest) => url !== null || this.priest(name)?.isAlive !== true
    await waitUntil(this.options.clock, ADDRESS_MS, POLL_MS, () => this.current.priests.every(isKnown))
  }

  /**
   * Checks that all needed ports are free before any priest is started.
   *
   * @throws ParliamentError USAGE
   */
  private async requireFreePorts(): Promise<void> {
    const { network, clock } = this.options
    for (const { name, url } of this.current.priests) {
      if (url === null || this.runs(name)) continue
      try {
        await requireFreePort(name, { network, host: ISLAND_HOST, port: portOf(url) }, clock)
      } catch (error) {
        // Someone may just have started this priest by hand, which would explain the taken port. So check again whether
        // it runs.
        if (!this.runs(name)) throw error
      }
    }
  }

  /**
   * Checks that running priests have god's secret.
   *
   * @throws ParliamentError USAGE
   */
  private async requireSameSecrets(): Promise<void> {
    const running = this.current.priests.filter(({ name }) => this.runs(name))
    await Promise.all(
      running.map(({ name, url }) => (url === null ? null : requireSameSecret(name, url, this.options))),
    )
  }

  private adoptRunning(): void {
    for (const priest of this.priests)
      if (!priest.isAlive && this.runs(priest.name)) priest.adopt(this.entry(priest.name).pid)
  }

  private async leaveNow(): Promise<void> {
    const { logger, clock } = this.options
    try {
      // There may be running priests that `raise` has not adopted yet.
      this.adoptRunning()
    } catch (error) {
      logger.warn({ event: 'not looked at' }, String(error))
    }
    logger.info({ event: 'all leave' }, 'telling all priests to leave')
    for (const priest of this.priests) {
      priest.stopRestarting()
      if (!this.god.connected.includes(priest.name)) priest.signal('SIGTERM')
    }
    this.god.tellAllToLeave()
    await this.awaitEnd(this.priests)
    // Close in the next event loop iteration, so that a waiting `down` command still gets its answer.
    clock.after(0, () => this.end(this.close()))
    const left = this.priests.filter((priest) => priest.isAlive).map((priest) => priest.name)
    if (left.length === 0) return
    const why = `${left.join(', ')} in ${this.dir} did not end, and the process id is not known: end it by hand`
    throw new ParliamentError('UNREACHABLE', why)
  }

  /**
   * Undoes a failed start. If the folder is new and no parliament was founded, also removes `island.json`, so that the
   * next attempt can choose other ports.
   */
  private async giveUpNow(): Promise<void> {
    for (const priest of this.priests) priest.stopRestarting()
    const ours = this.priests.filter((priest) => !priest.isAdopted)
    for (const priest of ours) priest.signal('SIGTERM')
    await this.awaitEnd(ours)
    await this.close()
    if (this.entered && !this.isOld && this.current.parliament === null) removeIsland(this.dir)
    this.end(Promise.resolve())
  }

  /** Waits until `priests` have exited, and kills those that take too long. */
  private async awaitEnd(priests: readonly PriestProcess[]): Promise<void> {
    const { clock } = this.options
    const pids = priests.flatMap((priest) => priest.pid ?? [])
    // `filter`, not `every`: `checkEnded` has side effects and must run for each priest.
    const haveEnded = () => priests.filter((priest) => !priest.checkEnded()).length === 0
    if (!(await waitUntil(clock, stretch(KILL_AFTER_MS, this.options.roundTripMs), POLL_MS, haveEnded))) {
      for (const priest of priests) priest.signal('SIGKILL')
      await waitUntil(clock, KILL_MS, POLL_MS, haveEnded)
    }
    await waitUntil(clock, EXIT_MS, POLL_MS, () => !pids.some(isProcessRunning))
  }

  private async close(): Promise<void> {
    await this.god.close()
    if (this.entered) this.write({ pid: null })
    this.unlock()
  }

  /** The chamber page's origin, which priests started here accept connections from. */
  private get origin(): string {
    return `http://${ISLAND_HOST}:${portOf(this.current.god)}`
  }

  private pages(site: string): Pages {
    return chamberPages({
      site,
      token: this.token,
      origin: () => this.origin,
      facts: () => ({
        priests: this.current.priests.flatMap(({ name, url }) => (url === null ? [] : { name, url })),
        hasSecret: this.options.secret !== undefined,
        changes: PRIEST_CHANGES,
        troubles: Object.fromEntries(this.priests.flatMap(({ name, trouble }) => (trouble ? [[name, trouble]] : []))),
      }),
      change: (name, change) => this.changePriest(name, change),
    })
  }

  /** @throws ParliamentError */
  private async changePriest(name: Name, change: PriestChange): Promise<void> {
    const priest = this.priest(name)
    if (priest === undefined || this.ending !== null)
      throw new ParliamentError('BAD_REQUEST', `${name} cannot be changed: the parliament is ending`)
    this.options.logger.info({ event: 'command', command: change, priest: name }, `gets "${change}" from the console`)
    if (change === 'absent') return this.god.setPresence(name, false)
    if (change === 'freeze') return priest.signal('SIGSTOP')
    if (change === 'kill') return priest.kill()
    priest.bringBack()
    if (this.god.connected.includes(name)) await this.god.setPresence(name, true)
  }

  private processOf(name: Name): PriestProcess {
    const { restarts, clock, logger } = this.options
    const folder = join(this.dir, name)
    return new PriestProcess({
      name,
      folder,
      command: () => this.commandOf(name),
      isLocked: () => this.runs(name),
      lockedBy: (known) => pidOfPriest(folder, known),
      restarts,
      clock,
      logger,
      onPid: (pid) => {
        if (pid !== null) this.stopped.remove(name)
        this.update(name, { pid })
      },
      onStopped: () => this.stopped.add(name),
      onExit: (code) => {
        // Decide whether this exit fails the whole startup. A usage error does, since it would recur on restart. So
        // does a fatal error before the parliament is founded, since founding needs every priest.
        const why = `${name} could not be started: ${lastLogMessage(folder) ?? `see ${logFileIn(folder)}`}`
        const isOver =
          code === USAGE_EXIT || (isStoppedExit(code) && isUnfounded(this.options.disk, this.dir, this.current))
        if (isOver) this.settle(new ParliamentError('USAGE', why))
      },
    })
  }

  /** The arguments for node that start a priest. */
  private commandOf(name: Name): string[] {
    const { launch } = this.options
    if (launch === null) throw new Error(`${name} is not to be started`)
    return [launch.program, ...this.argumentsOf(name), '--log-file', logFileIn(join(this.dir, name))]
  }

  /** Returns the `parliament` CLI arguments that start this priest. */
  private argumentsOf(name: Name): string[] {
    const { url } = this.entry(name)
    const listen = this.listenFlags(url === null ? 0 : portOf(url))
    const flags = ['--name', name, '--god', this.current.god, '--dir', this.dir, ...listen]
    const page = this.options.site === undefined ? [] : ['--allow-origin', this.origin]
    return ['priest', ...flags, ...page, ...(this.options.launch?.flags ?? [])]
  }

  private listenFlags(port: number): string[] {
    const { exposure, secret } = this.options
    if (exposure === undefined || port === 0) return ['--listen', `${ISLAND_HOST}:${port}`]
    return [
      ...['--listen', `${exposure.listen === '::' ? '[::]' : exposure.listen}:${port}`],
      ...['--advertise', `ws://${ISLAND_HOST}:${port}`],
      ...['--advertise-citizens', `ws://${exposure.advertise}:${port}`],
      ...(secret === undefined ? ['--insecure'] : []),
    ]
  }

  private runs(name: Name): boolean {
    return hasPriest(this.options.disk, join(this.dir, name))
  }

  private priest(name: Name): PriestProcess | undefined {
    return this.priests.find((priest) => priest.name === name)
  }

  private entry(name: Name): IslandPriest {
    return this.current.priests.find((priest) => priest.name === name) ?? { name, url: null, pid: null }
  }

  private update(name: Name, change: Partial<IslandPriest>): void {
    const priests = this.current.priests.map((priest) => (priest.name === name ? { ...priest, ...change } : priest))
    this.write({ priests })
  }

  /** Updates `island.json`. A failed write, as on a full disk, is only logged; the next one rewrites the whole file. */
  private write(change: Partial<IslandRecord>): void {
    this.current = { ...this.current, ...change }
    try {
      this.save()
      this.isUnwritten = false
    } catch (error) {
      if (!this.isUnwritten) this.options.logger.error({ event: 'island not written' }, String(error))
      this.isUnwritten = true
    }
  }

  /** @throws ParliamentError USAGE */
  private save(): void {
    const text = JSON.stringify(this.current)
    if (text === this.saved) return
    writeIsland(this.dir, this.current)
    this.saved = text
  }
}

/** Tracks the priests that halted themselves and stay down until started with `--resume` or `--lift`. */
class StoppedPriests {
  /** Resolves once the remaining priests are not a majority. */
  readonly tooMany: Promise<ParliamentError>
  private readonly dir: string
  private readonly names: () => readonly Name[]
  private readonly argumentsOf: (name: Name) => readonly string[]
  private readonly stopped = new Set<Name>()
  private settle: (why: ParliamentError) => void = () => {}

  /**
   * @param names all priests of the island
   * @param argumentsOf the CLI arguments that start a priest by hand
   */
  constructor(dir: string, names: () => readonly Name[], argumentsOf: (name: Name) => readonly string[]) {
    this.dir = dir
    this.names = names
    this.argumentsOf = argumentsOf
    this.tooMany = new Promise((settle) => {
      this.settle = settle
    })
  }

  add(name: Name): void {
    this.stopped.add(name)
    if (2 * this.stopped.size < this.names().length) return
    // Include priests that are still starting but will exit because of their STOPPED.json.
    const all = this.names().filter((each) => this.stopped.has(each) || hasStoppedFile(join(this.dir, each)))
    const start = commandLine(this.argumentsOf(name).map(shellWord).join(' '), [], { resume: true })
    const next = needsLift(join(this.dir, name))
      ? `Then ${LIFT_ADVICE}`
      : `When the cause is gone start each with --resume ("${start}"), then run "parliament up" again`
    this.settle(
      new ParliamentError(
        'USAGE',
        `no majority is left without ${all.join(', ')}, which stopped by themselves: STOPPED.json and the log in each folder say why. ${next}`,
      ),
    )
  }

  remove(name: Name): void {
    this.stopped.delete(name)
  }
}
