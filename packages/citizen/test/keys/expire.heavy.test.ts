import { InvalidValue } from '@paxon/citizen'
import { VALUE_BYTES_MAX } from '@paxon/law'
import { z } from 'zod'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { Island } from '../../../../testing/priest/island.ts'

const REFUSED = { code: 'BAD_REQUEST', outcome: 'none' }
const GONE = { decree: expect.any(Number), value: null, version: null }
const MINUTE = { ttlMs: 60_000 }

test('it prolongs a key, shortens its time, and makes it permanent', async () => {
  const { ada, island, soon, read } = await twoPrograms()
  const first = await soon(ada.put('k', 'ada', { ttlMs: 1_000 }))
  const { decree, ...prolonged } = await soon(ada.expire('k', MINUTE))
  expect(prolonged).toEqual({ value: 'ada', version: decree, ttlMs: 60_000 })
  expect(decree).toBeGreaterThan(first.version)
  await island.pass(2_000)
  expect((await soon(ada.get('k'))).ttlMs).toBeGreaterThan(50_000)
  for (const _ of ['with a TTL', 'without one']) {
    const permanent = await soon(ada.expire('k', { ttlMs: null }))
    expect(permanent).toEqual({ decree: permanent.decree, value: 'ada', version: permanent.decree })
    expect(await soon(ada.get('k'))).toEqual({ ...permanent, by: 'alpha' })
  }
  await soon(ada.expire('k', { ttlMs: 500 }))
  await island.pass(1_000)
  expect(await read('k')).toBeNull()
  for (const ttlMs of [1_000, null]) expect(await soon(ada.expire('k', { ttlMs }))).toEqual(GONE)
  expect(await read('k')).toBeNull()
})

test('it keeps an empty value, half a character, and the largest value', async () => {
  const { ada, soon, read } = await twoPrograms()
  for (const value of ['', 'a\uD83D', '"'.repeat(VALUE_BYTES_MAX)]) {
    await soon(ada.put('k', value))
    expect(await soon(ada.expire('k', MINUTE))).toMatchObject(MINUTE)
    expect((await read('k')) === value).toBe(true)
  }
})

test('it refuses a key that has a lease, and a lease as its options', async () => {
  const { ada, soon } = await twoPrograms()
  const lease = await soon(ada.lease())
  const { version } = await soon(ada.put('k', 'ada', { lease }))
  for (const options of [MINUTE, { ttlMs: null }, lease])
    await expect(soon(ada.expire('k', options))).rejects.toMatchObject({
      ...REFUSED,
      message: expect.stringContaining('lease'),
    })
  expect(await soon(ada.get('k'))).toMatchObject({ version, lease: lease.id })
})

describe('beside a rival that acts between its read and its write', () => {
  /** The schema of a typed `expire` runs at just that moment. */
  async function expireBeside(act: (programs: Awaited<ReturnType<typeof twoPrograms>>) => Promise<unknown>) {
    const programs = await twoPrograms()
    const { ada, soon } = programs
    let acting: Promise<unknown> | undefined
    const validate = async (value: unknown) => {
      acting ??= act(programs)
      await acting
      return { value }
    }
    await soon(ada.put('c/k', '"ada"', { ttlMs: 500 }))
    const result = await soon(ada.json('c/', { '~standard': { validate } }).expire('k', MINUTE)).catch((error) => error)
    return { result, stored: await soon(ada.get('c/k')) }
  }

  test('it keeps the value that the rival writes, and tells it', async () => {
    const { result, stored } = await expireBeside(({ bob }) => bob.put('c/k', '"bob"'))
    expect(result).toMatchObject({ value: 'bob', ...MINUTE })
    expect(stored).toMatchObject({ value: '"bob"', version: result.version })
  })

  test('it does not bring back a key that is deleted', async () => {
    expect(await expireBeside(({ bob }) => bob.delete('c/k'))).toMatchObject({ result: GONE, stored: GONE })
  })

  test('it does not bring back a key that expires', async () => {
    expect(await expireBeside(({ pause }) => pause(900))).toMatchObject({ result: GONE, stored: GONE })
  })

  test('it does not take away a lease that the key gets', async () => {
    const { result, stored } = await expireBeside(async ({ bob }) =>
      bob.put('c/k', '"ada"', { lease: await bob.lease() }),
    )
    expect(result).toMatchObject(REFUSED)
    expect(stored.lease).toBeDefined()
  })
})

test('the calls of one citizen take turns with its updates, in their order and with one decree each', async () => {
  const { ada, soon } = await twoPrograms()
  const { decree } = await soon(ada.put('n', '0', MINUTE))
  const calls = Array.from({ length: 20 }, (_, i) => [
    ada.update('n', (old) => String(Number(old) + 1)),
    ada.expire('n', { ttlMs: 60_000 + i }),
  ])
  const results = await soon(Promise.all(calls.flat()))
  expect(results.map(({ version }) => version)).toEqual(results.map((_, i) => decree + 1 + i))
  expect(results.at(-1)).toMatchObject({ value: '20', ttlMs: 60_019 })
})

test('it undoes no write of a rival and loses no heartbeat through the kill of a president', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const [worker, rival] = [citizenOf(island, island.names), citizenOf(island, island.names)]
  const pause = (ms: number) => new Promise<void>((done) => island.clock.after(ms, done))
  await settled(island, worker.put('n', '0', { ttlMs: 3_000 }))
  const beat = async () => {
    for (let i = 0; i < 20; i++) {
      const expiring = worker.expire('n', { ttlMs: 3_000 })
      if (i === 5) island.president.kill()
      expect((await expiring).value).not.toBeNull()
      await pause(300)
    }
  }
  const count = async () => {
    for (let i = 1; i <= 20; i++) {
      expect((await rival.increment('n')).value).toBe(i)
      await pause(300)
    }
  }
  await settled(island, Promise.all([beat(), count()]), 60_000)
  expect(await settled(island, rival.get('n'))).toMatchObject({ value: '20' })
  await island.pass(4_000)
  expect(await settled(island, worker.expire('n', MINUTE))).toEqual(GONE)
})

test('a typed value keeps its stored text, and one that does not fit is not written', async () => {
  const { ada, soon } = await twoPrograms()
  const jobs = ada.json('jobs/', z.object({ seconds: z.number().transform((s) => s * 1_000) }))
  const text = '{ "id": 12345678901234567890, "seconds": 5.0 }'
  await soon(ada.put('jobs/a', text))
  expect(await soon(jobs.expire('a', MINUTE))).toMatchObject({ value: { seconds: 5_000 }, ...MINUTE })
  expect(await soon(ada.get('jobs/a'))).toMatchObject({ value: text, ttlMs: expect.any(Number) })
  expect(await soon(jobs.expire('none', MINUTE))).toEqual(GONE)
  const { version } = await soon(ada.put('jobs/b', '{}'))
  await expect(soon(jobs.expire('b', MINUTE))).rejects.toBeInstanceOf(InvalidValue)
  await expect(soon(jobs.expire('a', 60 as never))).rejects.toMatchObject(REFUSED)
  expect(await soon(ada.get('jobs/b'))).toMatchObject({ version })
})
