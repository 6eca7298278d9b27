import { CLOSE } from '@paxon/wire'
import { type AuthenticatedNetwork, type Connection, type Door, type Mac, nodeMac } from '../../src/index.ts'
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
  const others = Array.from({ length: 3_000 }, (_, i) => ({ secret: `${NEXT} ${i}`, name: 'shop', version: i + 2 }))
  keyring.replace(SECRET, [...others, { secret: BILLING, name: 'billing', version: 1 }])
  for (const [at, done] of waiting.entries()) done(at < 2)
  world.settle()
  expect([names, diallers.map(({ failure }) => failure?.kind)]).toEqual([
    ['billing'],
    [undefined, 'unproved', 'rejected'],
  ])
})
