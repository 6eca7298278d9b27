import type { CitizenReply, CitizenRequest } from '@paxon/wire'
import { errorReply, FakeParliament, FakePriest, forwardsTo } from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import { Citizen } from '../../src/index.ts'

/** Answers inquiries from a law that has come to this decree. */
const asOf =
  (decree: number) =>
  (request: CitizenRequest, priest: FakePriest): CitizenReply | null => {
    const reply = priest.answer(request)
    return reply?.type === 'answer' && request.type === 'inquiry' ? { ...reply, decree } : reply
  }

function setUp() {
  const world = new World()
  const parliament = new FakeParliament()
  const alpha = new FakePriest(world, 'alpha', parliament)
  const beta = new FakePriest(world, 'beta', parliament)
  return { world, parliament, alpha, beta, citizen: world.citizen({ at: [alpha.url, beta.url] }) }
}

describe('no inquiry shows an earlier state than one before it (section 3.3.4 of the paper)', () => {
  test('an answer from an earlier state is not given to the caller; another priest is asked', async () => {
    const { world, alpha, beta, citizen } = setUp()
    alpha.script = asOf(9)
    beta.script = asOf(9)
    expect((await world.until(citizen.get('a', { level: 'local' }))).decree).toBe(9)
    alpha.script = asOf(8)
    expect(await world.until(citizen.get('a', { level: 'local' }))).toMatchObject({ decree: 9, by: 'beta' })
    expect(beta.asked('hello')).toEqual([{ type: 'hello', versions: [5, 5], parliament: alpha.parliament.id, seen: 9 }])
    expect(beta.asked('inquiry')).toMatchObject([{ seen: 9 }])
  })

  test('the answer to a petition counts too', async () => {
    const { world, alpha, citizen } = setUp()
    await world.until(citizen.put('a', '1'))
    await world.until(citizen.get('a'))
    expect(alpha.asked('inquiry')).toMatchObject([{ seen: 2 }])
  })

  test('when all priests are behind until the deadline, the call fails with BEHIND', async () => {
    const { world, alpha, beta, citizen } = setUp()
    alpha.script = asOf(9)
    await world.until(citizen.get('a'))
    alpha.script = asOf(8)
    beta.script = (request) => (request.type === 'inquiry' ? errorReply(request.id, 'BEHIND') : beta.answer(request))
    expect(await failure(world, citizen.get('a'))).toEqual({ code: 'BEHIND', outcome: 'none' })
    expect(beta.asked('inquiry').length).toBeGreaterThan(0)
  })

  test('inquiries that were in progress at the same time may see different states', async () => {
    const { world, alpha, citizen } = setUp()
    await world.until(citizen.get('a'))
    alpha.script = (request) => (request.type === 'inquiry' ? null : alpha.answer(request))
    const [early, late] = [citizen.get('a'), citizen.get('a')]
    await world.pass(0)
    const [, first, second] = alpha.asked('inquiry')
    for (const [request, decree] of [[second, 12] as const, [first, 10] as const]) {
      const reply = request === undefined ? null : asOf(decree)(request, alpha)
      if (reply !== null) alpha.say(reply)
    }
    expect((await world.until(late)).decree).toBe(12)
    expect((await world.until(early)).decree).toBe(10)
  })

  test('what counts is what had been seen when the call was made, not when it was sent', async () => {
    const { world, alpha, citizen } = setUp()
    alpha.script = asOf(5)
    const waiting = citizen.get('a')
    await world.until(waiting)
    alpha.script = (request) =>
      request.type === 'inquiry' ? errorReply(request.id, 'OVERLOADED') : alpha.answer(request)
    const paused = citizen.get('a')
    await world.pass(0)
    alpha.script = asOf(9)
    await world.until(citizen.get('a', { atLeast: 9 }))
    alpha.script = asOf(6)
    expect((await world.until(paused)).decree).toBe(6)
  })
})

describe('a citizen never mixes up two parliaments', () => {
  const OTHER = 'b'.repeat(32)

  test('it leaves a priest of another parliament at the welcome', async () => {
    const world = new World()
    const alpha = new FakePriest(world, 'alpha', new FakeParliament())
    const beta = new FakePriest(world, 'beta', new FakeParliament(OTHER))
    const citizen = world.citizen({ at: [alpha.url, beta.url] })
    await world.until(citizen.put('a', '1'))
    alpha.kill()
    await world.pass(0)
    expect(await failure(world, citizen.put('a', '2', { deadlineMs: 1_000 }))).toMatchObject({ outcome: 'none' })
    alpha.restart()
    expect(await world.until(citizen.get('a'))).toMatchObject({ value: '1', by: 'alpha' })
    expect(beta.asked('petition')).toEqual([])
    expect(beta.asked('inquiry')).toEqual([])
  })

  test('if only such priests are left, calls fail with WRONG_PARLIAMENT at their deadline', async () => {
    const world = new World()
    const alpha = new FakePriest(world, 'alpha', new FakeParliament())
    const citizen = world.citizen({ at: alpha.url })
    await world.until(citizen.put('a', '1'))
    alpha.kill()
    await world.pass(0)
    const imposter = new FakePriest(world, 'alpha', new FakeParliament(OTHER))
    expect(await failure(world, citizen.put('a', '2'))).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
    expect(await failure(world, citizen.get('a'))).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
    expect(imposter.parliament.executed).toEqual([])
  })

  test('with the option parliament it asks no other, and calls fail at once if only others answer', async () => {
    const world = new World()
    const alpha = new FakePriest(world, 'alpha', new FakeParliament(OTHER))
    const beta = new FakePriest(world, 'beta', new FakeParliament())
    const at = [alpha.url, beta.url, 'ws://nowhere:4701']
    const citizen = world.citizen({ at, parliament: beta.parliament.id })
    expect(await world.until(citizen.put('a', '1'))).toMatchObject({ decree: 2 })
    beta.kill()
    const late = world.citizen({ at, parliament: beta.parliament.id })
    const began = world.now()
    for (const call of [late.put('a', '2'), late.get('a'), late.status()])
      expect(await failure(world, call)).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
    expect(world.now() - began).toBeLessThan(1_000)
    expect(alpha.requests.filter(({ type }) => type !== 'hello')).toEqual([])
  })

  test('an invalid parliament id is refused by the constructor', () => {
    expect(() => new World().citizen({ at: 'ws://alpha:4701', parliament: 'ours' })).toThrow(
      expect.objectContaining({ code: 'USAGE', message: expect.stringContaining('"ours"') }),
    )
  })

  test('an answer from another parliament is refused, and its priest is left', async () => {
    const world = new World()
    const parliament = new FakeParliament()
    const alpha = new FakePriest(world, 'alpha', parliament)
    const citizen = world.citizen({ at: alpha.url })
    await world.until(citizen.put('a', '1'))
    alpha.script = (request) => {
      const reply = alpha.answer(request)
      return reply?.type === 'answer' ? { ...reply, parliament: OTHER, decree: 1_000 } : reply
    }
    const put = citizen.put('a', '2')
    expect(await failure(world, put)).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'unknown' })
    alpha.script = (request) => alpha.answer(request)
    expect(await world.until(citizen.get('a'))).toMatchObject({ decree: 4, value: '2' })
    expect(alpha.met).toBe(2)
  })

  describe('before the first answer', () => {
    /**
     * Alpha names an address for beta, its colleague. From the citizen's side another parliament's beta answers there.
     */
    const overForwardedPort = (president?: string) => {
      const world = new World()
      const beta = new FakePriest(world, 'beta', new FakeParliament(OTHER))
      const named = { priests: { beta: beta.url }, ...(president === undefined ? {} : { president }) }
      const alpha = new FakePriest(world, 'alpha', new FakeParliament(), named)
      const options = { at: alpha.url, network: world.network(), clock: world, chance: () => 0 }
      return { world, alpha, beta, connected: () => world.until(Citizen.connect(options)) }
    }

    test("the president's address does not lead to a priest of another parliament", async () => {
      const { world, alpha, beta, connected } = overForwardedPort('beta')
      forwardsTo(alpha, beta)
      const citizen = await connected()
      await world.keepBusy(citizen)
      await world.until(citizen.put('a', '1'))
      expect([alpha.parliament.executed.length, beta.parliament.executed.length]).toEqual([1, 0])
      expect(beta.asked('hello')).toMatchObject([{ parliament: alpha.parliament.id }])
    })

    test('nor does a learnt address, when the connection is lost', async () => {
      const { world, alpha, beta, connected } = overForwardedPort()
      const citizen = await connected()
      // The address that has worked is tried first, so it must fail.
      alpha.kill()
      const put = citizen.put('a', '1')
      await world.pass(1)
      alpha.restart()
      await world.until(put)
      expect([alpha.parliament.executed.length, beta.parliament.executed.length]).toEqual([1, 0])
      expect(beta.asked('hello')).toMatchObject([{ parliament: alpha.parliament.id }])
    })

    test.each([
      ['of another parliament', 'before', OTHER],
      ['of no parliament yet', 'before', null],
      ['of another parliament', 'after', OTHER],
      ['of no parliament yet', 'after', null],
    ])(
      'a priest %s that welcomes %s a session is opened elsewhere gets no petition of it',
      async (_, when, parliament) => {
        const world = new World()
        const alpha = new FakePriest(world, 'alpha', new FakeParliament())
        const beta = new FakePriest(world, 'beta', new FakeParliament(OTHER), { script: () => null })
        // The citizen has asked for a session and has no answer yet when an inquiry makes it switch to beta.
        alpha.script = (request) => {
          if (request.type === 'inquiry') return errorReply(request.id, 'NO_PRESIDENT')
          return request.type === 'session' ? null : alpha.answer(request)
        }
        const citizen = world.citizen({ at: [alpha.url, beta.url] })
        const [put, get] = [citizen.put('a', '1'), citizen.get('a')]
        await world.pass(0)
        expect(beta.asked('hello')).toMatchObject([{ parliament: null }])
        const open = () => {
          alpha.script = (request) => alpha.answer(request)
          alpha.say(...alpha.asked('session').flatMap((request) => alpha.answer(request) ?? []))
        }
        const welcome = () =>
          beta.say({ type: 'welcome', version: 5, parliament, name: beta.name, president: null, priests: {} })
        for (const act of when === 'before' ? [welcome, open] : [open, welcome]) {
          act()
          await world.pass(50)
        }
        expect(await world.until(put)).toMatchObject({ decree: 2 })
        expect(await world.until(get)).toMatchObject({ by: 'alpha' })
        expect(beta.asked('petition')).toEqual([])
        expect(world.now()).toBeLessThan(200)
      },
    )

    test('a call that went to another parliament is sent again to the one that answered first', async () => {
      const world = new World()
      const alpha = new FakePriest(world, 'alpha', new FakeParliament(OTHER))
      const beta = new FakePriest(world, 'beta', new FakeParliament())
      alpha.script = (request) => {
        if (request.type === 'session') return errorReply(request.id, 'NO_PRESIDENT')
        return request.type === 'inquiry' ? null : alpha.answer(request)
      }
      const citizen = world.citizen({ at: [alpha.url, beta.url] })
      const [put, get] = [citizen.put('a', '1'), citizen.get('a')]
      expect(await world.until(put)).toMatchObject({ decree: 2 })
      expect(await world.until(get)).toMatchObject({ by: 'beta' })
      expect(world.now()).toBeLessThan(200)
    })
  })
})
