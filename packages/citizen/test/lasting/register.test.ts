import { z } from 'zod'
import { errorReply, FakeParliament, FakePriest, serving } from '../../../../testing/citizen/fake-priest.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

const ttlMs = 1_000

test.each([false, true])('the latest value is written again after an outage (failFast: %s)', async (failFast) => {
  const { island, ada, soon, cut, mend, read } = await twoPrograms({ failFast, deadlineMs: 3_000 })
  const onError = jest.fn()
  const registration = await soon(ada.register('a', '1', { ttlMs, onError }))
  const { passed } = island.president.status
  await island.pass(3_000)
  expect([await read('a'), island.president.status.passed]).toEqual(['1', passed])
  cut('ada')
  await island.pass(10_000)
  const sets = ['2', '3'].map(registration.set)
  expect(await read('a')).toBeNull()
  mend('ada')
  await soon(Promise.all(sets))
  expect(await read('a')).toBe('3')
  expect(onError.mock.calls[0]).toMatchObject([{ code: 'LEASE_ENDED' }])
  await soon(registration[Symbol.asyncDispose]())
  await registration.done
  expect(await read('a')).toBeNull()
  await expect(registration.set('4')).rejects.toMatchObject({ code: 'ABORTED' })
})

test('the key does not go while its earlier lease outlives an outage of the priests', async () => {
  const { island, ada, soon } = await twoPrograms()
  await soon(ada.register('a', '1', { ttlMs: 4_000 }))
  const { decree: after } = await soon(ada.get('a'))
  island.host('alpha').kill()
  await island.pass(5_000)
  void island.host('alpha').start()
  await island.pass(7_000)
  expect((await soon(ada.watch({ key: 'a' }, { after }).next())).value).toMatchObject({ changes: [{ value: '1' }] })
  expectWarnings('PAXON_RETRYING')
})

test('a displaced instance waits until the key is absent, and never removes that of its successor', async () => {
  const { island, ada, bob, soon, cut, mend, read } = await twoPrograms()
  const old = await soon(ada.register('a', 'ada', { ttlMs }))
  const next = await soon(bob.register('a', 'bob'))
  const setting = old.set('ada again')
  cut('ada')
  await island.pass(2_000)
  mend('ada')
  await island.pass(3_000)
  expect(await read('a')).toBe('bob')
  await soon(Promise.all([next.end(), setting]))
  expect(await read('a')).toBe('ada again')
  await soon(bob.register('a', 'bob'))
  await soon(old.end())
  expect(await read('a')).toBe('bob')
  expectWarnings('PAXON_RETRYING', 'PAXON_RETRYING')
})

test('a first write whose answer was lost does not overwrite a second time', async () => {
  const { island, ada, bob, soon, cut, mend, read } = await twoPrograms({ deadlineMs: 1_000 })
  island.delayMs = (_, to) => (to === 'ada' ? 50 : 0)
  const onError = jest.fn()
  void ada.register('a', 'ada', { onError })
  while ((await read('a')) === null) await island.pass(1)
  cut('ada')
  await soon(bob.register('a', 'bob'))
  await island.pass(2_000)
  mend('ada')
  await island.pass(4_000)
  expect(onError.mock.calls[0]).toMatchObject([{ outcome: 'unknown' }])
  expect(await read('a')).toBe('bob')
})

test('a typed key comes back after a deletion, survives wrong values, and ends with its signal', async () => {
  const { island, ada, bob, soon, read } = await twoPrograms()
  const stop = new AbortController()
  const registration = await soon(ada.json('n/', z.string()).register('a', 'x', { signal: stop.signal }))
  await expect(registration.set(1 as never)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await expect(registration.set('x'.repeat(2 ** 21))).rejects.toMatchObject({ code: 'TOO_LARGE' })
  await soon(bob.delete('n/a'))
  await island.pass(100)
  expect(await read('n/a')).toBe('"x"')
  stop.abort()
  await soon(registration.done)
  expect(await read('n/a')).toBeNull()
  for (const call of [() => ada.register('a', '', { signal: stop.signal }), () => registration.set('y')])
    await expect(soon<unknown>(call())).rejects.toMatchObject({ code: 'ABORTED', outcome: 'none' })
})

test('set ends with its signal, and a value that was not sent is never written', async () => {
  const { island, ada, bob, soon, read } = await twoPrograms()
  const registration = await soon(ada.json('', z.string()).register('a', '1', { onError() {} }))
  await soon(bob.put('a', 'bob'))
  const stop = new AbortController()
  const [kept, dropped] = [registration.set('2'), registration.set('3', { signal: stop.signal })]
  await island.pass(100)
  stop.abort()
  const refusal = { code: 'ABORTED', outcome: 'none' }
  await expect(dropped).rejects.toMatchObject(refusal)
  await expect(registration.set('4', { signal: stop.signal })).rejects.toMatchObject(refusal)
  await expect(registration.set('5', { signal: stop as never })).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await soon(Promise.all([bob.delete('a'), kept]))
  expect(await read('a')).toBe('"2"')
})

test('a set that is aborted after its value was sent has an unknown outcome', async () => {
  const { island, ada, soon, read } = await twoPrograms()
  const registration = await soon(ada.register('a', '1'))
  await island.pass(100)
  island.delayMs = (_, to) => (to === 'ada' ? 50 : 0)
  const stop = new AbortController()
  const setting = registration.set('2', { signal: stop.signal })
  while ((await read('a')) === '1') await island.pass(1)
  stop.abort()
  await expect(setting).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown' })
})

test('a write that keeps the lease stays until the next set', async () => {
  const { island, ada, bob, soon, read } = await twoPrograms()
  const registration = await soon(ada.register('a', '1'))
  await soon(bob.update('a', () => 'bob', { keepLease: true }))
  await island.pass(1_000)
  expect(await read('a')).toBe('bob')
  await soon(registration.set('2'))
  expect(await read('a')).toBe('2')
})

test('it waits for room in a full store, with growing pauses', async () => {
  const { island, ada, bob, soon } = await twoPrograms()
  await soon(bob.limitPrefix('n/', 1))
  const onError = jest.fn()
  const registering = ada.register('n/a', '', { onError })
  await island.pass(3_000)
  expect(onError).toHaveBeenCalledTimes(6)
  await soon(Promise.all([bob.limitPrefix('n/', null), registering]))
})

test('a value that may have been written is not reported as unwritten when an error ends the registration', async () => {
  const world = new World(1)
  const alpha = new FakePriest(world, 'alpha', new FakeParliament(), { script: serving })
  const options = { deadlineMs: 500, onError() {} }
  const registration = await world.until(world.citizen({ at: alpha.url }).register('a', 'first', options))
  registration.done.catch(() => {})
  // The write passes, but its answer is lost. Then the client loses its rights.
  alpha.script = (request, ...rest) => {
    const reply = serving(request, ...rest)
    return request.type === 'petition' ? null : reply
  }
  world.after(400, () => {
    alpha.script = (request) => ('id' in request ? errorReply(request.id, 'FORBIDDEN') : alpha.answer(request))
  })
  expect(await failure(world, registration.set('second'))).toEqual({ code: 'FORBIDDEN', outcome: 'unknown' })
  expect(alpha.parliament.executed.join()).toContain('second')
})
