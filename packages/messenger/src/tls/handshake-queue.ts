import { hostOf } from '../connection-rate-limit.ts'
import { realTime } from '../real-time.ts'

/**
 * How many handshakes start per event loop iteration. Each takes 1 to 4 ms of CPU. Node accepts one connection per
 * iteration, so starting two makes the queue shrink.
 */
const HANDSHAKES_PER_ITERATION = 2
/**
 * In a round, each host may start one handshake. A round ends after this many event loop iterations or ms,
 * even if connections keep arriving.
 */
const ROUND = { iterations: 16, ms: 50 }
/**
 * An event loop iteration that starts no handshake earns the queue an extra one, to be started later. It earns a whole
 * one if it took this long, and otherwise a proportional fraction.
 */
const LONG_ITERATION_MS = 4
/** The queue length beyond which connections are left in the kernel's backlog, where they cost this process nothing. */
export const HANDSHAKES_WAITING = 4_096

/** What the queue needs of the listener, which limits the sockets. */
export interface HandshakeRoom {
  /** How many more sockets the process may open. */
  readonly freeSockets: () => number
  readonly onBegun: () => void
}

/**
 * Starts a few TLS handshakes per event loop iteration, round-robin across hosts. Otherwise hundreds arriving together
 * would stall heartbeats and open connections for a second, and their next messages would arrive together too.
 *
 * One host's burst can fill the kernel's accept backlog and delay all other hosts. So connections are moved quickly
 * into this queue, which works in rounds:
 *
 * - Each host may start one handshake per round.
 * - A round continues while connections are being accepted. Most of its iterations start no handshake, so they are
 *   short and drain the backlog quickly.
 * - If other work makes those iterations long, extra handshakes start at the round's end. Otherwise a busy process
 *   would fall behind a host that connects steadily.
 */
export class HandshakeQueue {
  /** How many handshakes wait. */
  size = 0
  private readonly room: HandshakeRoom
  /** The waiting handshakes of each host, in round-robin order. No set is empty. */
  private readonly lines = new Map<string, Set<() => void>>()
  private round = newRound()
  private hasAccepted = false
  private isScheduled = false

  constructor(room: HandshakeRoom) {
    this.room = room
  }

  /** Records that the listener has accepted a connection, so more may be waiting in the kernel. */
  accepted(): void {
    this.hasAccepted = true
  }

  /** Queues a handshake. Returns a function that removes it, if it has not started. */
  add(address: string, begin: () => void): () => void {
    const host = hostOf(address)
    const line = this.lines.getOrInsertComputed(host, () => new Set()).add(begin)
    this.size += 1
    this.schedule()
    return () => {
      if (!line.delete(begin)) return
      this.size -= 1
      if (line.size === 0) this.lines.delete(host)
    }
  }

  private schedule(): void {
    if (this.isScheduled || this.size === 0) return
    this.isScheduled = true
    const scheduledAt = realTime().performance.now()
    realTime().setImmediate(() => {
      this.isScheduled = false
      this.endIteration(realTime().performance.now() - scheduledAt)
      this.schedule()
    })
  }

  private endIteration(tookMs: number): void {
    const { size } = this
    this.round.iterations += 1
    for (let begun = 0; begun < HANDSHAKES_PER_ITERATION; begun++) {
      if (this.isRoundOver) this.endRound()
      this.beginNext()
    }
    if (this.size === size) this.round.owed += Math.min(1, tookMs / LONG_ITERATION_MS)
    this.hasAccepted = false
  }

  private endRound(): void {
    for (let { owed } = this.round; owed >= 1; owed--) {
      this.round.served.clear()
      this.beginNext()
    }
    this.round = newRound()
  }

  private beginNext(): void {
    for (const [host, line] of this.lines) {
      const [begin] = line
      if (begin === undefined || this.round.served.has(host)) continue
      this.round.served.add(host)
      line.delete(begin)
      this.size -= 1
      this.lines.delete(host)
      if (line.size > 0) this.lines.set(host, line)
      begin()
      return this.room.onBegun()
    }
  }

  private get isRoundOver(): boolean {
    // Without new connections, or with a full queue, stop favouring accepts over handshakes. Accepting into a full
    // queue would evict connections, while new ones can wait in the kernel.
    if (!this.hasAccepted || this.size >= Math.min(HANDSHAKES_WAITING, this.room.freeSockets())) return true
    return this.round.iterations >= ROUND.iterations || realTime().performance.now() - this.round.begunAt >= ROUND.ms
  }
}

const newRound = () => ({ served: new Set<string>(), iterations: 0, owed: 0, begunAt: realTime().performance.now() })
