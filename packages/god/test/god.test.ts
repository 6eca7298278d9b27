import { birthOf, nameOf } from '@paxon/synod'
import { CLOSE, decodeGodMessage, encodeGodMessage, VERSIONS } from '@paxon/wire'
import { pino } from 'pino'
import { HELLO_MS } from '../src/index.ts'
import { parliamentObjection } from '../src/island/priest-checks.ts'
import { ALPHA, BETA, dialGod, FakePriest, GAMMA, World } from './world.ts'

const KV = { name: 'kv', version: 1 }

/** The priest that a line of the log is about, if it is of this event. */
function told(line: string, event: string): unknown[] {
  const json = JSON.parse(line)
  return json.event === event ? [json.priest] : []
}

test('god founds a parliament of the named priests once all are connected', async () => {
  const world = new World()
  const god = world.god([ALPHA, BETA])
  await world.enter(god)
  const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  await alpha.dial()
  await world.pass(1_000)
  expect(god.status).toEqual({ state: 'waiting', missing: ['beta'] })
  expect(alpha.founding).toBeNull()
  await beta.dial()
  expect(god.status.state).toBe('founded')
  expect(alpha.founding?.parliament).toBe('1'.repeat(32))
  expect(beta.founding).toEqual(alpha.founding)
  expect(world.told).toEqual(['met alpha 1000', 'met beta 1000', 'founded 11 of alpha beta'])
})

test('when god is killed during the founding, the next god completes it, and both priests have one parliament', async () => {
  const world = new World()
  const network = world.network('god')
  await world.enter(world.god([ALPHA, BETA], network))
  const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  alpha.onFoundingMessage = (type) => {
    if (type === 'BeginFounding') network.kill()
  }
  await alpha.dial()
  await beta.dial()
  expect(alpha.durableState.foundingVote).not.toBeNull()
  expect(alpha.founding).toBeNull()
  alpha.onFoundingMessage = () => {}

  const next = world.god([ALPHA, BETA], world.network('god'))
  await world.enter(next)
  await alpha.dial()
  await beta.dial()
  await world.pass(1_000)
  expect(alpha.founding?.parliament).toBe('1'.repeat(32))
  expect(beta.founding).toEqual(alpha.founding)
})

test('a priest whose folder is not empty stops the founding, and the message names it', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA, BETA]))
  await new FakePriest(world, ALPHA).dial({ empty: false })
  // Not yet: beta may belong to a parliament, and then none is founded.
  expect(world.told).toEqual(['met alpha 1000'])
  await new FakePriest(world, BETA).dial()
  expect(world.told.at(-1)).toMatch(/^stopped: alpha/)
})

test('every priest gets all addresses when it connects, and whenever they change', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA, BETA]))
  const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  await alpha.dial()
  expect([...alpha.book.keys()]).toEqual(['alpha'])
  await beta.dial()
  expect(alpha.book).toEqual(beta.book)
  expect(alpha.book.get(BETA)).toEqual(beta.address)

  const toldAlpha = alpha.heard.length
  await beta.hangUp()
  await beta.dial()
  expect(alpha.heard.length).toBe(toldAlpha)
  expect(beta.book.size).toBe(2)
  await beta.hangUp()
  beta.address = { peer: 'ws://beta:1', citizens: 'ws://beta:2' }
  await beta.dial()
  expect(alpha.book.get(BETA)).toEqual(beta.address)
})

test('god hands out at most 64 addresses, and forgets those of priests that have gone to make room', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA]))
  for (let count = 0; count < 65; count++) {
    const stranger = new FakePriest(world, nameOf(`stranger-${count}`))
    await stranger.dial()
    await stranger.hangUp()
  }
  const alpha = new FakePriest(world, ALPHA)
  await alpha.dial()
  expect(alpha.book.size).toBe(64)
  expect([alpha.book.has(nameOf('stranger-0')), alpha.book.has(nameOf('stranger-64'))]).toEqual([false, true])
  expect(alpha.book.get(ALPHA)).toEqual(alpha.address)
})

test('god hands out no invalid address; the priest that gave it still gets the others', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA]))
  const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  beta.address = { peer: 'ws://beta:4701', citizens: '\u0001'.repeat(300) }
  await alpha.dial()
  await beta.dial()
  expect([...alpha.book.keys()]).toEqual(['alpha'])
  expect([...beta.book.keys()]).toEqual(['alpha'])
})

test('a priest that god was not told to found gets addresses, and has no part in the founding', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA]))
  const [alpha, gamma] = [new FakePriest(world, ALPHA), new FakePriest(world, GAMMA)]
  await gamma.dial()
  await alpha.dial()
  expect(alpha.founding?.roll.map((seat) => seat.name)).toEqual(['alpha'])
  expect(gamma.founding).toBeNull()
  expect(gamma.book.size).toBe(2)
})

describe('god closes a connection, with a code,', () => {
  test('that is replaced by a newer one of the same priest; the newer one stays', async () => {
    const world = new World()
    const god = world.god([ALPHA, BETA])
    await world.enter(god)
    const [old, young] = [new FakePriest(world, ALPHA), new FakePriest(world, ALPHA, world.network('alpha2'))]
    await old.dial()
    await young.dial()
    expect(old.closed?.code).toBe(4007)
    expect(young.closed).toBeNull()
    expect(god.connected).toEqual(['alpha'])
  })

  test('of a priest of another parliament', async () => {
    const world = new World()
    const god = world.god([ALPHA])
    await world.enter(god)
    const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
    await alpha.dial()
    if (alpha.founding === null) throw new Error('not founded')
    const roll = [{ ...beta.me, weight: 1 }]
    const other = { ...alpha.founding, parliament: 'f'.repeat(32), roll }
    await beta.dial({ founding: other })
    expect(beta.closed).toEqual({
      code: 4003,
      reason: `beta belongs to parliament ${'f'.repeat(32)}, and this is ${'1'.repeat(32)}`.slice(0, 123),
    })
    expect(god.connected).toEqual(['alpha'])
  })

  test('of a priest of another parliament than the ledgers of its island, also if that priest connects first', async () => {
    const world = new World()
    const [ours, theirs] = ['e'.repeat(32), 'f'.repeat(32)]
    const god = world.god([ALPHA], undefined, { objection: (hello) => parliamentObjection(hello, ours) })
    await world.enter(god)
    const alpha = new FakePriest(world, ALPHA)
    const founding = { parliament: theirs, roll: [{ ...alpha.me, weight: 1 }], alpha: 1, law: KV, format: 1 }
    await alpha.dial({ founding, seated: true })
    god.tellAllToLeave()
    await world.pass(0)
    expect(alpha.closed?.code).toBe(4003)
    expect([alpha.heard, world.told]).toEqual([[], []])
    await alpha.dial({ founding: { ...founding, parliament: ours }, seated: true })
    expect(god.connected).toEqual(['alpha'])
  })

  test('of the first priest, once more of the named priests belong to another parliament; it logs that once', async () => {
    const world = new World()
    const turnedAway: unknown[] = []
    const logger = pino({}, { write: (line) => turnedAway.push(...told(line, 'turned away')) })
    const god = world.god([ALPHA, BETA, GAMMA], undefined, { logger })
    await world.enter(god)
    const priests = [ALPHA, BETA, GAMMA].map((name) => new FakePriest(world, name))
    const [alpha, beta, gamma] = priests as [FakePriest, FakePriest, FakePriest]
    const roll = priests.map(({ me }) => ({ ...me, weight: 1 }))
    const theirs = { parliament: 'e'.repeat(32), roll, alpha: 1, law: KV, format: 1 }
    const ours = { ...theirs, parliament: 'f'.repeat(32) }
    await alpha.dial({ founding: theirs, seated: true })
    await beta.dial({ founding: ours, seated: true })
    await beta.dial({ founding: ours, seated: true })
    expect(beta.closed?.code).toBe(4003)
    await gamma.dial({ founding: ours, seated: true })
    expect(alpha.closed?.code).toBe(4003)
    await beta.dial({ founding: ours, seated: true })
    for (let time = 0; time < 3; time++) await alpha.dial({ founding: theirs, seated: true })
    expect(god.connected).toEqual(['gamma', 'beta'])
    expect(world.told.filter((what) => what.startsWith('founded'))).toEqual([
      'founded ee of alpha beta gamma',
      'founded ff of alpha beta gamma',
    ])
    expect(turnedAway).toEqual([BETA, ALPHA])
  })

  test('of a version that it does not speak', async () => {
    const world = new World()
    await world.enter(world.god([ALPHA]))
    const alpha = new FakePriest(world, ALPHA)
    await alpha.dial({ versions: [VERSIONS[1] + 1, VERSIONS[1] + 2] })
    expect(alpha.closed?.code).toBe(4002)
  })

  test.each([
    ['bytes that are no frame', new Uint8Array([1, 2, 3])],
    ['a first frame of another kind', encodeGodMessage({ type: 'absent' })[0] ?? new Uint8Array()],
  ])('that begins with %s', async (_, bytes) => {
    const world = new World()
    await world.enter(world.god([ALPHA]))
    const connection = await dialGod(world, world.network('stranger'))
    let code = 0
    connection.onClose = (reason) => {
      code = reason.code
    }
    connection.send([bytes])
    await world.pass(0)
    expect(code).toBe(4001)
  })

  test('of a priest that says what only god says', async () => {
    const world = new World()
    await world.enter(world.god([ALPHA, BETA]))
    const alpha = new FakePriest(world, ALPHA)
    await alpha.dial()
    alpha.send({ type: 'leave', all: true })
    await world.pass(0)
    expect(alpha.closed?.code).toBe(4001)
    expect(world.told.at(-1)).toBe('lost alpha')
  })

  test.each([0, -1])('of a priest that gives %i as its pid: signals would go to other processes', async (pid) => {
    const world = new World()
    await world.enter(world.god([ALPHA]))
    const alpha = new FakePriest(world, ALPHA)
    await alpha.dial({ pid })
    expect(alpha.closed).toMatchObject({ code: CLOSE.BAD_FRAME })
    expect(world.told).toEqual([])
  })

  test('that says nothing', async () => {
    const world = new World()
    await world.enter(world.god([ALPHA]))
    const connection = await dialGod(world, world.network('stranger'))
    let code = 0
    connection.onClose = (reason) => {
      code = reason.code
    }
    await world.pass(HELLO_MS - 10)
    expect(code).toBe(0)
    await world.pass(20)
    await world.pass(0)
    expect(code).toBe(4004)
  })
})

test('a port that is taken is USAGE, and the message names it', async () => {
  const world = new World()
  const network = world.network('god')
  await world.enter(world.god([ALPHA], network))
  const second = world.god([ALPHA], network).enter()
  const refused = expect(second).rejects.toMatchObject({
    code: 'USAGE',
    message: expect.stringContaining('0.0.0.0:4700 is taken'),
  })
  await world.pass(0)
  await refused
})

describe('when god is killed as a priest has received its n-th message of the founding', () => {
  /** Two priests get three messages each: NextFounding, BeginFounding, FoundingSuccess. */
  test.each([1, 2, 3, 4, 5, 6])(
    'n = %d: the next god completes it, with one parliament and both priests in it',
    async (n) => {
      const world = new World()
      const network = world.network('god')
      await world.enter(world.god([ALPHA, BETA], network))
      const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
      let taken = 0
      for (const priest of [alpha, beta])
        priest.onFoundingMessage = () => {
          taken += 1
          if (taken === n) network.kill()
        }
      await alpha.dial()
      await beta.dial()
      await world.pass(1_000)
      expect(taken).toBeGreaterThanOrEqual(n)

      const next = world.god([ALPHA, BETA], world.network('god'))
      await world.enter(next)
      await alpha.dial()
      await beta.dial()
      await world.pass(1_000)
      expect(next.status.state).toBe('founded')
      expect(alpha.founding).not.toBeNull()
      expect(beta.founding).toEqual(alpha.founding)
    },
  )
})

test('a god that has waited for long logs once which priests are missing, and founds when they connect', async () => {
  const world = new World()
  const warned: string[] = []
  const logger = pino({ level: 'warn' }, { write: (line) => warned.push(JSON.parse(line).msg) })
  await world.enter(world.god([ALPHA, BETA], undefined, { logger }))
  const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  await alpha.dial()
  await world.pass(9_000)
  expect(warned).toEqual([])
  for (let time = 0; time < 3; time++) await world.pass(10_000)
  expect(warned).toEqual([expect.stringMatching(/beta .*--god/)])
  await beta.dial()
  await world.pass(20_000)
  expect(beta.founding).not.toBeNull()
  expect(warned).toHaveLength(1)
})

test('a god whose priests have all come back without their ledgers logs that once, and founds nothing', async () => {
  const world = new World()
  const errors: string[] = []
  const logger = pino({ level: 'error' }, { write: (line) => errors.push(JSON.parse(line).msg) })
  await world.enter(world.god([ALPHA, BETA], undefined, { logger }))
  const founded = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  for (const priest of founded) await priest.dial()
  for (const priest of founded) await priest.hangUp()
  const empty = [ALPHA, BETA].map((name) => new FakePriest(world, name, world.network(`new-${name}`)))
  for (const priest of empty) {
    expect(errors).toEqual([])
    await priest.dial({ birth: birthOf('f'.repeat(16)) })
  }
  for (let time = 0; time < 3; time++) await world.pass(10_000)
  expect(errors).toEqual([expect.stringContaining('1'.repeat(32))])
  expect(empty.map((priest) => priest.founding)).toEqual([null, null])
})

test('a god whose ballots are refused again and again waits twice as long each time, up to 32 beats', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA]))
  const connection = await dialGod(world, world.network('alpha'))
  const asked: number[] = []
  connection.onFrame = (frame) => {
    const message = decodeGodMessage(frame)
    if (message.type !== 'NextFounding') return
    asked.push(world.clock.now())
    const { ballot } = message
    connection.send(encodeGodMessage({ type: 'FoundingRefused', ballot, promised: { ...ballot, god: 'f' } }))
  }
  connection.send(encodeGodMessage(new FakePriest(world, ALPHA).hello()))
  while (asked.length < 8) await world.pass(50)
  expect(asked.slice(1).map((at, index) => at - (asked[index] ?? 0))).toEqual([100, 200, 400, 800, 1_600, 3_200, 3_200])
})

test('a closed god leaves no timer, though a priest was connected', async () => {
  const world = new World()
  const god = world.god([ALPHA, BETA])
  await world.enter(god)
  await new FakePriest(world, ALPHA).dial()
  const closed = god.close()
  await world.pass(1_000)
  await closed
  expect(world.told.at(-1)).toBe('lost alpha')
  expect(world.clock.pending).toBe(0)
})

test('the chamber is told of no removed priest that has gone', async () => {
  const world = new World()
  const god = world.god([ALPHA, BETA])
  await world.enter(god)
  const [alpha, beta] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA)]
  for (const priest of [alpha, beta]) await priest.dial()
  await world.pass(0)
  await alpha.hangUp()
  const seats = [{ name: ALPHA, incarnation: 1, since: 1 }]
  await alpha.dial({
    roll: { seats, wanted: [ALPHA], changedAt: 5, isSettled: true, former: [{ name: BETA, until: 9 }] },
  })
  expect([...god.citizenAddresses.keys()]).toEqual([ALPHA, BETA])
  for (const priest of [alpha, beta]) await priest.hangUp()
  expect([...god.citizenAddresses.keys()]).toEqual([ALPHA])
})

test('the address of a wanted priest of another parliament goes to the members, and not to an empty newcomer', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA]))
  const [alpha, beta, gamma] = [new FakePriest(world, ALPHA), new FakePriest(world, BETA), new FakePriest(world, GAMMA)]
  await alpha.dial()
  const seats = [{ name: ALPHA, incarnation: 1, since: 1 }]
  const roll = { seats, wanted: [ALPHA, BETA, GAMMA], changedAt: 5, isSettled: true, former: [] }
  alpha.send({ ...alpha.hello(), roll })
  await gamma.dial()
  const founding = { parliament: 'e'.repeat(32), roll: [{ ...beta.me, weight: 1 }], alpha: 1, law: KV, format: 1 }
  await beta.dial({ founding, seated: true })
  expect([alpha, gamma].map(({ book }) => book.has(BETA))).toEqual([true, false])
  await beta.dial()
  expect(gamma.book.has(BETA)).toBe(true)
})

test('god logs whom it introduces to whom', async () => {
  const world = new World()
  const lines: { event: string }[] = []
  const logger = pino({}, { write: (line) => lines.push(JSON.parse(line)) })
  await world.enter(world.god([ALPHA, BETA, GAMMA], undefined, { logger }))
  for (const name of [ALPHA, BETA, GAMMA]) await new FakePriest(world, name).dial()
  expect(lines.filter(({ event }) => event === 'introduced')).toMatchObject([
    { priest: 'beta', peers: ['alpha'] },
    { priest: 'gamma', peers: ['alpha', 'beta'] },
  ])
})
