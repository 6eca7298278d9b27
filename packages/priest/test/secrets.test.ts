import { AuthenticatedNetwork, MemoryNetwork, type Network, nodeMac } from '@paxon/messenger'
import { CLOSE } from '@paxon/wire'
import { PORT } from '../../../testing/priest/host.ts'
import { Island } from '../../../testing/priest/island.ts'
import { Priest } from '../src/index.ts'

const SECRET = 'open sesame, please'
const OTHER = 'shut sesame, please'

const logged = (island: Island, name: string, event: string) =>
  island.host(name).log.filter((line) => line.startsWith(`${event}:`))

test('priests with one secret found a parliament; a citizen without it is told why it cannot connect', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  island.god(island.names, SECRET)
  for (const name of island.names) void island.host(name).start({ secret: SECRET })
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  const citizen = island.greeting('alpha')
  await island.until(() => citizen.closed !== null)
  expect(citizen.closed).toEqual({ code: CLOSE.UNPROVED, reason: expect.stringContaining('--secret-file') })
  expect(citizen.replies).toEqual([])
  expect(logged(island, 'alpha', 'turned away')).toEqual([expect.stringContaining('--secret-file')])
  expect(JSON.stringify(island.names.map((name) => island.host(name).log))).not.toContain(SECRET)
})

test('a priest with another secret keeps trying, each side logs it once, and it takes part after a start with the right one', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god(island.names, SECRET)
  for (const name of island.names) void island.host(name).start({ secret: SECRET })
  await island.until(() => god.isFounded && island.names.every((name) => island.host(name).status.president !== null))
  const gamma = island.host('gamma')
  gamma.kill()
  void gamma.start({ secret: OTHER })
  await island.pass(5_000)
  // In 5 s of trying.
  expect(logged(island, 'gamma', 'god unproved')).toEqual([expect.stringContaining('ws://god:4700')])
  expect(logged(island, 'gamma', 'fault').sort()).toEqual([
    expect.stringContaining('ws://alpha:4701/peer'),
    expect.stringContaining('ws://beta:4701/peer'),
  ])
  for (const name of ['alpha', 'beta']) {
    expect(logged(island, name, 'turned away')).toEqual([expect.stringContaining('gamma')])
    expect(logged(island, name, 'fault')).toEqual([expect.stringContaining('ws://gamma:4701/peer')])
  }
  expect(gamma.status.president).toBeNull()
  gamma.kill()
  void gamma.start({ secret: SECRET })
  await island.until(() => gamma.status.president !== null)
})

test('a priest without a secret logs once that its god has one', async () => {
  const island = new Island('alpha')
  island.god(island.names, SECRET)
  void island.host('alpha').start()
  await island.pass(5_000)
  expect(logged(island, 'alpha', 'god unproved')).toEqual([expect.stringContaining('--secret-file')])
})

test('no byte from somebody who has not proved the secret reaches the core, the doors or the ledger', async () => {
  const island = new Island('alpha')
  island.god(island.names, SECRET)
  const alpha = island.host('alpha')
  void alpha.start({ secret: SECRET })
  await island.until(() => alpha.status.president === 'alpha')
  await island.pass(1_000)
  const closed: number[] = []
  /** Sends what a door would log as a fault. */
  const dial = (network: Network, door: 'peer' | 'citizen', nonce?: string) => {
    const options = { url: `ws://alpha:${PORT}`, door, timeoutMs: 1_000, maxFrameBytes: 1_000_000 }
    network.dial(nonce === undefined ? options : { ...options, nonce }, (connection) => {
      if (connection === null) throw new Error('nobody listens')
      connection.onClose = ({ code }) => closed.push(code)
      connection.send([bytesOf('[{"type":"status","id":1}]')])
      connection.send([bytesOf('{"type":"hello"}')])
    })
  }
  for (const door of ['peer', 'citizen'] as const)
    for (const nonce of [undefined, 'ab'.repeat(16)]) dial(new MemoryNetwork(island.hub, 'stranger'), door, nonce)
  await island.pass(4_000)
  expect(closed).toHaveLength(4)
  expect(logged(island, 'alpha', 'fault')).toEqual([])
  // The same frames reach the doors over connections that have proved the secret.
  closed.length = 0
  const options = {
    secret: SECRET,
    clock: island.clock,
    randomHex: (bytes: number) => 'cd'.repeat(bytes),
    mac: nodeMac,
  }
  for (const door of ['peer', 'citizen'] as const)
    dial(new AuthenticatedNetwork(new MemoryNetwork(island.hub, `${door}-with-secret`), options), door)
  await island.pass(10)
  expect(closed).toEqual(new Array(2).fill(CLOSE.BAD_FRAME))
  expect(logged(island, 'alpha', 'fault')).toHaveLength(2)
})

function bytesOf(json: string): Uint8Array {
  const head = Buffer.from(json)
  const length = Buffer.alloc(4)
  length.writeUInt32LE(head.length)
  return Buffer.concat([length, head])
}

test('a priest that other machines can reach needs a secret, unless `insecure` is set', () => {
  const at = (host: string, more: object = {}) => {
    const listen = { host, port: 4_701 }
    return () => new Priest({ name: 'alpha', dir: 'd', listen, ...more })
  }
  const refused = (message: RegExp) =>
    expect.objectContaining({ code: 'USAGE', outcome: 'none', message: expect.stringMatching(message) })
  for (const host of ['0.0.0.0', '::', '10.0.0.1', 'alpha'])
    expect(at(host)).toThrow(refused(new RegExp(`^${host}:4701 .*secret.*insecure`)))
  expect(at(undefined as unknown as string)).toThrow(refused(/^0\.0\.0\.0:4701 /))
  for (const host of ['127.0.0.1', '::1', 'localhost']) expect(at(host)).not.toThrow()
  expect(() => new Priest({ name: 'alpha', dir: 'd' })).not.toThrow()
  expect(at('0.0.0.0', { secret: SECRET })).not.toThrow()
  expect(at('0.0.0.0', { insecure: true })).not.toThrow()
  expect(at('0.0.0.0', { secret: null })).toThrow(refused(/secret.*insecure/))
  expect(at('127.0.0.1', { secret: 'fifteen letters' })).toThrow(refused(/15 bytes.*16/))
  expect(at('127.0.0.1', { secret: '' })).toThrow(refused(/secret.*empty/))
})

test('a priest that was given the content of a file knows the secret in it', async () => {
  const island = new Island('alpha')
  island.god(island.names, SECRET)
  void island.host('alpha').start({ secret: `\uFEFF${SECRET}\r\n` })
  await island.until(() => island.host('alpha').status.president === 'alpha')
})

test.each<[object, RegExp]>([
  [{ name: undefined }, /^name .*undefined/],
  [{ dir: undefined }, /^dir .*undefined/],
  [{ god: ['ws://god:4700', undefined] }, /^god .*undefined/],
  [{ listen: '127.0.0.1:4701' }, /^listen .*host.*port/],
  [{ listen: { host: '127.0.0.1', port: Number.NaN } }, /^listen .*port/],
  [{ messagebook: 'digset' }, /^messagebook .*"digset"/],
  [{ advertize: 'ws://alpha:4701' }, /"advertize".*advertise/],
])('a priest refuses the options %j', (wrong, named) => {
  const options = { name: 'alpha', dir: 'd', ...wrong }
  const error = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringMatching(named) }
  expect(() => new Priest(options)).toThrow(expect.objectContaining(error))
})

test('the gods of a priest may be one text, as in an environment variable, and lack ws://', async () => {
  const island = new Island('alpha')
  island.god()
  const god = 'ws://nowhere:4700, god:4700,' as unknown as readonly string[]
  void island.host('alpha').start({ god })
  await island.until(() => island.host('alpha').status.president === 'alpha')
})
