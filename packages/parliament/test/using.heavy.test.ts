import { God } from '@paxon/god'
import { Priest } from '@paxon/priest'
import { twoPrograms } from '../../../testing/citizen/two-programs.ts'
import { expectWarnings } from '../../../testing/warnings.ts'
import { PaxonProvider } from '../src/entries/openfeature.ts'

/** Whatever a program can close or end is ended with its `using` or `await using` block. */

test('a mirror stops following its keys', async () => {
  const { ada, bob, soon, island } = await twoPrograms()
  const mirrors = [ada.mirror({ key: 'k' }), ada.json('').mirror({ key: 'k' })]
  await soon(bob.put('k', '1'))
  await island.pass(100)
  {
    using _plain = mirrors[0]
    await using _typed = mirrors[1]
  }
  await soon(Promise.all([bob.put('k', '2'), ...mirrors.map(({ done }) => done)]))
  expect(mirrors.map((mirror) => mirror.get('k'))).toEqual(['1', 1])
})

test.each(['watch', 'typed watch', 'leaders', 'watchLock'])('%s ends, even while it awaits an event', async (kind) => {
  const { ada, soon } = await twoPrograms()
  const open = {
    watch: () => ada.watch({ key: 'k' }),
    'typed watch': () => ada.json('').watch({ key: 'k' }),
    leaders: () => ada.leaders('l'),
    watchLock: () => ada.watchLock('l'),
  }[kind]
  const leaveBlock = async () => {
    await using events = open()
    expect(await events.next()).toMatchObject({ done: false })
    return { awaited: events.next() }
  }
  expect(await soon((await soon(leaveBlock())).awaited)).toMatchObject({ done: true })
})

test('the other iterations end', async () => {
  const { ada, soon } = await twoPrograms()
  await soon(Promise.all(['a', 'b'].flatMap((name) => [ada.put(name, '1'), ada.acquire(name)])))
  const { decree } = await soon(ada.put('c', '1'))
  const past = ada.past({ prefix: '' }, { before: decree })
  for (const items of [ada.list({}), ada.json('').list(), ada.listLocks(), past, ada.backup()]) {
    const iterator = items[Symbol.asyncIterator]()
    const leaveBlock = async () => {
      await using _ = items
      expect(await iterator.next()).toMatchObject({ done: false })
    }
    await soon(leaveBlock())
    expect(await soon(iterator.next())).toMatchObject({ done: true })
  }
})

test.each([0, 1])('a loop that outlives its history throws after %i changes, and never looks whole', async (count) => {
  const { ada, soon } = await twoPrograms()
  await soon(Promise.all(['a', 'b', 'c'].map((key) => ada.put(key, '1'))))
  const leaveBlock = async () => {
    await using history = ada.history({ prefix: '' })
    if (count > 0) await history[Symbol.asyncIterator]().next()
    return Array.fromAsync(history)
  }
  await expect(soon(leaveBlock())).rejects.toMatchObject({ code: 'ABORTED' })
})

test('a history ends at once in an outage', async () => {
  const { ada, soon, cut, island } = await twoPrograms()
  await soon(ada.put('a', '1'))
  cut('ada')
  const begunAt = island.clock.now()
  const leaveBlock = async () => {
    await using history = ada.history({ prefix: '' })
    Array.fromAsync(history).catch(() => {})
  }
  await soon(leaveBlock())
  expect(island.clock.now() - begunAt).toBeLessThan(100)
})

test('a consumer commits its batch and releases its lock', async () => {
  const { ada, soon, pause, read, holders } = await twoPrograms()
  const leaveBlock = async () => {
    const begun = Promise.withResolvers<void>()
    await using consumer = ada.consume('c', { prefix: 'in/' }, async (_, tx) => {
      begun.resolve()
      await pause(500)
      tx.put('out', 'handled')
    })
    await consumer.ready
    await Promise.all([ada.put('in/1', ''), begun.promise])
  }
  await soon(leaveBlock())
  expect([await read('out'), await holders('c')]).toEqual(['handled', []])
})

test.each(['awaited in the block', 'in the last batch'])(
  'the failure of a consumer is thrown once: %s',
  async (when) => {
    const { ada, soon, pause } = await twoPrograms()
    const failure = new Error('of the handler')
    const leaveBlock = async () => {
      const begun = Promise.withResolvers<void>()
      await using consumer = ada.consume('c', { prefix: 'in/' }, async () => {
        begun.resolve()
        await pause(500)
        throw failure
      })
      await consumer.ready
      await Promise.all([ada.put('in/1', ''), when === 'in the last batch' ? begun.promise : consumer])
    }
    expect(await soon(leaveBlock().catch((error) => error))).toBe(failure)
    expectWarnings('PAXON_BAD_CHANGE')
  },
)

test('a provider of flags lets go of them', async () => {
  const { ada, soon } = await twoPrograms()
  await soon(ada.put('flags/on', 'true'))
  const provider = new PaxonProvider(ada)
  {
    await using _ = provider
    await soon(provider.initialize())
  }
  await expect(provider.resolveBooleanEvaluation('on')).rejects.toMatchObject({ code: 'PROVIDER_NOT_READY' })
})

test('a priest leaves', async () => {
  const priest = new Priest({ name: 'alpha', dir: 'nowhere' })
  {
    await using _ = priest
  }
  await expect(priest.ready()).rejects.toMatchObject({ code: 'CLOSED' })
})

test('god frees its port', async () => {
  let port = 0
  for (const _ of [1, 2]) {
    await using god = new God({ port })
    await god.enter()
    port = god.port
  }
  expect(port).toBeGreaterThan(0)
})
