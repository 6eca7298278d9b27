import { holdsDecree, legislatorText, type Seat } from '../../src/index.ts'
import type { Priest } from './priest.ts'
import type { ActKind } from './schedule.ts'
import type { World } from './world.ts'

/** How long a parliament may take to recover, ms. Its election timeout may have grown to 2.4 s. */
const PROGRESS_MS = 30_000
/** Clocks tick together at this interval, ms. Between two ticks, all waiting work is done. */
const TICK_MS = 40

/**
 * Ends all faults, and checks that the parliament works again, unless it has lost its majority:
 * - A new write and a new read are answered, and every earlier request has ended.
 * - Every priest that runs applies that write, and has a seat if its name is wanted.
 * - If no priest is absent, the feature level rises, and a requested change of the roll is completed.
 *
 * @param absent a priest that stays away
 */
export function checkProgress(world: World, absent: Priest | null): void {
  world.tell?.(`the faults end${absent === null ? '' : `, but ${absent.name} stays absent`}`)
  world.isCalm = true
  new Calm(world, absent).run()
  world.watcher.checkConditions()
}

class Calm {
  private readonly world: World
  private readonly absent: Priest | null
  private readonly present: readonly Priest[]
  /** The tags of the latest write and read that were made to show progress. */
  private write = 0
  private read = 0

  constructor(world: World, absent: Priest | null) {
    this.world = world
    this.absent = absent
    this.present = world.priests.filter((priest) => priest !== absent)
  }

  run(): void {
    const { present, absent } = this
    absent?.stop()
    this.restart()
    for (const priest of present) {
      this.act('ail', priest)
      if (absent !== null) this.act('reconnect', priest, absent)
    }
    for (let ms = 0; ms < PROGRESS_MS; ms += TICK_MS) {
      this.restart()
      this.ask()
      this.finishWork()
      if (this.whatIsMissing() === null) return void this.world.cases.add('recovers')
      if (!this.hasMajority()) return void this.world.cases.add('owes no progress')
      for (const priest of present) this.act('tick', priest, priest, TICK_MS)
    }
    throw new Error(`NO PROGRESS: ${this.whatIsMissing()}. ${present.map(standingOf).join('; ')}`)
  }

  private act(kind: ActKind, priest: Priest, peer = priest, how = 0): void {
    this.world.act({ kind, priest: priest.index, peer: peer.index, how })
  }

  /** A priest in doubt needs a new ledger, and one with an older program an upgrade. One may also leave only now. */
  private restart(): void {
    for (const priest of this.present) {
      if (priest.isInDoubt || priest.latestLevel < this.world.setup.latestLevel || this.needsRestartToRecover(priest))
        priest.stop(priest.ledger.unsynced.length)
      if (!priest.isRunning) this.act('start', priest)
    }
  }

  /** Asks a president for a write and a read, and again whenever they have failed. */
  private ask(): void {
    const { guarantees } = this.world
    const president = this.present.find(({ role }) => role === 'president')
    const isNeeded = (tag: number) => !guarantees.answered.has(tag) && !guarantees.open.includes(tag)
    if (president === undefined) return
    if (isNeeded(this.write)) {
      this.act('petition', president, president, 1)
      this.write = guarantees.lastTag
    }
    if (isNeeded(this.read) && president.isRunning) {
      this.act('inquire', president)
      this.read = guarantees.lastTag
    }
  }

  /** Delivers, syncs and applies until nothing is left. If the priests never fall silent, time goes on all the same. */
  private finishWork(): void {
    const { world, present } = this
    for (let round = 0, isBusy = true; isBusy && round < 20; round++) {
      isBusy = false
      for (const priest of present) {
        for (const peer of world.priests) {
          const { length } = world.link(peer, priest).letters
          for (let i = 0; i < length; i++) this.act('deliver', priest, peer)
          isBusy ||= length > 0
        }
        isBusy ||= priest.syncing !== null || priest.unapplied.length > 0
        if (priest.syncing !== null) this.act('sync', priest)
        if (priest.unapplied.length > 0) this.act('apply', priest)
      }
    }
  }

  private whatIsMissing(): string | null {
    const { guarantees, setup } = this.world
    const written = guarantees.answered.get(this.write)
    if (written === undefined) return 'no write is answered'
    if (!guarantees.answered.has(this.read)) return 'no read is answered'
    if (guarantees.open.length > 0) return `request ${guarantees.open[0]} never ends`
    for (const { name, law, core } of this.present) {
      if (law.decrees.length < written) return `${name} does not apply decree ${written}`
      const isOwedSeat = this.absent === null ? law.plan.wanted.includes(name) : core.roll.some((s) => s.name === name)
      if (isOwedSeat && core.state !== 'legislator') return `${name} gets no seat`
      if (this.absent !== null) continue
      if (law.level < setup.latestLevel) return 'the feature level does not rise'
      if (!law.plan.isSettled || core.roll.length !== law.plan.wanted.length) return 'the roll does not change'
    }
    return null
  }

  /**
   * Whether the parliament owes progress. Take the first decree that no present priest can supply. It and the next
   * alpha - 1 decrees may all be in flight, so each needs a majority of its roll, with ledgers that have not lost it.
   */
  private hasMajority(): boolean {
    const { watcher, setup } = this.world
    const first = this.firstUnsupplied()
    for (let number = first; number < first + setup.alpha; number++)
      if (!this.hasIntactMajority(watcher.rollOf(number), number)) return false
    return true
  }

  /**
   * A priest whose ledger loses a decree while it runs gives way only to a majority of the current roll. If a change of
   * the roll has left no such majority, only a restart makes it recover the decree from the votes of the old roll.
   */
  private needsRestartToRecover(priest: Priest): boolean {
    if (priest.ledger.state.holes.length === 0) return false
    const { watcher } = this.world
    const first = this.firstUnsupplied()
    const roll = watcher.rollOf(watcher.latestLaw.decrees.length + 1)
    return hasLost(priest, first) && priest.core.heldTo >= first && !this.hasIntactMajority(roll, first)
  }

  private firstUnsupplied(): number {
    const { passed } = this.world.watcher
    let first = 1
    while (passed.has(first) && this.present.some(({ ledger }) => holdsDecree(ledger.state, first))) first += 1
    return first
  }

  private hasIntactMajority(roll: readonly Seat[], number: number): boolean {
    const isSeated = ({ ledger }: Priest) => roll.some(({ birth }) => birth === ledger.birth)
    const able = this.present.filter((priest) => !priest.isInDoubt && isSeated(priest) && !hasLost(priest, number))
    return 2 * able.length > roll.length
  }
}

const hasLost = ({ ledger }: Priest, number: number): boolean =>
  ledger.state.holes.some(({ from, to }) => from <= number && number <= to)

const standingOf = ({ core, role }: Priest): string =>
  `${legislatorText(core.me)} holds ${core.heldTo}, as a ${role}${core.learnerReason === null ? '' : ` (${core.learnerReason})`}`
