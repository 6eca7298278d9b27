import type { ChangeRollOptions, RollStatus, RollWish } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import { namesText } from '../checkers/roll-model.ts'
import type { ToldRoll } from '../checkers/seats.ts'
import type { Faults } from '../faults/faults.ts'
import type { RollChangesPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { GodHost } from './god-host.ts'
import type { PriestHost, World } from './hosts.ts'
import { type ProgramPlan, SimulatedProgram } from './programs.ts'

const OPERATOR = 'roll'

/** The delay before retrying a failed call. */
const RETRY_MS = 150
/** The delay from a command that adds a priest until that priest starts, if it starts late. */
const LATE_MS = [50, 3_000] as const
/** The delay before a second, overlapping command. */
const SECOND_MS = [1, 1_000] as const
/** The probability that a priest is destroyed just before a command. */
const DEATH_SHARE = 0.25
/** The largest roll that a command asks for. */
const WANTED_MAX = 5
/** The most priests left running that are not on the roll, since each slows the run. */
const LEARNERS_MAX = 2

type Wish = { readonly add: readonly string[]; readonly remove: readonly string[] }

/** What the operator acts on. */
interface Site {
  /** All machines, in service or not. */
  readonly hosts: readonly PriestHost[]
  readonly god: GodHost
  readonly faults: Faults
}

/**
 * Simulates an operator who changes the roll through the real client library during the faults. It starts new priests
 * early, late or never, and may destroy removed priests as soon as `changeRoll` resolves.
 */
export class SimulatedOperator extends SimulatedProgram<ProgramPlan> {
  readonly told: ToldRoll[] = []
  private readonly changes: RollChangesPlan
  private readonly site: Site
  private readonly interruption = new AbortController()
  /** Destroyed machines whose addresses have not been reused yet. */
  private readonly destroyed: PriestHost[] = []
  private commanding: Promise<void> = Promise.resolve()
  /** Whether a command with an unknown outcome may still take effect, because no later one has passed. */
  private isInDoubt = false

  constructor(world: World, changes: RollChangesPlan, site: Site, chance: Chance) {
    const at = site.hosts.map(({ name }) => name)
    const plan = { name: OPERATOR, at, learn: true, clockRate: 1, freezeEveryMs: null, freezeMs: [0, 0] } as const
    const urls = site.hosts.map(({ url }) => url)
    super(world, plan, urls, chance, world.plan.secret)
    this.changes = changes
    this.site = site
  }

  override begin(): void {
    this.commanding = this.giveCommands()
  }

  override finish(): void {
    super.finish()
    this.interruption.abort()
  }

  /**
   * Brings the roll to a final state after the faults. A pending change is cancelled, or its new priests are started so
   * that it must complete. If the roll has never changed, one change is made now.
   *
   * @returns the names on the final roll, whose priests are all in service
   */
  async conclude(): Promise<readonly string[]> {
    const { citizen, chance } = this
    await this.commanding
    if (chance.happens(0.75)) await this.completeChange()
    if (this.isInDoubt || (await this.persist(() => citizen.roll())).waitsFor !== null)
      await this.persist(() => citizen.cancelRollChange())
    let roll = await this.persist(() => citizen.roll())
    this.serve(namesOf(roll))
    this.site.faults.ledgerFaults.rollIs(namesOf(roll))
    const wish = this.world.monitor.rolls()?.enrolments.length === 0 ? this.drawWish(roll) : null
    if (wish !== null && this.mayWish([wish])) {
      this.serve(wish.add)
      roll = await this.persist(() => this.change(wish, {}))
    }
    return namesOf(roll)
  }

  private async completeChange(): Promise<void> {
    for (;;) {
      const roll = await this.persist(() => this.citizen.roll())
      if (roll.waitsFor === null) return
      this.log(`waits: ${roll.waitsFor}`)
      this.serve(roll.wanted)
      await this.pass(RETRY_MS)
    }
  }

  private async giveCommands(): Promise<void> {
    const { chance, changes } = this
    for (let given = 0; given < changes.commands && !this.isFinished;) {
      await this.pass(chance.between(0, 2 * changes.pauseMs))
      const roll = await this.attempt(null, () => this.citizen.roll(this.limits()))
      if (this.isFinished) return
      if (roll instanceof ParliamentError) continue
      if (roll.waitsFor === null && !this.isInDoubt) this.site.faults.ledgerFaults.rollIs(namesOf(roll))
      await this.command(roll)
      given += 1
    }
  }

  private async command(roll: RollStatus): Promise<void> {
    const { chance, citizen } = this
    if (chance.happens(roll.waitsFor === null ? 0.03 : 0.3)) return this.awaitAll([this.cancel()])
    if (chance.happens(0.12)) {
      const name = chance.pick(namesOf(roll))
      return void (await this.attempt(`preside ${name}`, () => citizen.preside(name, this.limits())))
    }
    const isRepeated = roll.waitsFor !== null && chance.happens(0.5)
    const wish = isRepeated ? waitingWish(roll) : this.drawWish(roll)
    if (wish === null) return
    // Sometimes overlap a second command that adds a priest. It never adds back one that the first command removes,
    // since that priest may be destroyed.
    const add = chance.happens(0.1) ? this.pickSome(this.sparesOf(roll, wish), 1) : []
    const second = add.length > 0 ? { add, remove: [] } : null
    if (chance.happens(DEATH_SHARE)) this.loseOneForGood(wish)
    if (!this.mayWish(second === null ? [wish] : [wish, second])) return
    this.startNewcomers(wish)
    const calls = [this.attemptChange(wish)]
    if (second !== null) {
      this.startNewcomers(second)
      calls.push(this.later(() => this.attemptChange(second)))
    } else if (chance.happens(0.12)) calls.push(this.later(() => this.cancel()))
    await this.awaitAll(calls)
  }

  /**
   * Awaits the commands, and records whether one with an unknown outcome may still take effect (`isInDoubt`). A
   * successful command ends earlier doubts: once its decree has passed, no earlier command can.
   */
  private async awaitAll(calls: readonly Promise<RollStatus | ParliamentError>[]): Promise<void> {
    const results = await Promise.all(calls)
    if (results.some((result) => result instanceof ParliamentError && result.outcome !== 'none')) this.isInDoubt = true
    else if (results.some((result) => !(result instanceof ParliamentError))) this.isInDoubt = false
  }

  private cancel(): Promise<RollStatus | ParliamentError> {
    return this.attempt('cancel', () => this.citizen.cancelRollChange(this.limits()))
  }

  private attemptChange(wish: Wish): Promise<RollStatus | ParliamentError> {
    this.site.faults.strikeSoon()
    return this.attempt(JSON.stringify(wish), () => this.change(wish, this.limits()))
  }

  private async change(wish: Wish, limits: ChangeRollOptions): Promise<RollStatus> {
    const { hosts, faults } = this.site
    const status = await this.citizen.changeRoll(wish, limits)
    this.told.push({ status, wish })
    this.world.monitor.checkSettled(status.decree)
    for (const host of hosts) {
      const isSpared = this.learnersOf(status).length <= LEARNERS_MAX && !this.chance.happens(this.changes.destroyShare)
      if (wish.remove.includes(host.name) && !isSpared) this.destroy(host)
    }
    faults.strikeSoon()
    return status
  }

  private startNewcomers({ add }: Wish): void {
    const { chance } = this
    for (const name of add) {
      const when = chance.pick(['now', 'now', 'now', 'now', 'now', 'late', 'late', 'never'] as const)
      if (when === 'now') this.serve([name])
      if (when === 'late') this.process.clock.after(chance.logBetween(...LATE_MS), () => this.serveLate(name))
    }
  }

  /** Destroys the priest that is about to be removed, or another that the new roll may need for a majority. */
  private loseOneForGood({ remove }: Wish): void {
    // Destroy no priest if the plan makes one law answer wrongly: the others may all be needed to outvote it.
    if (this.world.plan.lawError !== null) return
    const { chance } = this
    const { hosts, faults } = this.site
    const dead = chance.happens(0.4) ? hosts.find(({ name }) => name === remove[0]) : chance.pick(this.inService)
    if (dead !== undefined && faults.ledgerFaults.toleratesLossOf([dead])) this.destroy(dead)
  }

  private serveLate(name: string): void {
    if (!this.isFinished) this.serve([name])
  }

  private serve(names: readonly string[]): void {
    for (const host of this.site.hosts) {
      if (host.isInService || !names.includes(host.name)) continue
      if (this.changes.reusesAddresses) this.giveOldAddress(host)
      this.log(`${host.name} is put into service`)
      host.putIntoService()
    }
  }

  private giveOldAddress(host: PriestHost): void {
    const gone = this.destroyed.pop()
    if (gone === undefined || gone.isInService || gone === host) return
    const { hostname } = host
    host.hostname = gone.hostname
    gone.hostname = hostname
    this.log(`${host.name} gets the address of ${gone.name}`)
  }

  private destroy(host: PriestHost): void {
    if (!host.isInService) return
    this.log(`${host.name} is destroyed`)
    this.site.god.dropNames()
    host.destroy()
    this.destroyed.push(host)
  }

  /** Generates a change that adds priests, removes some, or both, up to replacing the whole roll. */
  private drawWish(roll: RollStatus): Wish | null {
    const { chance } = this
    const { seatsMin } = this.changes
    const { wanted } = roll
    const spares = this.sparesOf(roll, { add: [], remove: [] })
    const some = (most: number) => chance.integer(1, Math.max(1, most))
    const [added, removed] = chance.pick([
      [1, 0],
      [2, 0],
      [0, 1],
      [0, 2],
      [1, 1],
      [1, 1],
      [0, wanted.length - 1],
      [some(3), some(wanted.length)],
      [some(4), wanted.length],
    ] as const)
    const add = this.pickSome(spares, Math.min(added, WANTED_MAX - wanted.length + Math.min(removed, wanted.length)))
    // Favor removing the president, which is the harder case.
    const first = wanted.filter((name) => name === roll.president && chance.happens(0.4))
    const leavers = [...new Set([...first, ...this.pickSome(wanted, wanted.length)])]
    const remove = leavers.slice(0, Math.max(0, Math.min(removed, wanted.length + add.length - seatsMin)))
    return add.length + remove.length === 0 ? null : { add, remove }
  }

  private mayWish(wishes: readonly RollWish[]): boolean {
    return this.site.faults.ledgerFaults.rollMayChange(wishes, this.changes.seatsMin)
  }

  private sparesOf({ wanted }: RollStatus, { add }: Wish): string[] {
    return this.site.hosts.map(({ name }) => name).filter((name) => !wanted.includes(name) && !add.includes(name))
  }

  private learnersOf({ wanted }: RollStatus): PriestHost[] {
    return this.inService.filter(({ name }) => !wanted.includes(name))
  }

  private get inService(): PriestHost[] {
    return this.site.hosts.filter(({ isInService }) => isInService)
  }

  private pickSome(names: readonly string[], count: number): string[] {
    return this.chance.shuffled(names).slice(0, Math.max(0, count))
  }

  private limits(): { readonly deadlineMs: number; readonly signal: AbortSignal } {
    return { deadlineMs: this.chance.logBetween(...this.changes.deadlineMs), signal: this.interruption.signal }
  }

  /** @param what a description for the log; null for a call that changes nothing */
  private async attempt(what: string | null, call: () => Promise<RollStatus>): Promise<RollStatus | ParliamentError> {
    if (what !== null) this.log(what)
    try {
      const status = await call()
      this.told.push({ status })
      if (what !== null) this.log(`${what}: done at decree ${status.decree}, the roll is ${namesText(namesOf(status))}`)
      return status
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      this.log(`${what ?? 'roll'}: ${error.code}: ${error.message}`)
      return error
    }
  }

  private async persist(call: () => Promise<RollStatus>): Promise<RollStatus> {
    for (;;) {
      const result = await this.attempt(null, call)
      if (!(result instanceof ParliamentError)) return result
      await this.pass(RETRY_MS)
    }
  }

  private async later<T>(call: () => Promise<T>): Promise<T> {
    await this.pass(this.chance.logBetween(...SECOND_MS))
    return await call()
  }

  private pass(ms: number): Promise<void> {
    return new Promise((done) => this.process.clock.after(ms, done))
  }

  private log(text: string): void {
    this.world.trace.log(this.world.scheduler.now, OPERATOR, text)
  }
}

const namesOf = ({ seats }: RollStatus): string[] => seats.map(({ name }) => name)

/** Returns a request that repeats the pending roll change. */
function waitingWish(roll: RollStatus): Wish | null {
  const add = roll.wanted.filter((name) => !namesOf(roll).includes(name))
  const remove = [...namesOf(roll).filter((name) => !roll.wanted.includes(name)), ...roll.leaving]
  return add.length + remove.length === 0 ? null : { add, remove }
}
