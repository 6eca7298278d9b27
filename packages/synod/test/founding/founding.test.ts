import {
  birthOf,
  emptyDurableState,
  Founder,
  type Founding,
  FoundingPriest,
  type Name,
  nameOf,
} from '../../src/index.ts'
import { FoundingWorld, foundingOf, hears, transcriptOf } from '../support/founding-world.ts'

const [alpha, beta, gamma] = [nameOf('alpha'), nameOf('beta'), nameOf('gamma')]

/** Names this cause, and does not advise to empty a folder: god cannot know whether it holds the only copy of a state. */
const harmlessAdviceAfter = (cause: string) =>
  expect.stringMatching(new RegExp(`^${cause.replace(/[()]/g, '\\$&')}: (?!.*(empty (its )?folder|delete|remove)).`))

test('Founding, from the first hello to the last success', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  const transcript = transcriptOf(world, () => {
    world.startGod('g', ['alpha', 'beta'])
    world.settle()
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha meets god-g
beta meets god-g
alpha receives from god-g: NextFounding 1:god-g
  alpha writes its promise 1:god-g
beta receives from god-g: NextFounding 1:god-g
  beta writes its promise 1:god-g
god-g receives from alpha: LastFoundingVote 1:god-g, no vote
god-g receives from beta: LastFoundingVote 1:god-g, no vote
alpha receives from god-g: BeginFounding 1:god-g, parliament g of alpha, beta
  alpha writes its vote 1:god-g
beta receives from god-g: BeginFounding 1:god-g, parliament g of alpha, beta
  beta writes its vote 1:god-g
god-g receives from alpha: Voted 1:god-g
god-g receives from beta: Voted 1:god-g
alpha receives from god-g: Success, parliament g of alpha, beta
  alpha writes that it is founded
beta receives from god-g: Success, parliament g of alpha, beta
  beta writes that it is founded
god-g receives from alpha: Success, parliament g of alpha, beta
god-g receives from beta: Success, parliament g of alpha, beta
`)
  expect(world.god('g').status).toMatchObject({ state: 'founded', founding: { parliament: 'g'.padStart(32, '0') } })
})

test('A god waits for all named priests, and says who is missing', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('g', ['alpha', 'beta', 'gamma'])
  world.beat('g')
  expect(world.god('g').status).toEqual({ state: 'waiting', missing: ['gamma'] })
  expect(world.flying).toEqual([])
})

test('A god that is killed after the first vote is followed by one that carries on with that founding', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('first', ['alpha', 'beta'])
  hears(world, alpha)
  hears(world, beta)
  hears(world, alpha)
  world.killGod('first')
  const transcript = transcriptOf(world, () => {
    world.startGod('next', ['alpha', 'beta'])
    world.settle()
    world.beat('next')
    world.settle()
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha meets god-next
beta meets god-next
alpha receives from god-next: NextFounding 1:god-next
  alpha writes its promise 1:god-next
beta receives from god-next: NextFounding 1:god-next
  beta writes its promise 1:god-next
god-next receives from alpha: LastFoundingVote 1:god-next, voted in 1:god-first for parliament first of alpha, beta
god-next receives from beta: LastFoundingVote 1:god-next, no vote
alpha receives from god-next: BeginFounding 1:god-next, parliament first of alpha, beta
  alpha writes its vote 1:god-next
beta receives from god-next: BeginFounding 1:god-next, parliament first of alpha, beta
  beta writes its vote 1:god-next
god-next receives from alpha: Voted 1:god-next
god-next receives from beta: Voted 1:god-next
alpha receives from god-next: Success, parliament first of alpha, beta
  alpha writes that it is founded
beta receives from god-next: Success, parliament first of alpha, beta
  beta writes that it is founded
god-next receives from alpha: Success, parliament first of alpha, beta
god-next receives from beta: Success, parliament first of alpha, beta
`)
})

test('A god that was refused waits for its beat, and then asks again in a higher round', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('z', ['alpha', 'beta'])
  hears(world, alpha)
  world.killGod('z')
  const transcript = transcriptOf(world, () => {
    world.startGod('a', ['alpha', 'beta'])
    hears(world, alpha)
    world.beat('a')
    hears(world, alpha)
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha meets god-a
beta meets god-a
alpha receives from god-a: NextFounding 1:god-a
god-a receives from alpha: Refused 1:god-a, promised 1:god-z
alpha receives from god-a: NextFounding 2:god-a
  alpha writes its promise 2:god-a
god-a receives from alpha: LastFoundingVote 2:god-a, no vote
`)
})

test('Lost messages are repeated at the next beat, and answered again without a write', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('g', ['alpha', 'beta'])
  hears(world, alpha)
  world.flying.length = 0 // beta never hears the first NextFounding
  const transcript = transcriptOf(world, () => {
    world.beat('g')
    hears(world, beta)
    hears(world, alpha)
    world.flying.length = 0 // nor the BeginFounding
    world.beat('g')
    world.beat('g')
    hears(world, beta)
    hears(world, beta)
  })
  expect(transcript).toMatchInlineSnapshot(`
beta receives from god-g: NextFounding 1:god-g
  beta writes its promise 1:god-g
god-g receives from beta: LastFoundingVote 1:god-g, no vote
alpha receives from god-g: BeginFounding 1:god-g, parliament g of alpha, beta
  alpha writes its vote 1:god-g
god-g receives from alpha: Voted 1:god-g
beta receives from god-g: BeginFounding 1:god-g, parliament g of alpha, beta
  beta writes its vote 1:god-g
beta receives from god-g: BeginFounding 1:god-g, parliament g of alpha, beta
god-g receives from beta: Voted 1:god-g
god-g receives from beta: Voted 1:god-g
beta receives from god-g: Success, parliament g of alpha, beta
  beta writes that it is founded
god-g receives from beta: Success, parliament g of alpha, beta
`)
})

test('No promise, vote or founding is answered before the ledger holds it, also when it is asked for again', () => {
  const world = new FoundingWorld(['alpha'])
  world.startGod('g', ['alpha'])
  for (const answer of ['LastFoundingVote', 'FoundingVoted', 'FoundingSuccess']) {
    world.deliver(0, true)
    world.deliver(0)
    expect(world.flying).toEqual([])
    world.sync(alpha)
    expect(world.flying.map((flight) => flight.message.type)).toEqual([answer, answer])
    world.deliver(0)
    world.flying.splice(0, 1)
  }
})

test('A god that finds a vote for another roll stops, and names the priest and the roll', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('two', ['alpha', 'beta'])
  hears(world, alpha)
  hears(world, beta)
  hears(world, alpha)
  world.killGod('two')
  world.startGod('one', ['alpha'])
  expect(world.god('one').status).toEqual({
    state: 'stopped',
    why: harmlessAdviceAfter(
      `alpha has voted for parliament ${'two'.padStart(32, '0')} of alpha (birth 0000000000000001), beta (birth 0000000000000002), ` +
        'which is another roll than the one to be founded here',
    ),
  })
})

test('A vote for another roll that was cast after the hello stops a god too', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('pair', ['alpha', 'beta'])
  world.startGod('one', ['alpha'])
  hears(world, alpha)
  hears(world, beta)
  hears(world, alpha)
  world.beat('one')
  const transcript = transcriptOf(world, () => hears(world, alpha))
  expect(transcript).toContain('god-one stops: alpha has voted for parliament')
  expect(world.votes.map((vote) => vote.founding.parliament)).toEqual(['pair'.padStart(32, '0')])
})

test('A priest that comes back with a new ledger makes the god begin again', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('g', ['alpha', 'beta'])
  hears(world, beta)
  const transcript = transcriptOf(world, () => {
    world.wipe(beta)
    world.settle()
  })
  expect(transcript).toContain('alpha receives from god-g: NextFounding 2:god-g')
  expect(world.founding('beta')?.roll.map((seat) => seat.birth)).toEqual(['0000000000000001', '0000000000000003'])
})

test('A god that meets a founded priest joins that parliament, and a priest that lost its ledger becomes a learner there', () => {
  const world = new FoundingWorld(['alpha', 'beta', 'gamma'])
  world.startGod('g', ['alpha', 'beta', 'gamma'])
  world.settle()
  world.killGod('g')
  world.wipe(gamma)
  const transcript = transcriptOf(world, () => {
    world.startGod('h', ['alpha', 'beta', 'gamma'])
    world.settle()
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha meets god-h, founded
beta meets god-h, founded
gamma meets god-h
gamma receives from god-h: Success, parliament g of alpha, beta, gamma
  gamma writes that it is founded
god-h receives from gamma: Success, parliament g of alpha, beta, gamma
`)
  expect(world.founding('gamma')?.roll[2]?.birth).not.toBe(world.priest(gamma).me.birth)
})

test('A god stops at a priest whose parliament has no seat for any of the named priests', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('g', ['alpha'])
  world.settle()
  world.killGod('g')
  const founding = world.founding('alpha')
  const hello = { ...world.priest(beta).me, empty: false, founding, voted: null, law: { name: 'kv', version: 1 } }
  const god = new Founder({ names: [hello.name], god: 'h', parliament: '0'.repeat(32), alpha: 3 })
  god.priestConnected(hello)
  expect(god.status).toEqual({
    state: 'stopped',
    why: harmlessAdviceAfter(
      `beta belongs to parliament ${'g'.padStart(32, '0')} of alpha, which has no seat for beta`,
    ),
  })
  world.startGod('i', ['alpha', 'beta'])
  expect(world.god('i').status).toEqual({ state: 'founded', founding })
})

test('A god stops at a priest whose folder is not empty and holds no parliament', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.priest(beta).empty = false
  world.startGod('g', ['alpha', 'beta'])
  expect(world.god('g').status).toEqual({
    state: 'stopped',
    why: harmlessAdviceAfter(
      "beta's folder is not empty and holds no parliament that can be read, so nothing was founded",
    ),
  })
})

test('A god carries on with the latest of several votes, in whatever order it hears of them', () => {
  for (const latest of [alpha, beta]) {
    const god = new Founder({ names: [alpha, beta], god: 'g', parliament: 'e'.padStart(32, '0'), alpha: 1 })
    const births = { alpha: birthOf('00000000000000aa'), beta: birthOf('00000000000000bb') }
    const seats = [alpha, beta].map((name) => ({
      name,
      incarnation: 1,
      birth: name === alpha ? births.alpha : births.beta,
      weight: 1,
    }))
    const law = { name: 'kv', version: 1 }
    for (const seat of seats) god.priestConnected({ ...seat, empty: true, founding: null, voted: null, law })
    god.received(alpha, { type: 'FoundingRefused', ballot: { round: 1, god: 'g' }, promised: { round: 7, god: 'y' } })
    god.beat()
    const ballot = { round: 8, god: 'g' }
    const [late, early] = [foundingOf('1', seats), foundingOf('2', seats)]
    const words = [alpha, beta].flatMap((name) => {
      const vote =
        name === latest
          ? { ballot: { round: 3, god: 'b' }, founding: late }
          : { ballot: { round: 3, god: 'a' }, founding: early }
      return god.received(name, { type: 'LastFoundingVote', ballot, vote })
    })
    expect(words.map((word) => word.message)).toEqual([
      { type: 'BeginFounding', ballot, founding: late },
      { type: 'BeginFounding', ballot, founding: late },
    ])
  }
})

test('Priests with different laws are not founded together', () => {
  const world = new FoundingWorld(['alpha', 'beta'])
  world.startGod('g', ['alpha', 'beta', 'gamma'])
  const hello = {
    name: gamma,
    incarnation: 1,
    birth: birthOf('00000000000000cc'),
    empty: true,
    founding: null,
    voted: null,
  }
  world.god('g').priestConnected({ ...hello, law: { name: 'mine', version: 2 } })
  expect(world.god('g').status).toEqual({
    state: 'stopped',
    why: 'alpha has the law kv 1 and gamma mine 2: start all priests with the same --law',
  })
})

test('A god that has founded a parliament turns away priests of other parliaments, and those that voted for another founding', () => {
  const world = new FoundingWorld(['alpha'])
  world.startGod('g', ['alpha'])
  const hello = {
    name: beta,
    incarnation: 1,
    birth: birthOf('00000000000000bb'),
    empty: true,
    law: { name: 'kv', version: 1 },
  }
  const other = foundingOf('0f', [{ name: beta, incarnation: 1, birth: hello.birth, weight: 1 }])
  expect(world.god('g').strangerReason({ ...hello, founding: other, voted: other })).toBeNull()
  world.settle()
  const sentence = `beta belongs to parliament ${other.parliament}, and this is ${'g'.padStart(32, '0')}`
  expect(world.god('g').strangerReason({ ...hello, founding: other, voted: other })).toBe(sentence)
  expect(world.god('g').strangerReason({ ...hello, founding: null, voted: other })).toEqual(
    harmlessAdviceAfter(`beta has voted for another founding than ${'g'.padStart(32, '0')}`),
  )
  expect(world.god('g').strangerReason({ ...hello, founding: null, voted: null })).toBeNull()
})

test('A god that meets a priest in doubt first, and then one with a parliament, joins that parliament (seed 700396)', () => {
  const world = new FoundingWorld([])
  world.startGod('g', ['alpha', 'beta'])
  const god = world.god('g')
  const law = { name: 'kv', version: 1 }
  const birth = birthOf('00000000000000aa')
  const inDoubt = { name: alpha, incarnation: 2, birth, empty: false, law, founding: null, voted: null }
  const founding = foundingOf('0f', [
    { name: alpha, incarnation: 1, birth: birthOf('0000000000000001'), weight: 1 },
    { name: beta, incarnation: 1, birth: birthOf('00000000000000bb'), weight: 1 },
  ])
  expect(god.priestConnected(inDoubt)).toEqual([])
  expect(god.status).toEqual({ state: 'waiting', missing: [beta] })
  const founded = { name: beta, incarnation: 1, birth: birthOf('00000000000000bb'), empty: false, law, voted: null }
  const message = { type: 'FoundingSuccess', founding }
  expect(god.priestConnected({ ...founded, founding })).toEqual([{ to: alpha, message }])
  // If that priest had no parliament either, nothing could be founded.
  world.startGod('h', ['alpha', 'beta'])
  world.god('h').priestConnected(inDoubt)
  world.god('h').priestConnected({ ...founded, empty: true, founding: null })
  expect(world.god('h').status).toMatchObject({
    state: 'stopped',
    why: expect.stringContaining("alpha's folder is not empty and holds no parliament that can be read"),
  })
})

test('A god that first met a priest with the wrong ledger joins the parliament in which more of the named priests have seats', () => {
  const world = new FoundingWorld([])
  world.startGod('g', ['alpha', 'beta', 'gamma'])
  const seat = (name: Name, digit: string) => ({ name, incarnation: 1, birth: birthOf(digit.repeat(16)), weight: 1 })
  const stray = foundingOf('0a', [seat(alpha, 'a'), seat(beta, 'a'), seat(gamma, 'a')])
  const ours = foundingOf('0b', [seat(alpha, 'b'), seat(beta, 'b'), seat(gamma, 'b')])
  const meets = (name: Name, digit: string, founding: Founding, seated = true) => {
    const law = { name: 'kv', version: 1 }
    const hello = { ...seat(name, digit), empty: false, law, founding, voted: null, seated }
    const god = world.god('g')
    god.toldParliament(hello)
    const stranger = god.strangerReason(hello)
    if (stranger === null) god.priestConnected(hello)
    return stranger
  }
  const parliament = () => {
    const { status } = world.god('g')
    return status.state === 'founded' ? status.founding.parliament : null
  }

  expect(meets(alpha, 'a', stray)).toBeNull()
  expect(meets(beta, 'b', ours)).toMatch(/^beta belongs to parliament 0+b, and this is 0+a$/)
  // A learner has only joined what a god told it.
  expect(meets(gamma, 'c', stray, false)).toBeNull()
  expect(meets(beta, 'b', ours)).not.toBeNull()
  expect(parliament()).toBe(stray.parliament)
  expect(meets(gamma, 'b', ours)).toBeNull()
  expect(parliament()).toBe(ours.parliament)
  expect(meets(beta, 'b', ours)).toBeNull()
  expect(meets(alpha, 'a', stray)).toMatch(/^alpha belongs to parliament 0+a, and this is 0+b$/)

  // It was readmitted after the founding, whose roll has its earlier ledger.
  world.startGod('g', ['alpha', 'beta', 'gamma'])
  expect(meets(beta, 'd', ours)).toBeNull()
  expect(meets(alpha, 'a', stray)).not.toBeNull()
  expect(meets(gamma, 'b', ours)).toBeNull()
})

test('A god that names only a priest that lost its ledger hears of its parliament from the others, and founds nothing', () => {
  const world = new FoundingWorld([])
  world.startGod('g', ['gamma'])
  const god = world.god('g')
  const law = { name: 'kv', version: 1 }
  const seat = (name: Name, digit: string) => ({ name, incarnation: 1, birth: birthOf(digit.repeat(16)), weight: 1 })
  const ours = foundingOf('0a', [seat(alpha, 'a'), seat(beta, 'b'), seat(gamma, 'c')])
  const theirs = foundingOf('0b', [seat(alpha, 'e')])

  expect(god.priestConnected({ ...seat(alpha, 'e'), empty: false, law, founding: theirs, voted: null })).toEqual([])
  expect(god.status.state).toBe('waiting')
  expect(god.priestConnected({ ...seat(alpha, 'a'), empty: false, law, founding: ours, voted: null })).toEqual([])
  expect(god.priestConnected({ ...seat(gamma, 'd'), empty: true, law, founding: null, voted: null })).toEqual([
    { to: gamma, message: { type: 'FoundingSuccess', founding: ours } },
  ])
})

test('A priest whose folder was not empty neither promises nor votes', () => {
  const me = { name: alpha, incarnation: 1, birth: birthOf('00000000000000aa') }
  const half = new FoundingPriest(me, emptyDurableState(), false)
  const ballot = { round: 1, god: 'g' }
  const nothing = { writes: [], afterSync: [], now: [] }
  expect(half.received({ type: 'NextFounding', ballot })).toEqual(nothing)
  const roll = [{ ...me, weight: 1 }]
  expect(half.received({ type: 'BeginFounding', ballot, founding: foundingOf('1', roll) })).toEqual(nothing)
})

test('A priest does not vote for a roll without its ledger, nor for a second founding in one ballot', () => {
  const me = { name: alpha, incarnation: 1, birth: birthOf('00000000000000aa') }
  const half = new FoundingPriest(me, emptyDurableState(), true)
  const ballot = { round: 1, god: 'g' }
  const nothing = { writes: [], afterSync: [], now: [] }
  const other = { ...me, birth: birthOf('00000000000000ab'), weight: 1 }
  expect(half.received({ type: 'BeginFounding', ballot, founding: foundingOf('1', [other]) })).toEqual(nothing)
  const founding = foundingOf('2', [{ ...me, weight: 1 }])
  expect(half.received({ type: 'BeginFounding', ballot, founding }).writes.length).toBe(1)
  const second = foundingOf('3', [{ ...me, weight: 1 }])
  expect(half.received({ type: 'BeginFounding', ballot, founding: second })).toEqual(nothing)
})

describe('A priest without a parliament hears of a founding from a peer', () => {
  function votedBy(names: readonly (typeof alpha)[]): FoundingWorld {
    const world = new FoundingWorld(['alpha', 'beta', 'gamma'])
    world.startGod('g', names)
    world.settle()
    world.killGod('g')
    return world
  }

  test('if it voted for this founding, it is a legislator', () => {
    const world = new FoundingWorld(['alpha', 'beta'])
    world.startGod('g', ['alpha', 'beta'])
    while (!world.flying.some((flight) => flight.message.type === 'FoundingSuccess')) {
      world.deliver(0)
      if (world.flying.length === 0) for (const name of [alpha, beta]) world.sync(name)
    }
    world.deliver(world.flying.findIndex((flight) => flight.priest === alpha))
    world.sync(alpha)
    world.killGod('g')
    expect(transcriptOf(world, () => world.tell(alpha, beta))).toMatchInlineSnapshot(`
beta hears alpha: founded, and is passed
  beta writes that it is founded
`)
  })

  test('if its ledger is not on the roll, it is a learner', () => {
    const world = votedBy([alpha, beta, gamma])
    world.wipe(gamma)
    expect(transcriptOf(world, () => world.tell(alpha, gamma))).toMatchInlineSnapshot(`
gamma hears alpha: founded, and is learner
  gamma writes that it is founded
`)
  })

  test('if its ledger is on the roll and has lost its vote, the ledger is in doubt', () => {
    const world = votedBy([alpha, beta])
    const priest = world.priest(beta)
    priest.durable = []
    world.crash(beta)
    expect(transcriptOf(world, () => world.tell(alpha, beta))).toMatchInlineSnapshot(`
beta hears alpha: founded, and is in doubt
  beta writes its doubt: parliament ${'g'.padStart(32, '0')} was founded by a vote that this ledger does not hold
  beta writes that it is founded
`)
    world.sync(beta)
    expect(world.doubted('beta')).not.toBeNull()
  })

  test('if it voted for another founding and has no seat in this one, it does not join', () => {
    const world = votedBy([alpha, beta])
    world.startGod('h', ['gamma'])
    while (world.votes.every((vote) => vote.by.name !== gamma)) {
      world.deliver(0)
      world.sync(gamma)
    }
    world.killGod('h')
    expect(transcriptOf(world, () => world.tell(alpha, gamma))).toMatchInlineSnapshot(
      `gamma hears alpha: founded, and is elsewhere`,
    )
  })

  test('if it belongs to a parliament already, nothing changes', () => {
    const world = votedBy([alpha, beta])
    expect(transcriptOf(world, () => world.tell(alpha, beta))).toMatchInlineSnapshot(
      `beta hears alpha: founded, and is known`,
    )
  })
})

const NAMES = ['alpha', 'beta', 'gamma']

/** A god that has founded a parliament whose priests are all gone. */
function deserted(): FoundingWorld {
  const world = new FoundingWorld(NAMES)
  world.startGod('g', NAMES)
  world.settle()
  for (const name of [alpha, beta, gamma]) world.part('g', name)
  return world
}

const beats = (world: FoundingWorld, id: string) => {
  world.settle()
  world.beat(id)
  world.settle()
}

test('Nobody becomes a learner of a parliament that no ledger holds, and a god that is started again founds another one', () => {
  const world = deserted()
  for (const name of [alpha, beta, gamma]) {
    expect(world.god('g').status.state).toBe('founded')
    world.wipe(name)
    beats(world, 'g')
  }
  expect(NAMES.map((name) => world.founding(name))).toEqual([null, null, null])
  expect(world.god('g').status).toMatchObject({ state: 'lost', founding: { parliament: 'g'.padStart(32, '0') } })

  world.killGod('g')
  world.startGod('h', NAMES)
  world.settle()
  expect(NAMES.map((name) => world.founding(name)?.parliament)).toEqual(Array(3).fill('h'.padStart(32, '0')))
  expect(world.founding('alpha')?.roll.map((seat) => Number(seat.birth))).toEqual([4, 5, 6])
})

test('A priest that lost its ledger becomes a learner once a priest connects whose ledger holds the parliament', () => {
  const world = deserted()
  world.wipe(alpha)
  world.wipe(gamma)
  beats(world, 'g')
  const transcript = transcriptOf(world, () => {
    world.meet('g', beta)
    beats(world, 'g')
  })
  expect(transcript).toMatchInlineSnapshot(`
beta meets god-g, founded
alpha receives from god-g: Success, parliament g of alpha, beta, gamma
  alpha writes that it is founded
gamma receives from god-g: Success, parliament g of alpha, beta, gamma
  gamma writes that it is founded
god-g receives from alpha: Success, parliament g of alpha, beta, gamma
god-g receives from gamma: Success, parliament g of alpha, beta, gamma
`)
})

test('A parliament that seemed lost is joined once a ledger holds it, for example on a disk that was mounted late', () => {
  const world = deserted()
  const before = world.priest(beta)
  for (const name of [alpha, beta, gamma]) world.wipe(name)
  expect(world.god('g').status.state).toBe('lost')
  world.priests.set(beta, before)
  world.meet('g', beta)
  expect(world.god('g').status.state).toBe('founded')
  beats(world, 'g')
  expect(world.founding('alpha')?.parliament).toBe('g'.padStart(32, '0'))
})
