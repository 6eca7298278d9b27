import { aborted, twoPrograms } from '../../../../testing/citizen/two-programs.ts'

const ttlMs = 20_000

/** Two programs, and an outage of the priest after which a new president counts each lease anew. */
async function setUp() {
  const programs = await twoPrograms()
  const { island } = programs
  const outage = async (ms: number, meanwhile = () => {}) => {
    island.host('alpha').kill()
    await island.pass(ms)
    meanwhile()
    await island.pass(ms)
    void island.host('alpha').start()
    await island.pass(5_000)
  }
  return { ...programs, outage }
}

test('a leader does not wait behind its own lost lease after an outage', async () => {
  const { island, ada, outage } = await setUp()
  const work = jest.fn(aborted)
  void ada.lead('l', work, { ttlMs, onError() {} })
  await island.pass(100)
  await outage(ttlMs)
  expect(work).toHaveBeenCalledTimes(2)
})

test('a lost lease keeps each lock until that is released, and ends after the last one', async () => {
  const { island, ada, bob, soon, outage, holders } = await setUp()
  const [a, b] = await soon(Promise.all([ada.acquire('a', { ttlMs }), ada.acquire('b', { ttlMs })]))
  const lease = (await holders('a'))[0]?.lease
  await soon(bob.put('sign', '', { lease }))
  await outage(ttlMs, () => void a.release())
  expect([await holders('a'), await holders('b')]).toMatchObject([[], [{ lease }]])
  void b.release()
  await island.pass(100)
  expect(await soon(bob.get('sign'))).toMatchObject({ value: null })
})

test('a waiter whose lease was lost in an outage leaves the queue', async () => {
  const { island, ada, bob, soon, outage } = await setUp()
  await soon(bob.acquire('l', { ttlMs: 100 * ttlMs }))
  ada.acquire('l', { ttlMs }).catch(() => {})
  await island.pass(100)
  await outage(ttlMs)
  expect(await soon(bob.lockStatus('l'))).toMatchObject({ waiting: [] })
})

test.each([1, 30, 50, 70, 90, 110, 500])('a standby that leaves after %i ms may exit at once', async (ms) => {
  const { island, ada, bob, soon, cut } = await setUp()
  await soon(bob.acquire('l'))
  island.delayMs = (from) => (from === 'ada' ? 20 : 0)
  const stop = new AbortController()
  const exited = ada.lead('l', aborted, { ttlMs, signal: stop.signal }).then(() => {
    cut('ada')
    ada.close()
  })
  await island.pass(ms)
  stop.abort()
  await soon(exited)
  await island.pass(100)
  expect(await soon(bob.lockStatus('l'))).toMatchObject({ waiting: [] })
})

test('a standby leaves within a second during an outage', async () => {
  const { island, ada, bob, soon, cut } = await setUp()
  await soon(bob.acquire('l'))
  const stop = new AbortController()
  const standing = ada.lead('l', aborted, { signal: stop.signal })
  await island.pass(100)
  cut('ada')
  const leftAt = island.clock.now()
  stop.abort()
  await soon(standing)
  expect(island.clock.now() - leftAt).toBeLessThan(1_100)
})

test('the keys of a registration and of a lease that have ended in an outage go right after it', async () => {
  const { ada, soon, outage, read } = await setUp()
  const registration = await soon(ada.register('a', '', { ttlMs, onError() {} }))
  const lease = await soon(ada.lease({ ttlMs }))
  await soon(ada.put('b', '', { lease }))
  await outage(ttlMs, () => void Promise.all([registration.end(), lease[Symbol.asyncDispose]()]))
  expect([await read('a'), await read('b')]).toEqual([null, null])
})

test('a registration ends its lost lease once its key has moved', async () => {
  const { ada, bob, soon, outage, read } = await setUp()
  await soon(ada.register('a', '1', { ttlMs, onError() {} }))
  const { lease, decree: after } = await soon(bob.get('a'))
  await soon(bob.put('sign', '', { lease }))
  await outage(ttlMs)
  expect(await read('sign')).toBeNull()
  expect((await soon(bob.watch({ key: 'a' }, { after }).next())).value).toMatchObject({ changes: [{ value: '1' }] })
})
