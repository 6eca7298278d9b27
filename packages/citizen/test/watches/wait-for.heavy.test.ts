import type { Mirror } from '@paxon/citizen'
import { z } from 'zod'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'

const NODES = { prefix: 'nodes/' }

/** A condition that notes what it is given. */
function noting(holds: (keys: ReadonlyMap<string, string>) => boolean) {
  const sizes: number[] = []
  let given: ReadonlyMap<string, string> | undefined
  const condition = (keys: ReadonlyMap<string, string>) => {
    given = keys
    sizes.push(keys.size)
    return holds(keys)
  }
  return { sizes, condition, mirror: () => given as Mirror }
}

test('it resolves with the state that satisfies the condition, which then stays as it is', async () => {
  const { ada, bob, island, soon } = await twoPrograms()
  const { sizes, condition } = noting((keys) => keys.size >= 2)
  const waiting = ada.waitFor(NODES, condition)
  await island.until(() => sizes.length > 0)
  const puts = await soon(Promise.all(['a', 'b', 'c'].map((name) => bob.put(`nodes/${name}`, name))))
  const nodes = await soon(waiting)
  await nodes.done
  await island.pass(100)
  expect([[...nodes.values()], nodes.decree, sizes]).toEqual([['a', 'b'], puts[1]?.decree, [0, 1, 2]])
})

test('a condition may hold at once, but never sees the empty map of a mirror that is not ready', async () => {
  const { ada, bob, island, soon } = await twoPrograms()
  expect((await soon(ada.waitFor({ key: 'k' }, (keys) => !keys.has('k')))).size).toBe(0)
  await soon(bob.put('k', '', { ttlMs: 1_000 }))
  const begunAt = island.clock.now()
  await soon(ada.waitFor({ key: 'k' }, (keys) => !keys.has('k')))
  expect(island.clock.now() - begunAt).toBeGreaterThan(900)
})

test('it outlasts its deadline and an outage once it has begun, and otherwise fails at the deadline', async () => {
  const { ada, bob, island, soon, cut, mend } = await twoPrograms({ deadlineMs: 1_000 })
  const { sizes, condition } = noting((keys) => keys.size > 0)
  const waiting = ada.waitFor(NODES, condition)
  await island.until(() => sizes.length > 0)
  cut('ada')
  await expect(soon(ada.waitFor(NODES, () => true))).rejects.toMatchObject({ code: 'UNREACHABLE' })
  await soon(bob.put('nodes/a', ''))
  await island.pass(6_000)
  mend('ada')
  expect((await soon(waiting)).size).toBe(1)
})

test.each([0, 1])('it rejects with what the condition throws at %i keys, and ends its mirror', async (size) => {
  const { ada, bob, island, soon } = await twoPrograms()
  const thrown = new Error('no idea')
  const { sizes, condition, mirror } = noting((keys) => {
    if (keys.size === size) throw thrown
    return false
  })
  const failing = ada.waitFor(NODES, condition).catch((error) => error)
  await island.until(() => sizes.length > 0)
  for (const name of ['a', 'b']) await soon(bob.put(`nodes/${name}`, ''))
  expect(await soon(failing)).toBe(thrown)
  expect([mirror().size, mirror().inTouch]).toEqual([size, false])
})

test('an asynchronous condition is refused, since its promise would count as true', async () => {
  const { ada, soon } = await twoPrograms()
  for (const condition of [async () => false, () => Promise.reject(new Error('late'))])
    await expect(soon(ada.waitFor(NODES, condition as never))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test('it rejects when its signal aborts or the citizen ends, before and after its mirror is ready', async () => {
  const { ada, bob, island, soon } = await twoPrograms()
  const codeOf = (call: Promise<unknown>) => call.catch(({ code }) => code)
  const stop = new AbortController()
  const { sizes, condition, mirror } = noting(() => false)
  const aborted = codeOf(ada.waitFor(NODES, condition, { signal: stop.signal }))
  await island.until(() => sizes.length > 0)
  stop.abort()
  expect(await soon(aborted)).toBe('ABORTED')
  await mirror().done
  expect(await soon(codeOf(ada.waitFor(NODES, () => true, { signal: stop.signal })))).toBe('ABORTED')

  const closed = [ada, bob].map((citizen) => codeOf(citizen.waitFor(NODES, condition)))
  await island.until(() => sizes.length === 3)
  ada.close()
  await soon(bob[Symbol.asyncDispose]())
  const later = [ada, bob].map((citizen) => codeOf(citizen.waitFor(NODES, () => true)))
  expect(await soon(Promise.all([...closed, ...later]))).toEqual(Array(4).fill('CLOSED'))
})

test('typed keys give typed values without their prefix', async () => {
  const { ada, bob, soon } = await twoPrograms()
  const jobs = ada.json('jobs/', z.object({ done: z.boolean() }))
  await soon(jobs.put('a', { done: false }))
  const waiting = jobs.waitFor({ key: 'a' }, (keys) => keys.get('a')?.done === true)
  await soon(bob.put('jobs/a', '{"done":true}'))
  expect([...(await soon(waiting))]).toEqual([['a', { done: true }]])
})
