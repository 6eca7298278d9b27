import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { haveEnded } from '../../../../testing/processes/machine.js'

jest.setTimeout(TEST_MS)

let island: Cluster
beforeEach(() => {
  island = new Cluster({ mode: 'up' })
})
afterEach(() => island.remove())

/** The one line of `parliament health`, with its exit code. */
async function health(...flags: readonly string[]) {
  const { code, said } = await run('health', '--dir', island.dir, ...flags)
  expect(said).toHaveLength(1)
  return { exit: code, ...said[0] }
}

/** Where no priest hangs, this is not waited for, and a busy machine has time. */
const PATIENT = ['--deadline', '15s']

test('health tells a whole parliament, one with a seat absent, and one without a majority apart', async () => {
  await island.start('--priests', '3', '--no-restart')
  for (const { name } of island.priests) await island.becomes(name, 'votes', ({ state }) => state === 'legislator')
  const president = await island.president()
  const [one = '', other = ''] = island.names.filter((name) => name !== president)
  const whole = { exit: 0, health: 'healthy', code: null, seats: 3, present: 3, problems: [] }
  expect(await health(...PATIENT)).toMatchObject(whole)
  expect(await health(...PATIENT, '--at', island.urlOf(one))).toMatchObject(whole)
  expect(await run('list', '--dir', island.dir)).toEqual({ code: 0, said: [] })

  const withoutOne = { exit: 7, health: 'degraded', present: 2, problems: [{ problem: 'absent', priest: one }] }
  await island.signal(one, 'SIGSTOP')
  expect(await health('--deadline', '5s')).toMatchObject(withoutOne)
  island.thaw()
  await haveEnded([await island.signal(one, 'SIGKILL')])
  expect(await health(...PATIENT)).toMatchObject({ ...withoutOne, text: expect.stringContaining(one) })

  // The president goes on saying that it presides for a moment.
  await haveEnded([await island.signal(other, 'SIGKILL')])
  expect(await health('--deadline', '3s')).toMatchObject({ exit: 1, health: 'unavailable' })

  await haveEnded([await island.signal(president, 'SIGKILL')])
  expect(await health()).toMatchObject({ exit: 1, health: 'unavailable', code: 'UNREACHABLE', present: 0 })
})

test('health warns of a store that is nearly full, and fails when it is full', async () => {
  await island.start('--priests', '1')
  const citizen = island.citizen()
  try {
    await citizen.limitMemory(2 * 2 ** 20)
    for (let i = 0; ((await citizen.status()).store?.usedPercent ?? 0) < 80; i++)
      await citizen.put(`key ${i}`, 'v'.repeat(50_000))
    expect(await health(...PATIENT)).toMatchObject({ exit: 7, problems: [{ problem: 'store' }] })
    await citizen.limitMemory(2 ** 20)
    expect(await health(...PATIENT)).toMatchObject({ exit: 1, code: 'REFUSED_BY_LAW' })
  } finally {
    citizen.close()
  }
})

test('health needs nothing of the law', async () => {
  await island.start('--priests', '1', '--law', 'testing/law/bytes-bank.js')
  expect(await health(...PATIENT)).toMatchObject({ exit: 0, seats: 1 })
})

test('health fails before the founding', async () => {
  const priest = island.spawn('priest', '--name', 'alpha', '--dir', island.dir, '--listen', '127.0.0.1:0')
  const { port } = await eventually(
    'its port',
    () => [...priest.said, ...priest.logged].find(({ event }) => event === 'entered') ?? null,
  )
  const { code, said } = await run('health', '--at', `ws://127.0.0.1:${port}`, ...PATIENT)
  expect({ code, said }).toMatchObject({ code: 1, said: [{ health: 'unavailable', code: 'UNFOUNDED' }] })
})
