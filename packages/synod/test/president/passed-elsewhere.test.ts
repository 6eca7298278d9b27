import { decreeOf } from '../../../../testing/synod/transcript.ts'
import type { Ballot, Message } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'

/** A ballot is told of each decree that passes in another's ballot, by whatever path its priest learns of it. */

const TAG = 1_000

class Duel extends CoreParliament {
  petitionForX(isAnonymous: boolean): void {
    this.asked.set(TAG, 'x')
    this.step('alpha', { type: 'Petition', petitions: [{ decree: decreeOf('x'), tag: TAG, isAnonymous }] })
  }
}

/**
 * Alpha proposes x as number 3, which nobody else receives. Beta passes `theirs` there. Alpha still presides, because
 * beta's messages to it are in flight.
 */
function deposed(theirs: string, isAnonymous = false): CoreParliament {
  const chamber = new Duel({ silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.settleAll()
  chamber.petition('alpha', 'w')
  chamber.petitionForX(isAnonymous)
  chamber.settle('alpha')
  chamber.drop('alpha', null)
  chamber.wait(4 * chamber.timing.electionMs)
  chamber.install('beta', ['gamma'])
  chamber.petition('beta', theirs)
  chamber.vote('beta', 'gamma')
  chamber.wait(chamber.timing.beatMs)
  chamber.tick('beta')
  expect(chamber.core('beta').passedTo).toBe(3)
  return chamber
}

const ballotOfBeta = (chamber: CoreParliament) => chamber.core('beta').lastTried as Ballot

function tell(chamber: CoreParliament, from: string, to: string, message: Message): void {
  chamber.step(to, { type: 'Received', from: chamber.priestOf(from), message })
}

/** Alpha stands again, and has not yet promised its new ballot. */
function goAbove(chamber: CoreParliament): void {
  chamber.step('alpha', { type: 'GoAbove', ballot: ballotOfBeta(chamber) })
}

const announce = (chamber: CoreParliament) =>
  tell(chamber, 'beta', 'alpha', { type: 'Success', ballot: ballotOfBeta(chamber), upTo: 3 })

test.each(['follows', 'overtakes'])(
  'an inherited petition fails if a commit index that %s the votes passes another',
  (order) => {
    const chamber = deposed('y')
    goAbove(chamber)
    if (order === 'overtakes') announce(chamber)
    chamber.deliverAll('beta', 'alpha', 'BeginBallot')
    if (order === 'follows') announce(chamber)
    expect(chamber.failed.get(TAG)).toBe('abandoned')
    chamber.settle('alpha')
    expect(chamber.law('alpha')).toContain('y')
  },
)

/** Alpha fetches the decrees that beta has passed. */
function fetch(chamber: CoreParliament, texts: string[]): void {
  tell(chamber, 'gamma', 'alpha', { type: 'Page', from: 3, decrees: texts.map(decreeOf), passedTo: 3 })
}

test.each([
  ['in flight', false],
  ['inherited', true],
])('an anonymous petition that is %s is not taken for an equal decree of another president', (_, isInherited) => {
  const chamber = deposed('x', true)
  if (isInherited) goAbove(chamber)
  fetch(chamber, ['x'])
  expect(chamber.failed.get(TAG)).toBe('abandoned')
})

test('a president learns from a commit index that its next number has passed, and resigns', () => {
  const chamber = new CoreParliament({ priests: 5, silent: true })
  const rest = ['gamma', 'delta', 'epsilon']
  const forget = () => chamber.drop(null, null)
  const fetchFrom = (name: string, from: string) => {
    for (let tries = 0; tries < 8 && chamber.letters(name, from, 'PageWanted').length === 0; tries++)
      for (const letter of chamber.letters(name, null, 'PageWanted')) {
        chamber.lose(letter)
        chamber.refuse(name, letter.to)
      }
    chamber.deliver(name, from, 'PageWanted')
    chamber.settle(from)
    chamber.deliver(from, name, 'Page')
    chamber.settle(name)
  }

  // Alpha passes x as number 2, which only it knows. It is elected again, and only beta votes for its olive-day, number
  // 3.
  chamber.install('alpha', ['beta', ...rest])
  chamber.petition('alpha', 'x')
  chamber.vote('alpha', 'beta', ...rest)
  chamber.tick('alpha', { lateMs: chamber.timing.electionMs })
  forget()
  chamber.preside('alpha', ['gamma', 'delta'])
  chamber.deliver('alpha', 'beta', 'BeginBallot')
  chamber.settle('beta')
  forget()

  // Beta wins by the LastVotes of three others before its own promise is synced, so it overlooks that vote.
  chamber.elect('beta', rest)
  chamber.sync('beta')
  for (const name of rest) {
    chamber.deliver('beta', name, 'NextBallot')
    chamber.settle(name)
    chamber.deliverAll(name, 'beta', 'LastVote')
  }
  chamber.settle('beta')
  expect(chamber.core('beta').presides).toBe(true)
  forget()

  // Gamma hears from alpha that x has passed, is elected without alpha and beta, and passes an olive-day as number 3.
  chamber.wait(4 * chamber.timing.electionMs)
  chamber.tick('gamma')
  chamber.deliver('gamma', 'alpha', 'Ask')
  chamber.deliver('alpha', 'gamma', 'AskAnswer')
  fetchFrom('gamma', 'alpha')
  forget()
  chamber.meet('gamma', 'alpha')
  chamber.wait(chamber.timing.electionMs)
  chamber.install('gamma', ['delta', 'epsilon'])
  forget()

  // Alpha fetches that olive-day, finds it equal to its own, and announces it in its old ballot.
  chamber.wait(chamber.timing.beatMs)
  chamber.tick('gamma')
  chamber.deliver('gamma', 'alpha', 'Beat')
  fetchFrom('alpha', 'gamma')
  chamber.leave('alpha')
  chamber.deliver('alpha', 'beta', 'Success')
  expect(chamber.core('beta').presides).toBe(false)
})
