import { hostOf } from '../connection-rate-limit.js'
import { realTime } from '../real-time.js'

/** A handshake takes 1 to 4 ms of the processor. Node accepts only one connection in a turn, so two catch up. */
const HANDSHAKES_IN_A_TURN = 2

/**
 * Begins a few handshakes in each turn of the event loop, and serves their hosts in turn. Hundreds that arrive together
 * would otherwise hold up heartbeats and the open connections for a second, and would answer together too.
 */
export class HandshakeQueue {
  /** By host, in the order of their turns. No line is empty. */
  private readonly lines = new Map<string, Set<() => void>>()
  private isScheduled = false

  /** @returns takes the handshake out of the queue, if it has not begun */
  add(address: string, begin: () => void): () => void {
    const host = hostOf(address)
    const line = this.lines.get(host) ?? new Set()
    this.lines.set(host, line.add(begin))
    this.schedule()
    return () => {
      if (line.delete(begin) && line.size === 0) this.lines.delete(host)
    }
  }

  private schedule(): void {
    if (this.isScheduled || this.lines.size === 0) return
    this.isScheduled = true
    realTime().setImmediate(() => {
      this.isScheduled = false
      for (let begun = 0; begun < HANDSHAKES_IN_A_TURN; begun++) this.beginNext()
      this.schedule()
    })
  }

  private beginNext(): void {
    const [first] = this.lines
    if (first === undefined) return
    const [host, line] = first
    const [begin] = line
    if (begin === undefined) return
    line.delete(begin)
    this.lines.delete(host)
    if (line.size > 0) this.lines.set(host, line)
    begin()
  }
}
