import type { Clock, Fault } from '@paxon/messenger'
import type { Log } from './log.js'

/*
 * Things that a stranger, a client or a bad disk can make happen again and again. Each is logged at once and afterwards
 * as a count or not at all, so that nobody can fill the log.
 */

/** How long repeated faults are counted before they are logged together, ms. */
const COUNT_MS = 10_000
/** The most kinds of faults that are counted apart; all others are counted as one. */
const KINDS_MAX = 256
const OTHERS = 'others'

interface Kind {
  /** Faults since the last line about this kind. */
  count: number
  last: Fault
  readonly cancel: () => void
}

/**
 * Logs connections that ended because of a fault. The first one with a peer (or an unknown host) and a close code is
 * logged at once; those that follow become one line every 10 s with their count.
 */
export class FaultLog {
  private readonly log: Log
  private readonly clock: Clock
  private isClosed = false
  private readonly kinds = new Map<string, Kind>()

  constructor(log: Log, clock: Clock) {
    this.log = log
    this.clock = clock
  }

  add(fault: Fault): void {
    if (this.isClosed) return
    const own = `${fault.by} ${fault.code} ${fault.peer ?? hostOf(fault.remote)}`
    const key = this.kinds.has(own) || this.kinds.size < KINDS_MAX ? own : OTHERS
    const kind = this.kinds.get(key)
    if (kind !== undefined) {
      kind.count += 1
      kind.last = fault
      return
    }
    this.log.warn({ event: 'fault', ...fault }, textOf(fault))
    this.count(key, fault)
  }

  /** Logs what was counted, and nothing afterwards. */
  close(): void {
    for (const [key, kind] of this.kinds) {
      kind.cancel()
      this.logCount(key, kind)
    }
    this.kinds.clear()
    this.isClosed = true
  }

  private count(key: string, last: Fault): void {
    const cancel = this.clock.after(COUNT_MS, () => {
      const kind = this.kinds.get(key)
      this.kinds.delete(key)
      if (kind === undefined || kind.count === 0) return
      this.logCount(key, kind)
      this.count(key, kind.last)
    })
    this.kinds.set(key, { count: 0, last, cancel })
  }

  private logCount(key: string, { count, last }: Kind): void {
    if (count === 0) return
    const what = key === OTHERS ? 'of other kinds, the last' : 'of the same kind, the last'
    this.log.warn({ event: 'fault', ...last, count }, `${count} more ${what}: ${textOf(last)}`)
  }
}

/** Without the port, which differs for each connection. */
const hostOf = (remote: string): string => remote.replace(/:\d+$/, '')

const textOf = ({ peer, remote, reason }: Fault): string => `connection with ${peer ?? remote} ended: ${reason}`

/** The shortest time between two lines about inquiries at which the law threw, ms. */
const PAUSE_MS = 10_000
/** How many lines of the stack are logged: where the law threw, and what had called that. */
const FRAMES = 3

/**
 * Logs inquiries at which the law threw: the first at once, and those that follow as one line every 10 s with their
 * count.
 */
export class LawErrorLog {
  private readonly log: Log
  private readonly clock: Clock
  private readonly law: string
  private loggedAt = Number.NEGATIVE_INFINITY
  /** Since the last line. */
  private count = 0

  constructor(log: Log, clock: Clock, law: string) {
    this.log = log
    this.clock = clock
    this.law = law
  }

  add(error: Error): void {
    this.count += 1
    const now = this.clock.now()
    if (now - this.loggedAt < PAUSE_MS) return
    const { law, count } = this
    const where = placeOf(error)
    const what = count === 1 ? 'a question' : `${count} questions, the last one`
    this.log.warn({ event: 'unanswered', law, count, where }, `the law ${law} gave no answer to ${what}: ${where}`)
    this.loggedAt = now
    this.count = 0
  }
}

/**
 * The error's name and stack without its message, which may quote the question. The log must not contain what citizens
 * ask.
 */
function placeOf({ name, message, stack = '' }: Error): string {
  const calls = stack.slice(stack.indexOf(message) + message.length)
  const frames = calls.match(/^ +at .+/gm) ?? []
  return [name, ...frames.slice(0, FRAMES).map((frame) => frame.trim())].join(' ')
}

/** Further unreadable decrees say nothing new to somebody who already has to look at the disk. */
const TOLD_MAX = 100

/** Logs which decrees of its ledger a priest cannot read, each once. */
export class UnreadableLog {
  private readonly log: Log
  private readonly logged = new Set<string>()

  constructor(log: Log) {
    this.log = log
  }

  add({ message }: Error): void {
    if (this.logged.has(message) || this.logged.size >= TOLD_MAX) return
    this.logged.add(message)
    this.log.error(
      { event: 'unreadable', why: message },
      `a page of the ledger cannot be read, and another priest is asked for its decrees: ${message}`,
    )
  }
}
