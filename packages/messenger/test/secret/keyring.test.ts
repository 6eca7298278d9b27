import { CLOSE } from '@paxon/wire'
import {
  type AuthenticatedNetwork,
  type Connection,
  type Door,
  type Mac,
  nodeMac,
  SecretProofs,
} from '../../src/index.ts'
import { Dialler, ProtectedDoors, SECRET } from './protected-doors.ts'

const NEXT = 'the next secret of all'
const BILLING = 'the secret of billing'
const shared = (secret: string) => ({ secret, name: null })

/** A listener with a door for peers, and one for citizens that also takes named secrets. */
function listening(mac: Mac = nodeMac, catchUp?: Door['catchUp']) {
  const world = new ProtectedDoors()
  const network = world.network('priest', SECRET, mac)
  const names: (string | null)[] = []
  const peer = { maxFrameBytes: 1_000, maxConnections: 9, onConnection: () => names.push(null) }
  const citizen = {
    ...peer,
    ...(catchUp && { catchUp }),
    onNamedConnection: (_: Connection, name: string) => names.push(name),
  }
  network.listen({ host: '', port: 4700, doors: { peer, citizen }, onGet: () => null }, () => {})
  let hosts = 0
  const dialFrom = (from: AuthenticatedNetwork, host: string, door: 'peer' | 'citizen' = 'citizen') => {
    const dialler = new Dialler()
    from.dial({ url: `ws://${host}:4700`, door, timeoutMs: 1_000, maxFrameBytes: 1_000 }, dialler.done)
    world.settle()
    return dialler
  }
  const dial = (secret: string, door?: 'peer') => dialFrom(world.network(`client${++hosts}`, secret), 'priest', door)
  const { keyring } = network
  if (keyring === null) throw new Error('it has a secret')
  return { world, network, keyring, names, dial, dialFrom }
}

test('each accepted secret gets its own proof, and a named one opens only a door that asks for names', () => {
  const { keyring, names, dial } = listening()
  keyring.replace(SECRET, [shared(NEXT), { secret: `${BILLING}\r\n`, name: 'billing' }])
  const diallers = [dial(SECRET), dial(NEXT), dial(NEXT, 'peer'), dial(BILLING)]
  expect(diallers.map(({ failure }) => failure)).toEqual([null, null, null, null])
  expect(names).toEqual([null, null, null, 'billing'])
  expect([dial(BILLING, 'peer'), dial('a secret of nobody')]).toMatchObject(
    Array(2).fill({ failure: { kind: 'unproved' } }),
  )
  expect(names).toHaveLength(4)
})

test('connections are closed when their secret is left out or gets another name, and the others stay', () => {
  const { world, keyring, dial } = listening()
  keyring.replace(SECRET, [shared(SECRET), shared(NEXT), { secret: BILLING, name: 'billing' }])
  const [old, ended, next, billing] = [dial(SECRET), dial(SECRET), dial(NEXT), dial(BILLING)]
  expect(keyring.connectionsOnOthers).toBe(1)
  keyring.replace(NEXT, [shared(SECRET), shared(NEXT), { secret: BILLING, name: 'billing' }])
  world.settle()
  expect([old.closed, next.closed, billing.closed, keyring.connectionsOnOthers]).toEqual([null, null, null, 2])
  ended.connection?.terminate()
  world.settle()
  expect(keyring.connectionsOnOthers).toBe(1)
  keyring.replace(NEXT, [{ secret: BILLING, name: 'shop' }])
  world.settle()
  expect([old.closed?.code, next.closed, billing.closed?.code]).toEqual([CLOSE.GOING, null, CLOSE.GOING])
  expect(dial(SECRET).failure?.kind).toBe('unproved')
})

test('dialled connections are closed when the own secret changes, and an accepted secret never dials', () => {
  const { world, network, keyring, dialFrom } = listening()
  const dialled = dialFrom(network, 'doors')
  keyring.replace(`${SECRET}\n`, [shared(NEXT)])
  world.settle()
  expect(dialled.closed).toBeNull()
  keyring.replace(NEXT, [shared(SECRET)])
  dialled.send(Uint8Array.of(1))
  world.settle()
  expect([dialled.closed?.code, world.frames]).toEqual([CLOSE.GOING, []])
  expect(dialFrom(network, 'doors').failure?.kind).toBe('unproved')
})

test('a secret that is taken away while its proof is being checked opens nothing, on either side', () => {
  const waiting: (() => void)[] = []
  const { world, network, keyring, names, dial, dialFrom } = listening((key, bytes, done) => {
    waiting.push(() => nodeMac(key, bytes, done))
  })
  const [incoming, outgoing] = [dial(SECRET), dialFrom(network, 'doors')]
  keyring.replace(NEXT, [])
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    next()
    world.settle()
  }
  expect([incoming.failure?.kind, outgoing.failure?.kind, names]).toEqual(['unproved', 'unreachable', []])
})

test('a weak secret among the new ones changes nothing', () => {
  const { keyring, dial } = listening()
  expect(() => keyring.replace(NEXT, [shared('short')])).toThrow(expect.objectContaining({ code: 'USAGE' }))
  expect([dial(SECRET).failure, dial(NEXT).failure?.kind]).toEqual([null, 'unproved'])
})

test('an unknown proof is tried again once the door has caught up, and is called wrong only if it could', () => {
  const waiting: ((isCaughtUp: boolean) => void)[] = []
  const { world, keyring, dial, names } = listening(nodeMac, (done) => waiting.push(done))
  const diallers = [dial(BILLING), dial('a secret of nobody'), dial('a secret of nobody')]
  // So many secrets would fill the stack if each were tried in the callback of the one before.
  const others = Array.from({ length: 3_000 }, (_, i) => ({ secret: `${NEXT} ${i}`, name: 'shop' }))
  keyring.replace(SECRET, [...others, { secret: BILLING, name: 'billing' }])
  for (const [at, done] of waiting.entries()) done(at < 2)
  world.settle()
  expect([names, diallers.map(({ failure }) => failure?.kind)]).toEqual([
    ['billing'],
    [undefined, 'unproved', 'rejected'],
  ])
})

describe('the secrets of accounts', () => {
  const saltOf = (n: number) => n.toString(16).padStart(64, '0')
  function secretOf(n: number, main = SECRET, salt = saltOf(n)): string {
    let secret = ''
    new SecretProofs(main, nodeMac).secretOfAccount(`team${n}`, salt, (derived) => {
      secret = derived
    })
    return secret
  }
  function withAccounts(count: number) {
    let macs = 0
    const listener = listening((key, bytes, done) => {
      macs += 1
      nodeMac(key, bytes, done)
    })
    listener.keyring.setAccounts(
      Array.from({ length: count }, (_, n) => ({ name: `team${n}`, salt: saltOf(n), version: n + 1 })),
    )
    listener.dial(SECRET)
    const macsOf = (work: () => unknown) => {
      const before = macs
      work()
      return macs - before
    }
    return { ...listener, macsOf }
  }

  test('a connection, a stranger and a change cost as many HMACs with 4,096 accounts as with 64', () => {
    const [few, many] = [64, 4_096].map((count) => {
      const { keyring, dial, names, macsOf } = withAccounts(count)
      const rotated = [
        { name: 'team0', salt: saltOf(0), version: 1 },
        { name: 'team0', salt: saltOf(9_999), version: 9_999 },
      ]
      const costs = [
        macsOf(() => dial(secretOf(count - 1))),
        macsOf(() => expect(dial('a secret of nobody').failure?.kind).toBe('unproved')),
        macsOf(() => keyring.setAccounts(rotated, ['team0'])),
        macsOf(() => keyring.replace(SECRET, [{ secret: BILLING, name: 'billing' }])),
      ]
      expect(names).toEqual([null, `team${count - 1}`])
      return costs
    })
    expect([few, many]).toEqual(Array(2).fill([3, 0, 2, 0]))
  })

  test('they follow the main secrets, and open no door for peers', () => {
    const { world, keyring, dial } = withAccounts(100)
    keyring.replace(NEXT, [shared(SECRET)])
    const [old, next] = [dial(secretOf(99)), dial(secretOf(99, NEXT))]
    expect([old.failure, next.failure, keyring.connectionsOnOthers]).toEqual([null, null, 2])
    expect(dial(secretOf(99, NEXT), 'peer').failure?.kind).toBe('unproved')
    keyring.replace(NEXT, [])
    world.settle()
    expect([old.closed?.code, next.closed, dial(secretOf(99)).failure?.kind]).toEqual([CLOSE.GOING, null, 'unproved'])
  })
})
