import { type Clock, type Fault, LogLimit } from '@paxon/messenger'
import type { Log } from './log.ts'

/** The shortest time between two lines of one kind, ms. */
export const FAULT_PAUSE_MS = 10_000
/** The most kinds of connection failure that are counted separately; the rest share one count. */
const KINDS_MAX = 256
/** The most read errors logged. More would not help an operator who already has to check the disk. */
const UNREADABLE_MAX = 100
/** How many stack frames are logged: where the law threw, and its callers. */
const FRAMES = 3

/** A request that the caller's rights do not allow. The key is omitted, since the log must not show citizens' data. */
export interface Refusal {
  readonly entry: string
  readonly request: string
  readonly remote: string
}

/**
 * Logs faults that a stranger, a client or a bad disk can cause repeatedly. The first occurrence is logged immediately.
 * Repeats are only counted, or dropped, so that nobody can flood the log.
 */
export class FaultLog {
  private readonly log: Log
  private readonly clock: Clock
  private readonly connections = new LogLimit({ pauseMs: FAULT_PAUSE_MS, keysMax: KINDS_MAX })
  private readonly refusals = new LogLimit({ pauseMs: FAULT_PAUSE_MS })
  private readonly lawErrors = new LogLimit({ pauseMs: FAULT_PAUSE_MS })
  private readonly failedCalls = new LogLimit({ pauseMs: FAULT_PAUSE_MS })
  private readonly decrees = new LogLimit({ keysMax: UNREADABLE_MAX })

  constructor(log: Log, clock: Clock) {
    this.log = log
    this.clock = clock
  }

  /**
   * Logs a connection closed by a fault. Repeats are grouped without the remote port, which differs for each
   * connection.
   */
  add(fault: Fault): void {
    const { by, code, peer, remote, reason } = fault
    this.connections.count(this.clock, `${by} ${code} ${peer ?? remote.replace(/:\d+$/, '')}`, (count, isOther) => {
      const text = `with ${peer ?? remote}: ${reason}`
      const kinds = isOther ? 'other kinds' : 'the same kind'
      if (count === 0) this.log.warn({ event: 'fault', ...fault }, `lost a connection ${text}`)
      else
        this.log.warn(
          { event: 'fault', ...fault, count },
          `lost ${count} more connections of ${kinds}, the last ${text}`,
        )
    })
  }

  forbidden(refusal: Refusal): void {
    const { entry, request, remote } = refusal
    this.refusals.count(this.clock, entry, (more) => {
      const count = Math.max(1, more)
      const what = count === 1 ? 'a request' : `${count} requests, the last`
      const text = `finds that the rights of the entry ${entry} do not allow ${what}: ${request} from ${remote}`
      this.log.warn({ event: 'forbidden', ...refusal, count }, text)
    })
  }

  /** Logs that the law threw while answering a read. */
  unanswered(law: string, error: Error): void {
    const count = this.lawErrors.take(this.clock.now())
    if (count === 0) return
    const where = placeOf(error)
    const what = count === 1 ? 'a question' : `${count} questions, the last one`
    this.log.warn(
      { event: 'unanswered', law, count, where },
      `finds that the law ${law} gave no answer to ${what}: ${where}`,
    )
  }

  /** Logs that a command or question of `defineLaw` threw something other than a refusal. */
  callFailed(law: string, call: string, error: Error): void {
    const count = this.failedCalls.take(this.clock.now(), call)
    if (count === 0) return
    const where = placeOf(error)
    this.log.warn(
      { event: 'call failed', law, call, count, where },
      `has met an error in ${call} of the law ${law}: ${where}`,
    )
  }

  /** Logs an unreadable decree or snapshot, once for each. */
  unreadable({ message }: Error): void {
    if (this.decrees.take(this.clock.now(), message) === 0) return
    const text = `cannot read a part of its ledger, so other priests have to supply it: ${message}`
    this.log.error({ event: 'unreadable', why: message }, text)
  }

  /** Logs the pending counts, and cancels the timers. */
  close(): void {
    this.connections.close()
    this.refusals.close()
  }
}

/**
 * Returns the error's name and top stack frames. The message is omitted: it may quote a citizen's request, which must
 * not be logged.
 */
function placeOf({ name, message, stack = '' }: Error): string {
  const calls = stack.slice(stack.indexOf(message) + message.length)
  const frames = calls.match(/^ +at .+/gm) ?? []
  return [name, ...frames.slice(0, FRAMES).map((frame) => frame.trim())].join(' ')
}
