import { expectWarnings } from '../../../../testing/warnings.js'
import { twoPrograms } from './two-programs.js'

/** A function that is written in a hurry loses no work without an error. */

test('atomically awaits a list of promises, so it never commits half of their writes', async () => {
  const { ada, soon, pause, read } = await twoPrograms()
  await soon(ada.atomically((tx) => ['a', 'b'].map((key) => pause(10).then(() => tx.put(key, 'done')))))
  expect([await read('a'), await read('b')]).toEqual(['done', 'done'])
})

test('a generator is refused as work, since calling it would run nothing', async () => {
  const { ada, soon, read } = await twoPrograms()
  for (const work of [function* () {}, async function* () {}] as (() => unknown)[]) {
    const calls = [
      () => ada.consume('c', { prefix: 'o/' }, work),
      () => ada.atomically(work),
      () => ada.json('j/').atomically(work),
      () => ada.runOnce('job', work),
      () => ada.lock('l', work),
      () => ada.lead('l', work),
    ]
    for (const call of calls)
      await expect(soon<unknown>(call())).rejects.toMatchObject({
        code: 'BAD_REQUEST',
        message: expect.stringContaining('generator'),
      })
  }
  expect([await read('c'), await read('once/job')]).toEqual([null, null])
})

describe('a key that the function of atomically reads through its citizen, and then writes,', () => {
  test.each(['plain', 'typed'])('loses no update with %s values', async (kind) => {
    const { ada, bob, soon, pause, read } = await twoPrograms()
    const add = (citizen: typeof ada, i: number) =>
      citizen.atomically(async (tx) => {
        await pause(i % 3)
        const { value } = await (kind === 'plain' ? citizen : citizen.json('')).get('n')
        tx.put('n', `${Number(value) + 1}`)
      })
    await soon(Promise.all(Array.from({ length: 18 }, (_, i) => add(i % 2 ? ada : bob, i))))
    expect(await read('n')).toBe('18')
  })

  test('is written with a warning if it changes in each run, since the read may be that of other code', async () => {
    const { ada, bob, soon, read } = await twoPrograms()
    const work = jest.fn(async (tx) => {
      await ada.get('status')
      await bob.put('status', 'bob')
      tx.put('status', 'ada')
    })
    await soon(ada.atomically(work))
    expect([work.mock.calls.length, await read('status')]).toEqual([5, 'ada'])
    expectWarnings('PAXON_UNCHECKED_READ')
  })

  test('is written with a warning if the transaction has no room to check it', async () => {
    const { ada, soon, read } = await twoPrograms()
    const keys = Array.from({ length: 65 }, (_, i) => `k${i}`)
    await soon(ada.atomically((tx) => keys.map((key) => ada.get(key).then(() => tx.put(key, 'done')))))
    expect(await read('k64')).toBe('done')
    expectWarnings('PAXON_UNCHECKED_READ')
  })

  test('runs it again only if that key has changed since a read within the function', async () => {
    const { ada, bob, soon, pause, read } = await twoPrograms()
    const other = ada.atomically(() => pause(1_000))
    await soon(ada.get('earlier'))
    const work = jest.fn(async (tx) => {
      await Promise.all([ada.get('same'), ada.get('only read')])
      await Promise.all([bob.put('earlier', 'bob'), bob.put('only read', 'bob')])
      for (const key of ['earlier', 'same']) tx.put(key, 'ada')
    })
    await soon(Promise.all([ada.atomically(work), other]))
    expect([work.mock.calls.length, await read('earlier')]).toEqual([1, 'ada'])
  })
})

test('a listener may end the citizen whose end has aborted its lease', async () => {
  const { island, ada, soon } = await twoPrograms()
  const lease = await soon(ada.lease())
  const ended = new Promise((resolve) =>
    lease.signal.addEventListener('abort', () => resolve(ada[Symbol.asyncDispose]())),
  )
  const begunAt = island.clock.now()
  await soon(Promise.all([ada[Symbol.asyncDispose](), ended]))
  expect(island.clock.now() - begunAt).toBeLessThan(1_000)
})
