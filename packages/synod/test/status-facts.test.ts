import { ballotText } from '../src/index.ts'
import { CoreParliament } from './support/core-parliament.ts'

test('a promise is told only once no crash can take it back', () => {
  const chamber = new CoreParliament()
  const told = () => chamber.core('beta').syncedNextBal
  chamber.elect('alpha', ['beta'])
  chamber.settle('alpha')
  chamber.deliver('alpha', 'beta', 'NextBallot')
  expect(told()).toBeNull()
  chamber.sync('beta')
  expect(ballotText(told())).toBe('1:alpha')
  chamber.crash('beta')
  chamber.restart('beta')
  expect(ballotText(told())).toBe('1:alpha')
})

test('a promise is not told when the sync of the records before it ends', () => {
  const chamber = new CoreParliament()
  const beta = chamber.core('beta')
  chamber.install('alpha', ['beta'])
  chamber.petition('alpha', 'olive tax')
  chamber.deliver('alpha', 'beta', 'BeginBallot')
  const withVote = beta.position
  chamber.elect('gamma', ['beta'])
  chamber.settle('gamma')
  chamber.deliver('gamma', 'beta', 'NextBallot')
  expect(beta.position).toBe(withVote + 1)
  chamber.step('beta', { type: 'Synced', position: withVote, batch: chamber.batches('beta') })
  expect(ballotText(beta.syncedNextBal)).toBe('1:alpha')
  chamber.sync('beta')
  expect(ballotText(beta.syncedNextBal)).toMatch(/:gamma$/)
})

test('a president tells whose LastVotes and whose votes it has counted, which need not be the same priests', () => {
  const chamber = new CoreParliament()
  chamber.install('alpha', ['beta'])
  const alpha = chamber.core('alpha')
  const before = alpha.passedTo
  chamber.petition('alpha', 'olive tax', 'no goats')
  expect(alpha.lastPassed).toMatchObject({ number: before, voters: [{ name: 'alpha' }, { name: 'beta' }] })
  chamber.vote('alpha', 'gamma')
  chamber.settleAll()
  expect(alpha.lastPassed).toMatchObject({ number: before + 2, voters: [{ name: 'alpha' }, { name: 'gamma' }] })
  expect(alpha.quorum.map(({ name }) => name)).toEqual(['alpha', 'beta'])
  expect([chamber.core('gamma').quorum, chamber.core('gamma').lastPassed]).toEqual([[], null])
})
