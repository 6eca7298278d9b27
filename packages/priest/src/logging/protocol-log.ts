import type { Effects, Event, LegislatorCore } from '@paxon/synod'
import type { Attendance } from '../attendance.ts'
import type { Times } from '../scaled-timeouts.ts'
import { AttendanceLog } from './attendance-log.ts'
import { ObstacleLog } from './cannot-take-part-log.ts'
import { DecreeDebugLog } from './decree-debug-log.ts'
import type { Log } from './log.ts'
import { logMessages } from './message-log.ts'
import { PassedLog } from './passed-log.ts'
import { ElectionLog } from './promise-and-quorum-log.ts'

/**
 * How often attendance is checked while all are present and there is a president, ms. This spares an idle priest work.
 */
const CALM_CHECK_MS = 500

interface StoryOptions {
  readonly log: Log
  readonly core: LegislatorCore
  readonly attendance: Attendance
  readonly store: PassedLog['store']
  readonly times: Times
}

/**
 * Logs what the parliament does. It observes the core's steps and does not affect them: it sends no message, sets no
 * timer and uses no random number. It also passes the steps on to `Attendance`.
 */
export class ProtocolLog {
  private readonly options: StoryOptions
  private readonly attendanceLog: AttendanceLog
  private readonly obstacleLog: ObstacleLog
  private readonly electionLog: ElectionLog
  private readonly passedLog: PassedLog | null
  private readonly debugLog: DecreeDebugLog | null
  private nextCheckAt = Number.NEGATIVE_INFINITY

  constructor(options: StoryOptions, now: number) {
    const { log, core, attendance, store, times } = options
    this.options = options
    this.attendanceLog = new AttendanceLog(log, core, times, now)
    this.obstacleLog = new ObstacleLog(log, core, times, now)
    this.electionLog = new ElectionLog(log, core)
    this.passedLog = log.isLevelEnabled?.('info') === false ? null : new PassedLog(log, core, attendance, store)
    this.debugLog = log.isLevelEnabled?.('debug') === true ? new DecreeDebugLog(log) : null
  }

  /**
   * Observes one step of the protocol core. Steps with nothing to log, which are the majority, return early. This
   * shortcut lowers the latency of one-at-a-time writes, where each step runs with cold CPU caches.
   */
  stepped(effects: Effects, event: Event, now: number): void {
    if (effects.now.length === 0 && effects.notices.length === 0 && this.debugLog === null) {
      const type = event.type === 'Received' ? event.message.type : event.type
      if (type === 'BeginBallot') return
      if (effects.writes.length === 0) {
        if (type === 'Synced' || type === 'Applied') return
        if (type === 'Voted') return this.passedLog?.received(event)
      }
    }
    this.read(effects, event, now)
  }

  private read(effects: Effects, event: Event, now: number): void {
    this.options.attendance.stepped(effects, event, now)
    if (this.debugLog !== null) {
      logMessages(this.options.log, effects, event)
      this.debugLog.add(effects)
    }
    // Check attendance first, so that the loss of the president is logged before the election that it causes.
    if (event.type === 'PeerLost' || (event.type === 'Tick' && now >= this.nextCheckAt)) this.checkAttendance(now)
    this.obstacleLog.stepped(effects, event, now)
    this.passedLog?.stepped(effects, event, now)
    this.electionLog.stepped(effects, event)
  }

  private checkAttendance(now: number): void {
    const { rollCall } = this.options.attendance
    this.attendanceLog.check(rollCall, now)
    this.obstacleLog.check(rollCall, now)
    const isCalm = rollCall.absent.length === 0 && this.options.core.presidentName !== null
    this.nextCheckAt = isCalm ? now + CALM_CHECK_MS : now
  }
}
