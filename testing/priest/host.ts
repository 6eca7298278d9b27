import { SimulatedDisk } from '@paxon/ledger'
import { MemoryNetwork } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import type { ParliamentError, PriestStatus } from '@paxon/wire'
import { type Log, MemoryNote, Priest, type PriestOptions } from '../../packages/priest/src/index.ts'
import type { Surroundings } from './surroundings.ts'

/** The port of every priest. */
export const PORT = 4701
export const GOD_URL = 'ws://god:4700'

/** Pseudo-random numbers in [0, 1) that are the same in every run. */
export function drawer(seed: number): () => number {
  let state = seed
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return state / 2 ** 32
  }
}

export type HostOptions = Partial<Omit<PriestOptions, 'name' | 'environment' | 'stoppedNote'>>

export type LogLine = Readonly<Record<string, unknown>> & { readonly msg: string; readonly time: number }

/** A machine with its disk, on which a priest can be started, killed and started again. */
export class Host {
  readonly name: Name
  readonly disk: SimulatedDisk
  readonly note = new MemoryNote()
  /** What was logged, `event: text`. */
  readonly log: string[] = []
  /** The same with all fields, the level and the island's time. */
  readonly lines: LogLine[] = []
  /** The most bytes that were written to the disk at once. */
  largestWrite = 0
  /** How the last life ended; null while it has not. */
  end: 'left' | ParliamentError | null = null
  /** How often the priest has waited for the end of an iteration, and for the end of a call. */
  readonly waitedFor = { iterations: 0, calls: 0 }
  /** How long the next sync or read of its disk takes, ms. */
  syncMs = () => 1
  /** How far this machine's clock is ahead of the others, ms. */
  skewMs = 0
  /** What its calendar says, as Unix time in ms. While that is no number, its decrees have no dates. */
  date = () => Number.NaN
  heapLimitBytes = 2 ** 32
  memoryBytes = 2 ** 34
  /** This leaves room for 1,024 connections of citizens. */
  openFilesMax = 4_096
  /** Until then the event loop is busy with one call. */
  private busyUntil = 0
  /** Callbacks that are due since the process was paused; null while it runs. */
  private stopped: (() => void)[] | null = null
  /** How many timers of the last life have not fired. */
  timers = 0
  private readonly island: Surroundings
  private readonly machine: string
  private life: { readonly priest: Priest; readonly network: MemoryNetwork; dead: boolean } | null = null

  /** @param machine its name in the network; another one than the priest's for a second process with the same name */
  constructor(island: Surroundings, name: Name, machine: string = name) {
    this.island = island
    this.name = name
    this.machine = machine
    this.disk = new SimulatedDisk({ random: drawer(2), later: (call) => island.clock.after(this.syncMs(), call) })
    const { create } = this.disk
    this.disk.create = (path) => {
      const file = create.call(this.disk, path)
      const { write } = file
      file.write = (bytes, offset) => {
        this.largestWrite = Math.max(this.largestWrite, bytes.length)
        return write.call(file, bytes, offset)
      }
      return file
    }
    island.hub.addHost(machine)
  }

  get priest(): Priest {
    if (this.life === null) throw new Error(`${this.name} was never started`)
    return this.life.priest
  }

  get isUp(): boolean {
    return this.life !== null && !this.life.dead && this.end === null
  }

  get status(): PriestStatus {
    return this.priest.status()
  }

  get url(): string {
    return `ws://${this.name}:${PORT}`
  }

  get(path: string): { readonly status: number; readonly body: string } | null {
    return this.island.hub.get(`http://${this.name}:${PORT}${path}`)
  }

  /** Starts a priest; resolves or rejects as its enter() does. */
  start(options: HostOptions = {}): Promise<void> {
    const { clock, hub, chance } = this.island
    const network = new MemoryNetwork(hub, this.machine)
    this.end = null
    this.timers = 0
    const after = (ms: number, call: () => void) => {
      const isMine = () => this.life?.network === network && !this.life.dead
      let isSet = true
      const unset = () => {
        if (isSet && isMine()) this.timers -= 1
        isSet = false
      }
      this.timers += 1
      const cancel = clock.after(ms, () =>
        this.whenRunning(() => {
          if (!isSet) return
          unset()
          if (isMine()) call()
        }),
      )
      return () => {
        unset()
        cancel()
      }
    }
    const soon = (call: () => void) => {
      clock.after(0, () =>
        this.whenRunning(() => {
          if (this.life?.network === network && !this.life.dead) call()
        }),
      )
    }
    const counted = (of: 'iterations' | 'calls') => (call: () => void) => {
      this.waitedFor[of] += 1
      soon(call)
    }
    const priest = new Priest({
      name: this.name,
      hasOwnProcess: true,
      dir: 'island',
      god: [GOD_URL],
      listen: { host: this.machine, port: PORT },
      insecure: true,
      pageBytes: 64 * 1024,
      log: this.logger(),
      ...options,
      stoppedNote: this.note,
      environment: {
        clock: { now: () => Math.max(clock.now(), this.busyUntil) + this.skewMs, after },
        date: () => this.date(),
        network,
        disk: this.disk,
        chance,
        randomHex: (bytes) => hex(chance, bytes),
        endOfTurn: counted('iterations'),
        endOfCall: counted('calls'),
        residentBytes: () => 1,
        heapLimitBytes: this.heapLimitBytes,
        memoryBytes: this.memoryBytes,
        openFilesMax: this.openFilesMax,
        pid: 1,
      },
    })
    this.life = { priest, network, dead: false }
    const end = (how: 'left' | ParliamentError) => {
      if (this.life?.priest === priest) this.end = how
    }
    priest.done.then(() => end('left'), end)
    const entered = priest.enter()
    entered.catch(() => {})
    return entered
  }

  private logger(): Log {
    const at = (level: string) => (fields: Readonly<Record<string, unknown>>, msg: string) => {
      this.log.push(`${String(fields.event)}: ${msg}`)
      this.lines.push({ ...fields, level, msg, time: this.island.clock.now() })
    }
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
  }

  private whenRunning(call: () => void): void {
    const busyMs = this.busyUntil - this.island.clock.now()
    if (this.stopped !== null) this.stopped.push(call)
    else if (busyMs > 0) this.island.clock.after(busyMs, () => this.whenRunning(call))
    else call()
  }

  /** Makes the call under way take so long: timers, iterations and everything that arrives have to wait. */
  work(ms: number): void {
    this.busyUntil = Math.max(this.busyUntil, this.island.clock.now()) + ms
  }

  /** Pauses the process like SIGSTOP, or like an event loop that is blocked: messages and timers wait. */
  freeze(): void {
    this.stopped = []
    this.disk.hang()
    for (const from of ['god', 'citizen', ...this.island.names]) this.island.hub.cut(from, this.name)
  }

  /** Lets the process go on like SIGCONT: first the overdue timers fire, then messages arrive. */
  thaw(): void {
    const overdue = this.stopped ?? []
    this.stopped = null
    for (const call of overdue) call()
    this.disk.release()
    for (const from of ['god', 'citizen', ...this.island.names]) this.island.hub.mend(from, this.name)
  }

  /** Kills the process like SIGKILL. Writes that were not synced stay in the page cache. */
  kill(): void {
    if (this.life === null) return
    this.life.dead = true
    this.life.network.kill()
    this.disk.kill()
  }

  /** Removes the ledger of a priest that is not running. */
  wipe(): void {
    const folder = `island/${this.name}/ledger`
    for (const file of this.disk.list(folder) ?? []) if (file.endsWith('.page')) this.disk.remove(`${folder}/${file}`)
    this.disk.settle()
  }

  /** Copies the ledger of a priest that is not running, for {@link restore}. */
  copy(): ReadonlyMap<string, Uint8Array> {
    const folder = `island/${this.name}/ledger`
    const files = new Map<string, Uint8Array>()
    for (const name of this.disk.list(folder) ?? []) {
      const path = `${folder}/${name}`
      files.set(path, this.disk.read(path, 0, this.disk.size(path)))
    }
    return files
  }

  restore(files: ReadonlyMap<string, Uint8Array>): void {
    this.wipe()
    for (const [path, bytes] of files) {
      const file = this.disk.create(path)
      for (let at = 0; at < bytes.length;) at += file.write(bytes.subarray(at), at)
    }
    this.disk.settle()
  }
}

export const hex = (chance: () => number, bytes: number): string => {
  let text = ''
  for (let i = 0; i < bytes; i++) {
    text += Math.floor(chance() * 256)
      .toString(16)
      .padStart(2, '0')
  }
  return text
}
