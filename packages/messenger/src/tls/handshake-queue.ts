import { hostOf } from '../connection-rate-limit.js'
import { realTime } from '../real-time.js'

/** A handshake takes 1 to 4 ms of the processor. Node accepts only one connection in a turn, so two catch up. */
const HANDSHAKES_IN_A_TURN = 2
/** A round ends after so many turns of the event loop or after this time, even if connections keep arriving. */
const ROUND = { turns: 16, ms: 50 }
/** A turn of this length that begins no handshake owes one, and a shorter turn owes a part of one. */
const LONG_TURN_MS = 4
/** Beyond so many, further connections are left in the kernel's queue, where they cost this process nothing. */
export const HANDSHAKES_WAITING = 4_096

/** What the queue needs of the listener, which limits the sockets. */
export interface HandshakeRoom {
  /** How many more sockets the process may open. */
  readonly freeSockets: () => number
  readonly onBegun: () => void
}

/**
 * Begins a few handshakes in each turn of the event loop, and serves their hosts in turn. Hundreds that arrive together
 * would otherwise hold up heartbeats and the open connections for a second, and would answer together too.
 *
 * The kernel's queue knows no hosts, so a crowd must wait here and not there. Therefore a host gets one handshake in
 * each round, and a round lasts while connections are being accepted. Its short turns empty the kernel's queue.
 * Turns that are long with other work are made up for at its end, or a busy process would fall behind a steady host.
 */
export class HandshakeQueue {
  /** How many handshakes wait. */
  size = 0
  private readonly room: HandshakeRoom
  /** By host, in the order of their turns. No line is empty. */
  private readonly lines = new Map<string, Set<() => void>>()
  private round = newRound()
  private hasAccepted = false
  private isScheduled = false

  constructor(room: HandshakeRoom) {
    this.room = room
  }

  /** The listener has accepted a connection, so more may wait in the kernel. */
  accepted(): void {
    this.hasAccepted = true
  }

  /** @returns takes the handshake out of the queue, if it has not begun */
  add(address: string, begin: () => void): () => void {
    const host = hostOf(address)
    const line = this.lines.get(host) ?? new Set()
    this.lines.set(host, line.add(begin))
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
      this.endTurn(realTime().performance.now() - scheduledAt)
      this.schedule()
    })
  }

  private endTurn(tookMs: number): void {
    const { size } = this
    this.round.turns += 1
    for (let begun = 0; begun < HANDSHAKES_IN_A_TURN; begun++) {
      if (this.isRoundOver) this.endRound()
      this.beginNext()
    }
    if (this.size === size) this.round.owed += Math.min(1, tookMs / LONG_TURN_MS)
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
    // To accept more than there is room for would close connections that could have waited in the kernel.
    if (!this.hasAccepted || this.size >= Math.min(HANDSHAKES_WAITING, this.room.freeSockets())) return true
    return this.round.turns >= ROUND.turns || realTime().performance.now() - this.round.begunAt >= ROUND.ms
  }
}

const newRound = () => ({ served: new Set<string>(), turns: 0, owed: 0, begunAt: realTime().performance.now() })
