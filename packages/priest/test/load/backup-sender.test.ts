import { LATEST_LEVEL, type Law } from '@paxon/law'
import { BackupCheck, DISK_RESERVE_BYTES } from '@paxon/ledger'
import { Island } from '../../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'

const NAMES = ['alpha', 'beta', 'gamma'] as const

/** Has the state saved at the priest of this citizen. @returns the number of the decree */
async function save(citizen: TestCitizen): Promise<number> {
  citizen.hello()
  const reply = await citizen.reply(citizen.ask({ type: 'save', left: 5_000 }))
  if (reply.type !== 'answer') throw new Error(JSON.stringify(reply))
  return reply.decree
}

/** Asks again until the priest has the snapshot. */
async function part(island: Island, citizen: TestCitizen, decree: number, offset: number | null): Promise<Uint8Array> {
  for (let tries = 0; tries < 100; tries++) {
    const reply = await citizen.reply(citizen.ask({ type: 'saved', left: 1_000, decree, offset }))
    if (reply.type === 'answer') return reply.body
    expect(reply).toMatchObject({ type: 'error', code: 'BEHIND', outcome: 'none' })
    await island.pass(10)
  }
  throw new Error('the snapshot never came')
}

test('any priest has the state saved, and any other one goes on sending it', async () => {
  const island = await Island.founded(...NAMES)
  const first = island.citizen(island.follower.name)
  const decree = await save(first)
  const pieces = [await part(island, first, decree, null)]
  for (let offset = 0; ; offset += pieces.at(-1)?.length ?? 0) {
    const next = island.greeting(NAMES[pieces.length % NAMES.length] ?? '')
    const piece = await part(island, next, decree, offset)
    if (piece.length === 0) break
    pieces.push(piece)
  }
  const check = new BackupCheck()
  check.add(Buffer.concat(pieces))
  const backup = check.finish()
  expect(backup).toMatchObject({ decree, level: LATEST_LEVEL, law: { name: 'key-value', version: 1 }, priests: NAMES })
})

test('the first request waits until the snapshot is agreed, but not for long at a priest that is cut off', async () => {
  const island = await Island.founded(...NAMES)
  const { name } = island.follower
  const citizen = island.citizen(name)
  const timed = async (decree: number) => {
    const began = island.clock.now()
    const reply = await citizen.reply(citizen.ask({ type: 'saved', left: 600_000, decree, offset: null }))
    return [reply.type === 'error' ? reply.code : reply.type, Math.round((island.clock.now() - began) / 1_000)]
  }
  const decree = await save(citizen)
  expect(await timed(decree)).toEqual(['answer', 0])
  for (const other of NAMES) if (other !== name) island.hub.blackhole(name, other)
  expect(await timed(decree + 1)).toEqual(['BEHIND', 1])
})

test('a priest sends four backups at once; the next begins when one is complete, gone or silent', async () => {
  const island = await Island.founded('alpha')
  const first = island.citizen('alpha')
  const decree = await save(first)
  await part(island, first, decree, null)
  const begin = async () => {
    const citizen = island.greeting('alpha')
    const reply = await citizen.reply(citizen.ask({ type: 'saved', left: 1_000, decree, offset: null }))
    return { citizen, told: reply.type === 'error' ? reply.code : reply.type }
  }
  const next = async (count: number) => {
    const told: string[] = []
    while (told.length < count) told.push((await begin()).told)
    return told
  }
  const second = await begin()
  expect(await next(3)).toEqual(['answer', 'answer', 'OVERLOADED'])
  await part(island, first, decree, (await part(island, first, decree, 0)).length)
  expect(await next(2)).toEqual(['answer', 'OVERLOADED'])
  second.citizen.connection?.terminate()
  await island.pass(10)
  expect(await next(2)).toEqual(['answer', 'OVERLOADED'])
  await island.pass(61_000)
  expect(await next(5)).toEqual(['answer', 'answer', 'answer', 'answer', 'OVERLOADED'])
})

test('it reads four pieces of a backup at a time', async () => {
  const island = await Island.founded('alpha')
  const citizen = island.citizen('alpha')
  const decree = await save(citizen)
  await part(island, citizen, decree, null)
  const ids = [101, 102, 103, 104, 105, 106]
  citizen.say(...ids.map((id) => ({ type: 'saved', id, left: 1_000, decree, offset: 0 }) as const))
  await island.until(() => ids.every((id) => citizen.repliesTo(id).length > 0))
  expect(ids.filter((id) => citizen.repliesTo(id)[0]?.type === 'answer')).toEqual(ids.slice(0, 4))
})

/** Why the snapshot is not coming, once the priest says so. */
async function refusal(island: Island, citizen: TestCitizen, decree: number): Promise<{ code: string; ms: number }> {
  const begun = island.clock.now()
  while (island.clock.now() - begun < 120_000) {
    const reply = await citizen.reply(citizen.ask({ type: 'saved', left: 1_000, decree, offset: null }))
    if (reply.type !== 'error') throw new Error(JSON.stringify(reply))
    if (reply.code !== 'BEHIND') return { code: reply.code, ms: island.clock.now() - begun }
    await island.pass(1_000)
  }
  throw new Error('the priest never gave up')
}

test('a backup ends if no disk has room for the state, and once there is room the next one is sent', async () => {
  const island = await Island.founded(...NAMES)
  const disks = NAMES.map((name) => island.host(name).disk)
  for (const disk of disks) disk.freeBytes = () => DISK_RESERVE_BYTES
  const citizen = island.citizen(island.follower.name)
  const { code, ms } = await refusal(island, citizen, await save(citizen))
  expect([code, Math.floor(ms / 10_000)]).toEqual(['DISK_FULL', 3])
  for (const disk of disks) disk.freeBytes = () => 2 * DISK_RESERVE_BYTES
  const next = island.citizen(island.follower.name)
  expect(await part(island, next, await save(next), null)).toBeDefined()
})

test('a priest without room does not end a backup that others can give, nor one that they may still be writing', async () => {
  const bytes = 16 * 2 ** 20
  const law = (): Law => ({
    name: 'key-value',
    version: 1,
    apply: () => new Uint8Array(0),
    query: () => new Uint8Array(0),
    snapshot: () => new Uint8Array(bytes),
    restore: () => {},
  })
  const island = new Island(...NAMES)
  island.god()
  for (const name of NAMES) void island.host(name).start({ law: law() })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  const { disk, name } = island.follower
  const first = island.citizen(name)
  await part(island, first, await save(first), null)
  disk.freeBytes = () => DISK_RESERVE_BYTES
  const second = island.citizen(name)
  const decree = await save(second)
  await island.pass(60_000)
  expect(await second.reply(second.ask({ type: 'saved', left: 1_000, decree, offset: null }))).toMatchObject({
    code: 'BEHIND',
  })
  for (const other of NAMES) island.host(other).disk.freeBytes = () => DISK_RESERVE_BYTES
  const third = island.citizen(name)
  const { code, ms } = await refusal(island, third, await save(third))
  expect([code, Math.floor(ms / 10_000)]).toEqual(['DISK_FULL', 4])
})

test('a backup ends if the law cannot give its state', async () => {
  let isMute = false
  const law = (): Law => ({
    name: 'key-value',
    version: 1,
    apply: () => new Uint8Array(0),
    query: () => new Uint8Array(0),
    snapshot: () => {
      if (isMute) throw new Error('no state')
      return new Uint8Array(0)
    },
    restore: () => {},
  })
  const island = new Island(...NAMES)
  island.god()
  for (const name of NAMES) void island.host(name).start({ law: law() })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  isMute = true
  const citizen = island.citizen(island.follower.name)
  expect(await refusal(island, citizen, await save(citizen))).toMatchObject({ code: 'REFUSED_BY_LAW' })
})
