import type { Effects, Event, LegislatorCore } from '@paxon/synod'
import type { Attendance } from '../attendance.js'
import { AttendanceLog } from './attendance-log.js'
import { DecreeDebugLog } from './decree-debug-log.js'
import { ElectionLog } from './election-log.js'
import type { Log } from './log.js'
import { logMessages } from './message-log.js'
import { ObstacleLog } from './obstacle-log.js'
import { PassedLog } from './passed-log.js'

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
    const { log, attendance } = this.options
    if (this.debugLog !== null) {
      logMessages(log, effects, event)
      this.debugLog.add(effects)
    }
    // The loss of the president is told before the election that it causes.
    if (event.type === 'Tick' || event.type === 'PeerLost') {
      const { rollCall } = attendance
      this.attendanceLog.check(rollCall, now)
      this.obstacleLog.check(rollCall, now)
    }
    this.obstacleLog.stepped(effects, event, now)
    this.passedLog?.stepped(effects, event, now)
    this.electionLog.stepped(effects)
  }
}
