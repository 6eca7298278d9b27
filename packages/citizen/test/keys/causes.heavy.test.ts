import type { Citizen, ParliamentError, Tx } from '@paxon/citizen'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** The error of an `update`, `expire` or `atomically` that runs out of time names the real cause. */

const times = <T>(length: number, call: (at: number) => T) => Array.from({ length }, (_, at) => call(at))
const count = async (tx: Tx) => tx.put('used', String(Number((await tx.get('used')).value) + 1))

/** Repeats a call until it fails. */
async function firstError(call: () => Promise<unknown>): Promise<ParliamentError> {
  for (;;) {
    const error = await call().then(
      () => null,
      (thrown) => thrown,
    )
    if (error !== null) return error
  }
}

describe.each([10_000, 600])('with a deadline of %i ms', (deadlineMs) => {
  test.each<[string, (citizen: Citizen) => Promise<unknown>]>([
    ['atomically', (citizen) => citizen.atomically(count)],
    ['update', (citizen) => citizen.update('used', (old) => `${Number(old) + 1}`)],
    ['expire', (citizen) => citizen.expire('used', { ttlMs: 60_000 })],
  ])('calls of %s that are queued when the majority is lost report the outage', async (_, call) => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const { name } = island.president
    const citizen = citizenOf(island, [name], { deadlineMs })
    await settled(island, citizen.put('used', '0'))
    island.delayMs = () => 2
    const errors = Promise.all(times(4, () => firstError(() => call(citizen))))
    await island.pass(200)
    for (const other of island.names) if (other !== name) island.hub.cut(other, name)
    for (const { code } of await settled(island, errors, 30_000))
      expect(['NO_MAJORITY', 'NO_PRESIDENT', 'OUTCOME_UNKNOWN']).toContain(code)
  })
})

test('an outage that has just ended is still the cause for the calls that it has kept waiting', async () => {
  const { island, ada, soon, pause, cut, mend } = await twoPrograms()
  island.delayMs = () => 2
  const calls = times(40, () => ada.atomically((tx) => count(tx).then(() => pause(100))).catch((error) => error))
  await island.pass(300)
  cut('ada')
  await island.pass(7_500)
  mend('ada')
  const ends = await soon(Promise.all(calls))
  expect(ends.filter((end) => end === undefined).length).toBeGreaterThan(5)
  expect(new Set(ends.flatMap((end) => end?.code ?? []))).toEqual(new Set(['UNREACHABLE']))
})

test('a function whose plain get hangs in an outage is not blamed', async () => {
  const { ada, soon, cut } = await twoPrograms()
  await soon(ada.put('k', ''))
  cut('ada')
  const call = ada.atomically(() => ada.get('k'), { deadlineMs: 5_000 })
  await expect(soon(call)).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'none' })
})

test('a call that times out in the queue names the shared key, not one of its own', async () => {
  const { ada, soon, pause } = await twoPrograms()
  const work = async (tx: Tx, id: number) => {
    await tx.get(`requests/${id}`).then(() => tx.put(`requests/${id}`, ''))
    await count(tx).then(() => pause(100))
  }
  const ends = await soon(
    Promise.allSettled(times(30, (id) => ada.atomically((tx) => work(tx, id), { deadlineMs: 1_000 }))),
  )
  expect(ends.at(-1)).toMatchObject({ reason: { code: 'OVERLOADED', message: expect.stringContaining('"used"') } })
})

test.each([2_000, 2_100, 2_200, 2_300])(
  'conflicts are the cause even if %i ms end during a read',
  async (deadlineMs) => {
    const { island, ada, bob, soon } = await twoPrograms()
    await soon(Promise.all([ada.put('used', '0'), bob.put('used', '0')]))
    island.delayMs = () => 60
    const call = ada.atomically((tx) => count(tx).then(() => bob.increment('used')), { deadlineMs })
    const { code, reason, outcome } = await soon(call.catch((error) => error))
    // A write that was sent just in time can still go unanswered.
    if (outcome === 'none') expect([code, reason]).toEqual(['OVERLOADED', 'conflict'])
    else expect(code).toBe('OUTCOME_UNKNOWN')
  },
)

test('a function that hangs after one conflict is late, and others are not blamed', async () => {
  const { ada, bob, soon } = await twoPrograms()
  const work = jest.fn((_: Tx) => new Promise<unknown>(() => {}))
  work.mockImplementationOnce((tx) => count(tx).then(() => bob.put('used', '7')))
  await expect(soon(ada.atomically(work))).rejects.toMatchObject({ code: 'BAD_REQUEST', reason: 'late-function' })
})
