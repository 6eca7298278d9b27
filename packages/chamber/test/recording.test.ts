import { nameOf } from '@paxon/synod'
import { after, emptyScene, Recording, type Scene, type SceneEvent } from '../src/index.ts'

const ballot = { round: 1, by: { name: nameOf('alpha'), incarnation: 1 } }
const LONG = 300

/** What a living parliament might tell: alpha and beta vote for one decree after another. */
const eventsOf = (number: number): SceneEvent[] => [
  { type: 'begun', ballot, from: number, decrees: [`put x ${number}`], quorum: ['alpha', 'beta'] },
  { type: 'voted', priest: 'alpha', ballot, from: number, decrees: [`put x ${number}`] },
  { type: 'voted', priest: 'beta', ballot, from: number, decrees: [`put x ${number}`] },
  { type: 'passed', priest: 'alpha', number, decree: `put x ${number}` },
]

test('steps can be added while others are looked at, and each scene is what its events make it', () => {
  const recording = new Recording(['alpha', 'beta'])
  const expected: Scene[] = []
  let scene = emptyScene(recording.priests)
  for (let number = 1; number <= LONG; number++) {
    const events = eventsOf(number)
    recording.add({ events, lines: [], caption: null, broken: null })
    scene = events.reduce(after, scene)
    expected.push(scene)
    if (number % 37 === 0) expect(recording.sceneAt(number - 1)).toEqual(scene)
  }
  for (const step of [0, 63, 64, 65, 200, LONG - 1]) expect(recording.sceneAt(step)).toEqual(expected[step])
  expect(recording.sceneAt(-1)).toEqual(emptyScene(recording.priests))
})

test('a scene does not grow with what has happened', () => {
  const first = Array.from({ length: LONG }, (_, index) => eventsOf(index + 1))
    .flat()
    .reduce(after, emptyScene(['alpha']))
  expect(first.priests.map(({ ledger }) => ledger.at(-1)?.number)).toEqual([LONG, LONG])
  expect(Math.max(first.ballots.size, ...first.priests.map(({ ledger }) => ledger.length))).toBe(64)
})

test('a priest that comes back knows only what its ledger holds', () => {
  const events: SceneEvent[] = [
    ...eventsOf(1),
    ...eventsOf(2),
    { type: 'passed', priest: 'alpha', number: 3, decree: 'learnt' },
  ]
  const back: SceneEvent[] = [
    { type: 'left', priest: 'alpha' },
    { type: 'entered', priest: 'alpha', passedTo: 1 },
  ]
  const scene = [...events, ...back].reduce(after, emptyScene(['alpha', 'beta']))
  expect(scene.priests[0]?.ledger.map(({ number, hasPassed }) => [number, hasPassed])).toEqual([
    [1, true],
    [2, false],
  ])
})
