import type { Clock, Messenger } from '@paxon/messenger'
import type { LegislatorCore, Message, Name } from '@paxon/synod'
import type { PriestStatus } from '@paxon/wire'

interface StandbyOptions {
  readonly core: Pick<LegislatorCore, 'presides' | 'presidentName' | 'knownTo' | 'roll'>
  readonly messenger: Pick<Messenger, 'isConnected'>
  readonly clock: Clock
}

/**
 * Measures how far the standby, a learner at another site, is behind this priest. The measure is a time, since it tells
 * how many seconds of writes the loss of this site would cost.
 *
 * It notes the last decree and the time, waits until the standby reports that decree, and then takes the next note. So
 * the result is an upper bound, and needs no agreement between two clocks. Followers measure too, so that an election
 * does not reset it.
 */
export class StandbyLag {
  private readonly name: Name
  private readonly options: StandbyOptions
  /** The last decree that the standby has reported; null before its first report. */
  private reportedTo: number | null = null
  private note: { readonly at: number; readonly decree: number } | null = null
  /** The standby has all decrees that had passed at this time. Null until that is known of any time. */
  private currentAt: number | null = null

  constructor(name: Name, options: StandbyOptions) {
    this.name = name
    this.options = options
  }

  get status(): Pick<PriestStatus, 'standbyLagMs'> {
    const { core, clock } = this.options
    if (!core.presides || core.roll.some(({ name }) => name === this.name)) return {}
    return { standbyLagMs: this.currentAt === null ? null : Math.ceil(clock.now() - this.currentAt) }
  }

  /** A learner answers each heartbeat, unless it was removed from the roll. Then only its digests show its progress. */
  received(from: Name, message: Message): void {
    if (message.type === 'SeatWanted' || message.type === 'BeatAnswer') this.reported(from, message.heldTo)
  }

  reported(from: Name, decree: number | undefined): void {
    if (from === this.name && decree !== undefined) this.reportedTo = decree
  }

  tick(now: number): void {
    const { core, messenger } = this.options
    const { note, reportedTo } = this
    // Without a president, this priest does not know the last decree. A standby that cannot be reached falls behind
    // even while nothing is written, so that its failure is noticed.
    if (core.presidentName === null || !messenger.isConnected(this.name) || reportedTo === null) return
    if (note !== null && reportedTo < note.decree) return
    this.currentAt = reportedTo >= core.knownTo ? now : (note?.at ?? null)
    this.note = { at: now, decree: core.knownTo }
  }
}
