import { runDue } from '../../../../examples/schedule/run-due.js'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

const NAMES = ['alpha', 'beta', 'gamma'] as const
const HOUR = 3_600_000
const NIGHTLY = { name: 'report', everyMs: 24 * HOUR, offsetMs: 3 * HOUR }

/** A job that was first checked at hour 0. Each check is made by an instance of its own. */
async function setUp() {
  const island = await Island.founded(...NAMES)
  const begun: number[] = []
  function begin(hour: number, work: () => unknown = () => {}) {
    const run = (due: Date) => {
      begun.push(due.getTime() / HOUR)
      return work()
    }
    return runDue(citizenOf(island, NAMES), NIGHTLY, run, hour * HOUR)
  }
  const check = (hour: number, work?: () => unknown) => settled(island, begin(hour, work))
  await check(0)
  return { island, begun, begin, check }
}

test('each run happens once, and missed ones are made up in order', async () => {
  const { begun, check } = await setUp()
  await check(2)
  expect(begun).toEqual([])
  for (const hour of [3, 3, 2, 80, 80]) await check(hour)
  expect(begun).toEqual([3, 27, 51, 75])
})

test('a run that outlasts the interval holds up the next one on other instances', async () => {
  const { island, begun, begin, check } = await setUp()
  let finish = () => {}
  const slow = begin(3, () => new Promise<void>((resolve) => (finish = resolve)))
  await island.until(() => begun.length === 1)
  await check(27)
  expect(begun).toEqual([3])
  finish()
  await settled(island, slow)
  await check(28)
  expect(begun).toEqual([3, 27])
})

test('a run that throws or loses its lock is repeated', async () => {
  const { island, begun, check } = await setUp()
  const steal = () => citizenOf(island, NAMES).locks.request('jobs/report', { steal: true }, () => {})
  await expect(check(27, () => Promise.reject(new Error('no paper')))).rejects.toThrow('no paper')
  await expect(check(27, steal)).rejects.toMatchObject({ code: 'LEASE_ENDED' })
  await check(27)
  expect(begun).toEqual([3, 3, 3, 27])
})

test('a run is skipped by writing its time, and a mistyped time does not stop the job in silence', async () => {
  const { island, begun, check } = await setUp()
  const write = (text: string) => settled(island, citizenOf(island, NAMES).put('jobs/report', text))
  await write('yesterday')
  await expect(check(27)).rejects.toThrow('jobs/report')
  await write('1970-01-01T03:00:00Z')
  await check(27)
  expect(begun).toEqual([27])
})
