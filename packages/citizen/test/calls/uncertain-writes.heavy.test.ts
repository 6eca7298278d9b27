import type { Citizen } from '@paxon/citizen'
import { type Law, voidingBody } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { Island } from '../../../../testing/priest/island.ts'

const NAMES = ['alpha', 'beta', 'gamma']
const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i))
const ignore = () => {}

/** Aborts a write once it is sent, and expects an unknown outcome. */
async function abortInFlight(island: Island, write: (options: { signal: AbortSignal }) => Promise<unknown>) {
  const aborting = new AbortController()
  const writing = write({ signal: aborting.signal }).catch((error) => error)
  await Promise.resolve()
  await Promise.resolve()
  aborting.abort()
  expect(await settled(island, writing)).toMatchObject({ outcome: 'unknown' })
}

/** A law of bytes for which every body counts, even an empty one. */
function countingLaw(): Law {
  let count = 0
  return {
    name: 'counting',
    version: 1,
    apply: () => Uint8Array.of(++count),
    query: () => Uint8Array.of(count),
    snapshot: () => Uint8Array.of(count),
    restore: ([saved = 0]) => {
      count = saved
    },
  }
}

test.each<[string, (citizen: Citizen) => Promise<string | null>]>([
  ['get', async (citizen) => (await citizen.get('order')).value],
  ['update', async (citizen) => (await citizen.update('order', () => 'open')).value],
  ['atomically', (citizen) => citizen.atomically(async (tx) => (await tx.get('order')).value)],
])('what %s reports stays true when a frozen priest thaws with the uncertain write', async (_, check) => {
  for (const frozen of ['follower', 'president'] as const) {
    const island = await Island.foundedWith({}, ...NAMES)
    await island.pass(1_500)
    const host = island[frozen]
    const citizen = citizenOf(island, [host.name, ...NAMES.filter((name) => name !== host.name)])
    await settled(island, citizen.put('order', 'open'))
    host.freeze()
    island.clock.after(4_000, () => host.thaw())
    const put = citizen.put('order', 'paid', { deadlineMs: 300 })
    await expect(settled(island, put)).rejects.toMatchObject({ outcome: 'unknown' })
    expect(await settled(island, check(citizen))).toBe('open')
    await island.pass(6_000)
    expect(await settled(island, citizen.get('order'))).toMatchObject({ value: 'open' })
    citizen.close()
  }
})

test.each([
  { freeMiB: 16, hasOlderWrite: false },
  { freeMiB: 16, hasOlderWrite: true },
  { freeMiB: 15, hasOlderWrite: false },
])('no read is contradicted by a write that outlasts full disks: %j', async ({ freeMiB, hasOlderWrite }) => {
  const island = await Island.foundedWith({}, ...NAMES)
  await island.pass(1_500)
  const { follower } = island
  const citizen = citizenOf(island, [follower.name, ...NAMES.filter((name) => name !== follower.name)])
  const leaveFree = async (mebibytes: number) => {
    for (const name of NAMES) island.host(name).disk.freeBytes = () => mebibytes * 2 ** 20
    await island.pass(1_000)
  }
  await settled(island, citizen.put('order', 'open'))
  follower.freeze()
  if (hasOlderWrite) citizen.put('large', 'x'.repeat(60_000), { deadlineMs: 60_000 }).catch(ignore)
  const put = citizen.put('order', 'paid', { deadlineMs: 300 })
  await expect(settled(island, put)).rejects.toMatchObject({ outcome: 'unknown' })
  await leaveFree(freeMiB)
  const read = settled(island, citizen.get('order'))
  if (freeMiB >= 16) {
    expect(await read).toMatchObject({ value: 'open' })
    await expect(settled(island, citizen.put('other', 'x'))).rejects.toMatchObject({ code: 'DISK_FULL' })
  } else {
    await expect(read).rejects.toMatchObject({ code: 'DISK_FULL', outcome: 'none' })
    expect(await settled(island, citizen.get('order', { level: 'local' }))).toMatchObject({ value: 'open' })
  }
  await leaveFree(1_000_000)
  follower.thaw()
  await island.pass(3_000)
  const { value } = await settled(island, citizen.get('order'))
  expect(value).toBe(await read.then(({ value }) => value).catch(() => 'paid'))
  citizen.close()
})

test('a watch that is behind the history gets the state, although full disks refuse a voiding', async () => {
  const island = await Island.foundedWith({ history: 0, snapshotIntervals: { decrees: 10 } }, ...NAMES)
  const citizen = citizenOf(island, NAMES)
  const { decree } = await settled(island, citizen.put('order', 'open'))
  for (let i = 0; i < 60; i++) await settled(island, citizen.put('order', `${i}`.padEnd(20_000)))
  await abortInFlight(island, (options) => citizen.put('order', 'paid', options))
  for (const name of NAMES) island.host(name).disk.freeBytes = () => 2 ** 20
  await island.pass(2_000)
  const { value } = await settled(island, citizen.watch({ key: 'order' }, { after: decree }).next())
  expect(value).toMatchObject({ kind: 'state' })
  citizen.close()
})

test('a voiding that only a read has needed leaves the next write alone', async () => {
  const island = await Island.foundedWith({}, ...NAMES)
  const citizen = citizenOf(island, NAMES)
  await settled(island, citizen.put('order', 'open'))
  await abortInFlight(island, (options) => citizen.put('order', 'paid', options))
  await settled(island, citizen.get('order'))
  await settled(island, citizen.put('order', 'shipped'))
  expect(await settled(island, citizen.get('order'))).toMatchObject({ value: 'shipped' })
  citizen.close()
})

test('the farewell of a client takes nothing from the reserve of full disks', async () => {
  const island = await Island.foundedWith({}, ...NAMES)
  const citizen = citizenOf(island, NAMES)
  const { decree } = await settled(island, citizen.put('order', 'open'))
  for (const name of NAMES) island.host(name).disk.freeBytes = () => 32 * 2 ** 20
  await island.pass(1_000)
  await settled(island, citizen[Symbol.asyncDispose]())
  const reader = citizenOf(island, NAMES)
  expect(await settled(island, reader.get('order'))).toMatchObject({ decree })
  reader.close()
})

test('a law of bytes sees no voiding, also while it is paused', async () => {
  const island = new Island(...NAMES)
  island.god()
  for (const name of NAMES) void island.host(name).start({ law: countingLaw() })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  await island.pass(1_500)
  const { follower, president } = island
  const [citizen, admin] = [citizenOf(island, [follower.name, president.name]), citizenOf(island, [president.name])]
  const body = new Uint8Array(0)
  await settled(island, citizen.propose(body))
  await settled(island, admin.pauseLaw())
  const older = citizen.propose(body, { deadlineMs: 30_000 })
  await abortInFlight(island, (options) => citizen.propose(body, options))
  expect([...(await settled(island, citizen.inquire(body), 500)).answer]).toEqual([1])
  await settled(island, admin.resumeLaw())
  await settled(island, older)
  expect([...(await settled(island, citizen.inquire(body))).answer]).toEqual([2])
  for (const each of [citizen, admin]) each.close()
})

test('a rate limit delays neither the voiding nor a release, and the refused writes pass in order', async () => {
  const island = await RightsIsland.with({})
  const done = <T>(call: Promise<T>, ms?: number) => settled(island, call, ms)
  const admin = island.as('shared', island.president)
  const { secret } = await done(admin.accounts.add('billing', { write: ['billing/'] }))
  const billing = island.as('', island.follower, { secret })
  const held = await done(billing.acquire('billing/lock', { ttlMs: 60_000 }))
  await done(admin.accounts.set('billing', { bandwidth: 1_000 }))
  await done(billing.put('billing/large', 'x'.repeat(60_000)))
  const counts = many(20, () => billing.increment('billing/n'))
  await abortInFlight(island, (options) => {
    const put = billing.put('billing/order', 'paid', options)
    counts.push(...many(20, () => billing.increment('billing/n')))
    return put
  })
  expect(await done(billing.get('billing/order'), 200)).toMatchObject({ value: null })
  expect(await done(held.release(), 200)).toBe(true)
  await done(admin.accounts.set('billing', { bandwidth: null }))
  expect((await done(Promise.all(counts))).map(({ value }) => value)).toEqual(many(40, (i) => i + 1))
  island.closeCitizens()
})

test('calls do not wait for a large older write at a priest without a majority', async () => {
  const island = await Island.foundedWith({}, ...NAMES)
  await island.pass(1_500)
  const { president, follower } = island
  const citizen = citizenOf(island, [follower.name, president.name])
  await settled(island, citizen.put('order', 'open'))
  for (const name of NAMES) if (name !== follower.name) island.hub.cut(follower.name, name)
  await island.pass(3_000)
  const older = citizen.put('large', 'x'.repeat(1_000_000), { deadlineMs: 60_000 })
  await island.pass(600)
  await abortInFlight(island, (options) => citizen.put('order', 'paid', options))
  await settled(island, Promise.all([citizen.put('order', 'shipped'), citizen.get('order')]), 3_000)
  await settled(island, older, 60_000)
  citizen.close()
})

test('large results of runOnce jam no client that has an uncertain write', async () => {
  const island = await Island.foundedWith({}, ...NAMES)
  const citizen = citizenOf(island, NAMES, { network: new MemoryNetwork(island.hub, 'first') })
  const { promise: finished, resolve: finish } = withResolver()
  let runs = 0
  const work = async () => {
    runs += 1
    await finished
    return 'x'.repeat(100_000)
  }
  const jobs = Promise.all(many(25, (job) => citizen.runOnce(`report/${job}`, work)))
  await island.until(() => runs === 25)
  island.delayMs = (from) => (from === 'first' ? 5 : 0)
  citizen.put('key', 'v').catch(ignore)
  await abortInFlight(island, (options) => citizen.put('key', 'v', options))
  citizen.put('key', 'v').catch(ignore)
  finish()
  await settled(island, jobs, 2_000)
  expect(runs).toBe(25)
  citizen.close()
})

function withResolver() {
  let resolve = ignore
  const promise = new Promise<void>((given) => {
    resolve = given
  })
  return { promise, resolve }
}

test('large results of runOnce overtake rate-limited writes in frames that a priest accepts', async () => {
  const island = await RightsIsland.with({})
  const admin = island.as('shared', island.president)
  const { secret } = await settled(island, admin.accounts.add('billing', { write: [''] }))
  const billing = island.as('', island.president, { secret })
  const { promise: finished, resolve: finish } = withResolver()
  let runs = 0
  const work = async () => {
    runs += 1
    await finished
    return 'x'.repeat(100_000)
  }
  const jobs = Promise.all(many(25, (job) => billing.runOnce(`report/${job}`, work)))
  await island.until(() => runs === 25)
  await settled(island, admin.accounts.set('billing', { rate: 30 }))
  for (let i = 0; i < 100; i++) billing.put('key', 'v').catch(ignore)
  await island.pass(50)
  finish()
  await settled(island, jobs)
  expect(runs).toBe(25)
  island.closeCitizens()
})

describe('an account over its limit', () => {
  /** Sends `count` voidings of `length` numbers every 10 ms, and returns how many have become decrees. */
  async function passedOf(rounds: number, count: number, length: number): Promise<number> {
    const island = await RightsIsland.with({})
    const admin = island.as('shared', island.president)
    const { secret } = await settled(island, admin.accounts.add('billing', { write: ['billing/'], bandwidth: 1 }))
    await settled(island, island.as('', island.president, { secret }).put('billing/large', 'x'.repeat(1_000)))
    const raw = island.rawWith(secret, island.president)
    const [session, body] = [await raw.session(), voidingBody(many(length, (i) => i + 1))]
    const ids: number[] = []
    for (let round = 0; round < rounds; round++) {
      ids.push(...many(count, () => raw.ask({ type: 'petition', session, seq: 0, acked: 0, left: 1_000, body })))
      await island.pass(10)
    }
    await island.pass(100)
    island.closeCitizens()
    return ids.filter((id) => raw.repliesTo(id)[0]?.type === 'answer').length
  }

  test('voids the writes of a hundred clients at once', async () => {
    expect(await passedOf(1, 100, 1)).toBe(100)
  })

  test('cannot fill the ledgers with voidings', async () => {
    expect(8_000 * (await passedOf(100, 10, 1_000))).toBeLessThan(100_000)
    expect(await passedOf(100, 10, 1)).toBeLessThan(450)
  })
})

test('pending calls are limited in bytes, and a release is not', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const held = await settled(island, citizen.acquire('lock'))
  const [text, aborting] = ['x'.repeat(2 ** 20), new AbortController()]
  const put = () => citizen.put('key', text, { signal: aborting.signal }).catch(({ code }) => code)
  const puts = many(260, put)
  const released = held.release()
  aborting.abort()
  const codes = await settled(island, Promise.all(puts))
  expect(codes).toEqual(many(260, (i) => (i < 255 ? 'ABORTED' : 'OVERLOADED')))
  expect(await settled(island, released)).toBe(true)
  await settled(island, citizen.put('key', text))
  citizen.close()
})
