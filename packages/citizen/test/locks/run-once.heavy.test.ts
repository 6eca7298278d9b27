import { AsyncLocalStorage } from 'node:async_hooks'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { type CallEvent, type Citizen, ParliamentError } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'
import { PendingCalls } from '../../src/calls/sending-and-retries.ts'

const NAMES = ['alpha']
const REMEMBER = { rememberMs: 60_000 }

async function setUp() {
  const island = await Island.founded(...NAMES)
  const citizen = (host: string) => citizenOf(island, NAMES, { network: new MemoryNetwork(island.hub, host) })
  const end = (call: Promise<unknown>) =>
    settled(
      island,
      call.catch((error: unknown) => error),
      30_000,
    )
  return { island, end, ada: citizen('ada'), bob: citizen('bob') }
}

test('Monday, Tuesday, Monday runs Monday once, until it is forgotten', async () => {
  const { island, end, ada } = await setUp()
  const ran: string[] = []
  const run = (day: string) => end(ada.runOnce(day, () => void ran.push(day), { rememberMs: 2_000 }))
  for (const day of ['Monday', 'Tuesday']) expect(await run(day)).toEqual({ ran: true })
  expect(await run('Monday')).toEqual({ ran: false })
  await island.pass(4_000)
  await run('Monday')
  expect(ran).toEqual(['Monday', 'Tuesday', 'Monday'])
})

test('others wait and get the same result', async () => {
  const { end, ada, bob } = await setUp()
  const work = jest.fn(async () => ({ sent: (await ada.increment('sent')).value }))
  const all = await end(Promise.all([ada, bob, ada].map((each) => each.runOnce('job', work))))
  expect(all).toMatchObject(Array(3).fill({ result: { sent: 1 } }))
  expect(work).toHaveBeenCalledTimes(1)
})

test('work whose program dies, or which throws, is run again', async () => {
  const { island, end, ada, bob } = await setUp()
  void ada.runOnce('job', () => new Promise(() => {}))
  await island.pass(500)
  expect(await end(bob.runOnce('job', () => 0, { waitMs: 0 }))).toMatchObject({
    code: 'LOCKED',
    message: expect.not.stringContaining('0 ms'),
  })
  ada.close()
  const error = new Error('no paper')
  expect(await end(bob.runOnce('job', () => Promise.reject(error)))).toBe(error)
  expect(await end(bob.get('once/job'))).toMatchObject({ value: null })
  expect(await end(bob.runOnce('job', () => 1))).toEqual({ ran: true, result: 1 })
})

test('a holder that has lost its lock notes nothing, and reports no success', async () => {
  const { end, ada, bob } = await setUp()
  const lost = ada.runOnce('job', ({ token }) => bob.freeLock('job', { token }).then(() => 'ada'))
  expect(await end(lost)).toMatchObject({ code: 'LEASE_ENDED', outcome: 'unknown' })
  expect(await end(bob.runOnce('job', () => 'bob'))).toEqual({ ran: true, result: 'bob' })
})

test('work that returns because its signal has aborted is not noted, although the law still counts its lock', async () => {
  const { island, end, ada, bob } = await setUp()
  const cutShort = ada.runOnce('job', async ({ signal }) => {
    for (const name of NAMES) island.hub.cut('ada', name)
    await once(signal, 'abort')
    for (const name of NAMES) island.hub.mend('ada', name)
    return 'half'
  })
  expect(await end(cutShort)).toMatchObject({ code: 'LEASE_ENDED', outcome: 'unknown' })
  expect(await end(bob.runOnce('job', () => 'whole'))).toEqual({ ran: true, result: 'whole' })
})

test('work is noted although its caller has aborted meanwhile', async () => {
  const { end, ada, bob } = await setUp()
  const caller = new AbortController()
  expect(await end(ada.runOnce('job', () => caller.abort(), { signal: caller.signal }))).toEqual({ ran: true })
  expect(await end(bob.runOnce('job', () => 'again'))).toEqual({ ran: false })
})

test('work that has run and cannot be noted has an unknown outcome', async () => {
  const { island, end, ada } = await setUp()
  const work = async () => {
    for (const name of NAMES) island.host(name).kill()
    await new Promise<void>((resolve) => island.clock.after(100, resolve))
  }
  const error = await end(ada.runOnce('job', work, { deadlineMs: 1_000 }))
  expect(error).toMatchObject({ outcome: 'unknown', message: expect.stringMatching(/"job" has run/) })
})

test('the reservation outlasts work that takes longer than it is remembered', async () => {
  const { island, end, ada } = await setUp()
  void ada.runOnce('job', () => new Promise(() => {}), { rememberMs: 1_000 })
  await island.pass(3_000)
  expect(await end(ada.get('once/job'))).toMatchObject({ value: expect.any(String) })
})

test.each([
  ['BAD_REQUEST', new Date(0)],
  ['TOO_LARGE', 'x'.repeat(2 ** 20)],
])('work whose result cannot be kept counts as done, and others get %s', async (code, result) => {
  const { end, ada, bob } = await setUp()
  const work = jest.fn(() => result)
  expect(await end(ada.runOnce('job', work))).toEqual({ ran: true, result })
  expect(await end(bob.runOnce('job', work))).toMatchObject({
    code,
    done: true,
    message: expect.stringMatching(/"job" is done/),
  })
  expect(expectWarnings('PAXON_RESULT_NOT_KEPT')[0]).toContain('"job"')
  expect(work).toHaveBeenCalledTimes(1)
})

test.each([
  ['store', (citizen: Citizen) => citizen.limitMemory(2 ** 20)],
  ['prefix', (citizen: Citizen) => citizen.limitPrefix('once/', 2 ** 20)],
])('a full %s refuses before the work, and notes work during which it became full', async (_, limit) => {
  const { end, ada, bob } = await setUp()
  for (const key of ['once/a', 'once/b']) await end(ada.put(key, 'x'.repeat(600_000)))
  const work = jest.fn(() => limit(ada).then(() => 'a result that is longer than the reservation'))
  expect(await end(ada.runOnce('first', work, REMEMBER))).toMatchObject({ ran: true })
  expect(await end(bob.runOnce('first', work, REMEMBER))).toMatchObject({ message: expect.stringMatching(/is done/) })
  expect(await end(bob.runOnce('second', work, REMEMBER))).toMatchObject({ code: 'REFUSED_BY_LAW', outcome: 'none' })
  expect(work).toHaveBeenCalledTimes(1)
  expectWarnings('PAXON_RESULT_NOT_KEPT')
})

test('bad input is refused with the name, and nothing runs', async () => {
  const { end, ada } = await setUp()
  const work = jest.fn()
  await end(ada.put('once/job/foreign', 'done:{'))
  const refused = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringContaining('job') }
  for (const options of [{ rememberMs: 0 }, { rememberMs: '1' }, { remember: 1 }, { waitMs: -1 }, null])
    expect(await end(ada.runOnce('job', work, options as never))).toMatchObject(refused)
  expect(await end(ada.runOnce('job', 5 as never))).toMatchObject(refused)
  expect(await end(ada.runOnce('job/foreign', work))).toMatchObject(refused)
  expect(await end(ada.runOnce('job'.repeat(340), work))).toMatchObject({ ...refused, code: 'TOO_LARGE' })
  expect(work).not.toHaveBeenCalled()
})

test.each([60_000, 10_000])('work is noted after an outage of 12 s, with a lock of %d ms', async (ttlMs) => {
  const { island, end, ada, bob } = await setUp()
  const work = () => {
    for (const name of NAMES) island.host(name).kill()
    island.clock.after(12_000, () => NAMES.map((name) => island.host(name).start()))
    return 'ada'
  }
  expect(await end(ada.runOnce('job', work, { ttlMs }))).toEqual({ ran: true, result: 'ada' })
  expect(await end(bob.runOnce('job', () => 'bob'))).toEqual({ ran: false, result: 'ada' })
})

test.each([
  ['ada', { ran: true }],
  ['bob', { code: 'LEASE_ENDED', outcome: 'unknown' }],
])('whole work whose lock has run out is noted unless a rival has run: %s wins', async (result, ending) => {
  const { island, end, ada, bob } = await setUp()
  const work = async () => {
    for (const name of NAMES) island.hub.cut('ada', name)
    await new Promise<void>((resolve) => island.clock.after(12_000, resolve))
    if (result === 'bob') await bob.runOnce('job', () => 'bob')
    for (const name of NAMES) island.hub.mend('ada', name)
    return 'ada'
  }
  expect(await end(ada.runOnce('job', work))).toMatchObject(ending)
  expect(await end(bob.runOnce('job', () => 'again'))).toEqual({ ran: false, result })
})

test('work is noted while its citizen takes no more calls', async () => {
  const { end, ada } = await setUp()
  const work = () => {
    for (let i = 0; i < 11_100; i++) ada.get('k', { level: 'local' }).catch(() => {})
  }
  expect(await end(ada.runOnce('job', work))).toEqual({ ran: true })
  ada.close()
})

test('work that returns a list of promises is done only when all of them have succeeded', async () => {
  const { island, end, ada } = await setUp()
  const [error, ended] = [new Error('no paper'), jest.fn()]
  const after = (ms: number) => new Promise<void>((done) => island.clock.after(ms, done))
  const work = () => [after(100).then(() => Promise.reject(error)), after(500).then(ended)]
  expect(await end(ada.runOnce('job', work))).toBe(error)
  expect(ended).toHaveBeenCalled()
  expect(await end(ada.runOnce('job', () => 1))).toEqual({ ran: true, result: 1 })
})

describe('many callers with one name', () => {
  const sleep = (island: Island, ms: number) => new Promise<void>((done) => island.clock.after(ms, done))
  const times = <T>(count: number, make: (index: number) => T) => Array.from({ length: count }, (_, i) => make(i))
  const codeOf = (call: Promise<unknown>) => call.catch(({ code }) => code)

  test('300 of a new citizen take 4 decrees, and each gets a result of its own', async () => {
    const { island, end, ada, bob } = await setUp()
    // A president names its ballot in a decree before the first lease of its term.
    await end(bob.acquire('other'))
    await island.pass(100)
    const before = island.president.status.applied
    const work = () => sleep(island, 500).then(() => ({ token: 'fresh' }))
    const all = await settled(island, Promise.all(times(300, () => ada.runOnce('token', work))))
    await island.pass(100)
    expect(island.president.status.applied - before).toBe(4)
    expect(all).toEqual(times(300, (i) => ({ ran: i === 0, result: { token: 'fresh' } })))
    expect(new Set(all.map(({ result }) => result)).size).toBe(300)
  })

  test('one of each citizen stands in the queue of the lock', async () => {
    const { island, end, ada, bob } = await setUp()
    const all = times(20, (i) => (i % 2 ? bob : ada).runOnce('job', () => sleep(island, 500)))
    await island.pass(300)
    expect(await end(ada.lockStatus('job'))).toMatchObject({ holders: [{}], waiting: [{}] })
    expect((await settled(island, Promise.all(all))).filter(({ ran }) => ran)).toHaveLength(1)
  })

  test('after a failure the next goes on with its own function, options and async context', async () => {
    const { end, ada } = await setUp()
    const context = new AsyncLocalStorage<number>()
    const call = (i: number) => {
      const work = async () => {
        if (i < 2) throw Object.assign(new Error(), { code: `error ${i}` })
        return [i, context.getStore(), (await ada.lockStatus('job')).holders[0]?.value]
      }
      return context.run(i, () => codeOf(ada.runOnce('job', work, { value: `caller ${i}` })))
    }
    const result = [2, 2, 'caller 2']
    const all = await end(Promise.all(times(4, call)))
    expect(all).toEqual(['error 0', 'error 1', { ran: true, result }, { ran: false, result }])
  })

  test('work that always throws costs each caller three reads', async () => {
    const { end, ada } = await setUp()
    let reads = 0
    const listen = (event: unknown) => {
      if ((event as CallEvent).kind === 'inquiry') reads += 1
    }
    subscribe('paxon:call:start', listen)
    const failing = () => ada.runOnce('job', () => Promise.reject(new Error())).catch(() => {})
    await end(Promise.all(times(40, failing))).finally(() => unsubscribe('paxon:call:start', listen))
    expect(reads).toBe(3 * 40 - 1)
  })

  test('each keeps its own waitMs and signal', async () => {
    const { island, end, ada } = await setUp()
    const user = new AbortController()
    const began = island.clock.now()
    const told = (options: object) =>
      codeOf(ada.runOnce('job', () => sleep(island, 3_000), options)).then((said) => [
        said,
        Math.round((island.clock.now() - began) / 1_000),
      ])
    island.clock.after(2_000, () => user.abort())
    expect(
      await end(Promise.all([{}, { waitMs: 0 }, { waitMs: 1_000 }, { signal: user.signal }, {}].map(told))),
    ).toEqual([
      [{ ran: true }, 3],
      ['LOCKED', 0],
      ['LOCKED', 1],
      ['ABORTED', 2],
      [{ ran: false }, 3],
    ])
  })

  test('nobody reports LOCKED if the result is there', async () => {
    const { island, end, ada, bob } = await setUp()
    await end(bob.acquire('job'))
    const all = Promise.all([2_000, 1_000].map((waitMs) => ada.runOnce('job', () => 'ada', { waitMs })))
    await island.pass(500)
    await end(bob.put('once/job', 'done:"bob"'))
    expect(await end(all)).toEqual(times(2, () => ({ ran: false, result: 'bob' })))
    await end(bob.acquire('other'))
    const lone = ada.runOnce('other', () => 'ada', { waitMs: 1_000 })
    await island.pass(500)
    await end(bob.put('once/other', 'done:"bob"'))
    expect(await end(lone)).toEqual({ ran: false, result: 'bob' })
  })

  test('work that has lost its lock and hangs does not hold up the others', async () => {
    const { island, end, ada, bob } = await setUp()
    void ada.runOnce('job', ({ token }) => bob.freeLock('job', { token }).then(() => new Promise(() => {})))
    const next = ada.runOnce('job', () => 'next')
    await island.pass(100)
    expect(await end(next)).toEqual({ ran: true, result: 'next' })
  })

  test('in an outage they do not wait for the deadlines of each other', async () => {
    const { island, end, ada } = await setUp()
    const work = () => {
      island.host('alpha').kill()
      throw new Error()
    }
    const began = island.clock.now()
    const all = await end(Promise.all(times(50, () => codeOf(ada.runOnce('job', work, { deadlineMs: 1_000 })))))
    expect(all).toEqual([undefined, ...times(49, () => 'UNREACHABLE')])
    expect(island.clock.now() - began).toBeLessThan(5_000)
  })
})

test.each(['TOO_LARGE', 'REFUSED_BY_LAW'] as const)(
  'a kept result stays if its retry is refused as %s',
  async (code) => {
    const { end, ada, bob } = await setUp()
    const { add } = PendingCalls.prototype
    // The write of the result passes, but its caller hears only of the refusal.
    const work = () => {
      const spy = jest.spyOn(PendingCalls.prototype, 'add')
      spy.mockImplementationOnce(function (this: PendingCalls, operation, limits, fail) {
        const done = () => fail(new ParliamentError(code, 'the retry is refused', 'unknown'))
        return add.call(this, { ...operation, done }, limits, fail)
      })
      return 'receipt'
    }
    const first = await end(ada.runOnce('job', work))
    jest.restoreAllMocks()
    expect(await end(bob.runOnce('job', work))).toEqual({ ran: false, result: 'receipt' })
    expect(first).toEqual({ ran: true, result: 'receipt' })
  },
)

test.each(['the answer to its note is lost', 'its placeholder is deleted'])(
  'work with too large a result is done, although %s',
  async (trouble) => {
    const { island, end, ada, bob } = await setUp()
    const work = jest.fn(async () => {
      if (trouble === 'its placeholder is deleted') await bob.delete('once/job')
      else {
        island.hub.cut('alpha', 'ada')
        island.clock.after(3_000, () => island.hub.mend('alpha', 'ada'))
      }
      return 'x'.repeat(2 ** 21)
    })
    const first = await end(ada.runOnce('job', work, { deadlineMs: 1_000, ttlMs: 60_000 }).then(({ ran }) => ran))
    expect(first).toBe(true)
    expect(await end(bob.runOnce('job', work))).toMatchObject({ message: expect.stringMatching(/is done/) })
    expect(work).toHaveBeenCalledTimes(1)
    expectWarnings('PAXON_RESULT_NOT_KEPT')
  },
)
