import { createSocket } from 'node:dgram'
import dns from 'node:dns'
import { once } from 'node:events'
import fs from 'node:fs'
import { dial, inTime, openPort, reach } from '../../../../testing/messenger/port.ts'
import { WebSocketNetwork } from '../../src/index.ts'
import { lookUp, slowLookupText } from '../../src/websocket/name-lookup.ts'

const [A, AAAA] = [1, 28]
const LOOPBACK = { [A]: [127, 0, 0, 1], [AAAA]: [...Array<number>(15).fill(0), 1] }
type Entry = 'silent' | Partial<Record<number, readonly number[] | 'silent'>>

/** What the name server of this test knows. It denies all other names. */
let zone: Record<string, Entry>
let files: Record<string, string>
let asked: string[]
let resolvers: dns.promises.Resolver[]
let system: jest.SpyInstance

const server = createSocket('udp4', (query, { port, address }) => {
  const labels: string[] = []
  let at = 12
  for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
    labels.push(query.toString('latin1', at + 1, at + 1 + length))
    at += 1 + length
  }
  const [name, type] = [labels.join('.').toLowerCase(), query.readUInt16BE(at + 1)]
  if (type === A) asked.push(name)
  const entry = zone[name]
  const data = entry === 'silent' ? 'silent' : entry?.[type]
  if (data === 'silent') return
  const head = [...query.subarray(0, 2), 0x81, entry ? 0x80 : 0x83, 0, 1, 0, data ? 1 : 0, 0, 0, 0, 0]
  const record = data ? [0xc0, 12, 0, type, 0, 1, 0, 0, 0, 0, 0, data.length, ...data] : []
  server.send(Uint8Array.of(...head, ...query.subarray(12, at + 5), ...record), port, address)
})

const { platform } = process
beforeAll(() => {
  Object.defineProperty(process, 'platform', { value: 'linux' })
  return once(server.bind(0, '127.0.0.1'), 'listening')
})
afterAll(() => {
  Object.defineProperty(process, 'platform', { value: platform })
  server.close()
})
beforeEach(() => {
  zone = {}
  asked = []
  resolvers = []
  files = { '/etc/resolv.conf': 'nameserver 127.0.0.1\nsearch .', '/etc/hosts': '' }
  const { readFileSync } = fs
  const { Resolver } = dns.promises
  jest.spyOn(fs, 'readFileSync').mockImplementation((path, how) => files[String(path)] ?? readFileSync(path, how))
  jest.spyOn(dns.promises, 'Resolver').mockImplementation((options) => {
    const resolver = new Resolver(options)
    resolver.setServers([`127.0.0.1:${server.address().port}`])
    resolvers.push(resolver)
    return resolver
  })
  // A listener looks its host up too.
  const lookup = (name: string, _options: unknown, done: (error: null, all: unknown) => void) =>
    process.nextTick(done, null, [{ address: name === '127.0.0.1' ? name : 'of the system', family: 4 }])
  system = jest.spyOn(dns, 'lookup').mockImplementation(lookup as unknown as typeof dns.lookup)
})
afterEach(() => jest.restoreAllMocks())

const addressesOf = (name: string) =>
  inTime(
    'the lookup',
    new Promise((resolve) => {
      const end = lookUp(name, (_, all) => {
        end()
        resolve(all.map(({ address }) => address))
      })
    }),
  )

test('silent names keep nobody from a live one, are named, and are given up when no dial wants them', async () => {
  zone = { 'a.test': 'silent', 'b.test': 'silent', 'c.test': 'silent', 'live.test': { [A]: LOOPBACK[A] } }
  const network = new WebSocketNetwork()
  const { listener, close } = await openPort(network)
  system.mockClear()
  for (const name of ['a.test', 'b.test', 'c.test'])
    expect(await dial(network, `ws://${name}:1`, { timeoutMs: 20 })).toEqual({
      kind: 'unreachable',
      message: expect.stringContaining(`the lookup of ${name}`),
    })
  const cancelled = resolvers.map((each) => {
    const cancel = each.cancel.bind(each)
    return new Promise((resolve) => jest.spyOn(each, 'cancel').mockImplementation(() => resolve(cancel())))
  })
  ;(await reach(network, `ws://live.test:${listener.port}`)).connection.terminate()
  await close()
  expect(await inTime('the end of the lookups', Promise.all(cancelled))).toHaveLength(3)
  expect(system).not.toHaveBeenCalled()
})

test('a name keeps its last address while the name server is silent, and not once it has another', async () => {
  zone = { 'moves.test': { [A]: [127, 0, 0, 2] } }
  expect(await addressesOf('moves.test')).toEqual(['127.0.0.2'])
  zone = { 'moves.test': 'silent' }
  expect(await addressesOf('moves.test')).toEqual(['127.0.0.2'])
  expect(slowLookupText('ws://moves.test:1')).toBeNull()
  zone = { 'moves.test': { [A]: [127, 0, 0, 3] } }
  while (String(await addressesOf('moves.test')) === '127.0.0.2');
  expect(await addressesOf('moves.test')).toEqual(['127.0.0.3'])
})

test.each<[string, Entry, string[]]>([
  ['both.test', LOOPBACK, ['127.0.0.1', '::1']],
  ['six.test', { [AAAA]: LOOPBACK[AAAA] }, ['::1']],
  ['firewall.test', { ...LOOPBACK, [AAAA]: 'silent' }, ['127.0.0.1']],
])('%s has the addresses of each family that is answered', async (name, entry, addresses) => {
  zone = { [name]: entry }
  expect(await addressesOf(name)).toEqual(addresses)
})

test.each([
  ['search ns.svc svc\noptions ndots:5', 'p-0.p', ['p-0.p.ns.svc', 'p-0.p.svc', 'p-0.p']],
  ['search corp\noptions edns0 ndots:0', 'alpha', ['alpha', 'alpha.corp']],
  ['search old\r\ndomain Corp # ours\r\n', 'beta', ['beta.corp', 'beta']],
  ['search corp', 'gamma.test', ['gamma.test', 'gamma.test.corp']],
  ['search corp', 'delta.', ['delta']],
])('with %j, %s is asked for as %j, and the system only if all are denied', async (settings, name, names) => {
  files['/etc/resolv.conf'] = `nameserver 127.0.0.1\n${settings}`
  expect(await addressesOf(name)).toEqual(['of the system'])
  expect([...new Set(asked)]).toEqual(names)
})

test.each(['listed', 'alias.test', 'localhost', 'printer.local'])('%s is left to the system', async (name) => {
  files['/etc/hosts'] = '# none\n10.0.0.1\tListed alias.test# ours\n'
  expect(await addressesOf(name)).toEqual(['of the system'])
  expect(resolvers).toEqual([])
})
