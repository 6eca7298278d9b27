import { storyText, tellStory } from '@paxon/simulator'
import {
  type Act,
  type Play,
  perform,
  type Recording,
  type Scene,
  TOURS,
  type TourName,
  verdicts,
} from '../src/index.ts'
import { headingOf, invariantVerdicts } from '../src/scene/conditions.ts'
import { contents, explanation } from '../src/scene/explain.ts'

const SEVEN: Play & { kind: 'story' } = {
  kind: 'story',
  seed: 7,
  priests: 3,
  ballots: 5,
  voteYes: 0.8,
  present: 0.8,
  unreliable: 0,
}

const lastScene = (recording: Recording): Scene => recording.sceneAt(recording.length - 1)
const brokenIn = (scene: Scene): string[] => verdicts(scene).flatMap(({ name, holds }) => (holds ? [] : name))
const passedBy = (scene: Scene): string[][] =>
  scene.priests.map(({ ledger }) => ledger.flatMap(({ decree, hasPassed }) => (hasPassed ? decree : [])))
const textOf = ({ frames }: Recording): string =>
  frames.flatMap(({ lines }) => lines.map((line) => `${line}\n`)).join('')

/** The steps after which a condition or an invariant does not hold. */
const brokenSteps = (recording: Recording): number[] =>
  recording.frames.flatMap(({ broken }, step) =>
    broken?.length === 0 && brokenIn(recording.sceneAt(step)).length === 0 ? [] : [step],
  )

test('a story has the text that the command prints', () => {
  const { kind: _, ...options } = SEVEN
  const expected: string[] = []
  tellStory({ ...options, tell: (event) => expected.push(...storyText(event)) })
  expect(textOf(perform(SEVEN))).toBe(`${expected.join('\n')}\n`)
})

test('in stories all conditions and I1 to I7 hold after every step, and the last ledgers are those of the text', () => {
  for (let seed = 1; seed <= 6; seed++) {
    const recording = perform({ ...SEVEN, seed, ballots: 3, priests: 1 + (seed % 6), unreliable: (seed % 3) / 10 })
    expect({ seed, broken: brokenSteps(recording) }).toEqual({ seed, broken: [] })
    const end = textOf(recording).split('The ledgers now:\n').at(-1) ?? ''
    for (const { name, ledger } of lastScene(recording).priests) {
      const lines = ledger.filter(({ hasPassed }) => hasPassed).map(({ number, decree }) => `${number} ${decree}`)
      expect(end).toContain(`  ${name}: ${lines.join('; ') || 'empty'}\n`)
    }
  }
})

describe('the tour', () => {
  const tour = (name: TourName) => perform({ kind: 'tour', tour: name })
  const OLIVES = 'olive tax: 3 drachmas'
  const GOATS = 'no goats in the temple'

  test('“A decree passes” ends with the decree in every ledger', () => {
    const recording = tour('decree')
    expect(brokenSteps(recording)).toEqual([])
    expect(passedBy(lastScene(recording))).toEqual(Array(3).fill(['olive-day', OLIVES]))
  })

  test('“The president dies” passes the decree of the dead president again, in another ballot', () => {
    const recording = tour('death')
    expect(brokenSteps(recording)).toEqual([])
    const end = lastScene(recording)
    expect(passedBy(end)).toEqual(Array(3).fill(['olive-day', OLIVES]))
    expect(end.ballots.get(2)?.map(({ ballot }) => ballot.by.name)).toEqual(['alpha', 'gamma'])
    const knows = recording.frames.findIndex(({ events }) => events.some(({ type }) => type === 'left'))
    expect(passedBy(recording.sceneAt(knows))).toEqual([['olive-day', OLIVES], ['olive-day'], ['olive-day']])
  })

  test('“Two presidents at once” has two, and only one passes decrees', () => {
    const recording = tour('rivals')
    expect(brokenSteps(recording)).toEqual([])
    const presidents = recording.frames.map(
      (_, step) => recording.sceneAt(step).priests.filter(({ role }) => role === 'presides').length,
    )
    expect(Math.max(...presidents)).toBe(2)
    expect(presidents.at(-1)).toBe(1)
    expect(passedBy(lastScene(recording))).toEqual(Array(3).fill(['olive-day', 'olive-day', GOATS]))
  })

  test('“A minority decides” breaks B2, and then the ledgers differ', () => {
    const recording = tour('minority')
    expect(brokenIn(lastScene(recording))).toEqual(['B2', 'Agreement'])
    const broken = recording.frames.map((_, step) => brokenIn(recording.sceneAt(step)))
    expect(broken.findIndex((names) => names.includes('B2'))).toBeLessThan(
      broken.findIndex((names) => names.includes('Agreement')),
    )
  })

  test.each(Object.keys(TOURS) as TourName[])('%s says something at every step, and explains it', (name) => {
    const recording = tour(name)
    for (const [step, frame] of recording.frames.entries()) {
      expect(recording.captionAt(step)).toMatch(/^[A-Z].+\.$/)
      expect(explanation(frame, recording.sceneAt(step - 1)) ?? 'Nothing.').toMatch(/^[A-Z].+\.$/)
    }
  })
})

describe('by hand', () => {
  const stage: Play = { kind: 'stage', priests: 3, quorum: null }
  /** Each act happens when everything that the ones before have caused is over. */
  function inTurn(
    play: Play,
    ...acts: (Act extends infer A ? (A extends Act ? Omit<A, 'at'> : never) : never)[]
  ): Recording {
    const done: Act[] = []
    for (const act of acts) done.push({ ...act, at: perform(play, done).length } as Act)
    return perform(play, done)
  }

  test('a priest stands, a citizen asks it, and the decree passes everywhere', () => {
    const recording = inTurn(
      stage,
      { do: 'stand', priest: 'beta' },
      { do: 'ask', priest: 'beta', decree: 'Zucker & <b>Öl</b>' },
    )
    expect(passedBy(lastScene(recording))).toEqual(Array(3).fill(['olive-day', 'Zucker & <b>Öl</b>']))
    expect(brokenSteps(recording)).toEqual([])
  })

  test('many decrees pass, also after somebody has left and come back', () => {
    const ask = (decree: string) => ({ do: 'ask', priest: 'alpha', decree }) as const
    const decrees = Array.from({ length: 12 }, (_, index) => `decree of day ${index}`)
    const recording = inTurn(
      stage,
      { do: 'stand', priest: 'alpha' },
      ...decrees.slice(0, 8).map(ask),
      { do: 'leave', priest: 'gamma' },
      ...decrees.slice(8).map(ask),
      { do: 'enter', priest: 'gamma' },
      { do: 'wait' },
    )
    expect(passedBy(lastScene(recording))).toEqual(Array(3).fill(['olive-day', ...decrees]))
  })

  test('a letter that is held arrives when it is released, a lost one never, and a repeated one twice', () => {
    const before = perform(SEVEN)
    const at = before.frames.findIndex(({ events }) => events.some(({ type }) => type === 'sent')) + 1
    const [letter] = before.sceneAt(at - 1).letters
    if (letter === undefined) throw new Error('no letter is on its way')
    const arrivals = (recording: Recording, text = letter.text) =>
      recording.frames.filter(({ lines }) => lines[0] === `  ${letter.to} hears ${letter.from}: ${text}`).length
    const count = arrivals(before)
    const held = perform(SEVEN, [{ at, do: 'hold', letter: letter.id }])
    expect(held.frames.slice(0, at)).toEqual(before.frames.slice(0, at))
    expect(held.sceneAt(at + 4).letters).toContainEqual({ ...letter, isHeld: true })
    expect(arrivals(held)).toBeLessThan(count)
    const released = perform(SEVEN, [
      { at, do: 'hold', letter: letter.id },
      { at: at + 3, do: 'release', letter: letter.id },
    ])
    expect(released.frames[at + 4]?.events).toContainEqual({ type: 'arrived', letter: letter.id })
    expect(arrivals(perform(SEVEN, [{ at, do: 'lose', letter: letter.id }]))).toBeLessThan(count)
    expect(arrivals(perform(SEVEN, [{ at, do: 'repeat', letter: letter.id }]))).toBe(count + 1)
  })

  test('who interferes with a tour goes on alone', () => {
    const recording = perform({ kind: 'tour', tour: 'decree' }, [{ at: 8, do: 'leave', priest: 'alpha' }])
    expect(lastScene(recording).priests[0]).toMatchObject({ name: 'alpha', isPresent: false })
    expect(recording.captionAt(7)).not.toBeNull()
    expect(recording.captionAt(8)).toBeNull()
    expect(recording.captionAt(recording.length - 1)).toBeNull()
  })

  test('acts that make no sense do nothing', () => {
    const acts: Act[] = [
      { at: 0, do: 'lose', letter: 99 },
      { at: 0, do: 'ask', priest: 'alpha', decree: 'nobody presides' },
      { at: 0, do: 'stand', priest: 'omega' },
      { at: 0, do: 'enter', priest: 'alpha' },
      { at: 0, do: 'leave', priest: 'no name' },
    ]
    expect(passedBy(lastScene(perform(stage, acts)))).toEqual([[], [], []])
  })
})

describe('for learners', () => {
  const scenesOf = (tour: TourName) => {
    const recording = perform({ kind: 'tour', tour })
    return recording.frames.map(({ broken }, step) => ({ scene: recording.sceneAt(step), broken: broken ?? [] }))
  }

  test('a letter names both priests, its ballot and its decree', () => {
    const told = scenesOf('death').flatMap(({ scene }) => scene.letters.map((one) => contents(one, scene).join('|')))
    for (const head of ['BeginBallot: alpha → beta', 'Voted: beta → alpha', 'LastVote: beta → gamma'])
      expect(told).toContainEqual(expect.stringMatching(`^${head}.*Ballot \\d:\\w+.*Decree 2: olive tax`))
  })

  test('the storm stays in the scene, and the heading changes as soon as anything is broken', () => {
    const steps = scenesOf('minority')
    expect([steps[0]?.scene.cuts, steps.at(-1)?.scene.cuts]).toEqual([undefined, [['alpha', 'beta']]])
    const early = steps.find(({ broken }) => broken.length > 0)
    if (early === undefined) throw new Error('nothing breaks')
    const conditions = verdicts(early.scene)
    expect(conditions.every(({ holds }) => holds)).toBe(true)
    const headings = [conditions, [...conditions, ...invariantVerdicts(early.broken)], verdicts(early.scene, false)]
    expect(new Set(headings.map(headingOf)).size).toBe(3)
  })
})
