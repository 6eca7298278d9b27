import { chanceOf } from '../../../../testing/chance.ts'

/** The random choices of a search. The same seed gives the same choices. */
export class Chance {
  /** Returns a number in [0, 1). */
  readonly next: () => number

  constructor(seed: number) {
    this.next = chanceOf(Math.imul(seed, 0x85ebca6b))
  }

  below(end: number): number {
    return Math.floor(this.next() * end)
  }

  happens(probability: number): boolean {
    return this.next() < probability
  }

  pick<T>(choices: readonly T[]): T {
    const choice = choices[this.below(choices.length)]
    if (choice === undefined) throw new Error('there is nothing to pick from')
    return choice
  }

  /** Picks one of the choices in proportion to its weight. */
  weighted<T extends { readonly weight: number }>(choices: readonly T[]): T {
    let left = 0
    for (const { weight } of choices) left += weight
    left *= this.next()
    for (const choice of choices) {
      left -= choice.weight
      if (left < 0) return choice
    }
    throw new Error('no choice has any weight')
  }

  /** Returns a number between the two. Each order of magnitude is equally likely. */
  logBetween(low: number, high: number): number {
    return low * (high / low) ** this.next()
  }
}
