import type { RollWish } from '@paxon/citizen'
import { majorityOf, namesText } from '../checkers/roll-model.js'
import type { Chance } from '../world/chance.js'
import type { GodHost, PriestHost, World } from '../world/hosts.js'

/** Faults that take away a ledger or a part of it. */
const LEDGER_FAULTS = ['damage', 'snapshot damage', 'wipe', 'wipe of two', 'put back'] as const
export type LedgerFault = (typeof LEDGER_FAULTS)[number]

export const isLedgerFault = (fault: string): fault is LedgerFault =>
  (LEDGER_FAULTS as readonly string[]).includes(fault)

/**
 * Damages, wipes and rolls back ledgers. Fewer than half of the priests of each roll are impaired at a time, so that the
 * parliament must make progress once all faults have ended. With `mayLoseMajority` in the plan there may be more.
 */
export class LedgerFaults {
  private readonly world: World
  private readonly hosts: readonly PriestHost[]
  private readonly gods: readonly GodHost[]
  /** The names of each roll that the parliament may still need, or may get by commands that were given. */
  private rolls: readonly (readonly string[])[]
  private hadSeats = false
  private hasLost = false

  constructor(world: World, hosts: readonly PriestHost[], gods: readonly GodHost[]) {
    this.world = world
    this.hosts = hosts
    this.gods = gods
    this.rolls = [world.plan.priests.map(({ name }) => name)]
    world.monitor.rollback.onUnnoticed = ({ name }) => this.wipeUnnoticed(name)
  }

  /**
   * Whether all priests had seats at some time before the first of these faults. Before that none happens: if some
   * priests have voted for the founding and others have not, the loss of one ledger can make it impossible to found any
   * parliament.
   */
  get allHadSeats(): boolean {
    return this.hadSeats
  }

  /**
   * Whether half of the priests or more were impaired at a time. Then the parliament need not make progress ever again.
   */
  get hasLostMajority(): boolean {
    return this.hasLost
  }

  /** This roll is settled, and no command that was given can change it any more. */
  rollIs(names: readonly string[]): void {
    this.rolls = [names]
    this.hadSeats = true
  }

  /**
   * Whether these commands may be given. If so, faults respect each roll that they may lead to, in either order. The
   * president must wait by itself for a priest that is down or wiped, but it cannot know of harm that nobody has noticed.
   */
  rollMayChange(wishes: readonly RollWish[], seatsMin: number): boolean {
    const rolls = new Map(this.rolls.map((names) => [namesText(names), names]))
    for (const { add = [], remove = [] } of [...wishes, ...wishes.slice(0, -1)]) {
      for (const before of [...rolls.values()]) {
        const names = [...new Set([...before, ...add])].filter((name) => !remove.includes(name))
        if (names.length > 0) rolls.set(namesText(names), names)
      }
    }
    const impaired = this.hosts.filter((host) => host.isImpaired)
    const isSafe = (names: readonly string[]) =>
      names.length >= seatsMin &&
      (hasMajorityWithout(impaired, names) ||
        !impaired.some(({ name, ledger }) => names.includes(name) && ledger.isFlawed))
    if (![...rolls.values()].every(isSafe)) return false
    this.rolls = [...rolls.values()]
    return true
  }

  /** Whether every roll keeps a majority if these priests lose their ledgers too. */
  toleratesLossOf(lost: readonly PriestHost[]): boolean {
    const impaired = this.impairedWith(lost)
    return this.rolls.every((names) => hasMajorityWithout(impaired, names))
  }

  /** @returns the hosts that are down because of it; none if the parliament does not tolerate the fault now */
  strike(fault: LedgerFault, chance: Chance): readonly PriestHost[] {
    const picked = this.pick(fault === 'wipe of two' ? 2 : 1, chance)
    return picked.filter((host) => this.harm(fault, host, chance))
  }

  private harm(fault: LedgerFault, host: PriestHost, chance: Chance): boolean {
    if (fault === 'damage') {
      this.log(host, host.damage(chance) ?? 'there is nothing to damage')
    } else if (fault === 'snapshot damage') {
      const what = host.damageSnapshot(chance)
      if (what === null) return false
      this.log(host, what)
    } else if (fault === 'put back') {
      const what = host.restoreBackup(chance)
      if (what === null) return false
      this.log(host, what)
    } else {
      host.wipe()
      this.log(host, 'wiped')
    }
    return true
  }

  private pick(count: number, chance: Chance): readonly PriestHost[] {
    const rest = this.hosts.filter(({ isInService }) => isInService)
    this.hadSeats ||= rest.every((host) => host.isSeated)
    if (!this.hadSeats || rest.length < count) return []
    const picked = Array.from({ length: count }, () => {
      const host = chance.pick(rest)
      rest.splice(rest.indexOf(host), 1)
      return host
    })
    if (this.areAllOfSomeRoll(this.impairedWith(picked))) return []
    if (this.toleratesLossOf(picked)) return picked
    if (!this.world.plan.mayLoseMajority) return []
    this.hasLost = true
    return picked
  }

  private impairedWith(lost: readonly PriestHost[]): readonly PriestHost[] {
    return this.hosts.filter((host) => lost.includes(host) || host.isImpaired)
  }

  /**
   * Whether these are all priests of a roll, so that no peer could notice what they have forgotten, or all that some god
   * has to found. That god would rightly found a second parliament (seed 10400582, where a rival god had to found a
   * single priest).
   */
  private areAllOfSomeRoll(impaired: readonly PriestHost[]): boolean {
    const areImpaired = (names: readonly string[]) =>
      names.length > 0 && names.every((name) => impaired.some((host) => host.name === name))
    return this.rolls.some(areImpaired) || this.gods.some(({ names }) => areImpaired(names))
  }

  /**
   * A ledger was rolled back and no peer was there to notice. The protocol does not protect against that, so the priest
   * loses its ledger altogether before it can say something that contradicts what it has forgotten.
   */
  private wipeUnnoticed(name: string): void {
    const host = this.hosts.find((each) => each.name === name)
    if (host === undefined) return
    this.log(host, 'wiped, because no peer noticed that its ledger was rolled back')
    host.wipe()
    host.onDown()
  }

  private log(host: PriestHost, what: string): void {
    this.world.trace.log(this.world.scheduler.now, '*', `${host.name}: ${what}`)
  }
}

const hasMajorityWithout = (impaired: readonly PriestHost[], names: readonly string[]): boolean =>
  names.filter((name) => !impaired.some((host) => host.name === name)).length >= majorityOf(names.length)
