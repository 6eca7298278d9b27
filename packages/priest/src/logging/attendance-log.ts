import { LogLimit } from '@paxon/messenger'
import type { LegislatorCore, Name } from '@paxon/synod'
import type { Absence, RollCall } from '../attendance.ts'
import type { Times } from '../scaled-timeouts.ts'
import type { Log } from './log.ts'

/** Rate limit for lines about one peer: a burst of this many, then one per `PAUSE_MS`. */
const LINES_AT_ONCE = 8
const PAUSE_MS = 10_000

interface Told {
  /**
   * `isLoggedAbsent` is what the last log line said about the peer. `isAbsent` is its actual state, since `changedAt`.
   */
  isLoggedAbsent: boolean
  isAbsent: boolean
  changedAt: number
  /** How often `isAbsent` has flipped since the last log line. */
  changes: number
  readonly allowance: LogLimit
}

/** Logs which priests are present: once for each roll, and then whenever a peer becomes absent or present. */
export class AttendanceLog {
  private readonly log: Log
  private readonly core: Pick<LegislatorCore, 'roll' | 'me' | 'presidentName' | 'isBehind' | 'wantsSeat'>
  private roll: LegislatorCore['roll']
  /**
   * Since when we have waited for the members of a new roll to connect; null once the "roll call" line has listed who
   * is present.
   */
  private gatheringSince: number | null
  private readonly told = new Map<Name, Told>()
  private readonly times: Times

  constructor(log: Log, core: AttendanceLog['core'], times: Times, now: number) {
    this.times = times
    this.log = log
    this.core = core
    this.roll = core.roll
    this.gatheringSince = now
  }

  check(call: RollCall, now: number): void {
    const { roll, me } = this.core
    if (roll !== this.roll) {
      this.roll = roll
      this.gatheringSince = now
      for (const name of this.told.keys()) if (!roll.some((seat) => seat.name === name)) this.told.delete(name)
    }
    if (this.gatheringSince !== null && this.mayHaveOldRoll) this.gatheringSince = now
    if (this.gatheringSince !== null && call.absent.length > 0 && now - this.gatheringSince < this.times.gatheringMs)
      return
    for (const { name } of roll) if (name !== me.name) this.checkSeat(name, call, now)
    if (this.gatheringSince === null) return
    this.gatheringSince = null
    const names = roll.map(({ name }) => name)
    this.log.info(
      { event: 'roll call', roll: names, ...countFields(call) },
      `calls the roll (${names.join(', ')}): ${countText(call)}`,
    )
  }

  /**
   * Whether `core.roll` may be outdated. A priest that is new or catching up goes through past rolls, whose members may
   * be long gone.
   */
  private get mayHaveOldRoll(): boolean {
    const { presidentName, isBehind, wantsSeat, roll, me } = this.core
    return presidentName === null ? wantsSeat && !roll.some(({ name }) => name === me.name) : isBehind
  }

  private checkSeat(peer: Name, call: RollCall, now: number): void {
    const absence = call.absent.find(({ name }) => name === peer)
    const isAbsent = absence !== undefined
    const told = this.toldOf(peer, now)
    if (isAbsent !== told.isAbsent) {
      told.isAbsent = isAbsent
      told.changedAt = now
      told.changes += 1
    }
    if (isAbsent === told.isLoggedAbsent) return
    const mayReconnect = absence?.why === 'unreachable' && this.gatheringSince === null
    if ((mayReconnect && now - told.changedAt < this.times.reconnectMs) || !told.allowance.take(now)) return
    const { changes } = told
    told.isLoggedAbsent = isAbsent
    told.changes = 0
    const fields = { peer, ...countFields(call), ...(changes > 1 ? { changes } : {}) }
    const flaps = changes > 1 ? `, after it has come or gone ${changes - 1} times more` : ''
    const level = call.present <= call.majority ? 'warn' : 'info'
    if (absence === undefined)
      this.log[level]({ event: 'peer present', ...fields }, `finds ${peer} present${flaps}: ${countText(call)}`)
    else {
      const { name: _, ...why } = absence
      const text = `finds ${peer} absent (${ABSENCES[absence.why]})${flaps}: ${countText(call)}`
      this.log[level]({ event: 'peer absent', ...fields, ...why }, text)
    }
  }

  private toldOf(name: Name, now: number): Told {
    return this.told.getOrInsertComputed(name, () => {
      const allowance = new LogLimit({ atOnce: LINES_AT_ONCE, pauseMs: PAUSE_MS })
      return { isLoggedAbsent: false, isAbsent: false, changedAt: now, changes: 0, allowance }
    })
  }
}

export const ABSENCES: Readonly<Record<Absence['why'], string>> = {
  gone: 'its process is gone',
  unreachable: 'no connection',
  silent: 'it does not answer',
  'another secret': 'it has another secret',
  rejected: 'the connection is rejected',
  'no vote': 'its ledger has no vote',
}

export const countFields = ({ seats, present, majority, absent }: RollCall) => ({
  present,
  seats,
  majority,
  absent: absent.map(({ name }) => name),
})

function countText({ seats, present, majority }: RollCall): string {
  const count = `${present} of ${seats} present, a majority needs ${majority}`
  if (present > majority) return count
  return `${count}; ${present === majority ? 'one more loss would stop the parliament' : 'no decree can pass'}`
}
