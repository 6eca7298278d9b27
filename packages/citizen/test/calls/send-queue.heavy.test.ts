import { ROUND_TRIP_MS } from '@paxon/wire'
import * as fc from 'fast-check'
import {
  errorReply,
  FakeParliament,
  FakePriest,
  forwardsTo,
  onePriest,
} from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'
import { endsInTime } from '../../../../testing/cost.ts'
import { Call, OwnSession } from '../../src/calls/call.ts'
import { SendQueue } from '../../src/calls/send-queue.ts'
import { LastSeen } from '../../src/connection/last-seen.ts'
import { PriestConnection } from '../../src/connection/priest-connection.ts'
import type { Citizen } from '../../src/index.ts'
import { timesFor } from '../../src/scaled-timeouts.ts'

describe('OwnSession', () => {
  test('acked is the largest number up to which all petitions are settled', () => {
    const session = new OwnSession(7)
    for (let i = 0; i < 4; i++) session.takeSeq()
    session.settle(2)
    expect(session.acked).toBe(0)
    session.settle(1)
    expect(session.acked).toBe(2)
    session.settle(4)
    expect(session.acked).toBe(2)
    session.settle(3)
    expect(session.acked).toBe(4)
  })

  test('has room while at most 1,000 petitions are above acked', () => {
    const session = new OwnSession(7)
    for (let i = 1; i <= 1000; i++) {
      expect(session.hasRoom).toBe(true)
      expect(session.takeSeq()).toBe(i)
    }
    expect(session.hasRoom).toBe(false)
    session.settle(2)
    expect(session.hasRoom).toBe(false)
    session.settle(1)
    expect(session.hasRoom).toBe(true)
  })

  test('has room for releases up to the 1,024 answers of the law, of which a number that is given back takes none', () => {
    const session = new OwnSession(7)
    let last = 0
    while (session.hasRoomForRelease) last = session.takeSeq()
    expect(last).toBe(1024)
    session.giveBack(2)
    expect([session.hasRoomForRelease, session.takeSeq(), session.hasRoomForRelease]).toEqual([true, 1025, false])
    session.settle(1)
    expect([session.acked, session.takeSeq(), session.hasRoomForRelease]).toEqual([2, 1026, false])
  })

  test('in whatever order petitions are settled, acked is what a naive count gives', async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray([1, 2, 3, 4, 5, 6, 7, 8], { minLength: 0 }), (order) => {
        const session = new OwnSession(1)
        for (let i = 0; i < 8; i++) session.takeSeq()
        const settled = new Set<number>()
        for (const seq of order) {
          session.settle(seq)
          settled.add(seq)
          let naive = 0
          while (settled.has(naive + 1)) naive++
          expect(session.acked).toBe(naive)
        }
      }),
    )
  })
})

test('the next petition is found at once, however many inquiries there were since the last one', () => {
  const takeTwo = () => {
    const world = new World()
    const owner = { welcomed() {}, received() {}, ended() {} }
    const environment = { network: world.network(), clock: world, lastSeen: new LastSeen(null) }
    const limits = { connectMs: 400, welcomeMs: 400, record: 0 }
    const connection = new PriestConnection('ws://alpha:4701', null, limits, environment, owner)
    const link = { isSwitching: false, isHandingOver: false, bulkAhead: () => 0, touch: { slackMs: 0 } }
    const queue = new SendQueue(
      timesFor(ROUND_TRIP_MS),
      link,
      () => {},
      () => {},
    )
    queue.session = new OwnSession(1)
    // Ids are given to all calls. To look at each id between the two would take hours.
    for (const id of [1, 1e13]) {
      const operation = { kind: 'petition', body: new Uint8Array(0), done() {} } as const
      queue.add(new Call(id, operation, { now: 0, wall: 0 }, 10_000, () => {}))
      expect(queue.takeFrame(connection, 0)).toMatchObject([{ id }])
    }
  }
  expect(endsInTime(takeTwo)).toBe(true)
})

describe('large petitions', () => {
  const MIB = 1024 * 1024

  /** A priest that answers one petition every `everyMs`. */
  async function busyPriest(everyMs: number) {
    const world = new World()
    const alpha = new FakePriest(world, 'alpha', new FakeParliament())
    const citizen = world.citizen({ at: alpha.url })
    await world.until(citizen.put('a', '0'))
    let freeAt = world.now()
    alpha.script = (request) => {
      if (request.type !== 'petition') return alpha.answer(request)
      freeAt = Math.max(freeAt, world.now()) + everyMs
      world.after(freeAt - world.now(), () => {
        const reply = alpha.answer(request)
        if (reply !== null) alpha.say(reply)
      })
      return null
    }
    alpha.requests.length = 0
    return { world, alpha, citizen }
  }

  test('no more than 4 MiB of them are at a priest; the others wait here, and small inquiries do not', async () => {
    const { world, alpha, citizen } = await busyPriest(100)
    const puts = Array.from({ length: 12 }, () => citizen.put('a', 'x'.repeat(MIB)))
    await world.until(citizen.get('a'))
    await world.pass(50)
    expect(alpha.asked('petition')).toHaveLength(4)
    await world.pass(100)
    expect(alpha.asked('petition')).toHaveLength(5)
    await world.until(Promise.all(puts))
    expect(alpha.asked('petition')).toHaveLength(12)
  })

  test('a small one gets the time that those before it need, so that no later one overtakes it', async () => {
    const { world, alpha, citizen } = await busyPriest(1_200)
    await world.until(Promise.all([citizen.put('a', 'x'.repeat(MIB)), citizen.put('b', '1')]))
    const [large, small, ...repeats] = alpha.asked('petition')
    expect([small?.left, repeats]).toEqual([large?.left, []])
  })

  test('those for which there is no time left are never sent: OVERLOADED, none', async () => {
    const { world, alpha, citizen } = await busyPriest(200)
    const puts = Array.from({ length: 60 }, () => citizen.put('a', 'x'.repeat(MIB)))
    const results = await world.until(Promise.allSettled(puts))
    const refused = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []))
    expect(refused.length).toBeGreaterThan(5)
    expect(refused.length).toBeLessThan(20)
    for (const error of refused) expect(error).toMatchObject({ code: 'OVERLOADED', outcome: 'none' })
    expect(new Set(alpha.asked('petition').map(({ seq }) => seq)).size).toBe(60 - refused.length)
  })
})

describe('writes pass in the order of their calls', () => {
  async function expectInOrder(world: World, citizen: Citizen) {
    const puts = []
    for (let n = 0; n < 50; n++) {
      puts.push(citizen.put('a', `${n}`))
      await world.pass(20)
    }
    const decrees = (await world.until(Promise.all(puts))).map(({ decree }) => decree)
    expect(decrees).toEqual(decrees.toSorted((a, b) => a - b))
  }

  test.each([500, 2_000])('after they were refused for %i ms', async (ms) => {
    const { world, alpha, citizen } = onePriest({}, 30)
    alpha.script = (request) =>
      request.type === 'petition' && world.now() < ms ? errorReply(request.id, 'OVERLOADED') : alpha.answer(request)
    await expectInOrder(world, citizen)
  })

  test('while the citizen moves to a president that is nearer', async () => {
    const { world, parliament, alpha, citizen } = onePriest({ priests: { beta: 'ws://beta:4701' } })
    const beta = new FakePriest(world, 'beta', parliament)
    forwardsTo(alpha, beta)
    world.delayMs = (_from, to) => (to === 'alpha' ? 90 : 0)
    await expectInOrder(world, citizen)
    expect(beta.asked('petition')).not.toEqual([])
  })
})
