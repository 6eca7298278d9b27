import type { Chance } from './chance.ts'
import type { Priest } from './priest.ts'
import type { Run } from './run.ts'
import type { ActKind } from './schedule.ts'

/**
 * Makes the things happen that wait in no queue: time, requests and faults. Each run draws its own weights, and leaves
 * out many kinds altogether, because a bug often needs much of one kind and none of another (swarm testing).
 */
export class Disturbances {
  private readonly run: Run
  private readonly chance: Chance
  private readonly kinds: readonly { readonly kind: ActKind; readonly weight: number }[]
  /** The shares of ticks that are long enough for a timeout, and of those that all clocks make together. */
  private readonly longShare: number
  private readonly togetherShare: number
  /** The share of disturbances that hit the priest that has last reached a turning point. */
  private readonly aimedShare: number
  /** The probability that a request follows at once when a priest has done some work or was disturbed. */
  private readonly probeShare: number
  /** The share of writes that all have the same bytes. */
  private readonly anonymousShare: number

  constructor(run: Run, chance: Chance) {
    this.run = run
    this.chance = chance
    const { hasLedgerFaults, spares } = run.setup
    const always = (low: number, high: number) => chance.logBetween(low, high)
    const maybe = (low: number, high: number, share = 0.5) => (chance.happens(share) ? always(low, high) : 0)
    const ofLedger = (low: number, high: number, share = 0.5) => (hasLedgerFaults ? maybe(low, high, share) : 0)
    // Without forced elections, only the priests' own timeouts begin ballots, so time must go faster.
    const stand = maybe(0.5, 5, 0.75)
    const weights: Partial<Record<ActKind, number>> = {
      stand,
      tick: stand > 0 ? always(1, 10) : 10,
      pause: maybe(0.05, 0.5),
      petition: always(1, 10),
      inquire: maybe(0.3, 5),
      forward: maybe(0.3, 5),
      watch: maybe(0.1, 1, 0.2),
      'hand over': maybe(0.1, 2),
      want: spares > 0 ? always(0.3, 3) : 0,
      leave: maybe(0.02, 0.3),
      lose: maybe(0.2, 3),
      deliver: maybe(0.2, 3),
      repeat: maybe(0.2, 6),
      reconnect: maybe(0.1, 2),
      crash: maybe(0.1, 1.5),
      start: always(0.5, 5),
      ail: maybe(0.1, 1, 0.2),
      wipe: ofLedger(0.05, 0.5),
      damage: ofLedger(0.1, 1, 0.6),
      'put back': ofLedger(0.05, 0.5, 0.25),
      cut: ofLedger(0.2, 2),
    }
    this.kinds = Object.entries(weights).map(([kind, weight]) => ({ kind: kind as ActKind, weight }))
    this.longShare = always(0.05, 0.6)
    this.togetherShare = chance.next()
    this.aimedShare = maybe(0.3, 0.9)
    this.probeShare = maybe(0.05, 0.6, 0.4)
    this.anonymousShare = maybe(0.5, 1, 0.2)
  }

  /**
   * @param target the priest that has last reached a turning point
   * @param hasStoppedClock whether time stands still for a priest
   */
  disturb(target: Priest | null, hasStoppedClock: (priest: Priest) => boolean): void {
    const { run, chance } = this
    const { priests } = run.world
    const { kind } = chance.weighted(this.kinds)
    const anyone = target !== null && chance.happens(this.aimedShare) ? target : chance.pick(priests)
    const peer = (anyone.index + 1 + chance.below(priests.length - 1)) % priests.length
    switch (kind) {
      case 'tick':
      case 'pause': {
        const ms = chance.happens(this.longShare) ? 250 + chance.below(700) : 10 + chance.below(140)
        for (const priest of kind === 'tick' && chance.happens(this.togetherShare) ? priests : [anyone])
          if (priest.isRunning && !hasStoppedClock(priest)) run.act(kind, priest.index, priest.index, ms)
        return
      }
      case 'petition':
        return this.askPresident(kind, peer, this.drawWrites())
      case 'inquire':
        return this.askPresident(kind, peer, chance.below(4))
      case 'hand over':
        return this.askPresident(kind, peer, 0)
      case 'want':
        return this.askPresident(kind, peer, chance.below(2 ** priests.length))
      case 'start':
        return this.start(anyone)
      case 'crash':
      case 'wipe':
      case 'put back':
        run.act(kind, anyone.index, anyone.index, chance.below(3))
        return chance.happens(0.5) ? this.start(anyone) : undefined
      case 'damage':
        return this.damage(anyone)
      case 'deliver':
      case 'repeat':
        return this.deliverOutOfOrder(kind, run.world.priest(peer), anyone)
      default:
        run.act(kind, anyone.index, peer, chance.below(3))
        return this.probe(anyone)
    }
  }

  /**
   * A priest may be wrong for a single step, so some runs ask it for reads and writes all the time: a president for each
   * kind, and a follower for a read that it forwards with its vouch.
   */
  probe({ role, index }: Priest, share = this.probeShare): void {
    const { run, chance } = this
    if (!chance.happens(share)) return
    if (role !== 'president') {
      if (chance.happens(0.3)) run.act(role === 'candidate' ? 'inquire' : 'forward', index)
    } else if (chance.happens(0.6)) run.act('inquire', index, index, chance.below(3))
    else run.act('petition', index, index, this.drawWrites())
  }

  private drawWrites(): number {
    return this.chance.happens(this.anonymousShare) ? 0 : 1 + this.chance.below(3)
  }

  /** In a lull, all priests run, all clocks tick together, and only an operator may want something. */
  letTimePass(): void {
    const { run, chance } = this
    const { priests } = run.world
    if (run.setup.spares > 0 && chance.happens(0.3)) this.askPresident('want', 0, chance.below(2 ** priests.length))
    const ms = chance.pick([50, 150])
    for (const priest of priests) {
      if (priest.isInDoubt) run.act('crash', priest.index, priest.index, 2)
      this.start(priest)
      run.act('tick', priest.index, priest.index, ms)
    }
  }

  /** Most requests go to a priest that believes that it presides. A candidate keeps reads too, so it gets some. */
  private askPresident(kind: ActKind, peer: number, how: number): void {
    const { run, chance } = this
    const { priests } = run.world
    const able = priests.filter(({ role }) => role === 'president' || (role === 'candidate' && kind === 'inquire'))
    if (chance.happens(0.05)) run.act(kind, chance.pick(priests).index, peer, how)
    else if (able.length > 0) run.act(kind, chance.pick(able).index, peer, how)
  }

  /**
   * Delivers a message that is not the next one, or an old one. Rare types of message are chosen as often as others.
   */
  private deliverOutOfOrder(kind: 'deliver' | 'repeat', from: Priest, to: Priest): void {
    const { run, chance } = this
    const { letters, past } = run.world.link(from, to)
    const types = (kind === 'deliver' ? letters : past).map(({ message }) => message.type)
    if (types.length === 0) return
    const type = chance.pick([...new Set(types)])
    run.act(kind, to.index, from.index, chance.below(types.filter((other) => other === type).length), type)
  }

  /** A disk that has lost one decree often loses more, also after its priest has started again. */
  private damage(priest: Priest): void {
    const { run, chance } = this
    do {
      run.act(priest.isRunning && chance.happens(0.5) ? 'decay' : 'damage', priest.index, priest.index, chance.below(4))
      if (chance.happens(0.5)) this.start(priest)
    } while (chance.happens(0.5))
  }

  private start({ isRunning, index }: Priest): void {
    if (!isRunning) this.run.act('start', index, index, this.chance.below(3))
  }
}
