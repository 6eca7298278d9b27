import type { ConsumeOptions, ParliamentError } from '@paxon/citizen'
import { count, type Handle, orders, setUp } from '../../../../testing/citizen/consumers.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

/** The option `retryMs` of `consume`. */

/** A consumer whose function throws at the order `o/0` until `mend` is called. */
async function failing(options: ConsumeOptions, backlog = 1) {
  const world = await setUp()
  const { island, bob, soon } = world
  await world.storeCursor()
  await soon(bob.putAll(orders(backlog)))
  const [tries, errors, thrown] = [[] as number[], [] as ParliamentError[], new Error('refused')]
  const [sent, bad] = [[] as string[], new Set(['o/0'])]
  const handle: Handle = async (changes, tx) => {
    await count(changes, tx)
    sent.push(...changes.map(({ key }) => key).filter((key) => !bad.has(key)))
    if (!changes.some(({ key }) => bad.has(key))) return
    tries.push(island.clock.now())
    throw thrown
  }
  const consuming = world.consume(handle, { onError: (error) => errors.push(error), ...options })
  consuming.catch(() => {})
  return { ...world, consuming, tries, errors, thrown, sent, bad, mend: () => bad.clear() }
}

test('a change is repeated alone, with growing pauses and under the same lock, until it passes', async () => {
  const { island, tries, errors, thrown, sent, mend, holders, comesTo } = await failing({ retryMs: Infinity }, 5)
  await island.pass(100)
  const [before] = await holders('c')
  await island.pass(60_000)
  const pauses = tries.slice(1).map((at, i) => Math.round((at - (tries[i] ?? 0)) / 50) * 50)
  expect([...new Set(pauses)]).toEqual([50, 100, 200, 400, 800, 1_500])
  expect(errors).toMatchObject(tries.map(() => ({ reason: 'function-threw', cause: thrown })))
  expect(errors[0]?.message).toContain('"c"')
  mend()
  await comesTo('count', '5')
  expect(sent).toEqual(['o/0', 'o/1', 'o/2', 'o/3', 'o/4'])
  expect(await holders('c')).toMatchObject([{ token: before?.token }])
})

test('after that time the call rejects as without the option', async () => {
  const { soon, consuming, tries, errors, thrown } = await failing({ retryMs: 4_000 })
  await expect(soon(consuming)).rejects.toBe(thrown)
  expect((tries.at(-1) ?? 0) - (tries[0] ?? 0)).toBeCloseTo(4_000, -2)
  expect(errors).toHaveLength(tries.length)
  expect(errors.at(-1)).toMatchObject({ reason: 'function-threw', message: expect.stringContaining('parliament cas') })
  expect(errors.at(-1)?.message).not.toContain('retryMs')
})

test('each change gets the whole time', async () => {
  const { island, soon, consuming, tries, bad } = await failing({ retryMs: 4_000, maxBatch: 1 }, 2)
  await island.pass(2_000)
  bad.delete('o/0')
  bad.add('o/1')
  tries.length = 0
  await expect(soon(consuming)).rejects.toThrow('refused')
  expect((tries.at(-1) ?? 0) - (tries[0] ?? 0)).toBeCloseTo(4_000, -2)
})

test('a change that another instance has got past leaves the whole time to the next one', async () => {
  const { island, bob, soon, consuming, tries, bad, storeCursor } = await failing({ retryMs: 4_000 })
  await island.pass(2_000)
  bad.add('o/1')
  await storeCursor()
  tries.length = 0
  await soon(bob.put('o/1', 'paid'))
  await expect(soon(consuming)).rejects.toThrow('refused')
  expect((tries.at(-1) ?? 0) - (tries[0] ?? 0)).toBeCloseTo(4_000, -2)
})

test('changes that arrive in a pause wait, so they have no effect twice', async () => {
  const { island, bob, soon, sent, bad, mend, comesTo } = await failing({ retryMs: Infinity })
  mend()
  await comesTo('count', '1')
  bad.add('o/bad')
  await soon(bob.put('o/bad', 'paid'))
  await island.pass(500)
  await soon(bob.put('o/later', 'paid'))
  await island.pass(5_000)
  expect(sent).toEqual(['o/0'])
  mend()
  await comesTo('count', '3')
})

test.each([{}, { retryMs: 0 }])('with %j the first throw rejects the call', async (options) => {
  const { soon, consuming, tries, errors, thrown } = await failing(options)
  await expect(soon(consuming)).rejects.toBe(thrown)
  expect(tries).toHaveLength(1)
  expect(errors.at(-1)?.message).toContain('retryMs')
})

test.each(['end', 'signal', 'await using'])('%s stops it in a pause, without another try', async (how) => {
  const stop = new AbortController()
  const { island, ada, soon, consuming, tries, holders } = await failing({ retryMs: Infinity, signal: stop.signal })
  await island.until(() => tries.length === 7)
  await island.pass(100)
  const begunAt = island.clock.now()
  const ended = how === 'end' ? consuming.end?.() : how === 'signal' ? stop.abort() : ada[Symbol.asyncDispose]()
  await soon(Promise.all([ended, consuming]))
  expect(island.clock.now() - begunAt).toBeLessThan(200)
  await island.pass(5_000)
  expect([tries.length, await holders('c')]).toEqual([7, []])
})

test('without onError it warns once', async () => {
  const { island } = await failing({ retryMs: Infinity, onError: undefined })
  await island.pass(20_000)
  expectWarnings('PAXON_RETRYING')
})

test.each<[string, Handle]>([
  ['writes a key that it consumes', (_, tx) => tx.put('o/9', '')],
  ['puts too large a value', (_, tx) => tx.put('large', 'x'.repeat(2 ** 21))],
])('a function that %s is not repeated, since its effects would be', async (_, work) => {
  const { bob, soon, consume, storeCursor } = await setUp()
  await storeCursor()
  await soon(bob.putAll(orders(1)))
  const handle = jest.fn(work)
  const onError = jest.fn()
  await expect(soon(consume(handle, { retryMs: Infinity, onError }))).rejects.toThrow()
  expect(onError.mock.calls.join()).not.toContain('retryMs')
  expect(handle).toHaveBeenCalledTimes(1)
})

test.each([-1, Number.NaN, '5', null])('%p is refused', async (retryMs) => {
  const { soon, consume } = await setUp()
  await expect(soon(consume(count, { retryMs } as never))).rejects.toThrow('retryMs')
})
