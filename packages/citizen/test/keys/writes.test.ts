import { judgeHealth } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

test('a memory limit above half of the smallest heap is set with a warning, also while a priest is down', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const small = island.host('gamma')
  small.kill()
  small.heapLimitBytes = 2 ** 29
  void small.start()
  await island.until(() => small.status.president !== null)
  island.host('beta').kill()
  const citizen = citizenOf(island, ['alpha'], { learn: true })
  expect(await settled(island, citizen.limitMemory(2 ** 28))).not.toHaveProperty('warning')
  const warning = expect.stringMatching(/gamma, 512 MiB.*at most 256 MiB/)
  expect(await settled(island, citizen.limitMemory(2 ** 29))).toMatchObject({ limit: 2 ** 29, warning })
  expect(expectWarnings('PAXON_MEMORY_LIMIT')).toEqual([warning])
})

test.each([
  [{ memoryBytes: 272 * 2 ** 20 }, 36, /container/],
  [{ heapLimitBytes: 200 * 2 ** 20 }, 100, /heap/],
])('a priest with %j warns until the limit is %d MiB', async (memory, safeMiB, remedy) => {
  const island = await Island.founded('alpha')
  const host = Object.assign(island.host('alpha'), memory)
  host.kill()
  void host.start()
  await island.until(() => host.status.president !== null)
  const problems = () =>
    judgeHealth([{ ...host.status, parliament: null, absent: false }], {
      trial: { passed: true, decree: 0, parliament: '' },
    }).problems
  expect(host.status.safeLimitBytes).toBe(safeMiB * 2 ** 20)
  expect(problems()).toMatchObject([{ problem: 'memory', priest: 'alpha' }])
  await settled(island, citizenOf(island, ['alpha']).limitMemory(safeMiB * 2 ** 20))
  expect(problems()).toEqual([])
  expect(host.log.filter((line) => line.includes(`${safeMiB} MiB`))).toEqual([expect.stringMatching(remedy)])
})

test('the version null, which get gives for a key that does not exist, is a condition', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const { version } = await settled(island, citizen.get('a'))
  for (const ok of [true, false]) {
    expect(await settled(island, citizen.cas('a', { ifVersion: version, to: 'v' }))).toMatchObject({ ok })
    expect(await settled(island, citizen.cas('b', { ifVersion: version, to: 'v', ttlMs: 9_000 }))).toMatchObject({ ok })
    const transaction = citizen.transact({ if: [{ key: 'c', version }], then: [{ put: 'c', value: 'v' }] })
    expect(await settled(island, transaction)).toMatchObject({ ok })
  }
})

test('an increment of a number with a line end names that cause', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('n', '41\n'))
  const error = { code: 'REFUSED_BY_LAW', outcome: 'none', message: expect.stringMatching(/"n".*line end/) }
  await expect(settled(island, citizen.increment('n'))).rejects.toMatchObject(error)
  await expect(settled(island, citizen.transact({ then: [{ increment: 'n' }] }))).rejects.toMatchObject(error)
})

test('a priest plans its heap and its container for a larger budget of idempotency keys', async () => {
  const island = await Island.founded('alpha')
  const host = Object.assign(island.host('alpha'), { heapLimitBytes: 256 * 2 ** 20, memoryBytes: 512 * 2 ** 20 })
  host.kill()
  void host.start()
  const safeMiBAfter = async (budgetMiB: number) => {
    await settled(island, citizenOf(island, ['alpha']).limitRecords(budgetMiB * 2 ** 20))
    return (host.status.safeLimitBytes ?? Number.NaN) / 2 ** 20
  }
  expect([await safeMiBAfter(64), await safeMiBAfter(94), await safeMiBAfter(256)]).toEqual([Number.NaN, 123, 28])
})
