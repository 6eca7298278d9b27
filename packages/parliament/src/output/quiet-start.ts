/**
 * How long startup is taken to last. On a busy machine, priests that start together stall and report each other absent
 * for about this long.
 */
const START_MS = 15_000

/** The fields of a priest's log line that are read here. */
export interface LogLine {
  readonly event?: string
  readonly why?: string
  readonly present?: number
  readonly absent?: readonly string[]
  readonly time?: number
}

/** Reasons for "cannot take part" that clear up once the other priests have started. */
const PASSING = ['no majority', 'no president', 'too far away']

/**
 * Hides a priest's log lines about absent peers and stalls during startup, for the `brief` format. When startup ends,
 * the last hidden lines are shown if they still apply.
 *
 * If a peer that was already present goes away, hiding stops at once: the user has probably killed that peer, and
 * expects to see it in the log.
 */
export class QuietStart {
  private readonly show: (line: LogLine) => void
  /** Null once the start has ended. */
  private timer: NodeJS.Timeout | null
  private hasCalledRoll = false
  private attendance: LogLine | null = null
  private obstacle: LogLine | null = null

  constructor(show: (line: LogLine) => void) {
    this.show = show
    this.timer = setTimeout(() => this.end(), START_MS).unref()
  }

  hides(line: LogLine): boolean {
    if (this.timer === null) return false
    const { event, why = '' } = line
    if (event === 'peer absent' && this.hasCalledRoll && (why === 'gone' || why === 'unreachable')) {
      clearTimeout(this.timer)
      this.timer = null
      return false
    }
    if (event === 'roll call' || event === 'peer absent' || event === 'peer present') {
      this.hasCalledRoll ||= event === 'roll call'
      this.attendance = line
      if (line.present !== this.obstacle?.present) this.obstacle = null
      return true
    }
    if (event !== 'cannot take part' && event !== 'takes part') return event === 'stalled'
    this.obstacle = PASSING.includes(why) ? line : null
    return event === 'takes part' || this.obstacle !== null
  }

  private end(): void {
    this.timer = null
    // If we never saw the "roll call" line, the log level probably hides it, and hides recoveries too. The saved lines
    // may then be stale, so drop them. Lasting problems are logged again anyway.
    if (!this.hasCalledRoll) return
    for (const line of [this.attendance?.absent?.length ? this.attendance : null, this.obstacle])
      if (line !== null) this.show({ ...line, time: Date.now() })
  }
}
