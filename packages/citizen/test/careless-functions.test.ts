import { twoPrograms } from '../../../testing/citizen/two-programs.ts'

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
