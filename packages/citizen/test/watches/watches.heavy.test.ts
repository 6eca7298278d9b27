import type { WatchEvent } from '@paxon/citizen'
import { KeyValueLaw, leaseBody, lockBody, transactBody, unlockBody } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { drawer } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Watches and lists of the client library, with real priests in memory. */

const ALL = ['alpha', 'beta', 'gamma']

/** Reads until an event fulfils a condition. */
async function readTo(
  island: Island,
  events: AsyncIterator<WatchEvent>,
  isLast: (event: WatchEvent) => boolean,
): Promise<WatchEvent[]> {
  const read: WatchEvent[] = []
  for (;;) {
    const { value } = await settled(island, events.next())
    read.push(value)
    if (isLast(value)) return read
  }
}
const isChange = ({ kind }: WatchEvent) => kind === 'change'

test('a watch of a key tells its state, then each change', async () => {
  const island = await Island.founded(...ALL)
  const citizen = citizenOf(island, ALL)
  const { version } = await settled(island, citizen.put('x', '1'))
  const events = citizen.watch({ key: 'x' })
  const first = await settled(island, events.next())
  expect(first.value).toMatchObject({
    kind: 'state',
    entries: [{ key: 'x', value: '1', version }],
    first: true,
    more: false,
  })
  await settled(island, citizen.put('y', '0'))
  const put = await settled(island, citizen.put('x', '2'))
  const deleted = await settled(island, citizen.delete('x'))
  const changes = [...(await readTo(island, events, isChange)), ...(await readTo(island, events, isChange))]
  expect(changes.filter(isChange)).toMatchObject([
    { kind: 'change', decree: put.decree, changes: [{ key: 'x', value: '2', version: put.version }] },
    { kind: 'change', decree: deleted.decree, changes: [{ key: 'x', value: null, version: deleted.decree }] },
  ])
  citizen.close()
  expect(await settled(island, events.next())).toEqual({ done: true, value: undefined })
})

test('a long state comes in pieces, all as of one decree, and then what was changed meanwhile', async () => {
  const island = await Island.founded(...ALL)
  const citizen = citizenOf(island, ALL)
  const value = 'x'.repeat(400_000)
  const keys = ['a/1', 'a/2', 'a/3', 'a/4', 'a/5', 'a/6']
  for (const key of [...keys, 'b']) await settled(island, citizen.put(key, value))
  const events = citizen.watch({ prefix: 'a/' })
  const [first] = await readTo(island, events, () => true)
  const changed = await settled(island, citizen.put('a/6', 'changed'))
  const rest = await readTo(island, events, isChange)
  const states = [first, ...rest].flatMap((event) => (event?.kind === 'state' ? [event] : []))
  expect(states.length).toBeGreaterThan(2)
  expect(states.flatMap(({ entries }) => entries.map(({ key }) => key))).toEqual(keys)
  expect(states.every((state) => state.entries.every((entry) => entry.value === value))).toBe(true)
  expect(new Set(states.map(({ decree }) => decree)).size).toBe(1)
  expect(states.map(({ first: begins, more }) => [begins, more])).toEqual(
    states.map((_, i) => [i === 0, i < states.length - 1]),
  )
  expect(rest.at(-1)).toMatchObject({ decree: changed.decree, changes: [{ key: 'a/6', value: 'changed' }] })
})

test('all changes of one decree come together', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const events = citizen.watch({ prefix: 'a/' })
  await settled(island, events.next())
  const put = (key: string) => ({ put: key, value: '1' })
  const body = transactBody({ if: [], then: [put('a/1'), put('b'), put('a/2'), { delete: 'a/1' }], else: [] })
  const { decree } = await settled(island, citizen.propose(body))
  const [change] = (await readTo(island, events, isChange)).slice(-1)
  expect(change).toMatchObject({ kind: 'change', decree, changes: [{ key: 'a/2', value: '1', version: decree }] })
})

test('a watch of a lock tells who holds it, now and after each change', async () => {
  const island = await Island.founded(...ALL)
  const citizen = citizenOf(island, ALL)
  const ask = async (body: Uint8Array) => (await settled(island, citizen.propose(body))).decree
  const [mine, theirs] = [await ask(leaseBody(60_000)), await ask(leaseBody(60_000))]
  const events = citizen.watchLock('jobs')
  const holders = async () => (await settled(island, events.next())).value?.holders
  expect(await holders()).toEqual([])
  const lock = (lease: number) => lockBody('jobs', { lease, permits: 1, value: `${lease}`, wait: true })
  const token = await ask(lock(mine))
  expect(await holders()).toEqual([{ token, value: `${mine}`, lease: mine }])
  await ask(lock(theirs))
  const next = await ask(unlockBody('jobs', mine))
  expect(await holders()).toEqual([{ token: next, value: `${theirs}`, lease: theirs }])
  await events.return?.()
  expect(await settled(island, events.next())).toEqual({ done: true, value: undefined })
})

describe('lists', () => {
  test('all pages show the state of the first one, whichever priest is asked for them', async () => {
    const island = await Island.founded(...ALL)
    const citizen = citizenOf(island, ALL)
    for (const key of ['a', 'b', 'c', 'd', 'e']) await settled(island, citizen.put(key, '1'))
    const first = await settled(island, citizen.page({ from: 'b' }, { limit: 2 }))
    await settled(island, citizen.put('d', '2'))
    await settled(island, citizen.delete('e'))
    for (const name of ALL) {
      const other = citizenOf(island, [name])
      const after = `${first.next}`
      const page = await settled(island, other.page({ from: 'b' }, { limit: 2, after }))
      expect(page).toMatchObject({ decree: first.decree, next: null })
      expect(page.entries).toMatchObject([
        { key: 'd', value: '1' },
        { key: 'e', value: '1' },
      ])
      const keys = await settled(island, other.page({ from: 'b' }, { limit: 1, after, values: false }))
      expect(keys.entries).toEqual([{ key: 'd', version: expect.any(Number) }])
    }
  })

  test('STATE_GONE when the priest that kept the state has failed', async () => {
    const island = await Island.founded(...ALL)
    const { president } = island
    const citizen = citizenOf(island, ALL)
    for (const key of ['a', 'b', 'c']) await settled(island, citizen.put(key, '1'))
    const after = `${(await settled(island, citizen.page({}, { limit: 1 }))).next}`
    president.kill()
    await settled(island, citizen.put('d', '1'))
    expect(await failure(island, citizen.page({}, { after }))).toEqual(said('STATE_GONE', 'none'))
  })

  test('the iterator gives all entries, or as many as are wanted', async () => {
    const island = await Island.founded('alpha')
    const citizen = citizenOf(island, ['alpha'])
    for (const key of ['a', 'b', 'c']) await settled(island, citizen.put(key, 'x'.repeat(600_000)))
    const keysOf = async (entries: AsyncIterable<{ readonly key: string }>) => {
      const keys: string[] = []
      for await (const { key } of entries) keys.push(key)
      return keys
    }
    expect(await settled(island, keysOf(citizen.list({})))).toEqual(['a', 'b', 'c'])
    expect(await settled(island, keysOf(citizen.list({ to: 'c' }, { values: false })))).toEqual(['a', 'b'])
    expect(await settled(island, keysOf(citizen.list({}, { limit: 2 })))).toEqual(['a', 'b'])
  })
})

/** Folds events into a map, and checks that each change comes once, in order, and after the state that it changes. */
class Fold {
  readonly map = new Map<string, { readonly value: string; readonly version: number }>()
  decree = 0
  /** How often a state has begun. */
  states = 0
  changes = 0

  add(event: WatchEvent): void {
    if (event.kind === 'state') {
      if (event.first) {
        this.map.clear()
        this.states += 1
        expect(event.decree).toBeGreaterThanOrEqual(this.decree)
      } else expect(event.decree).toBe(this.decree)
      for (const { key, value, version } of event.entries) this.map.set(key, { value, version })
    }
    if (event.kind === 'change') {
      expect(event.decree).toBeGreaterThan(this.decree)
      this.changes += 1
      for (const { key, value, version } of event.changes)
        if (value === null) this.map.delete(key)
        else this.map.set(key, { value, version })
    }
    if (event.kind === 'seen') expect(event.decree).toBeGreaterThanOrEqual(this.decree)
    this.decree = event.decree
  }

  async follow(events: AsyncIterable<WatchEvent>): Promise<void> {
    for await (const event of events) this.add(event)
  }
}

test('what is watched equals what is listed as of the same decree, while priests fail and connections break', async () => {
  const island = await Island.founded(...ALL)
  const writer = citizenOf(island, ALL)
  const chance = drawer(7)
  const folds = ALL.map((_, i) => ({
    fold: new Fold(),
    citizen: citizenOf(island, [...ALL.slice(i), ...ALL.slice(0, i)]),
  }))
  const followed = folds.map(({ fold, citizen }) => fold.follow(citizen.watch({ prefix: 'a/' })))
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const key = `${chance() < 0.8 ? 'a' : 'b'}/${Math.floor(chance() * 20)}`
      await settled<unknown>(
        island,
        chance() < 0.3 ? writer.delete(key) : writer.put(key, `${i}`, { deadlineMs: 30_000 }),
        40_000,
      )
    }
  }
  await write(15)
  for (const name of ALL) {
    const host = island.host(name)
    host.kill()
    await write(15)
    void host.start()
    await island.until(() => host.status.president !== null && host.status.lag === 0)
    for (const other of ALL) island.hub.cut(other, 'citizen')
    await island.pass(300)
    for (const other of ALL) island.hub.mend(other, 'citizen')
    await write(15)
  }
  const { decree, entries } = await settled(island, writer.page({ prefix: 'a/' }))
  await island.until(() => folds.every(({ fold }) => fold.decree >= decree), 60_000)
  for (const { fold, citizen } of folds) {
    expect(Object.fromEntries(fold.map)).toEqual(
      Object.fromEntries(entries.map(({ key, value, version }) => [key, { value, version }])),
    )
    // Whoever has lost a priest has gone on where it was.
    expect(fold.states).toBe(1)
    expect(fold.changes).toBeGreaterThan(50)
    citizen.close()
  }
  await Promise.all(followed)
})

describe('each change comes', () => {
  const MIB = 1024 * 1024

  test('when the network has not taken 10 MiB of changes', async () => {
    const island = await Island.founded('alpha')
    const writer = citizenOf(island, ['alpha'])
    const citizen = citizenOf(island, ['alpha'], { network: new MemoryNetwork(island.hub, 'far') })
    const fold = new Fold()
    const followed = fold.follow(citizen.watch({ prefix: '' }))
    await settled(island, writer.put('a', '1'))
    await island.until(() => fold.changes === 1)
    island.hub.cut('alpha', 'far')
    for (let i = 0; i < 10; i++) await settled(island, writer.put(`b${i}`, `${i}`.repeat(MIB - 1_000)))
    await settled(island, writer.delete('a'))
    island.hub.mend('alpha', 'far')
    await island.until(() => fold.changes === 12)
    expect(fold.states).toBe(1)
    const { version } = await settled(island, writer.put('c', '1'))
    await island.until(() => fold.map.get('c')?.version === version)
    citizen.close()
    await followed
  })

  test('when the program does not read 10 MiB of changes', async () => {
    const island = await Island.founded('alpha')
    const citizen = citizenOf(island, ['alpha'])
    const events = citizen.watch({ prefix: '' })
    const fold = new Fold()
    const read = async () => fold.add((await settled(island, events.next())).value as WatchEvent)
    await read()
    for (let i = 0; i < 10; i++) await settled(island, citizen.put(`b${i}`, `${i}`.repeat(MIB - 1_000)))
    while (fold.map.size < 10) await read()
    expect(fold).toMatchObject({ states: 1, changes: 10 })
  })
})

test('a watch that is late to leave a dead priest gets each change at the next one', async () => {
  const island = await Island.founded(...ALL)
  const { follower, president } = island
  const [citizen, writer] = [citizenOf(island, [follower.name, president.name]), citizenOf(island, [president.name])]
  await settled(island, writer.put('b', '1'))
  await island.until(() => follower.status.applied === president.status.applied)
  const fold = new Fold()
  const followed = fold.follow(citizen.watch({ key: 'a' }))
  await island.until(() => fold.states === 1)
  island.hub.cut(president.name, follower.name)
  for (const value of ['1', '2']) await settled(island, writer.put('a', value))
  follower.kill()
  await island.until(() => fold.map.get('a')?.value === '2')
  expect(fold).toMatchObject({ states: 1, changes: 2 })
  for (const each of [citizen, writer]) each.close()
  await followed
})

test('BAD_REQUEST: a watch after a decree that has not passed', async () => {
  const island = await Island.founded(...ALL)
  const citizen = citizenOf(island, ALL)
  const { decree } = await settled(island, citizen.put('a', '1'))
  const next = citizen.watch({ key: 'a' }, { after: decree + 100 }).next()
  expect(await failure(island, next)).toEqual(said('BAD_REQUEST', 'none', new RegExp(`${decree + 100}.*${decree}`)))
})

test('a priest that is cut off from the majority does not say that nothing has changed, and is left', async () => {
  const island = await Island.founded(...ALL)
  const { follower } = island
  const others = ALL.filter((name) => name !== follower.name)
  const citizen = citizenOf(island, [follower.name, ...others])
  const writer = citizenOf(island, others)
  const fold = new Fold()
  const followed = fold.follow(citizen.watch({ key: 'a' }))
  const [staying, stayed] = [citizenOf(island, [follower.name]), new Fold()]
  const followedThere = stayed.follow(staying.watch({ key: 'a' }))
  await island.until(() => fold.states === 1 && stayed.states === 1)
  for (const name of others) {
    island.hub.cut(name, follower.name)
    island.hub.cut(follower.name, name)
  }
  await island.pass(1_000)
  const told = stayed.decree
  const { decree } = await settled(island, writer.put('a', '1'))
  await island.until(() => fold.decree >= decree, 2_000)
  await island.pass(8_000)
  expect(stayed.decree).toBe(told)
  staying.close()
  await followedThere
  expect(fold).toMatchObject({ states: 1, changes: 1 })
  expect(fold.map.get('a')?.value).toBe('1')
  citizen.close()
  await followed
})

test('break, a signal and close end a watch without an error, and its connection after 10 s', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const stop = new AbortController()
  const read = async (signal?: AbortSignal) => {
    for await (const { decree } of citizen.watch({ key: 'a' }, { signal })) if (signal === undefined) return decree
    return null
  }
  expect(await settled(island, read())).toEqual(expect.any(Number))
  const aborted = read(stop.signal)
  await island.pass(100)
  stop.abort()
  expect(await settled(island, aborted)).toBeNull()
  expect(await settled(island, read(AbortSignal.abort()))).toBeNull()
  const closed = read(new AbortController().signal)
  await island.pass(100)
  citizen.close()
  expect(await settled(island, closed)).toBeNull()
})

test('after a law was rebuilt, its watchers get the state', async () => {
  const island = new Island(...ALL)
  const wrong = new Set<string>()
  island.god()
  for (const name of ALL) {
    const law = new KeyValueLaw()
    const apply = law.apply.bind(law)
    law.apply = (...decree) => (wrong.has(name) ? new Uint8Array([...apply(...decree), 32]) : apply(...decree))
    void island.host(name).start({ law })
  }
  await island.until(() => ALL.every((name) => island.host(name).status.president !== null))
  const { follower } = island
  const writer = citizenOf(island, ALL)
  const citizen = citizenOf(island, [follower.name])
  const fold = new Fold()
  const followed = fold.follow(citizen.watch({ prefix: '' }))
  await settled(island, writer.put('a', '1'))
  await island.until(() => fold.changes === 1)
  wrong.add(follower.name)
  const { decree: twisted } = await settled(island, writer.put('b', '1'))
  await island.until(() => follower.status.applied >= twisted)
  wrong.clear()
  await island.until(() => fold.states === 2)
  const { decree } = await settled(island, writer.put('c', '1'))
  await island.until(() => fold.decree >= decree)
  expect([...fold.map.keys()]).toEqual(['a', 'b', 'c'])
  expect(follower.log.filter((line) => line.startsWith('law rebuilt'))).toHaveLength(1)
  citizen.close()
  await followed
})
