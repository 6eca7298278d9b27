import {
  AuthenticatedNetwork,
  CONNECTION_RATE,
  CONNECTION_RATE_OF_HOST,
  ConnectionRateLimit,
  type DoorName,
  HOSTS_COUNTED_MAX,
  ManualClock,
  MemoryHub,
  MemoryNetwork,
  nodeMac,
} from '../../src/index.ts'

const admitted = (limit: ConnectionRateLimit, of: number, addressOf: (at: number) => string) =>
  Array.from({ length: of }, (_, at) => limit.admit(addressOf(at))).filter((isIn) => isIn).length
const one = () => '192.0.2.1'
/** So many hosts that the limit of a single one does not matter. */
const many = (at: number) => `192.0.2.${at % 100}`

test.each([
  ['of all hosts', CONNECTION_RATE, many],
  ['of one host', CONNECTION_RATE_OF_HOST, one],
] as const)('%s: a burst is accepted, and then a fixed rate, however many others are refused', (_, rate, addressOf) => {
  const clock = new ManualClock()
  const limit = new ConnectionRateLimit(clock)
  expect(admitted(limit, rate.atOnce + 100, addressOf)).toBe(rate.atOnce)
  clock.advance(0.5)
  expect(admitted(limit, 10, addressOf)).toBe(0)
  for (let second = 0; second < 3; second++) {
    let count = 0
    for (let ms = 0; ms < 1_000; ms++) {
      clock.advance(1)
      count += admitted(limit, 3, addressOf)
    }
    expect(Math.abs(count - rate.perSecond)).toBeLessThanOrEqual(1)
  }
})

test('a door with more places accepts a larger burst, so that all its clients can come from one host', () => {
  expect(admitted(new ConnectionRateLimit(new ManualClock(), 10_240), 20_000, one)).toBe(15_360)
})

test('a pause, however long, allows no larger burst than at the beginning', () => {
  const clock = new ManualClock()
  const limit = new ConnectionRateLimit(clock)
  clock.advance(3_600_000)
  expect(admitted(limit, 3 * CONNECTION_RATE.atOnce, many)).toBe(CONNECTION_RATE.atOnce)
})

test('a host that connects without end leaves most of the rate to others, from the first moment on', () => {
  const clock = new ManualClock()
  const limit = new ConnectionRateLimit(clock)
  for (let ms = 0; ms < 10_000; ms++) {
    admitted(limit, ms === 0 ? 10_000 : 100, one)
    expect(limit.admit(`198.51.100.${ms % 100}`)).toBe(true)
    clock.advance(2)
  }
})

test.each([
  ['::ffff:192.0.2.1', '192.0.2.1', true],
  ['192.0.2.1', '192.0.2.2', false],
  ['2001:db8:0:7::1', '2001:db8:0:7:ffff:ffff:ffff:ffff', true],
  ['2001:db8::1', '2001:db8:0:0:5::', true],
  ['::1', '0:0:0:0:0:0:0:1', true],
  ['2001:db8:0:7::1', '2001:db8:0:8::1', false],
  ['2001:db8::7:1:2:3:4', '2001:db8:0:8:1:2:3:4', false],
])('%s and %s are counted as one host: %p', (first, second, areOne) => {
  const limit = new ConnectionRateLimit(new ManualClock())
  expect(admitted(limit, 2_000, () => first)).toBe(CONNECTION_RATE_OF_HOST.atOnce)
  expect(limit.admit(second)).toBe(!areOne)
})

test('HOSTS_COUNTED_MAX: so many hosts are counted, and beyond that those that connected last', () => {
  /** How often a host that has used up its burst is accepted after so many other hosts have connected. */
  const admittedAfter = (hosts: number, { goesOn = false } = {}) => {
    const clock = new ManualClock()
    const limit = new ConnectionRateLimit(clock)
    expect(admitted(limit, 2_000, one)).toBe(CONNECTION_RATE_OF_HOST.atOnce)
    for (let at = 0; at < hosts; at++) {
      clock.advance(1)
      expect(limit.admit(`host-${at}`)).toBe(true)
      if (goesOn) limit.admit(one())
    }
    return admitted(limit, 2_000, one)
  }
  // In this second it got a quarter of a thousand tokens. If it is forgotten, it gets all that the door has left.
  expect(admittedAfter(HOSTS_COUNTED_MAX - 1)).toBeLessThan(300)
  expect(admittedAfter(HOSTS_COUNTED_MAX)).toBeGreaterThan(500)
  expect(admittedAfter(1.5 * HOSTS_COUNTED_MAX, { goesOn: true })).toBeLessThan(10)
})

test.each([null, 'open sesame, please'])(
  'connections above the rate are rejected with 503, at one door and for one host only, with the secret %p',
  async (secret) => {
    const clock = new ManualClock()
    const hub = new MemoryHub({ later: (ms, call) => clock.after(ms, call) })
    const randomHex = (bytes: number) => '0f'.repeat(bytes)
    const networkOf = (host: string) =>
      new AuthenticatedNetwork(new MemoryNetwork(hub, host), { secret, clock, randomHex, mac: nodeMac })
    let connections = 0
    const door = {
      maxFrameBytes: 1_000,
      maxConnections: 10,
      onConnection: () => {
        connections += 1
      },
    }
    networkOf('host').listen(
      { host: 'host', port: 1, doors: { peer: door, citizen: door }, onGet: () => null },
      () => {},
    )
    const [noisy, other] = [networkOf('noisy'), networkOf('other')]
    const dial = async (name: DoorName, from = noisy) => {
      let outcome = ''
      from.dial({ url: 'ws://host:1', door: name, timeoutMs: 1_000, maxFrameBytes: 1_000 }, (connection, failure) => {
        outcome = failure?.message ?? 'accepted'
        connection?.terminate()
      })
      for (let iteration = 0; iteration < 4; iteration++) {
        clock.advance(0)
        await Promise.resolve()
      }
      return outcome
    }
    for (let at = 0; at < CONNECTION_RATE_OF_HOST.atOnce; at++) expect(await dial('citizen')).toBe('accepted')
    expect(connections).toBe(CONNECTION_RATE_OF_HOST.atOnce)
    expect(await dial('citizen')).toContain('503 Service Unavailable')
    expect(await dial('peer')).toBe('accepted')
    expect(await dial('citizen', other)).toBe('accepted')
    expect(connections).toBe(CONNECTION_RATE_OF_HOST.atOnce + 2)
    clock.advance(4)
    expect(await dial('citizen')).toBe('accepted')
    expect(await dial('citizen')).toContain('503 Service Unavailable')
    for (let at = CONNECTION_RATE_OF_HOST.atOnce + 6; at < CONNECTION_RATE.atOnce + 4; at++)
      expect(await dial('citizen', other)).toBe('accepted')
  },
)
