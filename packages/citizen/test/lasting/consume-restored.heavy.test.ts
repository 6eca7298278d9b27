import type { Citizen, ConsumeOptions } from '@paxon/citizen'
import { restore } from '@paxon/god'
import { SimulatedDisk } from '@paxon/ledger'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { count, type Handle } from '../../../../testing/citizen/consumers.ts'
import { Island } from '../../../../testing/priest/island.ts'

async function backUp(citizen: Citizen): Promise<Uint8Array> {
  const pieces: Uint8Array[] = []
  for await (const piece of citizen.backup()) pieces.push(piece.slice())
  return Buffer.concat(pieces)
}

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
  const file = await soon(backUp(citizen))
  await soon(citizen.put('o/1', 'not in the backup'))
  await island.pass(8_000)
  await restoreFrom(island, file)
  await soon(citizen.get('any'))
  isBroken = false
  await island.pass(10_000)
  expect(await soon(citizen.get('count'))).toMatchObject({ value: null })
  expect(onGap).toHaveBeenCalledTimes(1)
  citizen.close()
  await soon(consuming)
})

describe('a restore removes the cursor of a running consumer', () => {
  /** Each instance keeps the same index outside the store. The first has handled an order that the backup lacks. */
  async function setUp(hasOnGap: boolean) {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const soon = <T>(call: Promise<T>) => settled(island, call, 60_000)
    const program = (host: string) =>
      citizenOf(island, island.names, { network: new MemoryNetwork(island.hub, host), followRestore: true })
    const shop = program('shop')
    // What an operator did before the backup settles nothing.
    await soon(shop.put('c', 'former'))
    await soon(shop.delete('c'))
    const file = await soon(backUp(shop))
    let index: string[] = []
    const errors: string[] = []
    const start = (host: string) =>
      program(host).consume('c', { prefix: 'o/' }, (changes) => index.push(...changes.map(({ key }) => key)), {
        onGap: hasOnGap ? ({ entries }) => (index = entries.map(({ key }) => key)) : undefined,
        onError: ({ code }) => errors.push(code),
      })
    const first = start('first')
    const ending = Promise.allSettled([first])
    await soon(Promise.resolve(first.ready))
    await soon(shop.put('o/undone', ''))
    await island.until(() => index.length === 1)
    async function restoreAndWrite() {
      await restoreFrom(island, file)
      await soon(shop.get('any'))
      await soon(shop.put('o/new', ''))
    }
    return { island, soon, shop, start, ending, restoreAndWrite, errors, index: () => index }
  }

  test('which rebuilds its results', async () => {
    const { island, restoreAndWrite, index } = await setUp(true)
    await restoreAndWrite()
    await island.pass(15_000)
    expect(index()).toEqual(['o/new'])
  })

  test('which waits for the history of its cursor, and rebuilds if no priest can read that', async () => {
    const { island, restoreAndWrite, errors, index } = await setUp(true)
    const { history } = Reflect.get(island.president.priest as object, 'member').store
    const read = jest.spyOn(Object.getPrototypeOf(history), 'read').mockImplementation(() => {})
    await restoreAndWrite()
    await island.pass(30_000)
    read.mockRestore()
    expect(index()).toEqual(['o/new'])
    expect(errors).not.toContain('STATE_GONE')
  })

  test('which rejects without onGap, and so does the next call', async () => {
    const { soon, start, ending, restoreAndWrite } = await setUp(false)
    await restoreAndWrite()
    expect(await soon(ending)).toMatchObject([{ reason: { code: 'STATE_GONE' } }])
    await expect(soon(start('second'))).rejects.toMatchObject({ code: 'STATE_GONE' })
  })

  test('and a new instance has begun at the present before the old one is back', async () => {
    const { island, soon, start, restoreAndWrite, index } = await setUp(true)
    for (const name of island.names) island.hub.cut('first', name)
    await restoreAndWrite()
    await soon(Promise.resolve(start('second').ready))
    await island.pass(2_000)
    expect(index()).toEqual(['o/undone'])
    for (const name of island.names) island.hub.mend('first', name)
    await island.pass(30_000)
    expect(index()).toEqual(['o/new'])
  })
})

describe.each(['has', 'lacks'])('an instance reconnects late after a restore whose backup %s the cursor', (backup) => {
  async function setUp(onGap?: ConsumeOptions['onGap']) {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const soon = <T>(call: Promise<T>) => settled(island, call, 60_000)
    const program = (host: string) =>
      citizenOf(island, island.names, { network: new MemoryNetwork(island.hub, host), followRestore: true })
    const shop = program('shop')
    const start = (host: string) => program(host).consume('c', { prefix: 'o/' }, count, { onGap, onError() {} })
    const early = await soon(backUp(shop))
    const [late, prompt] = [start('late'), start('prompt')]
    const endings = [late, prompt].map((call) => Promise.allSettled([call]))
    await soon(Promise.all([late.ready, prompt.ready]))
    const file = backup === 'has' ? await soon(backUp(shop)) : early
    for (const name of island.names) island.hub.cut('late', name)
    await restoreFrom(island, file)
    await soon(shop.get('any'))
    await island.pass(30_000)
    /** Lets the late instance back. @returns the count after one more order */
    async function reconnect() {
      for (const name of island.names) island.hub.mend('late', name)
      await island.pass(30_000)
      await soon(shop.put('o/new', ''))
      await island.pass(5_000)
      return (await soon(shop.get('count'))).value
    }
    return { soon, shop, start, endings, reconnect }
  }

  test('and does not repeat a finished rebuild', async () => {
    const onGap = jest.fn()
    const { reconnect } = await setUp(onGap)
    expect(await reconnect()).toBe('1')
    expect(onGap).toHaveBeenCalledTimes(1)
  })

  test.each(['written', 'deleted'])('and goes on from a cursor that an operator has %s', async (what) => {
    const { soon, shop, start, endings, reconnect } = await setUp()
    expect(await soon(Promise.resolve(endings[1]))).toMatchObject([{ reason: { code: 'STATE_GONE' } }])
    const events = shop.watch({ prefix: 'o/' })
    const cursor = `${(await soon(events.next())).value?.cursor}`
    await soon<unknown>(what === 'written' ? shop.put('c', cursor) : shop.delete('c'))
    start('next').catch(() => {})
    expect(await reconnect()).toBe('1')
  })
})
