import { LATEST_LEVEL } from '@paxon/law'
import { BLOCK_BYTES, layoutOf, readLedger, type SimulatedDisk } from '@paxon/ledger'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { Island } from '../../../testing/priest/island.ts'

test('one damaged batch in an old page: exactly the decrees in it are learnt again, and none of those in later pages', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { follower, president } = island
  const citizen = island.greeting(president.name)
  const body = new Uint8Array(2_000).fill(120)
  for (let round = 0; round < 30; round++) {
    const ids = Array.from({ length: 20 }, () =>
      citizen.ask({ type: 'inquiry', level: 'decree', seen: 0, left: 9_000, body }),
    )
    await island.until(() => ids.every((id) => citizen.repliesTo(id).length > 0))
  }
  await island.pass(1_000)
  const { passed } = follower.status
  const folder = `island/${follower.name}`
  follower.kill()
  follower.disk.settle()
  const pages = (follower.disk.list(`${folder}/ledger`) ?? []).filter((name) => name.endsWith('.page'))
  follower.disk.flip(`${folder}/ledger/${pages[2]}`, layoutOf(LATEST_LEVEL).bodyFrom + BLOCK_BYTES + 100, 1)
  const lost = (readLedger(follower.disk, folder)?.durableState.holes ?? []).flatMap(numbersOf)
  expect(lost.length).toBeGreaterThan(0)
  expect(lost.at(-1)).toBeLessThan(passed / 2)
  void follower.start()
  await island.until(() => follower.isUp && follower.status.applied >= passed)
  await island.pass(500)
  const learnt: number[] = []
  readLedger(follower.disk, folder, {
    begin: () => learnt.splice(0),
    missing: () => {},
    see: ({ record }) => {
      if (record.type === 'Learnt')
        learnt.push(...numbersOf({ from: record.from, to: record.from + record.decrees.length - 1 }))
    },
  })
  expect(learnt).toEqual(lost)
})

const numbersOf = ({ from, to }: { from: number; to: number }): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i)

test('a priest that cannot read a page logs it once for each decree, and whoever asked for the page gets it from another priest', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president: damaged, follower: absent } = island
  const third = island.host(island.names.find((name) => name !== damaged.name && name !== absent.name) ?? '')
  absent.kill()
  absent.wipe()
  const citizen = island.greeting(damaged.name)
  const petition = async () => {
    const id = citizen.ask({ type: 'session', left: 5_000 })
    await island.until(() => citizen.repliesTo(id).length > 0)
  }
  for (let n = 0; n < 5; n++) await petition()
  await island.pass(500)
  const { passed } = damaged.status
  expect(third.status.passed).toBe(passed)
  const folder = `island/${damaged.name}/ledger`
  for (const page of damaged.disk.list(folder) ?? [])
    if (page.endsWith('.page')) damaged.disk.cut(`${folder}/${page}`, 0)
  const told = () => damaged.log.filter((line) => line.startsWith('unreadable'))
  third.kill()
  void absent.start()
  await island.until(() => told().length > 0)
  await island.pass(2_000)
  expect(told()).toEqual([expect.stringMatching(/^unreadable: .*decree 1 cannot be read from \S+\.page: its bytes/)])
  expect([damaged.isUp, absent.status.passed]).toEqual([true, 0])
  void third.start()
  await island.until(() => absent.status.passed >= passed)
})

test.each(['flipped', 'cut off'])(
  'a president that alone knows that a decree has passed, and finds it %s, hands over so that B3 recovers it',
  async (fault) => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    await island.pass(1_500)
    const { president, follower: voter } = island
    const absent = island.host(island.names.find((name) => name !== president.name && name !== voter.name) ?? '')
    const citizen = island.greeting(president.name)
    const session = await citizen.session()
    await island.pass(500)
    absent.kill()
    await island.pass(500)
    const put = Buffer.from(JSON.stringify({ op: 'put', key: 'x', value: 'needle' }))
    const reply = await citizen.reply(
      citizen.ask({ type: 'petition', session, seq: 1, acked: 0, left: 5_000, body: put }),
    )
    expect(reply.type).toBe('answer')
    voter.kill()
    await island.pass(2_000)

    const { disk } = president
    const folder = `island/${president.name}/ledger`
    const page = `${folder}/${disk.list(folder)?.findLast((name) => name.endsWith('.page'))}`
    if (fault === 'cut off') disk.cut(page, 0)
    else disk.flip(page, Buffer.from(disk.read(page, 0, disk.size(page))).lastIndexOf('needle'), 1)
    for (const host of [voter, absent]) void host.start()
    const { applied } = president.status
    await island.until(() => [voter, absent].every((host) => host.isUp && host.status.applied > applied))
    expect(president.log.filter((line) => line.includes('cannot read a decree that a majority lacks'))).toHaveLength(1)
    const reader = island.greeting(absent.name)
    const get = Buffer.from(JSON.stringify({ op: 'get', key: 'x' }))
    const read = await reader.reply(reader.ask({ type: 'inquiry', level: 'local', seen: 0, left: 3_000, body: get }))
    expect(read.type === 'answer' && Buffer.from(read.body).toString()).toContain('needle')
  },
)

test('a priest whose newest ledger file is lost does not vote, so no read misses an acknowledged put', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { hub, president, follower } = island
  const third = island.host(island.names.find((name) => name !== president.name && name !== follower.name) ?? '')
  const links = [president, follower].flatMap(({ name }) => [[name, third.name] as const, [third.name, name] as const])
  for (const [from, to] of links) hub.cut(from, to)
  follower.kill()
  void follower.start()
  await settled(island, citizenOf(island, [president.name]).put('colour', 'blue'))
  for (const host of [president, follower]) host.kill()
  for (const [from, to] of links) {
    hub.reset(from, to)
    hub.mend(from, to)
  }
  const folder = `island/${follower.name}/ledger`
  follower.disk.wipe(`${folder}/${follower.disk.list(folder)?.findLast((name) => name.endsWith('.page'))}`)
  void follower.start()
  await island.pass(5_000)
  const read = () => settled(island, citizenOf(island, [third.name]).get('colour'), 60_000)
  await expect(read()).rejects.toMatchObject({ outcome: 'none' })
  void president.start()
  await island.until(() => follower.status.state === 'legislator')
  expect((await read()).value).toBe('blue')
})

test.each([
  ['zeros', 0x00],
  ['noise', 0x9d],
])('a power loss that leaves %s in all blocks being written, at all priests, loses no put', async (_, byte) => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const hosts = island.names.map((name) => island.host(name))
  for (let puts = 1; puts <= 4; puts++) {
    const writer = citizenOf(island, island.names)
    for (let n = 1; n <= puts; n++) await settled(island, writer.put('count', `${puts}.${n}`), 60_000)
    for (const { disk } of hosts) disk.hang()
    writer.put('unanswered', '').catch(() => {})
    await island.pass(5)
    writer.close()
    for (const host of hosts) host.kill()
    for (const { disk } of hosts) disk.crash(() => Uint8Array.of(byte))
    for (const host of hosts) void host.start()
    const { value } = await settled(island, citizenOf(island, island.names).get('count'), 60_000)
    expect(value).toBe(`${puts}.${puts}`)
  }
  expect(hosts.some(({ log }) => log.some((line) => line.includes('a spoilt block was mended')))).toBe(true)
})

test('priests whose folders are deleted stop, and acknowledge no further write', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const hosts = island.names.map((name) => island.host(name))
  const citizen = citizenOf(island, island.names)
  await settled(island, citizen.put('colour', 'blue'))
  for (const { disk } of hosts) disk.wipe('island')
  await expect(settled(island, citizen.put('colour', 'green'), 60_000)).rejects.toThrow()
  expect(hosts.filter(({ isUp }) => isUp).length).toBeLessThan(2)
})

test('a priest that stops after a failed sync says to reboot, but not after a full disk', async () => {
  const whyStopped = async (harm: (disk: SimulatedDisk) => void) => {
    const island = await Island.founded('alpha')
    const alpha = island.host('alpha')
    harm(alpha.disk)
    island.greeting('alpha').ask({ type: 'session', left: 5_000 })
    await island.until(() => alpha.end !== null)
    return alpha.note.read()?.why
  }
  expect(await whyStopped((disk) => disk.failNextSync())).toMatch(/EIO.*reboot/)
  expect(await whyStopped((disk) => Object.assign(disk, { capacityBytes: -Infinity }))).toMatch(/ENOSPC(?!.*reboot)/)
})
