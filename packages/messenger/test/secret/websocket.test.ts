import { randomBytes } from 'node:crypto'
import { dial, openPort, type Port, reach } from '../../../../testing/messenger/port.ts'
import { RawClient } from '../../../../testing/messenger/raw-client.ts'
import { AuthenticatedNetwork, nodeMac, systemClock, WebSocketNetwork } from '../../src/index.ts'
import { SPARE_SOCKETS } from '../../src/websocket/listen.ts'

const SECRET = 'open sesame, please'
const NONCE = 'ab'.repeat(16)
const withoutSecret = new WebSocketNetwork()
const withSecret = (secret: string | null) =>
  new AuthenticatedNetwork(withoutSecret, {
    secret,
    clock: systemClock,
    randomHex: (bytes) => randomBytes(bytes).toString('hex'),
    mac: nodeMac,
  })

let port: Port
let url: string
beforeEach(async () => {
  port = await openPort(withSecret(SECRET), ['peer'], { maxFrameBytes: 16 * 1024 * 1024 })
  url = `ws://127.0.0.1:${port.listener.port}`
})
afterEach(() => port.close())

const acceptedPeers = () => port.accepted.peer.length

test('any number of silent sockets keeps nobody out, and open connections stay', async () => {
  const first = await reach(withSecret(SECRET), url)
  const silent = Array.from({ length: SPARE_SOCKETS + 100 }, () => new RawClient(port.listener.port))
  await silent[0]?.untilEnd()
  const second = await reach(withSecret(SECRET), url)
  first.send('still here')
  second.send('so am I')
  expect(await port.accepted.peer[0]?.receives(1)).toEqual(['still here'])
  expect(await port.accepted.peer[1]?.receives(1)).toEqual(['so am I'])
  for (const { socket } of silent) socket.destroy()
})

test('a large frame without a proof is neither accepted nor buffered', async () => {
  const unproved = await reach(withoutSecret, url, { nonce: NONCE })
  unproved.connection.send([new Uint8Array(8 * 1024 * 1024)])
  expect((await unproved.ends())?.code).toBe(1006)
  const piecemeal = new RawClient(port.listener.port)
  await piecemeal.upgrade(`/peer?nonce=${NONCE}`)
  // The header of a masked frame of 8 MiB, followed by less data than one frame may have.
  piecemeal.send(Buffer.from('82ff000000000080000000000000', 'hex')).send(Buffer.alloc(1_024))
  await piecemeal.untilEnd()
  expect(acceptedPeers()).toBe(0)
})

test('a wrong secret, a missing one, and one that only the dialler has are each refused with a reason', async () => {
  expect(await dial(withSecret('shut sesame, please'), url)).toEqual({
    kind: 'unproved',
    message: expect.stringContaining('different secrets'),
  })
  const none = await reach(withSecret(null), url)
  // The hello that is under way is longer than what may be sent without a proof. The reason has to arrive nevertheless.
  none.connection.send([new Uint8Array(10_000)])
  expect(await none.ends()).toEqual({
    code: 4008,
    reason: expect.stringContaining('a secret is required'),
  })
  const open = await openPort(withSecret(null))
  const outcome = await dial(withSecret(SECRET), `ws://127.0.0.1:${open.listener.port}`)
  expect(outcome).toMatchObject({
    kind: 'unproved',
    message: expect.stringContaining('the listening side has no secret'),
  })
  await open.close()
  expect([acceptedPeers(), open.accepted.peer.length]).toEqual([0, 0])
})
