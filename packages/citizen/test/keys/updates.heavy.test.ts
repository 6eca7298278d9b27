import {
  errorReply,
  FakeParliament,
  FakePriest,
  type Petition,
  type Script,
  withStore,
} from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import type { Citizen } from '../../src/index.ts'

function setUp(delayMs = 0) {
  const world = new World(delayMs)
  const parliament = new FakeParliament()
  const alpha = new FakePriest(world, 'alpha', parliament)
  const another = (chance = () => 0) => world.citizen({ at: alpha.url, chance })
  return { world, parliament, alpha, another, citizen: another(), other: another() }
}

const plusOne = (old: string | null) => String(Number(old ?? 0) + 1)
const burst = (citizen: Citizen, count: number) => Array.from({ length: count }, () => citizen.update('n', plusOne))

describe('update', () => {
  test('loses no change of several writers', async () => {
    const { world, citizen, other } = setUp()
    const updates = Array.from({ length: 10 }, (_, i) => (i % 2 === 0 ? citizen : other).update('n', plusOne))
    await world.until(Promise.all(updates))
    expect(await world.until(citizen.get('n'))).toMatchObject({ value: '10' })
  })

  test('deletes the key for null, and writes nothing if nothing changes', async () => {
    const { world, parliament, citizen } = setUp()
    const { version } = await world.until(citizen.put('a', '1'))
    const { length } = parliament.executed
    expect(await world.until(citizen.update('a', (old) => old))).toEqual({ decree: version, value: '1', version })
    expect(parliament.executed).toHaveLength(length)
    expect(await world.until(citizen.update('a', () => null))).toEqual({
      decree: version + 1,
      value: null,
      version: null,
    })
    expect(await world.until(citizen.get('a'))).toMatchObject({ value: null })
  })

  test('rejects with what the function throws, and for anything but a string or null', async () => {
    const { world, citizen } = setUp()
    const wrong = citizen.update('a', () => {
      throw new Error('no idea')
    })
    await expect(world.until(wrong)).rejects.toThrow('no idea')
    const number = (() => 5) as unknown as () => string
    expect(await failure(world, citizen.update('a', number))).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
  })

  test('ends at its deadline and when its signal aborts, also while the function works', async () => {
    const { world, citizen } = setUp()
    const endless = () => new Promise<string>(() => {})
    const late = citizen.update('a', endless, { deadlineMs: 500 })
    expect(await failure(world, late)).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
    expect(world.now()).toBeLessThan(600)
    const user = new AbortController()
    const aborted = citizen.update('a', endless, { signal: user.signal })
    world.after(100, () => user.abort())
    expect(await failure(world, aborted)).toEqual({ code: 'ABORTED', outcome: 'none' })
    expect(world.now()).toBeLessThan(1_000)
  })

  test('takes the longest deadline although times are rounded, where a clock has coarse steps', async () => {
    const { world, citizen } = setUp()
    const longest = 3_600_000
    await world.pass(8_000_000.3)
    expect(world.now() + longest - world.now()).toBeGreaterThan(longest)
    expect(await world.until(citizen.update('n', plusOne, { deadlineMs: longest }))).toMatchObject({ value: '1' })
  })

  test('does not blame the function for the time that the parliament took', async () => {
    const { world, citizen } = setUp()
    await world.until(citizen.put('a', '1'))
    world.delayMs = () => 300
    const late = citizen.update('a', () => new Promise<string>(() => {}), { deadlineMs: 1_000 })
    await expect(world.until(late)).rejects.toThrow(/ 400 ms /)
  })

  test('ends with OVERLOADED at its deadline, if others change the key at each attempt', async () => {
    const { world, citizen, other } = setUp()
    const racing = citizen.update(
      'a',
      async (old) => {
        await other.update('a', plusOne)
        await new Promise<void>((resolve) => world.after(100, resolve))
        return `${old}!`
      },
      { deadlineMs: 1_000 },
    )
    expect(await failure(world, racing)).toEqual({ code: 'OVERLOADED', outcome: 'none' })
    expect(world.now()).toBeLessThan(1_500)
  })
})

describe('many updates of one key', () => {
  test('1,000 by one citizen take turns in the order of the calls, with one decree each', async () => {
    const { world, parliament, citizen } = setUp(3)
    const results = await world.until(Promise.all(burst(citizen, 1_000)))
    expect(results.map(({ value }) => Number(value))).toEqual(results.map((_, at) => at + 1))
    expect(parliament.executed).toHaveLength(1_000)
  })

  test.each([
    [3, 100],
    [30, 10],
  ])('%i citizens with %i each all succeed, with at most three decrees each', async (citizens, each) => {
    const { world, parliament, another } = setUp(3)
    const all = Array.from({ length: citizens }, (_, at) =>
      burst(
        another(() => at / citizens),
        each,
      ),
    ).flat()
    const results = await world.until(Promise.all(all))
    expect(new Set(results.map(({ value }) => value)).size).toBe(300)
    expect(parliament.executed.length).toBeLessThanOrEqual(3 * 300)
  })

  test('a citizen whose queue never ends leaves room for one that is farther away', async () => {
    const { world, citizen, another } = setUp()
    world.delayMs = (from, to) => ([from, to].includes('citizen-1') ? 3 : 4)
    let isOver = false
    const loops = [1, 2, 3].map(async () => {
      while (!isOver) await citizen.update('n', plusOne)
    })
    await world.pass(100)
    let drawn = 0
    const far = another(() => (++drawn * 0.618) % 1)
    for (let i = 0; i < 3; i++) await world.until(far.update('n', plusOne))
    isOver = true
    await world.until(Promise.all(loops))
  })

  test('those for which the deadline is too short are OVERLOADED, and none has an unknown outcome', async () => {
    const { world, citizen } = setUp(47)
    const ends = burst(citizen, 200).map((update) =>
      update.then(
        () => 'ok',
        ({ code, outcome }) => `${code} ${outcome}`,
      ),
    )
    const ended = await world.until(Promise.all(ends), 10_000)
    expect(new Set(ended)).toEqual(new Set(['ok', 'OVERLOADED none']))
    expect(await world.until(citizen.get('n'))).toMatchObject({
      value: `${ended.filter((end) => end === 'ok').length}`,
    })
  })

  test('all say UNREACHABLE where no priest answers, and CLOSED when the citizen is closed', async () => {
    const { world, alpha, citizen, other } = setUp(3)
    const codes = async (updates: readonly Promise<unknown>[]) =>
      new Set(await world.until(Promise.all(updates.map((update) => update.catch(({ code }) => code)))))
    const closed = burst(other, 20).map((update) => update.then(() => 'ok'))
    void closed[4]?.then(() => other.close())
    expect(await codes(closed)).toEqual(new Set(['ok', 'CLOSED']))
    alpha.kill()
    expect(await codes(burst(citizen, 20))).toEqual(new Set(['UNREACHABLE']))
  })

  test('one that is aborted while it waits leaves the queue at once', async () => {
    const { world, citizen } = setUp(3)
    const before = burst(citizen, 50)
    const user = new AbortController()
    const aborted = citizen.update('n', () => 'never', { signal: user.signal })
    const after = citizen.update('n', plusOne)
    world.after(50, () => user.abort())
    expect(await failure(world, aborted)).toEqual({ code: 'ABORTED', outcome: 'none' })
    expect(world.now()).toBe(50)
    expect((await world.until(Promise.all([after, ...before])))[0]).toMatchObject({ value: '51' })
  })

  test('a function that waits for another update of the key, or for ever, does not hold up the others', async () => {
    const { world, citizen } = setUp(3)
    void citizen.update('n', () => new Promise<string>(() => {})).catch(() => {})
    const nested = citizen.update('n', async (old) => {
      if (old === null) await citizen.update('n', plusOne)
      return plusOne(old)
    })
    expect(await world.until(nested)).toMatchObject({ value: '2' })
  })

  test('one that changes nothing does not answer with a state from before its call', async () => {
    const { world, citizen, other } = setUp(3)
    await world.until(citizen.put('n', 'old'))
    const slow = citizen.update('n', (old) => new Promise((done) => world.after(500, () => done(old))))
    await world.pass(50)
    await world.until(other.put('n', 'new'))
    expect(await world.until(citizen.update('n', (old) => old))).toMatchObject({ value: 'new' })
    await slow
  })
})

describe('a chain of updates', () => {
  /** @param treat says what becomes of a petition, if it returns anything. `count` is its place among all, from 1. */
  function setUpChains(
    treat: (petition: Petition, count: number, priest: FakePriest) => ReturnType<Script> | undefined,
  ) {
    const world = new World(3)
    const parliament = new FakeParliament()
    const script: Script = (request, priest) => {
      const treated =
        request.type === 'petition' ? treat(request, priest.asked('petition').indexOf(request) + 1, priest) : undefined
      return treated === undefined ? priest.answer(request) : treated
    }
    const alpha = new FakePriest(world, 'alpha', parliament, { script: withStore(script) })
    return {
      world,
      parliament,
      alpha,
      citizen: world.citizen({ at: alpha.url }),
      other: world.citizen({ at: alpha.url }),
    }
  }
  const isChained = ({ body }: Petition) => Buffer.from(body).includes('"after"')
  const valuesOf = async (updates: readonly Promise<{ value: string | null }>[]) =>
    (await Promise.all(updates)).map(({ value }) => value)

  test('one that changes nothing does not return a value that was overwritten before its call', async () => {
    const { world, citizen, other } = setUpChains((petition, count, priest) => {
      if (count > 1) return undefined
      const answer = priest.answer(petition)
      world.after(500, () => answer && priest.say(answer))
      return null
    })
    const first = citizen.update('n', () => 'first')
    await world.pass(100)
    await world.until(other.put('n', 'later'))
    expect(await world.until(valuesOf([first, citizen.update('n', (old) => old)]))).toEqual(['first', 'later'])
  })

  test('writes that overtake their predecessor start over, and it keeps its place', async () => {
    const { world, citizen } = setUpChains((_, count) => (count === 2 ? null : undefined))
    expect(await world.until(valuesOf(burst(citizen, 4)))).toEqual(['1', '2', '3', '4'])
  })

  test('a write whose answer is lost is not made again, although the one before it has an unknown outcome', async () => {
    const { world, citizen } = setUpChains((petition, count, priest) =>
      count > 2 ? undefined : priest.answer(petition) && null,
    )
    const first = failure(world, citizen.update('n', plusOne, { deadlineMs: 200 }))
    const change = jest.fn(plusOne)
    const second = citizen.update('n', change)
    expect(await first).toEqual({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' })
    expect(await world.until(second)).toMatchObject({ value: '2' })
    expect(change).toHaveBeenCalledTimes(1)
  })

  test('a retry that acknowledges its own predecessor fails, and the update passes in its next turn', async () => {
    const { world, alpha, citizen } = setUpChains(({ id }, count) =>
      count === 2 ? errorReply(id, 'OVERLOADED') : undefined,
    )
    expect(await world.until(valuesOf(burst(citizen, 2)))).toEqual(['1', '2'])
    const sent = alpha.asked('petition').map((each) => [each.seq, each.acked, isChained(each)])
    expect(sent).toEqual([
      [1, 0, false],
      [2, 0, true],
      [2, 1, true],
      [3, 2, false],
    ])
  })

  test('a write that moves to the next session does not name the number that its predecessor had in the last', async () => {
    const { world, alpha, citizen } = setUpChains(({ id }, count) =>
      count === 2 ? errorReply(id, 'SESSION_ENDED') : undefined,
    )
    expect(await world.until(valuesOf(burst(citizen, 2)))).toEqual(['1', '2'])
    const named = alpha.asked('petition').map(({ body }) => /"after":(\d+)/.exec(Buffer.from(body).toString())?.[1])
    expect(named).toStrictEqual([undefined, '1', '0', undefined])
  })

  test.each(['FORBIDDEN', 'BAD_REQUEST'] as const)(
    'writes that an older priest refuses with %s go one by one',
    async (code) => {
      const { world, citizen } = setUpChains((petition) =>
        isChained(petition) ? errorReply(petition.id, code) : undefined,
      )
      expect(await world.until(valuesOf(burst(citizen, 3)))).toEqual(['1', '2', '3'])
    },
  )

  test('none is made at a priest that announces no level', async () => {
    const { world, alpha, citizen } = setUp(3)
    await world.until(Promise.all(burst(citizen, 3)))
    expect(alpha.asked('petition').map(isChained)).toEqual([false, false, false])
  })
})
