import { TIMING } from '../../src/index.ts'
import { CoreParliament, type CoreParliamentOptions } from './core-parliament.ts'
import type { Letter } from './scripted-parliament.ts'

/** A parliament in which alpha presides over beta and gamma, and one decree has passed. */
export function presidedOver(options: CoreParliamentOptions = {}): CoreParliament {
  const chamber = new CoreParliament({ silent: true, ...options })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.settleAll()
  chamber.wait(chamber.timing.passedToMs)
  for (const name of ['beta', 'gamma']) chamber.tick(name)
  chamber.settleAll()
  return chamber
}

/** A parliament that runs by itself, with the timing of a real one. */
export function living(priests: number, options: CoreParliamentOptions = {}): CoreParliament {
  return new CoreParliament({ priests, timing: TIMING, silent: true, ...options })
}

export const presided = (chamber: CoreParliament) => () => chamber.presidents().length === 1

export function presidentOf(chamber: CoreParliament): string {
  const [president, other] = chamber.presidents()
  if (president === undefined || other !== undefined)
    throw new Error(`${chamber.presidents().join(' ') || 'nobody'} presides`)
  return president
}

/** The highest round that any priest has tried. */
export const rounds = (chamber: CoreParliament) =>
  Math.max(...chamber.names.map((name) => chamber.core(name).lastTried?.round ?? 0))

/** Sends a petition to the president, again and again until it passes. */
export function pass(chamber: CoreParliament, text: string, chance: () => number, ms = 10_000): boolean {
  let tag: number | null = null
  return chamber.live(ms, chance, () => {
    if (tag !== null && chamber.answered.has(tag)) return true
    if (tag !== null && !chamber.failed.has(tag)) return false
    const [president] = chamber.presidents()
    tag = president === undefined ? null : chamber.petition(president, text)
    return false
  })
}

/** The priest loses its ledger, and comes back with a new birth. */
export function lose(chamber: CoreParliament, name: string): void {
  chamber.crash(name)
  chamber.wipe(name)
  chamber.restart(name)
}

/** A beat later the president's clock ticks, these others receive its beat, and it receives their answers. */
export function beat(chamber: CoreParliament, president: string, ...others: string[]): void {
  chamber.wait(chamber.timing.beatMs)
  chamber.tick(president)
  for (const other of others) {
    chamber.deliverAll(president, other, 'Beat')
    for (const type of ['BeatAnswer', 'SeatWanted'] as const) chamber.deliverAll(other, president, type)
  }
}

/** The priest asks for one page, and gets it. */
export function catchUp(chamber: CoreParliament, name: string, from: string): void {
  chamber.deliverAll(name, from, 'PageWanted')
  chamber.settle(from)
  chamber.deliverAll(from, name, 'Page')
  chamber.settle(name)
}

/**
 * alpha presides by beta's LastVote, and decree 1 has passed. gamma has lost its ledger, and has learnt decree 1 again.
 */
export function losesGamma(chamber: CoreParliament): void {
  chamber.preside('alpha', ['beta'])
  chamber.vote('alpha', 'beta')
  lose(chamber, 'gamma')
  beat(chamber, 'alpha', 'beta')
  chamber.deliverAll('alpha', 'gamma', 'Beat')
  catchUp(chamber, 'gamma', 'alpha')
  chamber.drop(null, null)
}

/** Delays messages: they are removed now, and put back on their way by the function that is returned. */
export function late(chamber: CoreParliament, letters: readonly Letter[]): () => void {
  for (const letter of letters) chamber.lose(letter)
  return () => void chamber.pool.push(...letters)
}

/**
 * A president that learns of a later roll when it already presides. There are five priests, and a change of the roll is
 * in force two decrees later.
 * - alpha presides in 1:alpha. gamma stands in 1:gamma, and epsilon promises that ballot. Its LastVote is late, and
 * then epsilon loses its ledger.
 * - alpha gives epsilon its seat back by decree 2. Decree 4 is the first of the later roll, and it becomes x: alpha,
 * delta and epsilon.2 vote for it, a majority. For decree 3 only alpha has voted.
 * - beta, which voted for 2, promises 1:gamma. gamma presides by the LastVotes of beta, gamma and the old epsilon, none
 * of which knows of anything above 2.
 *
 * @param x the text of decree 4
 * @returns the tag of x
 */
export function laterRollOvertakes(chamber: CoreParliament, x = 'x'): number {
  chamber.preside('alpha', ['beta', 'delta'])
  chamber.vote('alpha', 'beta', 'delta')
  beat(chamber, 'alpha', 'beta', 'gamma', 'delta', 'epsilon')
  catchUp(chamber, 'gamma', 'alpha')
  for (const name of chamber.names) chamber.settle(name)
  chamber.wait(chamber.timing.beatMs)
  chamber.tick('alpha')
  for (const name of ['beta', 'delta']) chamber.deliverAll('alpha', name, 'Beat')
  const answers = late(chamber, chamber.letters(null, 'alpha', 'BeatAnswer'))
  chamber.drop(null, null)
  chamber.elect('gamma', ['beta', 'epsilon'])
  chamber.settle('gamma')
  const asked = late(chamber, chamber.letters('gamma', 'beta', 'NextBallot'))
  chamber.deliver('gamma', 'epsilon', 'NextBallot')
  chamber.settle('epsilon')
  const old = late(chamber, chamber.letters('epsilon', 'gamma', 'LastVote'))
  lose(chamber, 'epsilon')
  chamber.drop(null, null)
  // The change; what is said of it first is lost, and is said again decree by decree.
  answers()
  for (const name of ['beta', 'delta']) chamber.deliverAll(name, 'alpha', 'BeatAnswer')
  beat(chamber, 'alpha', 'beta', 'delta', 'epsilon')
  chamber.settle('alpha')
  chamber.drop('alpha', null, 'BeginBallot')
  chamber.wait(1)
  beat(chamber, 'alpha', 'beta', 'delta', 'epsilon')
  chamber.vote('alpha', 'beta', 'delta')
  beat(chamber, 'alpha', 'epsilon')
  catchUp(chamber, 'epsilon', 'alpha')
  chamber.drop(null, null)
  const tag = chamber.petition('alpha', x)
  chamber.vote('alpha', 'delta', 'epsilon')
  chamber.drop(null, null)
  asked()
  chamber.deliver('gamma', 'beta', 'NextBallot')
  chamber.settle('beta')
  chamber.deliver('beta', 'gamma', 'LastVote')
  old()
  chamber.deliver('epsilon', 'gamma', 'LastVote')
  // gamma fetches 2, whose change it had not known, and fills the window with an olive-day as 3; alpha votes
  // for it and resigns.
  chamber.deliver('gamma', 'alpha', 'Beat')
  chamber.deliver('alpha', 'gamma', 'BeatAnswer')
  for (const name of ['alpha', 'beta']) catchUp(chamber, 'gamma', name)
  chamber.vote('gamma', 'alpha', 'beta')
  if (!chamber.core('gamma').presides || chamber.core('gamma').heldTo !== 3) throw new Error('gamma does not hold 3')
  return tag
}
