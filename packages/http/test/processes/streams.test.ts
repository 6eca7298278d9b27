import { systemClock } from '@paxon/messenger'
import type { HttpHost } from '@paxon/priest'
import { eventually } from '../../../../testing/eventually.js'
import { HttpIsland, head, linesOf, refused } from '../../../../testing/http/http-island.ts'
import { memoryInUse } from '../../../../testing/memory.ts'
import { HTTP_LIMITS } from '../../src/limits.ts'
import type { OpenRequest } from '../../src/open-request.ts'
import { Streams } from '../../src/watch-and-lock-streams.ts'

let island: HttpIsland
afterEach(() => island.stop())

test('a watch is a line for each event, goes on after a decree, and ends with its connection', async () => {
  island = await HttpIsland.start()
  const { decree } = await island.call('put', { key: 'a b/1', value: 'one' })
  const lines = linesOf(await island.open('/v1/watch?prefix=a+b%2F'))
  expect((await lines.next()).value).toEqual({
    kind: 'state',
    decree,
    cursor: expect.any(String),
    entries: [{ key: 'a b/1', value: 'one', version: decree }],
    first: true,
    more: false,
  })
  const { version } = await island.call('put', { key: 'a b/2', value: 'two\nlines' })
  const change = {
    kind: 'change',
    decree: version,
    cursor: expect.any(String),
    changes: [{ key: 'a b/2', value: 'two\nlines', version }],
  }
  const nextChange = async (from: typeof lines) => {
    for await (const line of from) if (line.kind !== 'seen') return line
  }
  expect(await nextChange(lines)).toEqual(change)
  expect(await nextChange(linesOf(await island.open(`/v1/watch?key=a%20b/2&after=${decree}`)))).toEqual(change)
  await island.metricBecomes('paxon_http_streams', 0)
  await island.metricBecomes('paxon_watches', 0)
})

test('a stream goes on after a cursor, and one of another parliament gives the state', async () => {
  island = await HttpIsland.start()
  const first = async (query: string) => {
    for await (const line of linesOf(await island.open(`/v1/watch?key=k${query}`)))
      if (line.kind !== 'seen') return line
  }
  const { cursor } = await first('')
  for (const value of ['paid', 'shipped']) await island.call('put', { key: 'k', value })
  const paid = await first(`&after=${cursor}`)
  expect(paid).toMatchObject({ changes: [{ value: 'paid' }] })
  expect(await first(`&after=${paid.cursor}`)).toMatchObject({ changes: [{ value: 'shipped' }] })
  expect(await first(`&after=p${'0'.repeat(32)}.999`)).toMatchObject({ kind: 'state' })
  expect(await island.ask('/v1/watch?key=k&after=yesterday')).toMatchObject({ status: 400 })
})

test('no changes are gathered for a reader that is behind, and it goes on where it was', async () => {
  island = await HttpIsland.start()
  const citizen = island.citizen()
  const host = { name: 'alpha', clock: systemClock, isInTouch: () => true } as HttpHost
  const stop = new AbortController()
  const kinds: string[] = []
  let drain = () => {}
  // Only the first line finds no room.
  const request = {
    caller: { record: null },
    signal: stop.signal,
    beginStream: () => {},
    writeLine: ({ kind }: { kind: string }) => kinds.push(kind) > 1,
    drained: () => new Promise<void>((resolve) => (drain = resolve)),
  } as unknown as OpenRequest
  const served = new Streams(host, HTTP_LIMITS).serve(request, citizen, { key: 'k' }, {})
  await eventually('the state', () => kinds[0] ?? null)
  await island.metricBecomes('paxon_watches', 0)
  await citizen.put('k', 'meanwhile')
  expect(kinds).toEqual(['state'])
  drain()
  await eventually('the change', () => kinds.includes('change') || null)
  expect(kinds.filter((kind) => kind !== 'seen')).toEqual(['state', 'change'])
  stop.abort('gone')
  await expect(served).rejects.toBe('gone')
})

test('a reader of a long state that falls far behind misses nothing', async () => {
  island = await HttpIsland.start()
  const citizen = island.citizen()
  const value = 'v'.repeat(400_000)
  for (const key of ['1', '2', '3', '4']) await citizen.put(key, value)
  const lines = linesOf(await island.open('/v1/watch?prefix='))
  const seen = new Map<string, number>()
  const readTo = async (decree: number) => {
    for (let line = (await lines.next()).value; ; line = (await lines.next()).value) {
      if (line.first) seen.clear()
      for (const { key, version } of line.entries ?? line.changes ?? []) seen.set(key, version)
      if (line.decree >= decree && !line.more) return
    }
  }
  await readTo(0)
  expect(seen.size).toBe(4)
  await island.metricBecomes('paxon_watches', 1)
  let written = 0
  await eventually('the end of the watch', async () => {
    // The kernel chooses how much the sockets hold, up to tens of megabytes.
    await citizen.put(`more/${written++}`, value)
    return (await island.metric('paxon_watches')) === 0 || null
  })
  expect(await island.metric('paxon_http_streams')).toBe(1)
  await readTo((await citizen.put('last', '')).decree)
  const all = new Map<string, number>()
  for await (const { key, version } of citizen.list({}, { values: false })) all.set(key, version)
  expect(Object.fromEntries(seen)).toEqual(Object.fromEntries(all))
})

test('without a president a stream ends, and calls are 503', async () => {
  island = await HttpIsland.start({ priests: 2, limits: { outOfTouchMs: 200 } })
  await island.call('put', { key: 'k', value: '' })
  const lines = linesOf(await island.open('/v1/watch?key=k'))
  // A follower passes the answer to a put on before it knows that the decree has passed. Its state shows that it does.
  expect((await lines.next()).value).toMatchObject({ kind: 'state', entries: [{ key: 'k' }] })
  island.priests[1]?.setPresent(false)
  let last: unknown
  for await (const line of lines) last = line
  expect(last).toMatchObject({ kind: 'error', error: { code: 'NO_PRESIDENT' } })
  expect(await island.post('get', { key: 'k', deadlineMs: 200 })).toMatchObject({
    status: 503,
    json: { error: { outcome: 'none' } },
  })
  expect(await island.ask('/v1/watch?key=k&deadlineMs=200')).toMatchObject({ status: 503 })
  expect(await island.ask('/v1/keys/k?level=local')).toMatchObject({ status: 200, text: '' })
})

test('a priest that leaves ends its streams, and takes those who wait for a lock out of its queue', async () => {
  island = await HttpIsland.start({ priests: 3, limits: { finishMs: 1_400 } })
  const citizen = island.citizen(island.priests[1])
  await citizen.acquire('l', { ttlMs: 600_000 })
  const waiting = island.post('lock', { name: 'l', ttlMs: 600_000 })
  const waitersBecome = (count: number) =>
    eventually('the queue', async () => (await citizen.lockStatus('l')).waiting.length === count || null)
  await waitersBecome(1)
  const lines = linesOf(await island.open('/v1/watch?key=k'))
  await island.priest.leave()
  expect(await waiting).toMatchObject(refused(503, 'UNREACHABLE'))
  let last: unknown
  for await (const line of lines) last = line
  expect(last).toMatchObject({ kind: 'error', error: { code: 'UNREACHABLE' } })
  await waitersBecome(0)
})

test('a stream that waits does not keep its last event in memory', async () => {
  island = await HttpIsland.start()
  const [streams, bytes] = [8, 500_000]
  await island.call('put', { key: 'k', value: 'v'.repeat(bytes) })
  // The median counts, since other memory that is freed during one round would hide that round's events.
  const growths: number[] = []
  for (let round = 0, before = memoryInUse().heapUsed; round < 5; round++) {
    for (let i = 0; i < streams; i++) {
      const raw = await island.raw(head('GET /v1/watch?key=k'))
      await raw.gets('"more"')
      raw.received = ''
    }
    const { heapUsed } = memoryInUse()
    growths.push(heapUsed - before)
    before = heapUsed
  }
  expect(growths.toSorted((a, b) => a - b)[2]).toBeLessThan((streams * bytes) / 2)
})
