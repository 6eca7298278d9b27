import { restore } from '@paxon/god'
import { SimulatedDisk } from '@paxon/ledger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.js'
import { count, type Handle } from '../../../../testing/citizen/consumers.js'
import { Island } from '../../../../testing/priest/island.js'

/** Stops all priests, and starts them again from a backup. */
async function restoreFrom(island: Island, file: Uint8Array): Promise<void> {
  const [later, dir] = [queueMicrotask, '/restored']
  const disk = new SimulatedDisk({ random: () => 0.5, later })
  let drawn = 0
  const randomHex = (bytes: number) => (++drawn).toString(16).padStart(2 * bytes, 'c')
  await restore({ file, dir, disk, removeFolder() {}, later, randomHex, unixMs: () => 1.8e12 })
  for (const name of island.names) island.host(name).kill()
  await island.pass(100)
  for (const name of island.names) {
    const host = island.host(name)
    host.disk.putBack(host.disk.absolute(`island/${name}`), disk.copyOf(`${dir}/${name}`))
    void host.start()
  }
}

test('a consumer commits nothing from the backlog of the former parliament', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const soon = <T>(call: Promise<T>) => settled(island, call)
  const citizen = citizenOf(island, island.names, { followRestore: true })
  let isBroken = true
  const handle: Handle = (changes, tx) => (isBroken ? Promise.reject(new Error('not now')) : count(changes, tx))
  const onGap = jest.fn()
  const consuming = citizen.consume('c', { prefix: 'o/' }, handle, {
    ttlMs: 60_000,
    retryMs: 60_000,
    onGap,
    onError() {},
  })
  await island.pass(1_000)
  const pieces: Uint8Array[] = []
  const backUp = async () => {
    for await (const piece of citizen.backup()) pieces.push(piece)
  }
  await soon(backUp())
  await soon(citizen.put('o/1', 'not in the backup'))
  await island.pass(8_000)
  await restoreFrom(island, Buffer.concat(pieces))
  await soon(citizen.get('any'))
  isBroken = false
  await island.pass(10_000)
  expect(await soon(citizen.get('count'))).toMatchObject({ value: null })
  expect(onGap).toHaveBeenCalledTimes(1)
  citizen.close()
  await soon(consuming)
})
