import { citizenOf, failure, said, settled } from '../../../testing/citizen/citizen.ts'
import { Island } from '../../../testing/priest/island.ts'
import { TwistedLaw } from '../../../testing/priest/twisted-law.ts'

/**
 * The error codes that a program gets from the citizens' library (docs/reference/ERRORS.md), with real priests in
 * memory.
 */

const NAMES = ['alpha', 'beta', 'gamma'] as const
const SECRET = 'open sesame, please'

test('NO_MAJORITY: a president is there, and nobody answers it in time', async () => {
  const island = await Island.founded(...NAMES)
  const { president } = island
  const citizen = citizenOf(island, [president.name])
  await settled(island, citizen.put('x', '3'))
  for (const name of NAMES) if (name !== president.name) island.host(name).kill()
  const proposed = failure(island, citizen.put('x', '4', { deadlineMs: 300 }))
  // The president goes on for an election time, and checks every 100 ms which requests have timed out.
  const gets = [400, 450, 500, 550, 600].map((deadlineMs) => failure(island, citizen.get('x', { deadlineMs })))
  const outcomes = await Promise.all(gets)
  expect(outcomes).toContainEqual(said('NO_MAJORITY', 'none'))
  for (const outcome of outcomes) expect(outcome).toMatchObject({ outcome: 'none' })
  expect(await proposed).toMatchObject({ outcome: 'unknown' })
  // Now it knows that it has no majority, and proposes nothing.
  expect(await failure(island, citizen.put('x', '5', { deadlineMs: 300 }))).toMatchObject({ outcome: 'none' })
  for (const name of NAMES) if (name !== president.name) void island.host(name).start()
  await settled(island, citizen.put('x', '6'))
})

test('OUTCOME_UNKNOWN: the decree may still pass: an inquiry shows it, and a cas can be repeated safely', async () => {
  const island = await Island.founded('alpha')
  const { disk } = island.host('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const { version } = await settled(island, citizen.put('x', '3'))
  const swap = (deadlineMs: number) => citizen.cas('x', { ifVersion: version, to: '4' }, { deadlineMs })
  disk.hang()
  expect(await failure(island, swap(500))).toEqual(said('OUTCOME_UNKNOWN', 'unknown'))
  disk.release()
  const { version: now } = await settled(island, citizen.get('x', { level: 'decree' }))
  expect(now).toBeGreaterThan(version)
  expect(await settled(island, swap(5_000))).toMatchObject({ ok: false, value: '4', version: now })
})

test.each([false, true])(
  'OUTCOME_UNKNOWN: a petition that is held up may pass late, unless a later one was answered before (%s)',
  async (isAnotherAnswered) => {
    const island = await Island.founded(...NAMES)
    const { follower, president } = island
    const citizen = citizenOf(island, [follower.name, president.name])
    await settled(island, citizen.put('x', '3'))
    // The petition is at a priest that hangs, and the citizen goes on with another.
    follower.freeze()
    const given = failure(island, citizen.put('x', '4', { deadlineMs: 300 }))
    expect(await given).toMatchObject({ outcome: 'unknown' })
    if (isAnotherAnswered) await settled(island, citizen.put('y', '1'))
    const other = citizenOf(island, [president.name])
    expect(await settled(island, other.get('x'))).toMatchObject({ value: '3' })
    follower.thaw()
    await island.pass(5_000)
    expect(await settled(island, citizen.get('x'))).toMatchObject({ value: isAnotherAnswered ? '3' : '4' })
  },
)

test('DISK_FULL: petitions are refused at once and inquiries answered, until there is room', async () => {
  const island = await Island.founded('alpha')
  const { disk } = island.host('alpha')
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('x', '3'))
  disk.capacityBytes = disk.usedBytes + 1024 * 1024
  await island.pass(1_000)
  expect(await failure(island, citizen.put('x', '4'))).toEqual(said('DISK_FULL', 'none'))
  expect(await settled(island, citizen.get('x'))).toMatchObject({ value: '3' })
  disk.capacityBytes = Number.POSITIVE_INFINITY
  await island.pass(1_000)
  await settled(island, citizen.put('x', '5'))
})

test('a president whose disk is nearly full hands over; DISK_FULL comes before a majority has no room to vote', async () => {
  const island = await Island.founded(...NAMES)
  const citizen = citizenOf(island, NAMES)
  await settled(island, citizen.put('x', '3'))
  const fillPresident = async () => {
    const { president } = island
    president.disk.capacityBytes = president.disk.usedBytes + 4 * 1024 * 1024
    await island.pass(2_000)
    return president
  }
  const first = await fillPresident()
  expect(island.president).not.toBe(first)
  await settled(island, citizen.put('x', '4'))
  await fillPresident()
  for (let n = 0; n < 100; n++)
    expect(await failure(island, citizen.put('y', 'y'.repeat(60_000)))).toEqual(said('DISK_FULL', 'none'))
  expect(NAMES.filter((name) => island.host(name).isUp)).toEqual(NAMES)
  expect(await settled(island, citizen.get('x'))).toMatchObject({ value: '4' })
  first.disk.capacityBytes = Number.POSITIVE_INFINITY
  await island.pass(2_000)
  await settled(island, citizen.put('x', '5'))
})

test('one nearly full disk is no reason to refuse petitions while another priest restarts', async () => {
  const island = await Island.founded(...NAMES)
  const { president, follower } = island
  const third = NAMES.map((name) => island.host(name)).find((host) => host !== president && host !== follower)
  const citizen = citizenOf(island, [president.name])
  await settled(island, citizen.put('x', '3'))
  follower.disk.capacityBytes = follower.disk.usedBytes + 4 * 1024 * 1024
  await island.pass(2_000)
  third?.kill()
  await island.pass(2_000)
  await settled(island, citizen.put('x', '4'))
})

test('where all disks are nearly full a president whose law answers nothing hands over all the same', async () => {
  const island = new Island(...NAMES)
  island.god()
  const laws = new Map(NAMES.map((name) => [`${name}`, new TwistedLaw()]))
  for (const [name, law] of laws) void island.host(name).start({ law })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  const citizen = citizenOf(island, NAMES)
  await settled(island, citizen.put('x', '3'))
  for (const { disk } of NAMES.map((name) => island.host(name))) disk.capacityBytes = disk.usedBytes + 4 * 1024 * 1024
  const wrong = laws.get(island.president.name)
  if (wrong !== undefined) wrong.twist = (answer) => new Uint8Array([...answer, 1])
  await failure(island, citizen.put('x', '4'))
  await island.pass(5_000)
  expect(await settled(island, citizen.get('x'))).toMatchObject({ value: '4' })
})

test.each([
  ['another secret', 'shut sesame, please', SECRET],
  ['none', undefined, SECRET],
  ['one although the parliament has none', SECRET, undefined],
])(
  'WRONG_SECRET: a program that gives %s gets the error at once, and with the right secret it is accepted',
  async (_, mine, theirs) => {
    const island = new Island('alpha')
    const secretOf = (secret: string | undefined) => (secret === undefined ? {} : { secret })
    island.god(island.names, theirs ?? null)
    void island.host('alpha').start(secretOf(theirs))
    await island.until(() => island.host('alpha').status.president !== null)
    const began = island.clock.now()
    const stranger = citizenOf(island, ['alpha'], secretOf(mine))
    for (const call of [stranger.put('x', '3'), stranger.get('x')])
      expect(await failure(island, call)).toEqual(said('WRONG_SECRET', 'none', /secret/))
    // Their deadline is 10 s.
    expect(island.clock.now() - began).toBeLessThan(100)
    await settled(island, citizenOf(island, ['alpha'], secretOf(theirs)).put('x', '3'))
  },
)

test('WRONG_PARLIAMENT: the only priest that can be reached belongs to another parliament by now', async () => {
  const island = new Island('alpha')
  const god = island.god()
  const alpha = island.host('alpha')
  void alpha.start()
  await island.until(() => alpha.status.president !== null)
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('x', '3'))
  alpha.kill()
  alpha.wipe()
  god.kill()
  island.god()
  void alpha.start()
  await island.until(() => alpha.status.president !== null)
  const wrong = said('WRONG_PARLIAMENT', 'none')
  expect(await failure(island, citizen.get('x', { deadlineMs: 2_000 }))).toEqual(wrong)
  expect(await failure(island, citizen.put('x', '4', { deadlineMs: 2_000 }))).toEqual(wrong)
})

test('BEHIND: the only priest that can be reached has not carried out what this citizen has seen', async () => {
  const island = await Island.founded(...NAMES)
  const { president, follower } = island
  const citizen = citizenOf(island, [president.name, follower.name])
  await settled(island, citizen.put('x', '3'))
  for (const name of NAMES) if (name !== follower.name) island.hub.cut(name, follower.name)
  await settled(island, citizen.put('x', '4'))
  for (const name of NAMES) if (name !== follower.name) island.host(name).kill()
  const local = citizen.get('x', { level: 'local', deadlineMs: 2_000 })
  expect(await failure(island, local)).toEqual(said('BEHIND', 'none'))
  for (const name of NAMES) if (name !== follower.name) island.hub.mend(name, follower.name)
  for (const name of NAMES) if (name !== follower.name) void island.host(name).start()
  expect(await settled(island, citizen.get('x', { level: 'local' }))).toMatchObject({ value: '4' })
})

test('BEHIND: the library asks another priest by itself', async () => {
  const island = await Island.founded(...NAMES)
  const { president, follower } = island
  for (const name of NAMES) if (name !== follower.name) island.hub.cut(name, follower.name)
  const { decree } = await settled(island, citizenOf(island, [president.name]).put('x', '3'))
  const citizen = citizenOf(island, [follower.name, president.name])
  expect(await settled(island, citizen.get('x', { level: 'local' }))).toMatchObject({ value: null, by: follower.name })
  const later = citizen.get('x', { level: 'local', atLeast: decree })
  expect(await settled(island, later)).toMatchObject({ value: '3', by: president.name })
})

test('NO_PRESIDENT: the only priest that can be reached is still opening its ledger; once it has, it is asked again', async () => {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('x', '3'))
  alpha.kill()
  alpha.disk.hang()
  void alpha.start()
  const get = () => failure(island, citizen.get('x', { deadlineMs: 1_000 }))
  expect(await get()).toEqual(said('NO_PRESIDENT', 'none', /alpha/))
  const waits = settled(island, citizen.get('x'))
  alpha.disk.release()
  expect(await waits).toMatchObject({ value: '3' })
})

test('OVERLOADED: a queue of the priest is full: nothing was written, and a retry after a pause succeeds', async () => {
  const island = await Island.foundedWith({ requestLimits: { waitingMax: 3 } }, ...NAMES)
  const { follower } = island
  const citizen = citizenOf(island, [follower.name])
  await settled(island, citizen.put('x', '0'))
  const others = NAMES.filter((name) => name !== follower.name)
  for (const name of others) island.host(name).kill()
  await island.until(() => follower.status.president === null)
  const later = Promise.all(Array.from({ length: 8 }, (_, at) => citizen.put(`later-${at}`, '1')))
  const now = Array.from({ length: 8 }, (_, at) => failure(island, citizen.put(`now-${at}`, '1', { deadlineMs: 500 })))
  const outcomes = await Promise.all(now)
  expect(outcomes).toContainEqual(said('OVERLOADED', 'none'))
  for (const name of others) void island.host(name).start()
  expect(await settled(island, later)).toHaveLength(8)
  for (const [at, outcome] of outcomes.entries()) {
    expect(outcome).toMatchObject({ outcome: 'none' })
    expect(await settled(island, citizen.get(`now-${at}`))).toMatchObject({ value: null })
  }
})

test('OVERLOADED: a citizen may have at most 11,024 unanswered calls', async () => {
  const island = await Island.founded('alpha')
  island.host('alpha').disk.hang()
  const citizen = citizenOf(island, ['alpha'])
  const puts = Array.from({ length: 11_024 }, () => citizen.put('x', '1').catch(({ code }) => code))
  expect(await failure(island, citizen.put('x', '1'))).toEqual(said('OVERLOADED', 'none', /11,?024/))
  citizen.close()
  expect(new Set(await Promise.all(puts))).toEqual(new Set(['CLOSED']))
})

test('TOO_LARGE and BAD_REQUEST: nothing is sent if a size is over its limit, the key is empty or the deadline is 0', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const large = new Uint8Array(1_300_000)
  expect(await failure(island, citizen.propose(large))).toEqual(said('TOO_LARGE', 'none'))
  expect(await failure(island, citizen.put('x'.repeat(1_025), '1'))).toEqual(said('TOO_LARGE', 'none', /1024/))
  expect(await failure(island, citizen.put('x', '1'.repeat(1024 * 1024 + 1)))).toEqual(
    said('TOO_LARGE', 'none', /1048576/),
  )
  expect(await failure(island, citizen.put('', '1'))).toEqual(said('BAD_REQUEST', 'none'))
  expect(await failure(island, citizen.get('x', { deadlineMs: 0 }))).toEqual(said('BAD_REQUEST', 'none', /deadlineMs/))
  await settled(island, citizen.put('x', '3'))
})

test('ABORTED and CLOSED: the outcome is unknown for a decree that was sent, and none for all else', async () => {
  const island = await Island.founded('alpha')
  const { disk } = island.host('alpha')
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('x', '3'))
  disk.hang()
  const change = new AbortController()
  const aborted = [
    citizen.put('x', '4', { signal: change.signal }),
    citizen.put('x', '5', { signal: AbortSignal.abort() }),
  ].map((call) => failure(island, call))
  const closed = [citizen.put('x', '6'), citizen.get('x', { level: 'decree' })].map((call) => failure(island, call))
  await island.pass(100)
  change.abort()
  expect(await Promise.all(aborted)).toEqual([said('ABORTED', 'unknown'), said('ABORTED', 'none')])
  citizen.close()
  closed.push(failure(island, citizen.put('x', '7')))
  expect(await Promise.all(closed)).toEqual([said('CLOSED', 'unknown'), said('CLOSED', 'none'), said('CLOSED', 'none')])
})
