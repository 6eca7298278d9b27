import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Citizen, ConsumeOptions, WatchEvent } from '@paxon/citizen'
import { KeyValueLaw, putBody } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Watches that go on in the past, with real priests in memory. */

const ALL = ['alpha', 'beta', 'gamma']
const KIB = 1024
const MIB = 1024 * KIB
const OFTEN = { snapshotIntervals: { decrees: 10 } }
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, i) => `${from + i}`)

async function setUp(options: HostOptions = OFTEN, names = ['alpha']) {
  const island = await Island.foundedWith(options, ...names)
  const citizen = citizenOf(island, names)
  const soon = <T>(call: Promise<T>) => settled(island, call, 60_000)
  let written = 0
  /** Puts the next numbers into the key `k`. @returns the last decree */
  async function write(count: number, bytes = 0) {
    let decree = 0
    for (let i = 0; i < count; i++) ({ decree } = await soon(citizen.put('k', `${written++}`.padEnd(bytes))))
    return decree
  }
  /** The numbers that a watch gives up to the last one, or "state". */
  async function read(after: string | number, reader: Citizen = citizenOf(island, names)) {
    const got: unknown[] = []
    const reading = async () => {
      for await (const event of reader.watch({ key: 'k' }, { after })) {
        if (event.kind === 'state') return got.push('state')
        if (event.kind === 'change') got.push(event.changes[0]?.value?.trim())
        if (got.at(-1) === `${written - 1}`) break
      }
      return 0
    }
    await soon(reading())
    reader.close()
    return got
  }
  async function restart(host: Host, meanwhile = () => {}, changed = options) {
    host.kill()
    meanwhile()
    void host.start(changed)
    await island.until(() => host.status.president !== null && host.status.lag === 0)
  }
  const events = citizen.watch({ key: 'k' })
  const { cursor } = (await soon(events.next())).value as WatchEvent
  await events.return?.()
  return { island, alpha: island.host('alpha'), citizen, soon, write, read, restart, cursor }
}

function filesOf({ disk, name }: Host, kind: string): string[] {
  const folder = `island/${name}/snapshots`
  const names = (disk.list(folder) ?? []).filter((file) => file.includes(kind))
  return names.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).map((file) => `${folder}/${file}`)
}

test('each change comes after snapshots and losses of power, and a failed cas is none', async () => {
  const { alpha, citizen, soon, write, read, restart, cursor } = await setUp()
  for (let round = 0; round < 12; round++) {
    await write(7)
    await soon(citizen.cas('k', { if: 'never', to: 'wrong' }))
    await restart(alpha, () => alpha.disk.crash())
  }
  expect(await read(cursor)).toEqual(numbers(84))
  expect(alpha.status.historyFrom).toBe(1)
})

test('a decree that has only been voted for is not sent', async () => {
  const { island, citizen, write, cursor } = await setUp(OFTEN, ALL)
  await write(3)
  const { president } = island
  for (const name of ALL) if (name !== president.name) island.hub.cut(president.name, name)
  const there = citizenOf(island, [president.name])
  for (const each of [citizen, there]) each.put('k', 'unsure').catch(() => {})
  await island.pass(100)
  const got: unknown[] = []
  void (async () => {
    for await (const event of there.watch({ key: 'k' }, { after: cursor }))
      if (event.kind === 'change') got.push(event.changes[0]?.value)
  })()
  await island.pass(300)
  expect(got).toEqual(numbers(3))
})

describe('notes never pass for "nothing has changed" if they are', () => {
  test.each<[string, (host: Host, files: string[]) => void]>([
    ['missing', ({ disk }, [, second = '']) => disk.remove(second)],
    ['all missing, as in a folder of 0.5.0', ({ disk }, files) => files.map((file) => disk.remove(file))],
    ['damaged', ({ disk }, [, second = '']) => disk.flip(second, disk.size(second) - 3, 1)],
    ['cut short', ({ disk }, [, second = '']) => disk.cut(second, 20)],
    [
      'those of other decrees',
      ({ disk }, [, second = '', third = '']) => void disk.create(second).write(disk.read(third, 0, MIB), 0),
    ],
    ['of a law with other answers', ({ disk }, [, second = '']) => disk.rename(second, `${second.slice(0, -4)}0000`)],
  ])('%s', async (_, harm) => {
    const { island, alpha, write, read, restart, cursor } = await setUp()
    await write(45)
    await island.pass(500)
    await restart(alpha, () => harm(alpha, filesOf(alpha, 'notes')))
    const later = await write(1)
    await write(2)
    const got = await read(cursor)
    expect(got).toEqual([...numbers(got.length - 1), 'state'])
    expect(got.length).toBeLessThan(12)
    expect(alpha.status.historyFrom).toBeGreaterThan(20)
    expect(await read(later)).toEqual(['46', '47'])
  })

  test('from a law that was rebuilt', async () => {
    const { island, write, read, restart, cursor } = await setUp(OFTEN, ALL)
    const { follower } = island
    const law = new KeyValueLaw()
    await restart(follower, undefined, { ...OFTEN, law })
    await write(15)
    jest.spyOn(law, 'apply').mockReturnValueOnce(Uint8Array.of(1))
    await write(15)
    await island.until(() => follower.log.some((line) => line.startsWith('law is back')))
    expect(await read(cursor, citizenOf(island, [follower.name]))).toEqual(numbers(30))
  })
})

test('a page that is damaged under a running priest is logged once, and a history names it as the cause', async () => {
  const { island, alpha, citizen, soon, write } = await setUp({})
  await write(40, 20 * KIB)
  await island.pass(500)
  const folder = 'island/alpha/ledger'
  const pages = (alpha.disk.list(folder) ?? []).filter((name) => name.endsWith('.page')).sort()
  const page = `${folder}/${pages[2]}`
  for (let at = 0; at < alpha.disk.size(page); at += KIB) alpha.disk.flip(page, at, 1)
  const readAll = async () => {
    for await (const _ of citizen.history({ key: 'k' }));
  }
  for (const _ of [1, 2])
    await expect(soon(readAll())).rejects.toMatchObject({
      code: 'STATE_GONE',
      message: expect.stringMatching(/alpha.*damaged/),
    })
  expect(alpha.lines.filter(({ event }) => event === 'unreadable')).toMatchObject([
    { why: expect.stringContaining(`${pages[2]}`) },
  ])
})

test('the changes of a subclass are those that it has made, and not those in the decree', async () => {
  class Counting extends KeyValueLaw {
    override apply(decree: Uint8Array, number: number): Uint8Array {
      const answer = super.apply(putBody('k', Buffer.from(decree).includes('"0"') ? 'none' : '1'), number)
      super.apply(putBody('other', ''), number)
      return answer
    }
  }
  const { write, read, cursor } = await setUp({ law: new Counting() })
  await write(2)
  expect(await read(cursor)).toEqual(['none', '1'])
})

test('at least half of the history can be read, with at most five snapshots, whatever backups and restarts come', async () => {
  const { island, alpha, write, read, restart, cursor } = await setUp({
    history: 1_600 * KIB,
    snapshotIntervals: { decrees: 2 },
  })
  const decrees: number[] = []
  for (let i = 0; i < 300; i++) {
    decrees.push(await write(1, 10 * KIB))
    if (i > 290) await restart(alpha)
    await island.pass(100)
    // A put takes up to 14 KiB, with the head of a page or the records around it, and twice that if a start repeats it.
    expect(alpha.status.historyFrom).toBeLessThanOrEqual(decrees.at(i > 290 ? -48 : -57) ?? 1)
    expect(filesOf(alpha, '.snapshot').length).toBeLessThanOrEqual(5)
  }
  const { historyFrom = 0 } = alpha.status
  const kept = decrees.filter((decree) => decree >= historyFrom).length
  expect(await read(historyFrom - 1)).toEqual(numbers(kept, 300 - kept))
  expect([await read(historyFrom - 2), await read(cursor)]).toEqual([['state'], ['state']])
  expect(Number(/-(\d+)\.\w+$/.exec(filesOf(alpha, 'notes')[0] ?? '')?.[1])).toBeGreaterThanOrEqual(
    alpha.status.keptFrom ?? 0,
  )
})

test.each([
  [64 * MIB, true],
  ['all' as const, false],
])('with a history of %s and a disk that fills, it is %s that history is given up', async (history, isGivenUp) => {
  const { island, alpha, write } = await setUp({ ...OFTEN, history })
  await write(60, 40 * KIB)
  await write(130)
  alpha.disk.capacityBytes = alpha.disk.usedBytes + 63.5 * MIB
  await island.pass(2_000)
  expect(alpha.status.historyFrom !== 1).toBe(isGivenUp)
  expect(alpha.lines.filter(({ event }) => event === 'history shortened')).toHaveLength(Number(isGivenUp))
  expect(
    await write(1).then(
      () => 'written',
      ({ code }) => code,
    ),
  ).toBe(isGivenUp ? 'written' : 'DISK_FULL')
})

test('history is given up although the disk lacks less than half of it', async () => {
  const { island, alpha, write } = await setUp()
  await write(60, 40 * KIB)
  await write(130)
  alpha.disk.capacityBytes = alpha.disk.usedBytes + 127.9 * MIB
  await island.pass(5_000)
  expect(alpha.disk.freeBytes()).toBeGreaterThan(128 * MIB)
})

test('notes that could not be written are written with the next ones', async () => {
  const { alpha, write, read, restart, cursor } = await setUp()
  await write(15)
  const { create } = alpha.disk
  alpha.disk.create = (path) => {
    if (!path.includes('notes')) return create(path)
    alpha.disk.create = create
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' })
  }
  await write(30)
  await restart(alpha)
  expect(await read(cursor)).toEqual(numbers(45))
})

test('a watch that is far behind keeps its place while the law is rebuilt', async () => {
  const { island, soon, write, restart, cursor } = await setUp(OFTEN, ALL)
  const { follower } = island
  const law = new KeyValueLaw()
  await restart(follower, undefined, { ...OFTEN, law })
  await write(40, 100 * KIB)
  const events = citizenOf(island, [follower.name]).watch({ key: 'k' }, { after: cursor })
  await soon(events.next())
  await island.pass(500)
  jest.spyOn(law, 'apply').mockReturnValueOnce(Uint8Array.of(1))
  await write(1)
  await island.until(() => follower.log.some((line) => line.startsWith('law is back')))
  for (let i = 0; i < 40; i++) expect((await soon(events.next())).value?.kind).toBe('change')
})

test('a watch ends if the law cannot give its state', async () => {
  const law = new KeyValueLaw()
  const { citizen, soon } = await setUp({ law })
  jest.spyOn(law, 'query').mockImplementation(() => {
    throw new Error('broken')
  })
  await expect(soon(citizen.watch({ key: 'k' }).next())).rejects.toMatchObject({ code: 'REFUSED_BY_LAW' })
})

test('a watch gets the changes from another priest if its own lacks them, and the state only if none has them', async () => {
  const { island, write, read, restart, cursor } = await setUp({ ...OFTEN, history: 0 }, ALL)
  const gamma = island.host('gamma')
  await restart(gamma, undefined, OFTEN)
  for (const name of ['alpha', 'beta']) {
    await write(30, 20 * KIB)
    const host = island.host(name)
    await restart(host, () => filesOf(host, 'notes').map((file) => host.disk.remove(file)))
  }
  expect(await read(cursor, citizenOf(island, ['alpha', 'beta']))).toEqual(['state'])
  expect(await read(cursor)).toEqual(numbers(60))

  const kinds: string[] = []
  void (async () => {
    for await (const { kind } of citizenOf(island, ALL).watch({ key: 'k' }, { after: cursor })) kinds.push(kind)
  })()
  await island.pass(6_000)
  expect(await gamma.priest.metrics()).toMatch(/^paxon_watches\S* 0$/m)
  gamma.kill()
  await write(1)
  expect(await read(cursor)).toEqual(['state'])
  expect(kinds.filter((kind) => kind !== 'seen')).toEqual(Array(61).fill('change'))
})

test('a watch skips nothing if the only priest with the changes ends an outage', async () => {
  const { island, alpha, write, read, restart, cursor } = await setUp(OFTEN, ALL)
  await write(30)
  await island.pass(500)
  await restart(alpha, () => filesOf(alpha, 'notes').map((file) => alpha.disk.remove(file)))
  for (const name of ['beta', 'gamma']) island.host(name).kill()
  island.clock.after(2_000, () => void island.host('gamma').start(OFTEN))
  expect(await read(cursor)).toEqual(numbers(30))
})

test.each([0, 1_500])('a watch gets its changes from a cut-off priest whose disk takes %i ms', async (ms) => {
  const { island, citizen, soon, write, read, restart, cursor } = await setUp(OFTEN, ALL)
  await write(3)
  // The others' history begins well after the last of these changes.
  for (let i = 0; i < 30; i++) await soon(citizen.put('other', ''))
  await island.pass(500)
  for (const host of [island.host('alpha'), island.host('beta')])
    await restart(host, () => filesOf(host, 'notes').map((file) => host.disk.remove(file)))
  for (const name of ['alpha', 'beta']) {
    island.hub.cut(name, 'gamma')
    island.hub.cut('gamma', name)
  }
  await island.pass(3_000)
  await write(1)
  const { history } = Reflect.get(island.host('gamma').priest as object, 'member').store
  const readNow = history.read.bind(history)
  history.read = (...args: unknown[]) => island.clock.after(ms, () => readNow(...args))
  const reader = citizenOf(island, ALL)
  await soon(reader.get('k'))
  expect(await read(cursor, reader)).toEqual(numbers(4))
})

test.each([
  ['before', 'has them'],
  ['after', 'has them'],
  ['before', 'lacks them'],
  ['after', 'lacks them'],
])('a priest that was cut off %s the cursor does not stall a watch, if the third %s', async (when, third) => {
  const { island, citizen, soon, write, read, restart } = await setUp(OFTEN, ALL)
  await soon(citizen.preside('gamma'))
  const cutOff = async () => {
    await island.pass(500)
    for (const name of ['alpha', 'gamma']) {
      island.hub.cut(name, 'beta')
      island.hub.cut('beta', name)
    }
    await island.pass(3_000)
  }
  if (when === 'before') await cutOff()
  const after = await write(1)
  if (when === 'after') await cutOff()
  await write(30)
  await island.pass(500)
  for (const host of (third === 'has them' ? ['alpha'] : ['alpha', 'gamma']).map((name) => island.host(name)))
    await restart(host, () => filesOf(host, 'notes').map((file) => host.disk.remove(file)))
  const reader = citizenOf(island, ALL)
  await soon(reader.get('k'))
  const begunAt = island.clock.now()
  expect(await read(after, reader)).toEqual(third === 'has them' ? numbers(30, 1) : ['state'])
  expect(island.clock.now() - begunAt).toBeLessThan(3_000)
})

test('a cursor gives the state if it is of another parliament, and may come from a file', async () => {
  const { citizen, write, read, cursor } = await setUp()
  await write(2)
  expect(Number.parseFloat(cursor)).toBeNaN()
  for (const saved of [`${cursor}\r\n`, `\uFEFF${cursor} `, `"${cursor}"`, cursor.toUpperCase()])
    expect(await read(saved)).toEqual(['0', '1'])
  for (const decree of [1, 1_000_000]) expect(await read(`p${'f'.repeat(32)}.${decree}`)).toEqual(['state'])
  for (const after of ['', '17', cursor.slice(1)])
    expect(() => citizen.watch({ key: 'k' }, { after })).toThrow(/cursor/)
})

test('a watch that is not read is not told that it has seen all, and holds up no other', async () => {
  const { island, citizen, soon, write, cursor } = await setUp({})
  await write(1)
  const [slow, quiet] = [citizen.watch({ key: 'k' }, { after: cursor }), citizen.watch({ key: 'other' })]
  await soon(Promise.all([slow.next(), quiet.next()]))
  const last = await write(20, 100 * KIB)
  await island.pass(15_000)
  expect((await soon(quiet.next())).value).toMatchObject({ kind: 'seen', decree: last })
  const decrees: number[] = []
  while (decrees.at(-1) !== last) decrees.push((await soon(slow.next())).value?.decree ?? 0)
  expect(new Set(decrees.filter((decree) => decree > last - 20)).size).toBe(20)
})

describe('a slow reader of a long state', () => {
  async function longState() {
    const scene = await setUp({})
    for (const key of ['a', 'b', 'c']) await scene.soon(scene.citizen.put(key, 'x'.repeat(600 * KIB)))
    const events = scene.citizen.watch({ prefix: '' })
    return { ...scene, next: async () => (await scene.soon(events.next())).value as WatchEvent }
  }

  test('gets to its end, and only the last cursor skips the state', async () => {
    const { island, next, write, read } = await longState()
    const first = await next()
    await write(1)
    await island.pass(70_000)
    const rest = [await next(), await next()]
    expect(rest).toMatchObject([{ first: false }, { first: false, more: false }])
    expect([await read(first.cursor), await read(rest[1]?.cursor ?? '')]).toEqual([['state'], ['0']])
  })

  test('starts over only once, even if the priest loses the state each time', async () => {
    const { island, alpha, next, restart } = await longState()
    const pieces: WatchEvent[] = []
    while (pieces.length < 4) {
      pieces.push(await next())
      await island.pass(1_000)
      await restart(alpha)
    }
    expect(pieces).toMatchObject([{ first: true }, { first: true }, { first: false }, { more: false }])
  })
})

test.each([null, 3, 4, 5, 6])('a consumer at a gap is not ready, with an outage after %s ms', async (ms) => {
  const { island, alpha, citizen, soon, write, restart, cursor } = await setUp()
  await write(45)
  await island.pass(500)
  await restart(alpha, () => alpha.disk.remove(`${filesOf(alpha, 'notes')[1]}`))
  // Only one decree after this cursor is missing.
  await soon(citizen.put('consumer', cursor.replace(/\d+$/, `${Number(alpha.status.historyFrom) - 2}`)))
  const consuming = citizen.consume('consumer', { key: 'k' }, () => {}, { onError() {} })
  const endings = Promise.allSettled([consuming.ready, consuming])
  if (ms !== null) {
    await island.pass(ms)
    alpha.kill()
    await island.pass(30_000)
    void alpha.start(OFTEN)
  }
  const gone = { status: 'rejected', reason: { code: 'STATE_GONE' } }
  expect(await soon(endings)).toMatchObject([gone, gone])
})

/** Calls `act` as the next request for a priest's status starts or ends, which is a consumer's check for a gap. */
function atGapCheck(act: () => void, moment: 'start' | 'end' = 'start'): void {
  const listener = (call: unknown) => {
    if (Object(call).kind !== 'status') return
    unsubscribe(`paxon:call:${moment}`, listener)
    act()
  }
  subscribe(`paxon:call:${moment}`, listener)
}

test.each([
  ['is not ready at a gap', true, { status: 'rejected', reason: { code: 'STATE_GONE' } }],
  ['becomes ready without a gap', false, { status: 'fulfilled' }],
])('a consumer whose priest is still opening its ledger %s', async (_, hasGap, ending) => {
  const { island, alpha, citizen, soon, write, restart, cursor } = await setUp()
  await soon(citizen.put('consumer', cursor))
  await write(hasGap ? 45 : 0)
  await island.pass(500)
  await restart(alpha, () => filesOf(alpha, 'notes').map((file) => alpha.disk.remove(file)))
  atGapCheck(() => {
    alpha.kill()
    alpha.syncMs = () => 100
    island.clock.after(2_000, () => void alpha.start(OFTEN))
  })
  const consuming = citizen.consume('consumer', { key: 'k' }, () => {}, { onError() {} })
  consuming.catch(() => {})
  expect(await soon(Promise.allSettled([consuming.ready]))).toMatchObject([ending])
  citizen.close()
})

test('a consumer is not ready at a gap that its lagging priest does not know of yet', async () => {
  const options = { ...OFTEN, history: 0 }
  const { island, citizen, soon, write, cursor } = await setUp(options, ALL)
  await soon(citizen.put('consumer', cursor))
  await island.pass(500)
  const gamma = island.host('gamma')
  gamma.kill()
  for (let round = 0; round < 4; round++) {
    await write(60, 20_000)
    await island.pass(15_000)
  }
  atGapCheck(() => {
    for (const host of [island.host('alpha'), island.host('beta')]) {
      host.kill()
      island.clock.after(8_000, () => void host.start(options))
    }
    island.clock.after(2_000, () => void gamma.start(options))
  })
  const consuming = citizen.consume('consumer', { key: 'k' }, () => {}, { onError() {} })
  const gone = { status: 'rejected', reason: { code: 'STATE_GONE' } }
  expect(await soon(Promise.allSettled([consuming.ready, consuming]))).toMatchObject([gone, gone])
})

type OnGap = NonNullable<ConsumeOptions['onGap']>

/** Stores a consumer's cursor. Only gamma has the 30 changes after it, and gamma is down. */
async function setUpGap() {
  const all = await setUp(OFTEN, ALL)
  const { island, citizen, soon, write, restart, cursor } = all
  await soon(citizen.put('consumer', cursor))
  await write(30)
  await island.pass(500)
  for (const host of [island.host('alpha'), island.host('beta')])
    await restart(host, () => filesOf(host, 'notes').map((file) => host.disk.remove(file)))
  island.host('gamma').kill()
  /** Counts the writes of `k`, whose values count from 0. */
  const consume = (options: ConsumeOptions) =>
    citizen.consume(
      'consumer',
      { key: 'k' },
      async (changes, tx) => tx.put('count', `${Number((await tx.get('count')).value) + changes.length}`),
      { onError() {}, ...options },
    )
  return { ...all, consume }
}

test.each(['an abort', 'a transient error', 'an error of its own'])(
  'a consumer handles no change on top of an unfinished onGap, although the changes have come back: %s',
  async (cause) => {
    const { island, citizen, soon, write, restart, consume } = await setUpGap()
    const stop = new AbortController()
    const rebuild: OnGap = ({ entries }, lock) => citizen.put('count', `${Number(entries[0]?.value) + 1}`, { lock })
    const onGap: OnGap = async (state, lock) => {
      await rebuild(state, lock)
      if (cause === 'an error of its own') throw new Error('the search index is away')
      if (cause === 'a transient error') throw new ParliamentError('NO_PRESIDENT', 'not now')
      stop.abort()
      throw stop.signal.reason
    }
    await soon(Promise.allSettled([consume({ onGap, signal: stop.signal, onError: () => stop.abort() })]))
    await restart(island.host('gamma'))
    void consume({ onGap: rebuild })
    await island.pass(5_000)
    await write(1)
    await island.pass(1_000)
    expect(await soon(citizen.get('count'))).toMatchObject({ value: '31' })
    citizen.close()
  },
)

test('a consumer without onGap keeps its cursor at a gap, and handles the changes when they return', async () => {
  const { island, citizen, soon, restart, cursor, consume } = await setUpGap()
  await expect(soon(consume({}))).rejects.toMatchObject({ code: 'STATE_GONE' })
  expect(await soon(citizen.get('consumer'))).toMatchObject({ value: cursor })
  await restart(island.host('gamma'))
  void consume({})
  await island.pass(5_000)
  expect(await soon(citizen.get('count'))).toMatchObject({ value: '30' })
  citizen.close()
})

test('a consumer whose cursor leads to the state is not ready, although the history is complete', async () => {
  const { citizen, soon, cursor } = await setUp()
  await soon(citizen.put('consumer', cursor.replace(/\d+$/, 'state')))
  const consuming = citizen.consume('consumer', { key: 'k' }, () => {})
  const gone = { status: 'rejected', reason: { code: 'STATE_GONE' } }
  expect(await soon(Promise.allSettled([consuming.ready, consuming]))).toMatchObject([gone, gone])
})

test.each([
  ['before', 'resolves'],
  ['during', 'resolves'],
  ['before', 'throws'],
  ['during', 'throws'],
])("a consumer that starts %s another's onGap is ready only if that closes the gap: it %s", async (start, ending) => {
  const { island, citizen, consume } = await setUpGap()
  const [second, holder, nextHolder] = [citizenOf(island, ALL), citizenOf(island, ALL), citizenOf(island, ALL)]
  let [release, endGap, isReady] = [() => {}, null as (() => void) | null, false]
  const onGap = () =>
    new Promise<void>((resolve, reject) => {
      endGap = ending === 'resolves' ? resolve : () => reject(new Error('each change is needed'))
    })
  const hold = () =>
    new Promise<void>((resolve) => {
      release = resolve
    })
  // Others hold the lock before and after the first consumer, so that the second only waits.
  for (const queue of [() => holder.lead('consumer', hold), () => consume({ onGap })]) {
    queue().catch(() => {})
    await island.pass(1_000)
  }
  void nextHolder.lead('consumer', hold)
  await island.pass(1_000)
  const startSecond = () =>
    second
      .consume('consumer', { key: 'k' }, () => {})
      .ready?.then(
        () => {
          isReady = true
        },
        () => {},
      )
  if (start === 'before') void startSecond()
  await island.pass(5_000)
  release()
  await island.until(() => endGap !== null)
  if (start === 'during') void startSecond()
  await island.pass(5_000)
  expect(isReady).toBe(false)
  endGap?.()
  await island.pass(10_000)
  expect(isReady).toBe(ending === 'resolves')
  for (const each of [citizen, second, holder, nextHolder]) each.close()
})

test.each(['writes', 'deletes'])('an operator who %s the cursor ends the duty to rebuild', async (what) => {
  const { island, citizen, soon, write, restart, cursor, consume } = await setUpGap()
  await expect(soon(consume({ onGap: () => Promise.reject(new Error('a bug')) }))).rejects.toThrow('a bug')
  await restart(island.host('gamma'))
  await expect(soon(consume({}))).rejects.toThrow('must be rebuilt')
  await soon<unknown>(what === 'writes' ? citizen.put('consumer', cursor) : citizen.delete('consumer'))
  await soon(Promise.resolve(consume({}).ready))
  await write(1)
  await island.pass(5_000)
  expect(await soon(citizen.get('count'))).toMatchObject({ value: what === 'writes' ? '31' : '1' })
  citizen.close()
})

test('a consumer that is stopped during its gap check makes no further calls', async () => {
  const { island, citizen, soon, cursor } = await setUp()
  await soon(citizen.put('consumer', cursor))
  const stop = new AbortController()
  const started = jest.fn((call: unknown) => Object(call).kind === 'status' && stop.abort())
  subscribe('paxon:call:start', started)
  await soon(citizen.consume('consumer', { key: 'k' }, () => {}, { signal: stop.signal }))
  started.mockClear()
  await island.pass(1_000)
  unsubscribe('paxon:call:start', started)
  expect(started).not.toHaveBeenCalled()
})

describe('a consumer whose priest lacks changes that another has', () => {
  /** Starts a standby whose round trips take 200 ms from the end of its request for a status on. */
  async function setUpFar(ofCitizen: number, deadlineMs: number) {
    const { island, citizen, soon, restart } = await setUpGap()
    await restart(island.host('gamma'))
    const lock = await soon(citizen.acquire('consumer'))
    const network = new MemoryNetwork(island.hub, 'far')
    const far = citizenOf(island, ['alpha'], { deadlineMs: ofCitizen, learn: true, network })
    await soon(far.get('k'))
    atGapCheck(() => {
      island.delayMs = (from, to) => (from === 'far' || to === 'far' ? 100 : 0)
    }, 'end')
    const handle = jest.fn()
    const { ready } = far.consume('consumer', { key: 'k' }, handle, { deadlineMs, onError() {} })
    return { island, soon, lock, far, handle, ready: Promise.resolve(ready) }
  }

  test("becomes ready and handles them over a link too slow for the citizen's deadline", async () => {
    const { island, soon, lock, far, handle, ready } = await setUpFar(150, 5_000)
    await soon(ready)
    await soon(lock.release())
    await island.pass(10_000)
    expect(handle).toHaveBeenCalled()
    far.close()
  })

  test('becomes ready although its watch takes longer than its own deadline', async () => {
    const { soon, far, ready } = await setUpFar(5_000, 150)
    await expect(soon(ready)).resolves.toBeUndefined()
    far.close()
  })
})
