import { nodeRandomHex } from '@paxon/god'
import type { DefinedLaw, Law } from '@paxon/law'
import { SimulatedDisk } from '@paxon/ledger'
import {
  type Connection,
  type Door,
  type Listener,
  type Network,
  realTime,
  systemClock,
  WebSocketNetwork,
} from '@paxon/messenger'
import { type Log, MemoryNote, Priest } from '@paxon/priest'
import type { Name } from '@paxon/synod'
import type { PriestStatus } from '@paxon/wire'
import { ProcessNetwork, SimulatedProcess, type Timers } from '../world/process.ts'
import type { Cuts } from './cuts.ts'
import { guardedLaw } from './guarded-law.ts'

const HOST = '127.0.0.1'

export interface TestPriestOptions {
  readonly name: Name
  readonly god: string
  readonly cuts: Cuts
  readonly law: DefinedLaw | (() => Law) | undefined
  readonly log: Log
}

interface Running {
  readonly process: SimulatedProcess
  readonly timers: KillableTimers
  readonly network: KillableNetwork
  readonly priest: Priest
}

/** A priest inside the test's process, with an in-memory ledger. It can be killed and paused. */
export class TestPriest {
  readonly name: Name
  private readonly options: TestPriestOptions
  private readonly disk: SimulatedDisk
  private running: Running | null = null
  /** Assigned by the OS at the first start, and reused afterwards. */
  private port = 0

  constructor(options: TestPriestOptions) {
    this.name = options.name
    this.options = options
    this.disk = new SimulatedDisk({
      random: Math.random,
      later: (call) => void realTime().setImmediate(() => this.running?.process.run(call)),
    })
  }

  get url(): string {
    return `ws://${HOST}:${this.port}`
  }

  /** Starts the priest, and resolves once it listens. */
  async start(): Promise<void> {
    if (this.running !== null) return
    const { name, god, cuts, law, log } = this.options
    const timers = new KillableTimers()
    const process = new SimulatedProcess(timers, 1, 0)
    const network = new KillableNetwork()
    const priest = new Priest({
      name,
      dir: 'island',
      god: [god],
      listen: { host: HOST, port: this.port },
      ...(law === undefined ? {} : { law: guardedLaw(typeof law === 'function' ? law() : law) }),
      log,
      stoppedNote: new MemoryNote(),
      environment: {
        clock: process.clock,
        // Pass frames unchanged. By default error messages are stripped from them, but tests read those.
        network: new ProcessNetwork(cuts.networkOf(name, network), process, null, (frame) => frame),
        disk: this.disk,
        chance: Math.random,
        randomHex: nodeRandomHex,
        endOfTurn: process.endOfTurn,
        endOfCall: (call) => realTime().queueMicrotask(() => process.run(call)),
        residentBytes: () => globalThis.process.memoryUsage.rss(),
        pid: globalThis.process.pid,
      },
    })
    this.running = { process, timers, network, priest }
    await priest.enter()
    this.port = priest.port
  }

  async ready(deadlineMs: number): Promise<void> {
    await this.running?.priest.ready({ deadlineMs })
  }

  status(): PriestStatus | null {
    return this.running?.priest.status() ?? null
  }

  /** Kills the priest, and resolves once its port is free. */
  async kill(): Promise<void> {
    const { running } = this
    if (running === null) return
    this.running = null
    running.process.kill()
    running.timers.kill()
    this.disk.kill()
    await running.network.kill()
  }

  pause(): void {
    this.running?.process.pause()
  }

  resume(): void {
    this.running?.process.resume()
  }
}

/** Real timers that `kill` cancels, since pending timers would keep the test's process alive. */
class KillableTimers implements Timers {
  private readonly cancels = new Set<() => void>()

  get now(): number {
    return systemClock.now()
  }

  after(ms: number, call: () => void): () => void {
    const fire = () => {
      this.cancels.delete(cancel)
      call()
    }
    const stop = ms > 0 ? systemClock.after(ms, fire) : soon(fire)
    const cancel = () => {
      this.cancels.delete(cancel)
      stop()
    }
    this.cancels.add(cancel)
    return cancel
  }

  kill(): void {
    for (const cancel of this.cancels) cancel()
  }
}

const soon = (call: () => void): (() => void) => {
  const immediate = realTime().setImmediate(call)
  return () => realTime().clearImmediate(immediate)
}

/** A real network whose sockets `kill` closes. */
class KillableNetwork implements Network {
  private readonly inner = new WebSocketNetwork()
  private readonly listeners = new Set<Listener>()
  private readonly connections = new Set<Connection>()
  private readonly dials = new Set<() => void>()

  dial(...[options, done]: Parameters<Network['dial']>): () => void {
    const cancel = this.inner.dial(options, (connection, failure) => {
      this.dials.delete(cancel)
      if (connection !== null) this.connections.add(connection)
      done(connection, failure)
    })
    this.dials.add(cancel)
    return cancel
  }

  listen(...[options, done]: Parameters<Network['listen']>): void {
    const doors = Object.fromEntries(Object.entries(options.doors).map(([name, door]) => [name, this.known(door)]))
    this.inner.listen({ ...options, doors }, (listener, error) => {
      if (listener !== null) this.listeners.add(listener)
      done(listener, error)
    })
  }

  private known(door: Door): Door {
    return {
      ...door,
      onConnection: (connection) => {
        this.connections.add(connection)
        door.onConnection(connection)
      },
      onEnded: (connection) => {
        this.connections.delete(connection)
        door.onEnded?.(connection)
      },
    }
  }

  async kill(): Promise<void> {
    for (const cancel of this.dials) cancel()
    for (const connection of this.connections) connection.terminate()
    await Promise.all([...this.listeners].map((listener) => new Promise<void>((closed) => listener.close(closed))))
  }
}
