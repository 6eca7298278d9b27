import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Citizen, WatchEvent } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { Terminal } from './terminal.ts'

/** The history under `serve`, when priests are away and disks are replaced. The first test ages the parliament. */

jest.setTimeout(180_000)

const terminal = Terminal.forEachTest()
const PARCELS = ['paid', 'shipped', null]
let cluster: Cluster
let shop: Citizen
beforeAll(async () => {
  cluster = new Cluster({ deadlineMs: 60_000, spawn: { env: { ...process.env, PARLIAMENT_HISTORY: '4MiB' } } })
  await cluster.start()
  shop = cluster.citizen(undefined, { deadlineMs: 60_000 })
})
afterAll(() => cluster.remove())

const backUp = async () => {
  for await (const _ of shop.backup());
}

const deleteOften = (count: number) => Promise.all(Array.from({ length: count }, () => shop.delete('other')))

/** Writes other keys until these priests have cut their ledgers beyond a decree that is at most 100 ahead. */
async function age(names: readonly string[], beyond: number): Promise<void> {
  // A ledger is cut by whole pages, and keeps its last 8,192 decrees. So that decree must not share a page with these.
  await deleteOften(100)
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 6; i++) await shop.put('other', 'x'.repeat(500_000))
    for (let i = 0; i < (round === 0 ? 17 : 1); i++) await deleteOften(500)
    await backUp()
    if ((await cluster.statuses([...names])).every((status) => (status?.keptFrom ?? 0) > beyond)) return
  }
  throw new Error('the ledgers are not cut')
}

/** @returns the cursor of a consumer that is off meanwhile */
async function sendParcel(): Promise<string> {
  const events = shop.watch({ key: 'parcel' })
  const { value } = await events.next()
  await events.return?.()
  for (const state of PARCELS) await (state === null ? shop.delete('parcel') : shop.put('parcel', state))
  return value?.cursor ?? ''
}

async function consumed(events: AsyncIterable<WatchEvent>): Promise<unknown[]> {
  const got: unknown[] = []
  for await (const event of events) {
    if (event.kind === 'seen') continue
    if (event.kind !== 'change') return [...got, event.kind]
    if (got.push(event.changes[0]?.value) === PARCELS.length) break
  }
  return got
}

async function* overHttp(name: string, after: string | number): AsyncGenerator<WatchEvent> {
  const { secret = '', tls } = cluster.access
  const request = get(`${cluster.urlOf(name).replace('wss', 'https')}/v1/watch?key=parcel&after=${after}`, {
    ca: `${tls?.ca}`,
    headers: { authorization: `Bearer ${httpToken(secret ?? '')}` },
  })
  try {
    const [input] = await once(request, 'response')
    for await (const line of createInterface({ input }).on('error', () => {})) yield JSON.parse(line)
  } finally {
    request.destroy()
  }
}

async function start(name: string, ...flags: string[]): Promise<void> {
  const { decree } = await shop.get('parcel')
  cluster.startPriest(name, { flags })
  await cluster.becomes(name, 'a voter', ({ state, applied }) => state === 'legislator' && applied >= decree)
}

test('a priest that was off for long keeps its archive, and its door gets the missing changes from the others', async () => {
  await cluster.stopPriest('gamma')
  await start('gamma', '--history', 'all')
  const { decree } = await shop.put('parcel', 'early')
  await cluster.becomes('gamma', 'up to date', ({ held = 0 }) => held >= decree)
  await cluster.stopPriest('gamma')
  await age(['alpha', 'beta'], decree + 100)
  const after = await sendParcel()
  await backUp()
  await cluster.all('agreed', ({ snapshot }) => snapshot?.state === 'agreed', undefined, ['alpha', 'beta'])
  await start('gamma', '--history', 'all')
  await cluster.processOf('gamma').says('history archived')
  expect(await consumed(cluster.citizen('gamma').watch({ key: 'parcel' }, { after }))).toEqual(['state'])
  expect(await consumed(overHttp('gamma', after))).toEqual(PARCELS)

  await shop.put('parcel', 'late')
  const folder = cluster.folderOf('gamma')
  const read = await eventually('the last write', async () => {
    const changes = await terminal.json(['history', folder, 'parcel'])
    return changes.at(-1)?.value === 'late' ? changes : null
  })
  expect(read).toMatchObject([{ value: 'early' }, { value: 'late' }])
  expect((await terminal.run(['history', folder, 'parcel'])).stderr).toMatch(/decrees \d+ to \d+ are missing/)
  const before = (number: number) => ['export', folder, 'parcel', '--before', `${number}`]
  expect(await terminal.json(before(decree + 1))).toMatchObject([{ value: 'early' }])
  expect(await terminal.run(before(decree + 100))).toMatchObject({ code: 2, stdout: '' })
})

test('a consumer gets every change at each priest and over HTTP, after all disks were replaced in turn', async () => {
  const after = await sendParcel()
  await shop.put('consumer', after)
  await cluster.json('backup', '--to', join(cluster.diskOf('alpha'), 'now.backup'))
  for (const name of cluster.names) {
    await cluster.stopPriest(name)
    rmSync(cluster.diskOf(name), { recursive: true })
    await start(name)
  }
  for (const name of cluster.names) {
    expect(await consumed(cluster.citizen(name).watch({ key: 'parcel' }, { after }))).toEqual(PARCELS)
    expect(await consumed(overHttp(name, after))).toEqual(PARCELS)
  }
  const [handled, done] = [new Set<unknown>(), new AbortController()]
  await shop.consume(
    'consumer',
    { key: 'parcel' },
    (changes) => {
      for (const { value } of changes) handled.add(value)
      if (handled.has(null)) done.abort()
    },
    { signal: done.signal },
  )
  expect([...handled]).toEqual(PARCELS)
  expect((await cluster.run('history', 'parcel', '--after', after)).said.map(({ value }) => value)).toEqual(PARCELS)
  expect(await consumed(overHttp('alpha', 0))).toEqual(['state'])
})
