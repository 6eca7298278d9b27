import { errorReply, FakeParliament, FakePriest } from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'
import type { AtomicallyOptions, Citizen, Tx } from '../../src/index.ts'

const BAD = { code: 'BAD_REQUEST', outcome: 'none' }

async function setUp(delayMs = 0) {
  const world = new World(delayMs)
  const parliament = new FakeParliament()
  const alpha = new FakePriest(world, 'alpha', parliament)
  const another = (chance = () => 0) => world.citizen({ at: alpha.url, chance })
  const [citizen, other] = [another(), another()]
  await world.until(Promise.all([other.put('ada', '1000'), other.put('bob', '0')]))
  parliament.executed.length = 0
  const values = (...keys: string[]) => world.until(Promise.all(keys.map(async (key) => (await other.get(key)).value)))
  return { world, parliament, alpha, another, citizen, other, values }
}

const number = async (tx: Tx, key: string) => Number((await tx.get(key)).value)
const move = (citizen: Citizen, from = 'ada', to = 'bob') =>
  citizen.atomically(async (tx) => {
    const [left, has] = [await number(tx, from), await number(tx, to)]
    if (left < 1) throw new Error('not enough')
    tx.put(from, String(left - 1))
    tx.put(to, String(has + 1))
    return has + 1
  })
const times = <T>(count: number, call: (at: number) => T) => Array.from({ length: count }, (_, at) => call(at))

test('reads its own writes, and writes them in one decree', async () => {
  const { world, parliament, citizen, values } = await setUp()
  const seen = citizen.atomically(async (tx) => {
    tx.put('eve', (await tx.get('ada')).value ?? '')
    tx.delete('ada')
    return [await tx.get('eve'), await tx.get('ada')]
  })
  expect(await world.until(seen)).toEqual([
    { value: '1000', version: 0 },
    { value: null, version: null },
  ])
  expect(await values('ada', 'eve')).toEqual([null, '1000'])
  expect(parliament.executed).toHaveLength(1)
})

describe('all reads were true at one moment', () => {
  test.each<[string, (sum: number, tx: Tx) => void]>([
    ['returns', () => {}],
    ['throws', (sum) => expect(sum).toBe(1_000)],
    ['makes a request that is refused', (sum, tx) => tx.put('k', '', { ttlMs: 1_001 - sum })],
  ])('also for a function that %s because of a sum that never was', async (_, use) => {
    const { world, citizen, other } = await setUp()
    const sums: number[] = []
    const read = citizen.atomically(async (tx) => {
      const ada = await number(tx, 'ada')
      if (sums.length === 0) await move(other)
      const sum = ada + (await number(tx, 'bob'))
      sums.push(sum)
      use(sum, tx)
      return sum
    })
    expect(await world.until(read)).toBe(1_000)
    expect(sums).toEqual([1_001, 1_000])
  })

  test('also where an absent key has come and gone', async () => {
    const { world, citizen, other } = await setUp()
    // At each moment exactly one of the two keys exists.
    const hand = (from: string, to: string) => other.transact({ then: [{ delete: from }, { put: to, value: '1' }] })
    await world.until(hand('left', 'right'))
    let runs = 0
    const count = citizen.atomically(async (tx) => {
      const left = await number(tx, 'left')
      if (++runs === 1) await hand('right', 'left')
      const right = await number(tx, 'right')
      if (runs === 1) await hand('left', 'right')
      return left + right
    })
    expect(await world.until(count)).toBe(1)
  })

  test('which costs no decree where the reads prove it, and what the function throws is passed on', async () => {
    const { world, parliament, citizen } = await setUp()
    await expect(world.until(move(citizen, 'bob', 'nobody'))).rejects.toThrow('not enough')
    expect(await world.until(citizen.atomically((tx) => number(tx, 'ada')))).toBe(1_000)
    expect(parliament.executed).toEqual([])
  })

  test('so a read that has failed fails the call, even if the function catches that', async () => {
    const { world, alpha, citizen, values } = await setUp()
    alpha.script = (request) =>
      request.type === 'inquiry' ? errorReply(request.id, 'FORBIDDEN') : alpha.answer(request)
    const blind = citizen.atomically(async (tx) => tx.put('ada', String(await number(tx, 'ada').catch(() => 0))))
    expect(await failure(world, blind)).toEqual({ code: 'FORBIDDEN', outcome: 'none' })
    alpha.script = (request) => alpha.answer(request)
    expect(await values('ada')).toEqual(['1000'])
  })
})

describe('an answer that is lost', () => {
  async function withoutAnswers() {
    const all = await setUp()
    all.alpha.script = (request) => {
      const answer = all.alpha.answer(request)
      return request.type === 'petition' ? null : answer
    }
    return all
  }

  test('is an unknown outcome, which is never tried again', async () => {
    const { world, parliament, citizen, values } = await withoutAnswers()
    expect(await failure(world, move(citizen))).toEqual({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' })
    expect(parliament.executed).toHaveLength(1)
    expect(await values('bob')).toEqual(['1'])
  })

  test.each(['TOO_LARGE', 'FORBIDDEN'] as const)('stays unknown if the retry is refused with %s', async (refusal) => {
    const { world, parliament, alpha, citizen, values } = await setUp()
    let hasRefused = false
    alpha.script = (request) => {
      const isRetry = request.type === 'petition' && parliament.executed.length === 1 && !hasRefused
      hasRefused ||= isRetry
      if (isRetry) return errorReply(request.id, refusal)
      const answer = alpha.answer(request)
      return request.type === 'petition' && !hasRefused ? null : answer
    }
    const paying = citizen.atomically(async (tx) => {
      tx.put('ada', String(Number((await citizen.get('ada')).value) - 1))
      tx.put('bob', String((await number(tx, 'bob')) + 1))
    })
    const ending = await world.until(paying.catch(({ code, outcome }) => ({ code, outcome })))
    expect([ending, await values('ada', 'bob')]).toEqual([{ code: refusal, outcome: 'unknown' }, ['999', '1']])
  })

  test('has the outcome none where nothing was to be written', async () => {
    const { world, parliament, citizen } = await withoutAnswers()
    const read = citizen.atomically(async (tx) => {
      await tx.get('ada')
      parliament.pass()
      await tx.get('nobody')
    })
    expect(await failure(world, read)).toEqual({ code: 'NO_MAJORITY', outcome: 'none' })
  })
})

describe('callers that collide', () => {
  test('take turns: 1,000 at once on the same two keys cost a decree each', async () => {
    const { world, parliament, citizen, values } = await setUp(3)
    expect(await world.until(Promise.all(times(1_000, () => move(citizen))))).toEqual(times(1_000, (at) => at + 1))
    expect(await values('ada', 'bob')).toEqual(['0', '1000'])
    expect(parliament.executed).toHaveLength(1_000)
  })

  test('of eight citizens all succeed, with under three decrees each', async () => {
    const { world, parliament, another, values } = await setUp(3)
    const all = times(8, (at) => another(() => at / 8)).flatMap((citizen) => times(30, () => move(citizen)))
    await world.until(Promise.all(all))
    expect(await values('bob')).toEqual(['240'])
    expect(parliament.executed.length).toBeLessThan(3 * 240)
  })

  test('of eight citizens that never pause all get their turn, also to read', async () => {
    const { world, another } = await setUp(3)
    let drawn = 0
    const rounds = times(8, () => 0)
    const loops = rounds.map(async (_, at) => {
      const citizen = another(() => (++drawn * 0.618) % 1)
      for (let done = 1; Math.min(...rounds) < 10; done++) {
        await (done % 2 === 1 ? move(citizen) : move(citizen, 'bob', 'ada'))
        expect(await citizen.atomically(async (tx) => (await number(tx, 'ada')) + (await number(tx, 'bob')))).toBe(
          1_000,
        )
        rounds[at] = done
      }
    })
    await world.until(Promise.all(loops))
  })

  test('share their turns with update, in any order of the keys, and a time to live survives both', async () => {
    const { world, parliament, citizen, other } = await setUp(3)
    const plusOne = (key: string, then: string) =>
      citizen.atomically(async (tx) => {
        for (const each of [key, then]) tx.put(each, String((await number(tx, each)) + 1), { keepTtl: true })
      })
    await world.until(other.put('bob', '0', { ttlMs: 60_000 }))
    const update = () => citizen.update('bob', (old) => String(Number(old) + 1))
    const calls = [() => plusOne('ada', 'bob'), () => plusOne('bob', 'ada'), update]
    const first = times(20, (at) => calls[at % 2]?.())
    await world.pass(30)
    await world.until(Promise.all([...first, ...times(30, (at) => calls[at % 3]?.())]))
    expect(await world.until(other.get('bob'))).toMatchObject({ value: '50', ttlMs: expect.any(Number) })
    expect(parliament.executed).toHaveLength(51)
  })

  test('leave room for one that only reads the keys that they write', async () => {
    const { world, citizen } = await setUp(3)
    let isOver = false
    const movers = times(3, async () => {
      while (!isOver) await move(citizen)
    })
    const copy = citizen.atomically(async (tx) => {
      const ada = await number(tx, 'ada')
      await new Promise<void>((resolve) => world.after(50, resolve))
      tx.put('copy', String(ada))
    })
    await world.until(copy, 500)
    isOver = true
    await world.until(Promise.all(movers))
  })

  test('do not wait for themselves, where a key that they replace and one that they only read have changed', async () => {
    const { world, citizen, other } = await setUp(3)
    let runs = 0
    const add = citizen.atomically(async (tx) => {
      tx.put('ada', String((await number(tx, 'ada')) + (await number(tx, 'bob'))))
      if (++runs === 1) await move(other)
    })
    await world.until(add, 500)
    expect(await world.until(move(citizen), 500)).toBe(2)
  })

  test('are not those that read the same key and write different ones', async () => {
    const { world, citizen } = await setUp(3)
    const copy = (at: number) =>
      citizen.atomically(async (tx) => tx.put(`k${at}`, `${(await number(tx, 'ada')) + (await number(tx, `k${at}`))}`))
    await world.until(Promise.all(times(100, copy)), 100)
  })

  test('end with OVERLOADED and the key, if others change it at each attempt', async () => {
    const { world, citizen, other } = await setUp(3)
    const racing = citizen.atomically(async (tx) => tx.put('copy', `${await number(tx, 'bob')} ${await move(other)}`))
    await expect(world.until(racing)).rejects.toMatchObject({
      code: 'OVERLOADED',
      outcome: 'none',
      message: expect.stringContaining('"bob"'),
    })
  })
})

test('a lock fences it, also where it only reads', async () => {
  const { world, citizen, other, values } = await setUp()
  const lock = await world.until(citizen.acquire('bank'))
  const write = (value: string) => citizen.atomically((tx) => tx.put('ada', value), { lock })
  await world.until(write('1'))
  await world.until(other.freeLock('bank', { token: lock.token }))
  const lost = { code: 'LEASE_ENDED', outcome: 'none' }
  expect(await failure(world, write('2'))).toEqual(lost)
  const read = citizen.atomically((tx) => tx.get('ada'), { lock })
  expect(await failure(world, read)).toEqual(lost)
  for (const options of [{ token: lock.token }, { fence: lock }, { lock: null }, { lock: 'bank' }]) {
    const unfenced = citizen.atomically((tx) => tx.put('ada', '3'), options as AtomicallyOptions)
    expect(await failure(world, unfenced)).toEqual(BAD)
  }
  expect(await values('ada')).toEqual(['1'])
})

test('a put may have a lease, and a key that ends with one is a change', async () => {
  const { world, citizen, values } = await setUp()
  const lease = await world.until(citizen.lease())
  await world.until(citizen.atomically((tx) => tx.put('node', 'up', { lease })))
  const copy = citizen.atomically(async (tx) => {
    const { value } = await tx.get('node')
    if (value !== null) await lease.end()
    tx.put('copy', value ?? 'down')
  })
  await world.until(copy)
  expect(await values('node', 'copy')).toEqual([null, 'down'])
})

test('ends at its deadline and by its signal, and says if no priest answers', async () => {
  const { world, alpha, citizen } = await setUp()
  const endless = () => new Promise(() => {})
  expect(await failure(world, citizen.atomically(endless, { deadlineMs: 500 }))).toEqual(BAD)
  const user = new AbortController()
  world.after(100, () => user.abort())
  const aborted = citizen.atomically(endless, { signal: user.signal })
  expect(await failure(world, aborted)).toEqual({ code: 'ABORTED', outcome: 'none' })
  expect(world.now()).toBe(600)
  alpha.kill()
  expect(await failure(world, move(citizen))).toEqual({ code: 'UNREACHABLE', outcome: 'none' })
})

test('has room for 2,048 reads and writes, and a tx cannot be used afterwards', async () => {
  const { world, citizen } = await setUp()
  const full = citizen.atomically(async (tx) => {
    for (let at = 0; at < 2_048; at++) tx.put(`k${at % 1_024}`, String(await number(tx, `k${at % 1_024}`)))
    return tx
  })
  const tx = await world.until(full)
  expect(() => tx.put('k0', '1')).toThrow('"k0" is used after')
  await expect(tx.get('k0')).rejects.toMatchObject(BAD)
  expectWarnings('PAXON_LATE_WRITE')
})

test.each<[string, string, (tx: Tx) => unknown]>([
  ['BAD_REQUEST', '"k2047"', (tx) => times(2_100, (at) => tx.delete(`k${at}`))],
  ['BAD_REQUEST', 'still reading "bob"', (tx) => void tx.get('bob')],
  ['BAD_REQUEST', '"bob" is 5', (tx) => tx.put('bob', 5 as never)],
  ['BAD_REQUEST', '"ifAbsent"', (tx) => tx.put('bob', '', { ifAbsent: true } as never)],
  ['TOO_LARGE', '"bob"', (tx) => tx.put('bob', 'x'.repeat(2 ** 20 + 1))],
])('bad input is %s with %s, and changes nothing', async (code, text, work) => {
  const { world, parliament, citizen } = await setUp(3)
  const bad = citizen.atomically((tx) => {
    tx.put('ada', '0')
    return work(tx)
  })
  const message = expect.stringContaining(text)
  await expect(world.until(bad)).rejects.toMatchObject({ code, outcome: 'none', message })
  expect(parliament.executed).toEqual([])
})

test('a read whose value is taken without await fails the call, also if it has its answer by the end', async () => {
  const { world, citizen, values } = await setUp()
  const careless = citizen.atomically(async (tx) => {
    const { value } = Object(tx.get('ada'))
    await tx.get('bob')
    tx.put('ada', String(Number(value ?? 0) + 1))
  })
  await expect(world.until(careless)).rejects.toMatchObject({ ...BAD, message: expect.stringMatching(/"ada".*await/) })
  expect(await values('ada')).toEqual(['1000'])
})

test('a read for which a slow function has left no time does not blame the priests', async () => {
  const { world, citizen } = await setUp(50)
  const slow = async (tx: Tx) => {
    await new Promise<void>((resolve) => world.after(2_950, resolve))
    await tx.get('ada')
  }
  await expect(world.until(citizen.atomically(slow, { deadlineMs: 3_000 }))).rejects.toThrow(/ 50 ms.*deadlineMs/)
})
