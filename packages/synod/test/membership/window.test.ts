import { NumberMap } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { beat, catchUp, lose } from '../support/scenarios.ts'

const ALPHA = 1_024
const OTHERS = ['beta', 'delta', 'epsilon'] as const

/** alpha has proposed to give gamma its vote back, and died before it counted the votes for that window. */
function diesDuringReadmission(): CoreParliament {
  const chamber = new CoreParliament({ priests: 5, alpha: ALPHA, silent: true })
  chamber.preside('alpha', OTHERS)
  chamber.vote('alpha', ...OTHERS)
  lose(chamber, 'gamma')
  beat(chamber, 'alpha', ...OTHERS)
  chamber.deliverAll('alpha', 'gamma', 'Beat')
  catchUp(chamber, 'gamma', 'alpha')
  chamber.drop(null, null)
  beat(chamber, 'alpha', ...OTHERS, 'gamma')
  chamber.settle('alpha')
  for (const other of OTHERS) {
    chamber.deliverAll('alpha', other, 'BeginBallot')
    chamber.settle(other)
  }
  chamber.crash('alpha')
  chamber.drop(null, null)
  return chamber
}

test('3.3.6: the next president finishes the window of a readmission, and it costs no more than a few decrees', () => {
  const lookUps = (['get', 'has', 'set', 'delete'] as const).map((name) => jest.spyOn(NumberMap.prototype, name))
  const chamber = diesDuringReadmission()
  chamber.elect('epsilon', ['beta', 'delta'])
  chamber.settle('epsilon')
  for (const other of ['beta', 'delta']) {
    chamber.deliver('epsilon', other, 'NextBallot')
    chamber.settle(other)
    chamber.deliverAll(other, 'epsilon', 'LastVote')
  }
  chamber.settle('epsilon')
  chamber.vote('epsilon', 'beta', 'delta')
  expect(chamber.core('epsilon').passedTo).toBe(1 + ALPHA)
  const calls = lookUps.reduce((sum, { mock }) => sum + mock.calls.length, 0)
  jest.restoreAllMocks()
  expect(calls).toBeLessThan(ALPHA)
})
