import type { Chance } from './chance.ts'
import { Disturbances } from './disturbances.ts'
import type { Letter, Priest } from './priest.ts'
import type { Run } from './run.ts'
import type { LetterType } from './schedule.ts'

/**
 * Something that the adversary can hold up: one direction of a link, or a priest's disk, law or clock. No work waits in
 * a clock, since ticks come as disturbances.
 */
interface Channel {
  readonly kind: 'deliver' | 'hear itself' | 'sync' | 'apply' | 'tick'
  readonly priest: Priest
  /** The sender, for a link. */
  readonly peer: Priest
  /** The messages on their way, for a link. */
  readonly letters: readonly Letter[]
  isHeld: boolean
}

const TYPES: readonly LetterType[] = [
  ...(['NextBallot', 'LastVote', 'BeginBallot', 'Voted', 'Success', 'Refused', 'Failed', 'Handover'] as const),
  ...(['Beat', 'BeatAnswer', 'Ask', 'AskAnswer', 'PageWanted', 'Page', 'SeatWanted', 'Read', 'Snapshot'] as const),
]

/**
 * Chooses the acts of a run. It holds some channels, serves the others in random order, and adds disturbances. Now and
 * then it chooses anew what to hold, above all around a priest that has just reached a turning point, such as a new
 * ballot. So work piles up, and arrives in a burst when it is out of date. In between it allows lulls, without which
 * no long procedure, such as a change of the roll, would get far enough to be disturbed.
 *
 * It knows nothing of any particular bug. Each run draws its own probabilities.
 */
export class Adversary {
  private readonly run: Run
  private readonly chance: Chance
  private readonly disturbances: Disturbances
  private readonly channels: Channel[] = []
  /** The probabilities of changing what is held: in any step, and at a turning point. */
  private readonly changeShare: number
  private readonly strikeShare: number
  /** The probability of a request at a turning point. */
  private readonly askShare: number
  /** The probability of a disturbance although work is waiting. */
  private readonly hurryShare: number
  /** The probability of serving the same channel again. */
  private readonly burstShare: number
  /** The probability that a disk, a law or a single link is held. */
  private readonly heldShare: number
  /** The probability that a link has lost its messages when it is released, as after a broken connection. */
  private readonly lostShare: number
  /** The probability that a single message is lost, which leaves a gap between its neighbours. */
  private readonly gapShare: number
  /**
   * These channels are served only when no other has work, also in a lull. Unlike a held one, such a channel stops no
   * procedure, but lags as far as it can at each stage.
   */
  private readonly sluggish: ReadonlySet<Channel>
  /** Messages of these types stay on their links, and others overtake them. */
  private lateTypes: readonly LetterType[] = []
  /** How many more steps the lull lasts, unless a strike ends it. */
  private lullSteps = 0
  /** The priest that has last reached a turning point. */
  private target: Priest | null = null
  private readonly changes: readonly { readonly weight: number; readonly make: (priest: Priest) => void }[]

  constructor(run: Run, chance: Chance) {
    this.run = run
    this.chance = chance
    this.disturbances = new Disturbances(run, chance)
    for (const priest of run.world.priests) this.addChannelsOf(priest)
    this.changeShare = chance.logBetween(0.01, 0.15)
    this.strikeShare = chance.logBetween(0.2, 1)
    this.hurryShare = chance.logBetween(0.02, 0.3)
    this.burstShare = chance.pick([0, 0.7, 0.95])
    this.heldShare = chance.logBetween(0.1, 0.5)
    this.lostShare = chance.pick([0, 0.3, 0.7])
    this.gapShare = chance.happens(0.3) ? chance.logBetween(0.05, 0.4) : 0
    const mayChangeRoll = run.setup.spares > 0 || run.setup.hasLedgerFaults
    this.sluggish = new Set(this.channels.filter(this.drawSluggish()))
    this.askShare = chance.happens(run.setup.spares > 0 ? 0.9 : 0.2) ? chance.logBetween(0.2, 0.8) : 0
    this.changes = [
      { weight: 1, make: () => this.hold(chance.pick(this.channels), chance.happens(this.heldShare)) },
      { weight: chance.logBetween(0.2, 3), make: (priest) => this.holdAround(priest, chance.happens(0.6) ? 1 : 0) },
      { weight: chance.logBetween(0.2, 3), make: (priest) => this.holdAround(priest, 0.5) },
      { weight: run.world.priests.length > 3 ? chance.logBetween(0.5, 6) : 0, make: (priest) => this.divide(priest) },
      { weight: chance.logBetween(0.1, 1), make: () => this.releaseAll() },
      { weight: chance.happens(0.4) ? chance.logBetween(0.3, 3) : 0, make: () => this.holdTypes() },
      {
        weight: chance.happens(mayChangeRoll ? 0.7 : 0.2) ? chance.logBetween(0.3, 3) : 0,
        make: () => this.beginLull(),
      },
    ]
  }

  private addChannelsOf(priest: Priest): void {
    const { world } = this.run
    const add = (kind: Channel['kind'], peer = priest, letters: readonly Letter[] = []) =>
      this.channels.push({ kind, priest, peer, letters, isHeld: false })
    for (const peer of world.priests)
      add(peer === priest ? 'hear itself' : 'deliver', peer, world.link(peer, priest).letters)
    for (const kind of ['sync', 'apply', 'tick'] as const) add(kind)
  }

  /** Picks all laws, all disks, the links to one priest, any few channels, or none. */
  private drawSluggish(): (channel: Channel) => boolean {
    const { chance, run } = this
    if (run.setup.hasSlowLaws && chance.happens(run.setup.spares > 0 ? 0.8 : 0.2)) return ({ kind }) => kind === 'apply'
    if (chance.happens(0.85)) return () => false
    const far = chance.pick(run.world.priests)
    return chance.pick<(channel: Channel) => boolean>([
      ({ kind }) => kind === 'sync',
      ({ kind, priest }) => kind === 'deliver' && priest === far,
      () => chance.happens(0.3),
    ])
  }

  play(steps: number): void {
    const { run, chance } = this
    const { world } = run
    if (run.acts.length > 0) this.takeOver()
    let last: Channel | null = null
    for (let step = 0; step < steps; step++) {
      if (world.stirred !== null) this.strike(world.stirred)
      if (this.lullSteps > 0) this.lullSteps -= 1
      else if (chance.happens(this.changeShare)) this.change(chance.pick(world.priests))
      const channel: Channel | null =
        last !== null && this.isReady(last) && chance.happens(this.burstShare) ? last : this.next()
      if (channel !== null) this.serve(channel)
      else if (this.lullSteps > 0) this.disturbances.letTimePass()
      else this.disturbances.disturb(this.target, this.hasStoppedClock)
      last = channel ?? last
    }
  }

  private strike(priest: Priest): void {
    this.run.world.stirred = null
    this.target = priest
    this.disturbances.probe(priest, this.askShare)
    if (this.chance.happens(this.strikeShare)) this.change(priest)
  }

  /** The channel to serve, or null for a disturbance. */
  private next(): Channel | null {
    if (this.lullSteps === 0 && this.chance.happens(this.hurryShare)) return null
    const ready = this.channels.filter(this.isReady)
    const brisk = ready.filter((channel) => !this.sluggish.has(channel))
    return ready.length === 0 ? null : this.chance.pick(brisk.length > 0 ? brisk : ready)
  }

  private readonly isReady = ({ kind, priest, letters, isHeld }: Channel): boolean => {
    if (isHeld || !priest.isRunning) return false
    if (kind === 'sync') return priest.syncing !== null
    if (kind === 'apply') return priest.unapplied.length > 0
    return letters.length > 0 && (kind === 'hear itself' || letters.some(this.isOnTime))
  }

  private readonly isOnTime = ({ message }: Letter): boolean => !this.lateTypes.includes(message.type)

  private serve({ kind, priest, peer, letters }: Channel): void {
    if (kind === 'deliver' && this.lullSteps === 0 && this.chance.happens(this.gapShare))
      return this.run.act('lose', priest.index, peer.index, 1)
    const how = kind === 'apply' ? this.chance.below(2) : 0
    const type = kind === 'deliver' ? letters.find(this.isOnTime)?.message.type : undefined
    this.run.act(kind, priest.index, peer.index, how, type)
    this.disturbances.probe(priest)
  }

  private readonly hasStoppedClock = (priest: Priest): boolean =>
    this.channels.some((channel) => channel.isHeld && channel.kind === 'tick' && channel.priest === priest)

  /** A run that goes on from an earlier one begins in the midst of stalls. Long queues show what was held. */
  private takeOver(): void {
    const { chance } = this
    for (const channel of this.channels) {
      channel.isHeld = channel.kind === 'deliver' && channel.letters.length > 2
      if (chance.happens(0.5)) this.hold(channel, false)
    }
    for (let left = chance.below(3); left > 0; left--) this.change(chance.pick(this.run.world.priests))
  }

  private change(priest: Priest): void {
    this.lullSteps = 0
    this.chance.weighted(this.changes).make(priest)
  }

  /** Draws anew what is held of this priest. Each of its links is held with the probability `linkShare`. */
  private holdAround(priest: Priest, linkShare: number): void {
    for (const channel of this.channels) {
      const { kind } = channel
      if (kind === 'hear itself' || (channel.priest !== priest && channel.peer !== priest)) continue
      const share = kind === 'deliver' ? linkShare : kind === 'tick' ? 0.5 : this.heldShare
      this.hold(channel, this.chance.happens(share))
    }
  }

  /**
   * Lets this priest work with a bare majority or with just too few, and holds every other link. Among more than three
   * priests, links that are held one by one rarely do that. The others then wake no president, and use up no steps.
   */
  private divide(priest: Priest): void {
    const { chance } = this
    const { priests } = this.run.world
    const side = new Set([priest])
    const size = Math.floor(priests.length / 2) + (chance.happens(0.75) ? 1 : 0)
    while (side.size < size) side.add(chance.pick(priests))
    for (const channel of this.channels) {
      const isInside = side.has(channel.priest) && side.has(channel.peer)
      if (channel.kind === 'deliver' || isInside) this.hold(channel, !isInside)
    }
  }

  private beginLull(): void {
    this.releaseAll()
    this.lullSteps = Math.ceil(this.chance.logBetween(20, 100))
  }

  private holdTypes(): void {
    this.lateTypes = TYPES.filter(() => this.chance.happens(0.15))
  }

  private releaseAll(): void {
    this.lateTypes = []
    for (const channel of this.channels) this.hold(channel, false)
  }

  private hold(channel: Channel, isHeld: boolean): void {
    const isReleasedLink = channel.kind === 'deliver' && channel.isHeld && !isHeld
    if (isReleasedLink && channel.letters.length > 0 && this.chance.happens(this.lostShare))
      this.run.act('lose', channel.priest.index, channel.peer.index)
    channel.isHeld = isHeld
  }
}
