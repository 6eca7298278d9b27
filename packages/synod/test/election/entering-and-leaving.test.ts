import { CoreParliament } from '../support/core-parliament.ts'

/** Promises and ballots from before a restart, also with an old copy of the ledger. */

test('a ballot is not continued after a restart, not even to repeat a BeginBallot', () => {
  const chamber = new CoreParliament()
  const transcript = chamber.transcriptOf(() => {
    chamber.quietly(() => {
      chamber.elect('alpha', ['beta'])
      chamber.settle('alpha')
      for (const name of ['beta', 'gamma']) {
        chamber.deliver('alpha', name, 'NextBallot')
        chamber.settle(name)
      }
      chamber.deliver('beta', 'alpha', 'LastVote', { keep: true })
    })
    chamber.crash('alpha')
    chamber.restart('alpha')
    chamber.deliver('beta', 'alpha', 'LastVote')
    chamber.deliver('gamma', 'alpha', 'LastVote')
    chamber.deliver('alpha', 'beta', 'BeginBallot')
    chamber.settle('beta')
    chamber.deliver('beta', 'alpha', 'Voted')
    chamber.quietly(() => chamber.settle('alpha'))
    chamber.elect('alpha', ['gamma'])
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha stops
alpha comes back: lastTried 1:alpha, nextBal 1:alpha, holds up to 0
  alpha sends to beta gamma: Ask 1, holds up to 0
alpha receives from beta: LastVote 1:alpha, for 1 on; passed up to 0; no vote
alpha receives from gamma: LastVote 1:alpha, for 1 on; passed up to 0; no vote
beta receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  beta writes: vote in 1:alpha for 1 olive-day
  beta sends after its sync to alpha: Voted 1:alpha: 1
beta syncs
alpha receives from beta: Voted 1:alpha: 1
alpha stands for president in ballot 2:alpha
`)
})

test('a priest that forgot a promise does not promise, vote, stand or confirm', () => {
  const chamber = new CoreParliament()
  const transcript = chamber.transcriptOf(() => {
    chamber.quietly(() => {
      chamber.preside('alpha', ['gamma'])
      chamber.vote('alpha', 'gamma', 'beta')
    })
    chamber.crash('gamma')
    chamber.putBack('gamma', 0)
    chamber.restart('gamma', { meets: false })
    chamber.meet('gamma', 'beta')
    chamber.quietly(() => {
      chamber.drop(null, null)
      chamber.elect('beta', ['alpha'])
      chamber.settle('beta')
    })
    chamber.deliver('beta', 'gamma', 'NextBallot')
    chamber.settle('gamma')
    expect(chamber.core('gamma').learnerReason).toContain('put back from a copy')
    chamber.crash('gamma')
    chamber.restart('gamma', { meets: false })
    chamber.wait(300)
    chamber.forge('beta', 'gamma', { type: 'Ask', round: 1, heldTo: 0 })
    chamber.deliver('beta', 'gamma', 'Ask')
    const ballot = { round: 9, by: chamber.priestOf('beta') }
    chamber.forge('beta', 'gamma', { type: 'Beat', ballot, beat: 1, majority: true, upTo: 0, batch: 1 })
    chamber.deliver('beta', 'gamma', 'Beat')
  })
  expect(transcript).toMatchInlineSnapshot(`
gamma stops
the ledger of gamma is put back from a copy made after batch 0
gamma comes back: lastTried -, nextBal -, holds up to 0
  gamma doubts its ledger, and stops voting: beta remembers batch 2 of this ledger, which ended at batch 0 when it was opened: it was put back from a copy
  gamma writes: in doubt: beta remembers batch 2 of this ledger, which ended at batch 0 when it was opened: it was put back from a copy
gamma receives from beta: NextBallot 2:beta, after 0
gamma syncs
gamma stops
gamma comes back: lastTried -, nextBal -, holds up to 0
300 ms go by
gamma receives from beta: Ask 1, holds up to 0
  gamma sends to beta: AskAnswer 1, a learner, hears nobody, holds up to 0
  gamma sends to alpha beta: Ask 1, holds up to 0
gamma receives from beta: Beat 1 of 9:beta; passed up to 0
  gamma sends to beta: SeatWanted, holds up to 0
`)
})

test('an old copy of a ledger is detected even if it has grown since it was put back', () => {
  const chamber = new CoreParliament()
  chamber.quietly(() => {
    chamber.preside('alpha', ['gamma'])
    chamber.vote('alpha', 'gamma', 'beta')
    chamber.crash('gamma')
    chamber.putBack('gamma', 0)
    chamber.restart('gamma', { meets: false })
    chamber.wait(300)
    chamber.drop(null, null)
    // The peer that remembers more is not there, so this priest votes.
    for (const text of ['x', 'y', 'z']) {
      chamber.petition('alpha', text)
      chamber.vote('alpha', 'gamma')
    }
  })
  expect(chamber.batches('gamma')).toBeGreaterThan(2)
  expect(chamber.core('gamma').learnerReason).toBeNull()
  chamber.meet('gamma', 'beta')
  expect(chamber.core('gamma').learnerReason).toBe(
    'beta remembers batch 2 of this ledger, which ended at batch 0 when it was opened: it was put back from a copy',
  )
})

test('a priest whose ledger is found to be an old copy while it asks for a president does not stand', () => {
  const chamber = new CoreParliament()
  const transcript = chamber.transcriptOf(() => {
    chamber.quietly(() => {
      chamber.install('gamma', ['beta'])
      chamber.crash('gamma')
      chamber.putBack('gamma', 0)
      chamber.restart('gamma', { meets: false })
      chamber.drop(null, null)
      chamber.wait(600)
      chamber.tick('gamma')
      for (const name of ['alpha', 'beta']) chamber.deliver('gamma', name, 'Ask')
    })
    chamber.meet('gamma', 'beta')
    for (const name of ['alpha', 'beta']) chamber.deliver(name, 'gamma', 'AskAnswer')
    chamber.wait(300)
    chamber.tick('gamma')
    expect(chamber.core('gamma').lastTried).toBeNull()
  })
  expect(transcript).toMatchInlineSnapshot(`
  gamma doubts its ledger, and stops voting: beta remembers batch 3 of this ledger, which ended at batch 0 when it was opened: it was put back from a copy
  gamma writes: in doubt: beta remembers batch 3 of this ledger, which ended at batch 0 when it was opened: it was put back from a copy
gamma receives from alpha: AskAnswer 1, hears nobody, holds up to 0
gamma receives from beta: AskAnswer 1, hears nobody, holds up to 0
300 ms go by
`)
})

describe('after a start a priest promises nothing until peers could say that they remember more of its ledger', () => {
  function started(): CoreParliament {
    const chamber = new CoreParliament({ priests: 5, silent: true })
    chamber.elect('alpha', ['beta', 'gamma'])
    chamber.settle('alpha')
    chamber.crash('epsilon')
    chamber.restart('epsilon', { meets: false })
    return chamber
  }

  function promises(chamber: CoreParliament): boolean {
    chamber.deliver('alpha', 'epsilon', 'NextBallot', { keep: true })
    chamber.settle('epsilon')
    return chamber.letters('epsilon', 'alpha', 'LastVote').length > 0
  }

  test('a majority of its roll, itself included, has connected', () => {
    const chamber = started()
    chamber.meet('epsilon', 'beta')
    expect(promises(chamber)).toBe(false)
    chamber.meet('epsilon', 'gamma')
    expect(promises(chamber)).toBe(true)
  })

  test('or every address has answered or refused', () => {
    const chamber = started()
    for (const name of ['beta', 'gamma', 'delta']) chamber.refuse('epsilon', name)
    expect(promises(chamber)).toBe(false)
    chamber.meet('epsilon', 'alpha')
    expect(promises(chamber)).toBe(true)
  })

  test('or enterMs has gone by', () => {
    const chamber = started()
    chamber.wait(299)
    expect(promises(chamber)).toBe(false)
    chamber.wait(1)
    expect(promises(chamber)).toBe(true)
  })
})

describe('section 3.3.1: a president that leaves', () => {
  test('it hands over to a priest that holds all decrees, which stands without asking', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('gamma', ['alpha', 'beta'])
      chamber.deliverAll('gamma', 'alpha')
      chamber.deliverAll('gamma', 'beta')
      chamber.petition('gamma', 'x')
      chamber.settle('gamma')
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.leave('gamma')
      chamber.deliver('gamma', 'beta', 'BeginBallot')
      chamber.settle('beta')
      chamber.deliver('beta', 'gamma', 'Voted')
      chamber.deliverAll('gamma', 'beta')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma is told to leave
beta receives from gamma: BeginBallot 1:gamma: 2 x; quorum alpha gamma; passed up to 1
  beta writes: vote in 1:gamma for 2 x
  beta writes: passed up to 1
  beta sends after its sync to gamma: Voted 1:gamma: 2
  beta carries out 1 olive-day
beta syncs
gamma receives from beta: Voted 1:gamma: 2
  gamma resigns from ballot 1:gamma: it leaves
  gamma has ended in order
  gamma writes: passed up to 2
  gamma sends to alpha beta: Success 1:gamma: passed up to 2
  gamma sends to beta: Handover 1:gamma
  gamma sends to alpha beta: Failed 1:gamma
  gamma carries out 2 x
beta receives from gamma: Success 1:gamma: passed up to 2
  beta carries out 2 x
beta receives from gamma: Handover 1:gamma
  beta stands for president in ballot 2:beta
  beta writes: lastTried 2:beta
  beta writes: passed up to 2
  beta sends after its sync to alpha itself gamma: NextBallot 2:beta, after 2
beta receives from gamma: Failed 1:gamma
`)
  })

  test('a late Handover of a president that is not heard any more is ignored', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta', 'gamma'])
    const old = { round: 1, by: chamber.priestOf('alpha') }
    chamber.forge('alpha', 'beta', { type: 'Handover', ballot: old, heldTo: 0 })
    chamber.preside('gamma', ['beta'])
    chamber.deliver('alpha', 'beta', 'Handover')
    expect(chamber.core('beta').lastTried).toBeNull()
  })

  test('it stays until its own ledger holds what has passed, so that it can answer its citizens', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('gamma', ['alpha', 'beta'])
      chamber.petition('gamma', 'x')
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.leave('gamma', { all: true })
      for (const name of ['alpha', 'beta']) {
        chamber.quietly(() => {
          chamber.deliverAll('gamma', name, 'BeginBallot')
          chamber.settle(name)
        })
        chamber.deliver(name, 'gamma', 'Voted')
      }
      chamber.sync('gamma')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma is told to leave
gamma receives from alpha: Voted 1:gamma: 2
gamma receives from beta: Voted 1:gamma: 2
gamma syncs
  gamma resigns from ballot 1:gamma: it leaves
  gamma has ended in order
  gamma writes: passed up to 2
  gamma sends to alpha beta: Success 1:gamma: passed up to 2
  gamma sends to alpha beta: Failed 1:gamma
  gamma carries out 2 x
gamma receives from itself: Voted 1:gamma: 2
`)
    expect(chamber.answered.size).toBe(1)
  })

  test('it names no successor when everyone leaves', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('gamma', ['alpha', 'beta'])
    chamber.leave('gamma', { all: true })
    expect(chamber.isPresent('gamma')).toBe(false)
    expect(chamber.letters('gamma', null, 'Handover')).toEqual([])
  })

  test('it finishes what is under way, but waits no longer than leaveMs', () => {
    const chamber = new CoreParliament({ silent: true, timing: { leaveMs: 200 } })
    chamber.preside('gamma', ['alpha', 'beta'])
    chamber.petition('gamma', 'x')
    chamber.leave('gamma')
    chamber.petition('gamma', 'y')
    expect(chamber.failed).toEqual(new Map([[2, 'unproposed']]))
    chamber.wait(199)
    chamber.tick('gamma')
    expect(chamber.isPresent('gamma')).toBe(true)
    chamber.wait(1)
    chamber.tick('gamma')
    expect(chamber.isPresent('gamma')).toBe(false)
    expect(chamber.failed.get(1)).toBe('abandoned')
  })
})
