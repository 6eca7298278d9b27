import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { OpenFeature, type Provider, ProviderEvents } from '@openfeature/server-sdk'
import type { Citizen } from '@paxon/citizen'
import type { Store } from 'express-rate-limit'
import type { RunCoordinator } from 'node-cron'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PaxonStore } from '../../src/entries/express-rate-limit.ts'
import { PaxonCoordinator } from '../../src/entries/node-cron.ts'
import { PaxonProvider } from '../../src/entries/openfeature.ts'

/** The adapters with their real hosts. The types of the variables show that they fit the hosts' interfaces. */

const HOST = join(__dirname, '../../../../testing/processes/adapter-host.js')
const island = new Cluster({ mode: 'up' })
const hosts: ChildProcess[] = []
let citizen: Citizen
let urls: string[]
beforeAll(async () => {
  urls = (await island.start()).priests.map(({ url }) => url)
  citizen = island.citizen()
})
afterAll(async () => {
  await Promise.all(hosts.map((host) => host.kill('SIGKILL') && once(host, 'exit')))
  await OpenFeature.close()
  citizen?.close()
  await island.remove()
})

async function killPresident(): Promise<void> {
  const name = await island.president()
  const old = await island.signal(name, 'SIGKILL')
  await island.becomes(name, 'is back', ({ pid, president }) => pid !== old && president !== null)
}

test('three schedulers run each tick once, and three servers admit exactly 500, while presidents are killed', async () => {
  const ticks: { kind: string; second: number }[] = []
  const ports = await Promise.all(
    [0, 1, 2].map(() => {
      const host = fork(HOST, urls, { execArgv: [] })
      hosts.push(host)
      return new Promise<number>((resolve) =>
        host.on('message', (said: (typeof ticks)[number] | { port: number }) =>
          'port' in said ? resolve(said.port) : ticks.push(said),
        ),
      )
    }),
  )
  const statuses: number[] = []
  const ask = async (port: number) => {
    for (let i = 0; i < 25; i++) statuses.push((await fetch(`http://127.0.0.1:${port}/`, { method: 'HEAD' })).status)
  }
  for (let round = 0; round < 2; round++)
    await Promise.all([killPresident(), ...[...ports, ...ports, ...ports, ...ports].map(ask)])
  expect([200, 429].map((status) => statuses.filter((each) => each === status).length)).toEqual([500, 100])

  const secondsOf = (kind: string) => ticks.filter((tick) => tick.kind === kind).map(({ second }) => second)
  const now = Date.now() / 1_000
  // A busy machine may miss a tick altogether, so only those count for which some instance was told to stand back.
  const asked = secondsOf('skipped')
  const isOver = () =>
    asked.every((second) => secondsOf('coordinator').includes(second)) &&
    ['coordinator', 'runOnce'].every((kind) => secondsOf(kind).some((second) => second > now))
  while (!isOver()) await Promise.race(hosts.map((host) => once(host, 'message')))
  for (const kind of ['coordinator', 'runOnce']) expect(secondsOf(kind)).toEqual([...new Set(secondsOf(kind))])
  for (const host of hosts) host.kill()
})

test('flags follow while the president is killed, and are stale without a majority', async () => {
  await citizen.putAll(Object.entries({ 'flags/dark': 'false', 'flags/name': 'ada', 'flags/sizes': '[1]' }))
  const provider: Provider = new PaxonProvider(citizen)
  await OpenFeature.setProviderAndWait(provider)
  const flags = OpenFeature.getClient()
  const next = (event: ProviderEvents) => new Promise((resolve) => flags.addHandler(event, resolve))
  expect(await flags.getStringValue('name', '')).toBe('ada')
  expect(await flags.getObjectValue('sizes', [])).toEqual([1])
  for (const [flag, errorCode] of Object.entries({ no: 'FLAG_NOT_FOUND', name: 'PARSE_ERROR', dark: 'TYPE_MISMATCH' }))
    expect(await flags.getNumberDetails(flag, 7)).toMatchObject({ value: 7, errorCode })
  const changed = next(ProviderEvents.ConfigurationChanged)
  await killPresident()
  await citizen.put('flags/dark', 'true')
  expect(await changed).toMatchObject({ flagsChanged: ['dark'] })

  const stale = next(ProviderEvents.Stale)
  for (const name of ['alpha', 'beta']) await island.signal(name, 'SIGSTOP')
  await stale
  expect(await flags.getBooleanDetails('dark', false)).toMatchObject({ value: true, reason: 'STALE' })
  const ready = next(ProviderEvents.Ready)
  island.thaw()
  await ready
  expect(await flags.getBooleanDetails('dark', false)).toMatchObject({ value: true, reason: 'STATIC' })
})

test('a hit is taken back without creating a key or going below 0', async () => {
  const store: Store = new PaxonStore(citizen, { prefix: 'logins/' })
  await store.decrement('ada')
  expect(await store.get?.('ada')).toBeUndefined()
  await store.increment('ada')
  for (let i = 0; i < 2; i++) await store.decrement('ada')
  expect(await citizen.get('logins/ada@60000')).toMatchObject({ value: '0', ttlMs: expect.any(Number) })
  await store.resetKey('ada')
  expect(await store.get?.('ada')).toBeUndefined()
})

test('a tick stays taken for an instance whose clock is late', async () => {
  const coordinator: RunCoordinator = new PaxonCoordinator(citizen)
  expect([await coordinator.shouldRun('late', 1), await coordinator.shouldRun('late', 1)]).toEqual([true, false])
  expect((await citizen.get('cron/late')).ttlMs).toBeGreaterThan(3_000_000)
})

test.each([PaxonCoordinator, PaxonStore, PaxonProvider])('%p refuses bad input at once', (Adapter) => {
  expect(() => new Adapter(Promise.resolve(citizen) as never)).toThrow(/must be a Citizen/)
  expect(() => new Adapter(citizen, { prefix: '' })).toThrow(/prefix/)
})
