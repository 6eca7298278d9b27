import type { Effects, Event, LegislatorCore } from '@paxon/synod'
import type { Attendance } from '../attendance.js'
import { AttendanceLog } from './attendance-log.js'
import { DecreeDebugLog } from './decree-debug-log.js'
import { ElectionLog } from './election-log.js'
import type { Log } from './log.js'
import { logMessages } from './message-log.js'
import { ObstacleLog } from './obstacle-log.js'
import { PassedLog } from './passed-log.js'

/** While all are present and one presides, that is checked only so often, to spare an idle priest the work, ms. */
const CALM_CHECK_MS = 500

interface StoryOptions {
  readonly log: Log
  readonly core: LegislatorCore
  readonly attendance: Attendance
  /** The law is the built-in one, whose operations have names. */
  readonly isKeyValue: boolean
}

/**
 * Tells in the log what the parliament does. It reads the steps of the core and changes nothing: it sends no message,
 * sets no timer and draws no random number.
 */
export class Story {
  private readonly options: StoryOptions
  private readonly attendanceLog: AttendanceLog
  private readonly obstacleLog: ObstacleLog
  private readonly electionLog: ElectionLog
  private readonly passedLog: PassedLog | null
  private readonly debugLog: DecreeDebugLog | null
  private nextCheckAt = Number.NEGATIVE_INFINITY

  constructor(options: StoryOptions, now: number) {
    const { log, core, attendance, isKeyValue } = options
    this.options = options
    this.attendanceLog = new AttendanceLog(log, core, now)
    this.obstacleLog = new ObstacleLog(log, core, now)
    this.electionLog = new ElectionLog(log, core)
    this.passedLog = log.isLevelEnabled?.('info') === false ? null : new PassedLog(log, core, attendance, isKeyValue)
    this.debugLog = log.isLevelEnabled?.('debug') === true ? new DecreeDebugLog(log) : null
  }

  stepped(effects: Effects, event: Event, now: number): void {
    if (this.debugLog !== null) {
      logMessages(this.options.log, effects, event)
      this.debugLog.add(effects)
    }
    // The loss of the president is told before the election that it causes.
    if (event.type === 'PeerLost' || (event.type === 'Tick' && now >= this.nextCheckAt)) this.checkAttendance(now)
    this.obstacleLog.stepped(effects, event, now)
    this.passedLog?.stepped(effects, event, now)
    this.electionLog.stepped(effects)
  }

  private checkAttendance(now: number): void {
    const { rollCall } = this.options.attendance
    this.attendanceLog.check(rollCall, now)
    this.obstacleLog.check(rollCall, now)
    const isCalm = rollCall.absent.length === 0 && this.options.core.presidentName !== null
    this.nextCheckAt = isCalm ? now + CALM_CHECK_MS : now
  }
}
