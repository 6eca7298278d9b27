import { replayBook, verdicts } from '../src/index.ts'
import { HOSTILE, hostileBook } from './book.ts'

test('a messagebook plays line by line, and skips what is no line', () => {
  const recording = replayBook(`${hostileBook()}{"v":1,"seq":9,"me`)
  if (recording === null) throw new Error('no line was read')
  expect([recording.length, recording.priests]).toEqual([8, ['alpha', 'beta', 'gamma']])
  const [alpha, beta, gamma] = recording.sceneAt(7).priests
  const line = { number: 1, decree: `put x ${HOSTILE}`, ballot: { round: 1, by: { name: 'alpha', incarnation: 1 } } }
  expect(alpha).toMatchObject({ role: 'presides', ledger: [{ ...line, hasPassed: true }] })
  expect(beta).toMatchObject({ role: 'none', promised: line.ballot, ledger: [{ ...line, hasPassed: false }] })
  expect(gamma).toMatchObject({ promised: null, ledger: [] })
  // A letter arrives with the next one.
  expect([1, 2, 3, 4].map((step) => recording.sceneAt(step).letters.map(({ kind }) => kind))).toEqual([
    ['NextBallot'],
    ['NextBallot'],
    ['LastVote'],
    ['BeginBallot'],
  ])
})

test.each([
  ['a higher ballot has a president', { type: 'BeginBallot', from: 'gamma', to: 'alpha', quorum: [], decrees: [] }],
  ['it is refused', { type: 'Refused', from: 'alpha', to: 'beta', of: 'NextBallot', promised: [3, 'gamma'] }],
])('a candidate is drawn as one only until %s', (_, last) => {
  const lines = [
    { type: 'NextBallot', from: 'beta', to: 'alpha', ballot: [2, 'beta'], after: 0 },
    { type: 'NextBallot', from: 'gamma', to: 'alpha', ballot: [3, 'gamma'], after: 0 },
    { ballot: [3, 'gamma'], ...last },
  ].map((line, at) => JSON.stringify({ v: 1, seq: 8 + at, at: 1, me: 'alpha', dir: 'received', ...line }))
  const recording = replayBook(`${hostileBook()}${lines.join('\n')}`)
  expect([recording.length, ...[9, 10].map((step) => recording.sceneAt(step).priests[1].role)]).toEqual([
    11,
    'stands',
    'none',
  ])
  for (const { happens } of recording.frames) expect(happens).toMatch(/^[A-Z].* .*\.$/)
})

test('priests that come with a change of the roll are in the replay', () => {
  const roll = { v: 1, seq: 8, at: 1, me: 'alpha', dir: 'sent', type: 'Roll', since: 10, roll: ['alpha', 'delta'] }
  const recording = replayBook(`${hostileBook()}${JSON.stringify(roll)}\n`)
  expect(recording?.length).toBe(9)
  expect(recording?.sceneAt(8).priests.map(({ name }) => name)).toEqual(['alpha', 'beta', 'delta', 'gamma'])
})

test('one messagebook does not tell enough to judge B3', () => {
  const recording = replayBook(hostileBook())
  const judged = verdicts(
    recording?.sceneAt(7) ?? { priests: [], letters: [], ballots: new Map() },
    recording?.isComplete,
  )
  expect(judged.map(({ name, holds }) => [name, holds])).toEqual([
    ['B1', true],
    ['B2', true],
    ['B3', null],
    ['Agreement', true],
  ])
})

test('a text without a line of a messagebook is none', () => {
  for (const text of ['', '\n\n', '{}', 'hello']) expect(replayBook(text)).toBeNull()
})
