import { addressesFrom } from '@paxon/citizen'
import { openLedger } from '@paxon/ledger'
import { type Address, birthOf, nameOf } from '@paxon/synod'
import { decodeHello, encodeHello, HELLO_BYTES_MAX, type PeerHello } from '@paxon/wire'
import { type Host, type HostOptions, PORT } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'
import { TestPeer } from '../../../../testing/priest/test-peer.ts'
import { Priest, type PriestOptions } from '../../src/index.ts'
import { helloOf, KnownBatches } from '../../src/peer-hello.ts'

const MOVED = 4711

/** Restarts a priest at another port, as if its port was any free one or its host had got another address. */
async function move(island: Island, name: string, options: HostOptions = {}): Promise<void> {
  island.host(name).kill()
  await island.pass(10)
  void island.host(name).start({ ...options, listen: { host: name, port: MOVED } })
}

/** Checks that decrees pass: a citizen of this priest opens a session. */
async function decree(island: Island, name: string, port?: number): Promise<void> {
  const citizen = island.citizen(name, port)
  citizen.hello()
  expect(await citizen.session()).toBeGreaterThan(0)
}

/** Three priests that know each other, whose god is gone. */
async function withoutGod(): Promise<Island> {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  for (const name of island.names) void island.host(name).start()
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  god.kill()
  return island
}

test('priests that move to other addresses one after the other tell their peers themselves, without a god', async () => {
  const island = await withoutGod()
  for (const name of ['alpha', 'beta']) {
    await move(island, name)
    await island.pass(3_000)
  }
  await decree(island, 'gamma')
  // The two that have moved know each other too.
  island.host('gamma').kill()
  await decree(island, 'alpha', MOVED)
})

test('two priests that move at the same time are found by the third, and find each other as soon as there is a god', async () => {
  const island = await withoutGod()
  await Promise.all(['alpha', 'beta'].map((name) => move(island, name)))
  await decree(island, 'gamma')
  await decree(island, 'alpha', MOVED)
  island.god()
  await island.pass(3_000)
  island.host('gamma').kill()
  await decree(island, 'alpha', MOVED)
})

test('a priest that moves and has lost its seat with a part of its ledger is found, and gets the seat again', async () => {
  const island = await withoutGod()
  const beta = island.host('beta')
  beta.kill()
  const copy = beta.copy()
  void beta.start()
  await island.until(() => beta.status.president !== null)
  for (let i = 0; i < 5; i++) await decree(island, 'beta')
  await island.pass(100)
  beta.kill()
  beta.restore(copy)
  await move(island, 'beta')
  await island.until(() => beta.status.state === 'legislator' && beta.status.incarnation === 2)
})

test('a priest that moves and has lost its ledger is found, although god tells its old address after it has connected', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const beta = island.host('beta')
  island.delayMs = (from, to) => (from === 'god' && to !== 'beta' ? 50 : 0)
  beta.kill()
  beta.wipe()
  await move(island, 'beta')
  await island.until(() => beta.status.applied > 0 && beta.status.applied === island.host('alpha').status.applied)
})

test('a god that has missed a move does not break a connection to the right address', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const gods = ['olympus', 'sinai'].map((host) => new TestGod(island, island.names, null, 64, host))
  const god = { god: ['ws://olympus:4700', 'ws://sinai:4700'] }
  for (const name of island.names) void island.host(name).start(god)
  await island.until(() => gods.every(({ isFounded }) => isFounded))
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  island.hub.cut('alpha', 'sinai')
  island.hub.cut('sinai', 'alpha')
  await move(island, 'alpha', god)
  await island.pass(3_000)
  island.host('beta').kill()
  void island.host('beta').start(god)
  await island.pass(3_000)
  island.host('gamma').kill()
  await decree(island, 'beta')
})

const addressOf = (options: Partial<PriestOptions>) =>
  new Priest({ name: 'alpha', dir: 'island', insecure: true, ...options }).address

test.each([
  ['ws://Alpha.local:4701', 'ws://alpha.local:4701'],
  ['ws://alpha:4701/', 'ws://alpha:4701'],
  ['ws://[FD00:0::1]:4701', 'ws://[fd00::1]:4701'],
  ['wss://alpha.example', 'wss://alpha.example:443'],
  ['ws://alpha:80', 'ws://alpha:80'],
  ['wss://Proxy/Alpha/', 'wss://proxy:443/Alpha'],
])('citizens are told %s as %s, the only form that they accept', (advertiseCitizens, told) => {
  expect(addressOf({ advertiseCitizens }).citizens).toBe(told)
  expect(addressesFrom([told])).toEqual([told])
})

test('an address that is only listened on has the same form', () => {
  const { citizens } = addressOf({ listen: { host: 'Alpha.local', port: 4701 } })
  expect(citizens).toBe('ws://alpha.local:0')
})

test('addresses may have a path; one for citizens with a question mark is refused when the priest enters', async () => {
  expect(addressOf({ advertise: 'wss://Proxy:443/Alpha/' }).peer).toBe('wss://proxy:443/Alpha')
  const advertiseCitizens = 'wss://proxy/alpha?beta'
  expect(() => addressesFrom([advertiseCitizens])).toThrow()
  const island = new Island('alpha')
  const entered = island.host('alpha').start({ advertiseCitizens })
  await island.pass(20)
  await expect(entered).rejects.toMatchObject({
    code: 'USAGE',
    message: expect.stringMatching(/wss:\/\/proxy:443\/alpha\?beta.* wss:\/\/proxy:443\/alpha$/),
  })
})

const HEX = 'f'.repeat(16)
const MOST = Number.MAX_SAFE_INTEGER

/** One of the longest names, of 31 letters. */
const longName = (n: number) => nameOf(`x${n}`.padEnd(31, 'x'))

const book = (url: string) =>
  new Map<string, Address>(Array.from({ length: 61 }, (_, n) => [longName(n), { peer: url, citizens: url }]))

/** The addresses that alpha tells its peers. */
async function toldBy(island: Island): Promise<PeerHello['addresses']> {
  return (await new TestPeer(island).hello()).addresses
}

test('a priest that has learnt of a parliament, and cannot name it yet, passes none of its addresses on', async () => {
  // An empty priest would dial them, and join the first that answers. That may be a refused one of another parliament.
  const island = await Island.founded('beta')
  const alpha = island.host('alpha')
  island.hub.cut('alpha', 'beta')
  void alpha.start()
  await island.pass(100)
  expect(Object.keys(await toldBy(island))).toContain('beta')
  alpha.disk.hang()
  island.hub.mend('alpha', 'beta')
  await island.pass(2_000)
  const { founding, addresses } = await new TestPeer(island).hello()
  expect([founding, addresses.beta]).toEqual([null, undefined])
})

test('a priest keeps 64 addresses, whoever tells them', async () => {
  // Without a parliament it cannot tell which names it needs.
  const island = new Island('alpha', 'beta')
  const god = island.god()
  void island.host('alpha').start()
  await island.until(() => god.greeted === 1)
  const address = { peer: 'ws://x:1', citizens: 'ws://x:1' }
  for (let n = 0; n < 10; n++) {
    const names = Array.from({ length: 20 }, (_, i) => [`name-${n}-${i}`, address])
    god.tell('alpha', { type: 'addresses', addresses: Object.fromEntries(names) })
  }
  await island.pass(50)
  expect(Object.keys(await toldBy(island))).toHaveLength(64)
})

/** Writes addresses into the ledger of a priest that is dead, as an earlier version did without a check. */
function writeAddresses({ disk, name }: Host, addresses: ReadonlyMap<string, Address>): void {
  const later = (call: () => void) => call()
  const options = { disk, folder: `island/${name}`, name, drawBirth: () => birthOf(HEX), now: () => 0, later }
  openLedger(options, (result) => {
    if (!result.ok) throw result.error
    const byName = new Map([...addresses].map(([other, address]) => [nameOf(other), address]))
    result.ledger.append([{ type: 'Addresses', addresses: byName }])
    result.ledger.close(() => {})
  })
}

test('an invalid address is never learnt, wherever it comes from, so that peers can read the hello of a priest', async () => {
  const bad = ['\u0001'.repeat(70), 'ws://"', 'ws://h\u00f6st:1', 'http://x:1', 'ws://x:1#', 'ws://x y:1', 'ws://', '']
  const island = new Island('alpha')
  const god = island.god()
  const alpha = island.host('alpha')
  void alpha.start()
  await island.until(() => alpha.status.president === 'alpha')
  for (const url of bad) await new TestPeer(island, 'alpha', 'omega', book(url)).hello()
  expect(Object.keys(await toldBy(island))).toEqual(['alpha'])
  for (const url of bad) god.tell('alpha', { type: 'addresses', addresses: Object.fromEntries(book(url)) })
  await island.pass(5)
  expect(Object.keys(await toldBy(island))).toEqual(['alpha'])
  alpha.kill()
  writeAddresses(alpha, new Map([...book('\u0001'.repeat(300)), ['beta', { peer: 'ws://b:1', citizens: 'ws://b:1' }]]))
  await island.pass(50)
  void alpha.start({ god: [] })
  await island.until(() => alpha.status.president === 'alpha')
  expect(Object.keys(await toldBy(island))).toEqual(['alpha', 'beta'])
})

test('somebody who uses the name of a priest, but knows nothing of its parliament, cannot say where that priest is', async () => {
  const island = await Island.founded('alpha', 'beta')
  island.host('beta').kill()
  await island.pass(10)
  const stray = new Map([['beta', { peer: 'ws://stray:1', citizens: 'ws://stray:1' }]])
  for (let time = 0; time < 2; time++) {
    const { addresses } = await new TestPeer(island, 'alpha', 'beta', stray).hello()
    expect(addresses.beta?.peer).toBe(`ws://beta:${PORT}`)
  }
})

test('the longest hello of a priest is shorter than the 64 KiB that a priest accepts from one that it dials', async () => {
  const island = await Island.founded('alpha')
  const url = `wss://x/${"'".repeat(292)}`
  expect(url).toHaveLength(300)
  await new TestPeer(island, 'alpha', 'omega', book(url)).hello()
  expect(Object.keys(await toldBy(island))).toHaveLength(62)
  const knownBatches = new KnownBatches()
  for (let n = 0; n < 64; n++) {
    const birth = birthOf(`${n}`.padStart(16, '0'))
    knownBatches.helloReceived(birth, { life: HEX, start: MOST - 1, batch: MOST })
    knownBatches.helloReceived(birth, { life: HEX.replace('f', '0'), start: MOST, batch: MOST })
  }
  const law = { name: '\u0001'.repeat(200), version: MOST }
  const me = { name: longName(0), incarnation: MOST, birth: birthOf(HEX) }
  const roll = Array.from({ length: 31 }, (_, n) => ({ ...me, name: longName(n), weight: MOST }))
  const hello = helloOf({
    versions: [MOST, MOST],
    opened: { start: MOST } as Parameters<typeof helloOf>[0]['opened'],
    ...{ me, life: HEX, batch: MOST, law, knownBatches },
    founding: { parliament: HEX + HEX, roll, alpha: 65_536, law, format: MOST },
    addresses: new Map(Array.from({ length: 64 }, (_, n) => [longName(n), { peer: url, citizens: url }])),
  })
  const bytes = Buffer.concat(encodeHello({ ...hello, to: me.name }))
  expect(decodeHello(bytes)).toEqual({ ...hello, to: me.name })
  expect(bytes.length).toBeLessThan(HELLO_BYTES_MAX)
})
