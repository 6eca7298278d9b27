import { cursorOf } from '@paxon/wire'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import type { Citizen } from '../../src/index.ts'

/** Disposing of a citizen frees a lock only when the function that holds it has ended. */

type Work = (lock: { readonly signal: AbortSignal }) => Promise<unknown>

async function consuming(citizen: Citizen, work: Work, options = {}) {
  const consumer = citizen.consume('job', { prefix: 'in/' }, (_, __, lock) => work(lock), options)
  await consumer.ready
  await citizen.put('in/1', '')
  await consumer
}

const CALLS: Record<string, (citizen: Citizen, work: Work) => Promise<unknown>> = {
  lock: (citizen, work) => citizen.lock('job', work),
  'a list of locks': (citizen, work) => citizen.lock(['job', 'second'], work),
  lead: (citizen, work) => citizen.lead('job', work),
  runOnce: (citizen, work) => citizen.runOnce('job', work),
  'locks.request': (citizen, work) => citizen.locks.request('job', work),
  consume: (citizen, work) => consuming(citizen, work),
  'consume with a short deadline': (citizen, work) => consuming(citizen, work, { deadlineMs: 2_000, onError() {} }),
  'consume whose handler comes to count as hung': (citizen, work) =>
    consuming(citizen, work, { deadlineMs: 1_000, onError() {} }),
  'onGap of consume': async (citizen, work) => {
    // This cursor stands for the duty to rebuild.
    await citizen.put('job', cursorOf((await citizen.status()).parliament, null))
    await citizen.consume('job', { prefix: 'in/' }, () => {}, { onGap: (_, lock) => work(lock) })
  },
}

/** Ada works under the lock `job`, and also holds `other` on the same lease. Bob waits for both. */
async function setUp(call: (typeof CALLS)[string], stopsAfterMs: number) {
  const { island, ada, bob, soon, pause, holders } = await twoPrograms()
  const at: Partial<Record<'aborted' | 'stopped' | 'job' | 'other' | 'disposed', number>> = {}
  const note = (what: keyof typeof at) => () => {
    at[what] = island.clock.now()
  }
  await soon(ada.acquire('other'))
  const work: Work = async ({ signal }) => {
    await new Promise((resolve) => signal.addEventListener('abort', resolve))
    note('aborted')()
    await pause(stopsAfterMs).then(note('stopped'))
  }
  call(ada, work).catch(() => {})
  await island.pass(1_000)
  expect((await holders('job'))[0]?.lease).toBe((await holders('other'))[0]?.lease)
  for (const name of ['job', 'other'] as const) void bob.acquire(name).then(note(name))
  await island.pass(100)
  const begunAt = island.clock.now()
  void ada[Symbol.asyncDispose]().then(note('disposed'))
  await island.pass(40_000)
  return Object.fromEntries(Object.entries(at).map(([what, time]) => [what, time - begunAt]))
}

describe.each(Object.entries(CALLS))('%s', (_, call) => {
  test('the next holder begins as soon as the function has ended, and no sooner', async () => {
    const { aborted, stopped, job, disposed } = await setUp(call, 1_500)
    expect(aborted).toBeLessThanOrEqual(2_500)
    expect(job).toBeGreaterThanOrEqual(stopped)
    expect(Math.max(job, disposed)).toBeLessThan(stopped + 200)
  })

  test('a function that outlasts the shutdown keeps its lock until that expires, and other locks are released', async () => {
    const { job, other, disposed } = await setUp(call, 100_000)
    expect(disposed).toBeLessThanOrEqual(10_000)
    expect(other).toBeLessThan(disposed + 200)
    // The lease was last renewed at most a quarter of its 10 s before the citizen closed.
    expect(job).toBeGreaterThan(disposed + 7_000)
    expect(job).toBeLessThan(disposed + 11_000)
  })
})

test('a lock without a function, and a request that only waits, do not delay the shutdown', async () => {
  const { island, ada, bob, soon, holders } = await twoPrograms()
  await soon(Promise.all([ada.acquire('held'), bob.acquire('awaited')]))
  ada.lock('awaited', () => {}).catch(() => {})
  await island.pass(100)
  const begunAt = island.clock.now()
  await soon(ada[Symbol.asyncDispose]())
  expect(island.clock.now() - begunAt).toBeLessThan(200)
  expect([await holders('held'), (await soon(bob.lockStatus('awaited'))).waiting]).toEqual([[], []])
})
