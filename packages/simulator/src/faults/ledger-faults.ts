import type { RollWish } from '@paxon/citizen'
import { majorityOf, namesText } from '../checkers/roll-model.ts'
import type { Chance } from '../world/chance.ts'
import type { GodHost } from '../world/god-host.ts'
import type { PriestHost, World } from '../world/hosts.ts'

/** Faults that destroy all or part of a ledger. */
const LEDGER_FAULTS = ['damage', 'snapshot damage', 'wipe', 'wipe of two', 'put back'] as const
export type LedgerFault = (typeof LEDGER_FAULTS)[number]

/** The share of randomly timed damage that happens under a running priest. For the rest, the priest is killed first. */
const LIVE_SHARE = 1 / 2

export const isLedgerFault = (fault: string): fault is LedgerFault =>
  (LEDGER_FAULTS as readonly string[]).includes(fault)

/**
 * Damages, wipes and rolls back ledgers. Fewer than half of the priests of each roll are impaired at a time, so that
 * the parliament must make progress once all faults have ended. With `mayLoseMajority` in the plan there may be more.
 */
export class LedgerFaults {
  private readonly world: World
  private readonly hosts: readonly PriestHost[]
  private readonly gods: readonly GodHost[]
  /** The names on each roll that the parliament may still need, or that pending commands may produce. */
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
   * Whether every priest has joined the roll. No ledger fault is injected before that. A founding needs the votes of
   * all founders, so losing a ledger when only some have voted can make any founding impossible.
   */
  get allHadSeats(): boolean {
    return this.hadSeats
  }

  /** Whether half of the priests or more were ever impaired together. If so, progress is not required. */
  get hasLostMajority(): boolean {
    return this.hasLost
  }

  /** Records that `names` is the roll, with no change in progress or pending. */
  rollIs(names: readonly string[]): void {
    this.rolls = [names]
    this.hadSeats = true
  }

  /**
   * Returns whether these roll changes are safe to request. If so, later faults must spare a majority of every roll
   * that the changes may produce, in either order.
   *
   * A roll is unsafe if it has fewer than `seatsMin` priests, or if it lacks a healthy majority and includes a ledger
   * with undetected damage. Priests that are down or wiped are no obstacle, because the president must notice and wait
   * for those.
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

  /**
   * Injects a fault.
   *
   * @param running a priest to damage while it runs; by default a random one is harmed
   * @returns the hosts that were harmed; none if the parliament cannot tolerate the fault
   */
  strike(fault: LedgerFault, chance: Chance, running?: PriestHost): readonly PriestHost[] {
    const mayBeLive = this.world.plan.damagesLive === true && (fault === 'damage' || fault === 'snapshot damage')
    const isLive = running !== undefined || (mayBeLive && chance.happens(LIVE_SHARE))
    const picked = this.pick(fault === 'wipe of two' ? 2 : 1, chance, running)
    return picked.filter((host) => this.harm(fault, host, isLive, chance))
  }

  private harm(fault: LedgerFault, host: PriestHost, isLive: boolean, chance: Chance): boolean {
    if (fault === 'damage') {
      this.log(host, host.damage(chance, isLive) ?? 'there is nothing to damage')
    } else if (fault === 'snapshot damage') {
      const what = host.damageSnapshot(chance, isLive)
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

  private pick(count: number, chance: Chance, chosen?: PriestHost): readonly PriestHost[] {
    const rest = this.hosts.filter(({ isInService }) => isInService)
    this.hadSeats ||= rest.every((host) => host.isSeated)
    if (!this.hadSeats || rest.length < count) return []
    const picked = Array.from({ length: count }, () => {
      const host = chosen ?? chance.pick(rest)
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
   * Whether `impaired` includes either of these groups, which must never all lose their ledgers:
   * - A whole roll. No peer could notice what those priests forgot.
   * - All priests with which some god founds. That god would rightly found a second parliament (seed 10400582, where a
   *   rival god had a single founder).
   */
  private areAllOfSomeRoll(impaired: readonly PriestHost[]): boolean {
    const areImpaired = (names: readonly string[]) =>
      names.length > 0 && names.every((name) => impaired.some((host) => host.name === name))
    return this.rolls.some(areImpaired) || this.gods.some(({ names }) => areImpaired(names))
  }

  /**
   * Wipes a ledger whose rollback no peer noticed, before its priest can contradict what it has forgotten. The protocol
   * does not protect against that case.
   */
  private wipeUnnoticed(name: string): void {
    const host = this.hosts.find((each) => each.name === name)
    if (host === undefined) return
    this.log(host, 'wiped, because no peer noticed that its ledger was rolled back')
    host.wipe()
    host.onDown()
  }

  private log(host: PriestHost, what: string): void {
    this.world.trace.log(
      this.world.scheduler.now,
      '*',
      `${host.name}: ${what}${host.runsDamaged ? ', while it runs' : ''}`,
    )
  }
}

const hasMajorityWithout = (impaired: readonly PriestHost[], names: readonly string[]): boolean =>
  names.filter((name) => !impaired.some((host) => host.name === name)).length >= majorityOf(names.length)
