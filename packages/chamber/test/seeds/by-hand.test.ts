import { Chance } from '@paxon/simulator'
import { type Act, type Play, perform, verdicts } from '../../src/index.ts'

const SEEDS = 15
const ACTS = 25
/** An act often comes some steps before the end, so that letters are on their way. */
const STEPS_BACK = 12
const LETTER_ACTS = ['hold', 'release', 'lose', 'repeat'] as const
const PRIEST_ACTS = ['stand', 'stand', 'leave', 'enter'] as const

/** Does something by hand at random, as if each time somebody had stepped back a little. */
function interfere(play: Play, acts: readonly Act[], chance: Chance): Act[] {
  const recording = perform(play, acts)
  const at = Math.max(0, recording.length - chance.integer(0, STEPS_BACK))
  const scene = recording.sceneAt(at - 1)
  const priest = chance.pick(recording.priests)
  const before = acts.filter((act) => act.at < at)
  if (scene.letters.length > 0 && chance.happens(0.5))
    return [...before, { at, do: chance.pick(LETTER_ACTS), letter: chance.pick(scene.letters).id }]
  if (chance.happens(0.3)) return [...before, { at, do: 'ask', priest, decree: `decree asked for at step ${at}` }]
  if (chance.happens(0.1)) return [...before, { at, do: 'wait' }]
  return [...before, { at, do: chance.pick(PRIEST_ACTS), priest }]
}

test('whatever somebody does by hand, all conditions hold while quorums are majorities', () => {
  let passed = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    const chance = new Chance(`by hand ${seed}`)
    const play: Play = { kind: 'stage', priests: chance.integer(2, 5), quorum: null }
    let acts: Act[] = []
    for (let count = 0; count < ACTS; count++) acts = interfere(play, acts, chance)
    const recording = perform(play, acts)
    const end = recording.sceneAt(recording.length - 1)
    const broken = recording.frames.flatMap(({ broken }) => broken ?? [])
    expect({ seed, acts, broken }).toEqual({ seed, acts, broken: [] })
    expect(verdicts(end).filter(({ holds }) => !holds)).toEqual([])
    passed += Math.max(...end.priests.map(({ ledger }) => ledger.filter(({ hasPassed }) => hasPassed).length))
  }
  expect(passed).toBeGreaterThan(SEEDS)
})

test('with a quorum that is no majority, I6 breaks, and the play goes on', () => {
  let broken = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    const chance = new Chance(`minority ${seed}`)
    const play: Play = { kind: 'stage', priests: 5, quorum: 2 }
    let acts: Act[] = []
    for (let count = 0; count < ACTS; count++) acts = interfere(play, acts, chance)
    const recording = perform(play, acts)
    if (recording.frames.at(-1)?.broken?.some(({ invariant }) => invariant === 'I6')) broken += 1
  }
  expect(broken).toBeGreaterThan(SEEDS / 2)
})
