import type {
  Clock,
  CloseReason,
  Connection,
  DialFailure,
  DialOptions,
  Door,
  DoorName,
  FrameParts,
  Listener,
  ListenOptions,
  Network,
} from '@paxon/messenger'
import { FORWARDED_HEAD_BYTES, FORWARDED_REPLIES } from '@paxon/priest'
import { decodeFrame, decodePeerFrame, encodeFrame, encodePeerFrame, HEAD_AT } from '@paxon/wire'
import type { ProcessorPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { Scheduler } from './scheduler.ts'

/** A process's source of time: virtual in a simulation, real in a `TestParliament`. */
export type Timers = Pick<Scheduler, 'now' | 'after'>

/**
 * A simulated process, from its start to its end. Every call into its code goes through {@link run}: while the process
 * is paused calls wait, and once it is dead they are dropped. Its clock runs at its own rate.
 */
export class SimulatedProcess {
  private readonly scheduler: Timers
  private readonly usualRate: number
  /** The clock has run at `rate` since the virtual time `since`, when it showed `shown`. */
  private pace: { readonly rate: number; readonly since: number; readonly shown: number }
  /** For each timer that has not fired, a function that schedules it again for the current `pace`. */
  private readonly timers = new Set<() => void>()
  private readonly iterationMs: number
  private state: 'running' | 'paused' | 'dead' = 'running'
  /** Calls queued while the process is paused or busy. */
  private waiting: (() => void)[] = []
  private callsLeft = Number.POSITIVE_INFINITY
  private onKilled: () => void = () => {}
  private readonly processor: Processor | null
  /** How far the wall clock is ahead of the monotonic one, which stands still while the machine sleeps. */
  private sleptMs = 0
  /** The reading of the monotonic clock by which the process must have noticed its last sleep. */
  private drowsyUntil = 0

  /**
   * @param rate the clock's speed relative to virtual time
   * @param iterationMs virtual milliseconds from a call to the end of that event loop iteration
   * @param processor null if processing takes no time
   */
  constructor(scheduler: Timers, rate: number, iterationMs: number, processor: ProcessorPlan | null = null) {
    this.scheduler = scheduler
    this.usualRate = rate
    this.pace = { rate, since: 0, shown: 0 }
    this.iterationMs = iterationMs
    this.processor = processor && new Processor(processor)
  }

  readonly clock: Clock = {
    wallNow: () => this.clock.now() + this.sleptMs,
    now: () => this.pace.shown + (this.scheduler.now - this.pace.since) * this.pace.rate,
    after: (ms, call) => {
      let isCancelled = false
      const dueAt = this.clock.now() + ms
      const fire = () => {
        this.timers.delete(reschedule)
        this.run(() => {
          if (!isCancelled) call()
        })
      }
      const fireAfter = (ms: number) => (this.isAsleep ? () => {} : this.scheduler.after(this.virtualMs(ms), fire))
      let cancel = fireAfter(ms)
      const reschedule = () => {
        cancel()
        cancel = fireAfter(Math.max(0, dueAt - this.clock.now()))
      }
      this.timers.add(reschedule)
      return () => {
        isCancelled = true
        this.timers.delete(reschedule)
        cancel()
      }
    },
  }

  /**
   * Converts a duration on this process's clock to virtual time. Once the pace has changed, rounding can let a timer
   * fire just before its time, and the process would then set it again for ever. So such timers are a microsecond late.
   */
  private virtualMs(ms: number): number {
    return ms / this.pace.rate + (ms > 0 && this.pace.since > 0 ? 0.001 : 0)
  }

  /** Lets the clock run at `factor` times its usual rate from now on. */
  scaleClock(factor: number): void {
    this.pace = { rate: this.usualRate * factor, since: this.scheduler.now, shown: this.clock.now() }
    for (const reschedule of this.timers) reschedule()
  }

  readonly endOfTurn = (call: () => void): void => {
    this.scheduler.after(this.iterationMs, () => this.run(call))
  }

  get isAlive(): boolean {
    return this.state !== 'dead'
  }

  /** Whether the process is running and has no queued calls. */
  get isUpToDate(): boolean {
    return this.state === 'running' && this.waiting.length === 0
  }

  /** Whether the process is up to date, and has had the time to notice what it missed in its last sleep. */
  get isAlert(): boolean {
    return this.isUpToDate && this.clock.now() >= this.drowsyUntil
  }

  private get isAsleep(): boolean {
    return this.pace.rate === 0
  }

  /** Runs `call`, or queues it if the process is paused or busy. @param bytes the input size, which costs CPU time */
  run(call: () => void, bytes = 0): void {
    if (this.state === 'dead') return
    const timed = this.processor === null ? call : this.timed(call, this.processor, bytes)
    if (this.state === 'running' && this.waiting.length === 0 && this.busyMs === 0) return this.execute(timed)
    this.waiting.push(timed)
    if (this.state === 'running' && this.waiting.length === 1) this.catchUp()
  }

  /** Runs `call` as part of the previous call: it takes no time, and does not count toward `killAfter`. */
  runInLastCall(call: () => void): void {
    if (this.isUpToDate) call()
    else if (this.state !== 'dead') this.waiting.push(call)
  }

  private timed(call: () => void, processor: Processor, bytes: number): () => void {
    return () => {
      processor.work(this.scheduler.now, bytes)
      call()
    }
  }

  /** How much longer earlier calls keep the processor busy. */
  private get busyMs(): number {
    return this.processor === null ? 0 : Math.max(0, this.processor.freeAt - this.scheduler.now)
  }

  /**
   * Kills the process after this many more calls.
   *
   * @param onKilled must close the process's network connections
   */
  killAfter(calls: number, onKilled: () => void): void {
    this.callsLeft = calls
    this.onKilled = onKilled
  }

  /** Like SIGSTOP: nothing runs while time goes on. */
  pause(): void {
    if (this.state === 'running') this.state = 'paused'
  }

  /**
   * Like a machine that is suspended until {@link resume}: nothing runs, and its timers and monotonic clock stand still.
   * @param drowsyMs how long the process may take to notice that, once it has woken
   */
  sleep(drowsyMs: number): void {
    if (this.state !== 'running') return
    this.pause()
    this.scaleClock(0)
    this.drowsyUntil = this.clock.now() + drowsyMs
  }

  /** Like SIGCONT: the queued calls now run one at a time, and new calls queue behind them. */
  resume(): void {
    if (this.state !== 'paused') return
    if (this.isAsleep) {
      this.sleptMs += (this.scheduler.now - this.pace.since) * this.usualRate
      this.scaleClock(1)
    }
    this.state = 'running'
    this.catchUp()
  }

  /** Like SIGKILL. */
  kill(): void {
    this.state = 'dead'
    this.waiting = []
  }

  private execute(call: () => void): void {
    call()
    this.callsLeft -= 1
    if (this.callsLeft > 0 || this.state === 'dead') return
    this.kill()
    this.onKilled()
  }

  private catchUp(): void {
    this.scheduler.after(this.busyMs, () => {
      if (this.state !== 'running') return
      if (this.busyMs > 0) return this.catchUp()
      const [call] = this.waiting
      if (call !== undefined) this.execute(call)
      this.waiting.shift()
      if (this.waiting.length > 0) this.catchUp()
    })
  }
}

/** Freezes a process at random times, until `isOver`. */
export function freezeNowAndThen(
  scheduler: Timers,
  process: SimulatedProcess,
  chance: Chance,
  plan: {
    readonly everyMs: number
    readonly forMs: readonly [low: number, high: number]
    readonly isOver: () => boolean
  },
): void {
  scheduler.after(chance.waitMs(plan.everyMs), () => {
    if (plan.isOver()) return
    process.pause()
    scheduler.after(chance.between(...plan.forMs), () => {
      process.resume()
      freezeNowAndThen(scheduler, process, chance, plan)
    })
  })
}

/** The period of the CPU quota, as for Linux containers. */
const PERIOD_MS = 100

/** Models the CPU time and quota of a process. */
class Processor {
  /** When the process can take the next call. */
  freeAt = 0
  private readonly plan: ProcessorPlan
  private period = 0
  private usedMs = 0

  constructor(plan: ProcessorPlan) {
    this.plan = plan
  }

  work(now: number, bytes: number): void {
    const { callMs, kibMs, share } = this.plan
    const ms = callMs + (bytes / 1_024) * kibMs
    const period = Math.floor(now / PERIOD_MS)
    if (period !== this.period) this.usedMs = 0
    this.period = period
    this.usedMs += ms
    this.freeAt = this.usedMs < share * PERIOD_MS ? now + ms : Math.max(now + ms, (period + 1) * PERIOD_MS)
  }
}

/** Observes a process's traffic with its peers, and carries the frames that it sends. */
export interface PeerTraffic {
  /**
   * Called for each frame to a peer after the `hello` (handshake).
   *
   * @param deliver sends the frame, now or later, any number of times
   */
  readonly carry: (hello: Uint8Array, frame: FrameParts, deliver: (frame: FrameParts) => void) => void
  readonly onHelloSent: (hello: Uint8Array) => void
  readonly onHelloReceived: (hello: Uint8Array) => void
}

/** Observes the frames on a process's connections, except those between priests. */
export interface Tap {
  readonly sent: (on: Connection, frame: Buffer) => void
  readonly received?: (on: Connection, frame: Uint8Array) => void
}

/**
 * The network as seen by a process that can be paused and killed: whatever arrives goes through {@link
 * SimulatedProcess.run}.
 */
export class ProcessNetwork implements Network {
  /** Applies to the connections that are opened after it is set. */
  tap: Tap | null = null
  private readonly inner: Network
  private readonly process: SimulatedProcess
  private readonly traffic: PeerTraffic | null
  private readonly rewrite: (frame: FrameParts) => FrameParts

  /**
   * @param traffic null for a process that has no peers
   * @param rewrite transforms frames to citizens. The default strips error messages, so that rewording one does not
   * change a seed's run.
   */
  constructor(inner: Network, process: SimulatedProcess, traffic: PeerTraffic | null, rewrite = withoutErrorTexts) {
    this.rewrite = rewrite
    this.inner = inner
    this.process = process
    this.traffic = traffic
  }

  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void {
    let isCancelled = false
    const cancel = this.inner.dial(options, (inner, failure) => {
      const connection = inner === null ? null : this.wrap(inner, options.door)
      this.process.run(() => {
        if (!isCancelled) done(connection, failure)
        else connection?.terminate()
      })
    })
    return () => {
      isCancelled = true
      cancel()
    }
  }

  listen(options: ListenOptions, done: (listener: Listener | null, error: NodeJS.ErrnoException | null) => void): void {
    const doors: Partial<Record<DoorName, Door>> = {}
    for (const name of ['peer', 'citizen', 'god'] as const) {
      const door = options.doors[name]
      if (door !== undefined) doors[name] = this.door(door, name)
    }
    this.inner.listen({ ...options, doors }, (listener, error) => this.process.run(() => done(listener, error)))
  }

  private door(door: Door, name: DoorName): Door {
    const wrapped = new Map<Connection, Connection>()
    return {
      maxFrameBytes: door.maxFrameBytes,
      maxConnections: door.maxConnections,
      onConnection: (inner) => {
        const connection =
          name === 'peer' && this.traffic !== null
            ? new PeerConnection(inner, this.process, this.traffic, false)
            : new ProcessConnection(inner, this.process, this.rewrite, this.tap)
        wrapped.set(inner, connection)
        this.process.run(() => door.onConnection(connection))
      },
      onEnded: (inner) => {
        const connection = wrapped.get(inner)
        wrapped.delete(inner)
        this.process.run(() => {
          if (connection !== undefined) door.onEnded?.(connection)
        })
      },
    }
  }

  private wrap(inner: Connection, door: DoorName): Connection {
    return door === 'peer' && this.traffic !== null
      ? new PeerConnection(inner, this.process, this.traffic, true)
      : new ProcessConnection(inner, this.process, this.rewrite, this.tap)
  }
}

/** A connection of a process that can be paused and killed. */
class ProcessConnection implements Connection {
  onFrame: (frame: Uint8Array) => void = () => {}
  onClose: (reason: CloseReason) => void = () => {}
  onDrain: () => void = () => {}
  onPong: () => void = () => {}
  onBytes: Connection['onBytes']
  protected readonly inner: Connection
  /** Whether the process has closed the connection. Later frames are dropped. */
  private isClosed = false
  private readonly rewrite: (frame: FrameParts) => FrameParts
  private readonly tap: Tap | null

  constructor(inner: Connection, process: SimulatedProcess, rewrite = withoutErrorTexts, tap: Tap | null = null) {
    this.tap = tap
    this.inner = inner
    this.rewrite = rewrite
    inner.onFrame = (frame) =>
      process.run(() => {
        if (!this.isClosed) this.receive(frame)
      }, frame.length)
    inner.onBytes = (bytes, isMidFrame) => {
      if (this.onBytes !== undefined) process.runInLastCall(() => this.onBytes?.(bytes, isMidFrame))
    }
    inner.onClose = (reason) => process.run(() => this.onClose(reason))
    inner.onDrain = () =>
      process.run(() => {
        if (!this.isClosed) this.onDrain()
      })
    inner.onPong = () =>
      process.run(() => {
        if (!this.isClosed) this.onPong()
      })
  }

  protected receive(frame: Uint8Array): void {
    this.tap?.received?.(this, frame)
    this.onFrame(frame)
  }

  get remote(): string {
    return this.inner.remote
  }

  get nonce(): string | null {
    return this.inner.nonce
  }

  get bufferedBytes(): number {
    return this.inner.bufferedBytes
  }

  limitIncoming(bytes: number | null): void {
    this.inner.limitIncoming(bytes)
  }

  send(frame: FrameParts): boolean {
    const parts = this.rewrite(frame)
    this.tap?.sent(this, Buffer.concat(parts))
    return this.inner.send(parts)
  }

  ping(): void {
    this.inner.ping()
  }

  close(code: number, reason: string): void {
    this.isClosed = true
    this.inner.close(code, reason)
  }

  terminate(): void {
    this.isClosed = true
    this.inner.terminate()
  }
}

/**
 * A connection between two priests. The connecting priest proves the secret, if any, and sends its hello (handshake),
 * and the other does likewise. After that only the connecting priest sends messages.
 */
class PeerConnection extends ProcessConnection {
  private readonly traffic: PeerTraffic
  private readonly hasDialled: boolean
  /** The hello that this process has sent; null before that. */
  private hello: Uint8Array | null = null
  private hasReceivedHello = false

  constructor(inner: Connection, process: SimulatedProcess, traffic: PeerTraffic, hasDialled: boolean) {
    super(inner, process)
    this.traffic = traffic
    this.hasDialled = hasDialled
  }

  protected override receive(frame: Uint8Array): void {
    if (!this.hasReceivedHello && !isProof([frame])) {
      this.hasReceivedHello = true
      this.traffic.onHelloReceived(frame)
    }
    super.receive(frame)
  }

  override send(frame: FrameParts): boolean {
    const { hello } = this
    if (hello === null && isProof(frame)) return this.inner.send(frame)
    if (hello === null) {
      this.hello = frame[0] ?? new Uint8Array(0)
      this.traffic.onHelloSent(this.hello)
      return this.inner.send(frame)
    }
    if (!this.hasDialled) return this.inner.send(frame)
    const textless = withoutForwardedErrorTexts(frame)
    let isBelowHighWater = true
    this.traffic.carry(hello, textless, (carried) => {
      isBelowHighWater = this.inner.send(carried)
    })
    return isBelowHighWater
  }
}

/** Whether a frame is part of authentication. Only the first bytes are examined, which is cheaper than decoding. */
function isProof([frame]: FrameParts): boolean {
  if (frame === undefined) return false
  const head = Buffer.from(frame.buffer, frame.byteOffset, frame.length).toString('latin1', HEAD_AT, HEAD_AT + 20)
  return head.startsWith('{"type":"challenge"') || head.startsWith('{"type":"proof"')
}

const ERROR = Buffer.from('"type":"error"')

/**
 * Strips error messages from a frame to a citizen. Longer frames take longer to arrive, so otherwise rewording an error
 * would change the run that each seed produces.
 */
function withoutErrorTexts(parts: FrameParts): FrameParts {
  const frame = Buffer.concat(parts)
  if (!frame.includes(ERROR)) return parts
  const { head, bytes } = decodeFrame(frame)
  if (!Array.isArray(head)) return parts
  return encodeFrame(
    head.map((each) => (each.type === 'error' ? { ...each, message: '' } : each)),
    [bytes],
  )
}

/** Like `withoutErrorTexts`, for replies that are relayed to a citizen through another priest. */
function withoutForwardedErrorTexts(parts: FrameParts): FrameParts {
  const frame = Buffer.concat(parts)
  if (!frame.includes(ERROR)) return parts
  const { messages, forwarded: carried } = decodePeerFrame(frame)
  const textless = carried.map((part) => {
    if (part[0] !== FORWARDED_REPLIES) return part
    const replies = withoutErrorTexts([part.subarray(FORWARDED_HEAD_BYTES)])
    return Buffer.concat([part.subarray(0, FORWARDED_HEAD_BYTES), ...replies])
  })
  return encodePeerFrame({ messages, forwarded: textless })
}
