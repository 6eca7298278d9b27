import { chanceOf } from '../../../../testing/chance.js'
import { type Birth, type Bounds, legislatorText, type Name } from '../../src/index.js'
import { Chamber } from './chamber.js'
import { isReadmission, levelAfter } from './roll-law.js'

const STEPS = 700
/** When more messages than this are on their way, some are lost. */
const POOL_MAX = 80
/** An undisturbed parliament must pass a decree and tell it to everyone in this time, ms. */
const PROGRESS_MS = 20_000

/**
 * Runs one parliament by a schedule that the seed determines. At first everything happens in random order: messages
 * arrive, are lost, repeated and overtaken, ledgers are synced, links are cut, priests stop and come back, and clocks
 * tick. Then nothing is lost any more, and the parliament must make progress and give those that lost their ledgers
 * their seats back.
 *
 * @throws Error when the watcher saw something wrong, an inquiry was answered from too early a law, or
 * there is no progress
 */
export function randomSchedule(seed: number): void {
  const schedule = new RandomSchedule(seed)
  schedule.disturb()
  schedule.calm()
}

class RandomSchedule {
  private readonly chance: () => number
  private readonly chamber: Chamber
  private readonly alpha: number
  /** In some runs newer programs can raise the feature level, and priests come back with either program. */
  private readonly latestLevel: number
  /** The feature level for which each petition was made. */
  private readonly madeFor = new Map<string, number>()
  private petitions = 0
  /** The last number that had passed when an inquiry came, by its tag. */
  private readonly inquired = new Map<number, number>()
  /**
   * The priest whose ledger is replaced by an old copy. There is one at most, or no peer might be
   * left that remembers more.
   */
  private putBack: Name | null = null
  /** The births of ledgers that were removed. */
  private readonly lostBirths = new Set<Birth>()

  constructor(seed: number) {
    this.chance = chanceOf(seed)
    const priests = this.chance() < 0.6 ? 3 : 5
    this.alpha = [1, 2, 3, 8][this.below(4)] ?? 8
    this.latestLevel = seed % 3 === 0 ? 2 : 1
    this.chamber = new Chamber({
      priests,
      alpha: this.alpha,
      bounds: {
        pageBytes: this.chance() < 0.5 ? 1 : 1_000,
        ...(seed % 2 === 0 ? tight(chanceOf(seed + 1)) : {}),
      },
      slowLaw: this.chance() < 0.3,
      latestLevel: this.latestLevel,
      silent: true,
    })
  }

  /**
   * Disturbs the parliament. How often each kind of event happens depends on the seed: in some runs many priests stop,
   * and in others many messages are lost.
   */
  disturb(): void {
    const { chance, chamber } = this
    const often = (least: number, most: number) => least + (most - least) * chance()
    const inOrder = chance()
    const repeated = often(0, 0.2)
    const pauses = often(0, 0.02)
    const acts: [weight: number, act: () => void][] = [
      [often(30, 70), () => this.arrive(inOrder, repeated)],
      [often(0, 6), () => chamber.pool.splice(this.below(chamber.pool.length), 1)],
      [often(5, 30), () => chamber.sync(this.anyone())],
      [often(5, 20), () => this.tick(pauses)],
      [often(5, 20), () => chamber.apply(this.anyone())],
      [chance() < 0.3 ? 0 : often(0, 1.5), () => this.stop()],
      [often(2, 5), () => this.comeBack()],
      [chance() < 0.3 ? 0 : often(0, 2), () => this.wipe()],
      [often(0, 5), () => this.petition()],
      [often(0, 4), () => this.inquire()],
      [chance() < 0.5 ? 0 : often(0, 1), () => this.cut()],
      [often(0, 1), () => chamber.heal()],
    ]
    const all = acts.reduce((sum, [weight]) => sum + weight, 0)
    for (let step = 0; step < STEPS; step++) {
      let left = chance() * all
      for (const [weight, act] of acts) {
        left -= weight
        if (left >= 0) continue
        act()
        break
      }
      if (chamber.pool.length > POOL_MAX) chamber.pool.splice(this.below(chamber.pool.length), 1)
    }
    chamber.watcher.checkConditions()
  }

  /**
   * Lets everyone come back, except perhaps one priest that the others can do without. Nothing is lost any more.
   * Somebody must preside, and a decree must pass and be carried out by everyone present. If all are, the feature level
   * must rise.
   */
  calm(): void {
    const { chamber, chance } = this
    chamber.heal()
    const absent = chance() < 0.4 ? this.dispensable() : null
    const names = chamber.names.filter((name) => name !== absent)
    let tag: number | null = null
    const told = () => {
      // Priests that were told to leave earlier may leave only now, and come back too.
      for (const name of names) {
        // A priest in doubt is restarted, and gets a new birth. One with the older program is upgraded.
        const { learnerReason, wantsSeat } = chamber.core(name)
        const isOld = chamber.latestLevel(name) < this.latestLevel
        if (isOld || (learnerReason !== null && !wantsSeat)) chamber.crash(name, { kept: true })
        if (!chamber.isPresent(name)) chamber.restart(name)
      }
      const [president] = chamber.presidents()
      if (tag !== null && chamber.failed.has(tag)) tag = null
      if (tag === null && president !== undefined) tag = chamber.petition(president, this.text())
      const number = tag === null ? undefined : chamber.answered.get(tag)
      return (
        number !== undefined &&
        (absent !== null || names.every((name) => chamber.level(name) === this.latestLevel)) &&
        names.every((name) => chamber.law(name).length >= number && chamber.core(name).state === 'legislator')
      )
    }
    if (!chamber.live(PROGRESS_MS, chance, told))
      throw new Error(`PROGRESS: a decree does not pass, or not everyone learns it: ${this.standing()}`)
    chamber.watcher.checkConditions()
    this.checkAnswers()
  }

  /**
   * A priest that stays away. The others must be able to make progress: one of them holds everything that has passed,
   * and they have a majority of every roll that may decide on the next decrees. Null when they do not.
   */
  private dispensable(): Name | null {
    const { chamber } = this
    const { watcher } = chamber
    const absent = this.anyone()
    for (const name of chamber.names) if (name !== absent && !chamber.isPresent(name)) chamber.restart(name)
    if (chamber.isPresent(absent)) chamber.crash(absent)
    chamber.miss(absent)
    const cores = chamber.names.filter((name) => name !== absent).map((name) => chamber.core(name))
    const passed = Math.max(0, ...watcher.passed.keys())
    const mayChange = watcher.proposedAbove(passed).some(isReadmission)
    if (mayChange || !cores.some(({ heldTo }) => heldTo === passed)) return null
    const here = cores.filter((core) => core.learnerReason === null || core.wantsSeat).map(({ me }) => me.birth)
    const { alpha } = this
    for (let number = passed + 1; number <= passed + alpha; number++) {
      const roll = watcher.rollOf(number)
      if (2 * roll.filter(({ birth }) => here.includes(birth)).length <= roll.length) return null
    }
    return absent
  }

  private standing(): string {
    return this.chamber.names
      .map((name) => {
        const { state, heldTo, me, learnerReason } = this.chamber.core(name)
        return `${legislatorText(me)} ${learnerReason ?? state} holds ${heldTo}`
      })
      .join('; ')
  }

  private arrive(inOrder: number, repeated: number): void {
    const { pool } = this.chamber
    const letter = pool[this.chance() < inOrder ? 0 : this.below(pool.length)]
    if (letter === undefined) return
    if (this.chamber.isCut(letter)) pool.splice(pool.indexOf(letter), 1)
    else this.chamber.arrive(letter, this.chance() < repeated)
  }

  private tick(pauses: number): void {
    this.chamber.now += this.chance() < pauses ? 1_000 : this.below(40)
    const stalledMs = this.chance() < 0.02 ? 400 : 0
    this.chamber.tick(this.anyone(), { chance: this.chance(), stalledMs })
  }

  private stop(): void {
    const name = this.anyone()
    if (this.chance() < 0.2) return this.chamber.leave(name)
    this.chamber.crash(name, { kept: this.chance() < 0.5 })
    if (this.chance() < 0.5) this.chamber.miss(name)
  }

  private comeBack(): void {
    const { chamber } = this
    const name = this.anyone()
    if (chamber.isPresent(name)) return
    if (this.chance() < 0.05) this.putBack ??= name
    if (name === this.putBack) {
      // A peer that remembers more must be present, or nobody could notice.
      if (!chamber.names.some((other) => chamber.isPresent(other))) return
      if (chamber.names.some((other) => this.lacksItsSeat(other))) return
      chamber.putBack(name, this.below(chamber.batches(name) + 1))
    }
    chamber.restart(name, { latestLevel: this.latestLevel === 1 ? 1 : 1 + this.below(2) })
  }

  /** A priest loses its folder. Only a minority may be without a seat at once, or nobody could give the seats back. */
  private wipe(): void {
    const { chamber } = this
    const name = this.anyone()
    const lacking = chamber.names.filter((other) => other !== name && this.lacksItsSeat(other))
    if (2 * (lacking.length + 1) >= chamber.names.length) return
    if (chamber.isPresent(name)) chamber.crash(name, { kept: this.chance() < 0.5 })
    this.lostBirths.add(chamber.core(name).me.birth)
    chamber.wipe(name)
    if (this.chance() < 0.5) chamber.miss(name)
  }

  private lacksItsSeat(name: Name): boolean {
    const { me, state } = this.chamber.core(name)
    return state !== 'legislator' || this.lostBirths.has(me.birth)
  }

  private petition(): void {
    for (const name of this.chamber.presidents()) {
      const texts = Array.from({ length: 1 + this.below(3) }, () => this.text())
      for (const text of texts) this.madeFor.set(text, this.chamber.level(name))
      this.chamber.petition(name, ...texts)
    }
  }

  private inquire(): void {
    const passed = Math.max(0, ...this.chamber.watcher.passed.keys())
    for (const name of this.chamber.presidents())
      this.inquired.set(this.chamber.inquire(name, passed % 2 === 0), passed)
  }

  private cut(): void {
    this.chamber.cut(this.anyone(), this.anyone(), this.chance() < 0.5)
  }

  private checkAnswers(): void {
    const { confirmed, failed, watcher } = this.chamber
    for (const [tag, passed] of this.inquired) {
      const atLeast = confirmed.get(tag)
      if (atLeast !== undefined && atLeast < passed)
        throw new Error(`INQUIRY: it came when decree ${passed} had passed, and was answered as of ${atLeast}`)
    }
    const decrees = [...watcher.passed].sort(([a], [b]) => a - b).map(([, decree]) => decree)
    for (const [i, decree] of decrees.entries()) {
      const text = new TextDecoder().decode(decree)
      const madeFor = this.madeFor.get(text)
      const level = levelAfter(decrees.slice(0, i))
      if (madeFor !== undefined && madeFor !== level)
        throw new Error(`LEVEL: ${text} was made for level ${madeFor}, and carried out at ${level}`)
    }
    const texts = new Set([...watcher.passed.values()].map((decree) => new TextDecoder().decode(decree)))
    for (const [tag, why] of failed) {
      if (why === 'unproposed' && texts.has(this.chamber.textOf(tag)))
        throw new Error(`${this.chamber.textOf(tag)} passed, though it was given back as not proposed`)
    }
  }

  private text(): string {
    this.petitions += 1
    return `d${this.petitions}`
  }

  private below(n: number): number {
    return Math.floor(this.chance() * n)
  }

  private anyone(): Name {
    const { names } = this.chamber
    const name = names[this.below(names.length)]
    if (name === undefined) throw new Error('nobody')
    return name
  }
}

/** Limits so low that a few small decrees reach them. */
function tight(chance: () => number): Partial<Bounds> {
  const bound = (...of: number[]) => of[Math.floor(chance() * of.length)] ?? 1
  return {
    aheadWindows: bound(1, 2, 16),
    aheadBytes: bound(3, 10, 1_000),
    lagWindows: bound(0, 1, 2),
    underWayBytes: bound(2, 5, 1_000),
    chosenBytes: bound(1, 5, 1_000),
    inquiries: bound(1, 2, 10_000),
  }
}
