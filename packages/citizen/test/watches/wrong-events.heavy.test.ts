import { once } from 'node:events'
import type { ConsumeOptions } from '@paxon/citizen'
import { KeyValueLaw } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

const memberOf = (host: Host) => Reflect.get(host.priest as object, 'member')

async function readRest(items: AsyncIterator<unknown>): Promise<void> {
  while (!(await items.next()).done);
}

/** A follower whose memory a test can damage, and a client that is connected to it and knows the other priests. */
async function setUp() {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const done = <T>(call: Promise<T>) => settled(island, call)
  const { president, follower } = island
  const law = new KeyValueLaw()
  follower.kill()
  void follower.start({ law })
  await island.pass(1_500)
  const writer = citizenOf(island, [president.name])
  await done(writer.put('epoch', '10'))
  const reader = citizenOf(island, [follower.name, ...island.names.filter((name) => name !== follower.name)])
  return {
    ...{ island, done, writer, reader, follower, law },
    /** Makes the follower count from 50. Its ledger is read no more, so that the rebuild does not end. */
    async goWrong() {
      await island.pass(500)
      Reflect.get(law, 'entries').get('epoch').value = '50'
      Reflect.get(follower.priest as object, 'parts').ledger.read = () => {}
      await done(writer.increment('epoch'))
      await island.until(() => follower.status.law?.state === 'rebuilding')
    },
  }
}

test('a watch and a mirror that got a wrong event are corrected by the priest to which they move', async () => {
  const { island, done, reader, follower, goWrong } = await setUp()
  const mirror = reader.mirror({ key: 'epoch' })
  const [mirrored, watched]: [unknown[], unknown[]] = [[], []]
  mirror.onChange(([change]) => mirrored.push(change?.value))
  await done(mirror.ready)
  void (async () => {
    for await (const event of reader.watch({ key: 'epoch' }))
      if (event.kind !== 'seen') watched.push((event.kind === 'state' ? event.entries : event.changes)[0]?.value)
  })()
  await goWrong()
  await island.pass(10_000)
  const all = ['10', '51', '11']
  expect({ mirrored, watched, inTouch: mirror.inTouch }).toEqual({ mirrored: all, watched: all, inTouch: true })
  expect(follower.status.law?.state).toBe('rebuilding')
  reader.close()
})

test('a history that may have had wrong changes does not go on at another priest', async () => {
  const { island, done, writer, reader, goWrong } = await setUp()
  for (let i = 0; i < 20; i++) await done(writer.put('large', 'x'.repeat(500_000)))
  const changes = reader.history({ key: 'large' })[Symbol.asyncIterator]()
  await done(changes.next())
  await goWrong()
  expect(await failure(island, readRest(changes))).toEqual(said('STATE_GONE', 'none'))
  reader.close()
})

test('a watch is corrected also if the law of its priest fails without a rebuild', async () => {
  const { island, done, writer, reader, follower, law } = await setUp()
  const mirror = reader.mirror({ key: 'epoch' })
  const mirrored: unknown[] = []
  mirror.onChange(([change]) => mirrored.push(change?.value))
  await done(mirror.ready)
  await island.pass(500)
  memberOf(follower).lawKeeper.wasRebuilt = true
  Reflect.get(law, 'entries').get('epoch').value = '50'
  await done(writer.increment('epoch'))
  await island.pass(10_000)
  expect([follower.status.law?.state, mirrored]).toEqual(['not deterministic', ['10', '51', '11']])
  reader.close()
})

test('a past that may have had wrong keys does not go on at another priest', async () => {
  const { island, done, writer, reader, goWrong } = await setUp()
  for (let i = 0; i < 20; i++) await done(writer.put(`large/${i}`, 'x'.repeat(500_000)))
  // Keys are paced by the reader only if they come from a snapshot.
  await done(readRest(writer.backup()))
  const { decree: before } = await done(writer.put('epoch', '10'))
  const keys = reader.past({ prefix: 'large/' }, { before })[Symbol.asyncIterator]()
  await done(keys.next())
  await goWrong()
  expect(await failure(island, readRest(keys))).toEqual(said('STATE_GONE', 'none', /wrong/))
  reader.close()
})

test('a history fails if the priest from which it fetches older changes goes wrong', async () => {
  const { island, done, writer, reader, follower } = await setUp()
  for (let i = 0; i < 20; i++) await done(writer.put('large', 'x'.repeat(500_000)))
  memberOf(follower).store.history.read = (_: number, read: (lack: string) => void) => read('cut')
  const changes = reader.history({ key: 'large' }, { after: 1 })[Symbol.asyncIterator]()
  await done(changes.next())
  const serving = island.names.map((name) => island.host(name)).filter((host) => memberOf(host).store.watches.size > 0)
  expect(serving.map((host) => host === follower)).toEqual([false])
  for (const host of serving) {
    Reflect.get(host.priest as object, 'parts').ledger.read = () => {}
    memberOf(host).lawKeeper.stateDiffers('its snapshot differs')
  }
  expect(await failure(island, readRest(changes))).toEqual(said('STATE_GONE', 'none', /wrong/))
  reader.close()
})

class Subclass extends KeyValueLaw {}

test.each(['a pause', 'the checksum of a restarted peer'])(
  'a watch skips no change because its priest has learnt of %s before the decrees',
  async (news) => {
    const island = new Island('alpha', 'beta', 'gamma')
    const done = <T>(call: Promise<T>) => settled(island, call)
    const [beta, gamma] = [island.host('beta'), island.host('gamma')]
    island.god()
    for (const name of island.names) void island.host(name).start({ law: new Subclass() })
    const [writer, reader] = [citizenOf(island, ['alpha']), citizenOf(island, ['gamma', 'alpha', 'beta'])]
    await island.until(() => island.names.every((name) => island.host(name).get('/ready')?.status === 200))
    await done(writer.preside('alpha'))
    await island.pass(1_000)
    const watched: unknown[] = []
    void (async () => {
      for await (const event of reader.watch({ key: 'count' }))
        if (event.kind !== 'seen') watched.push(event.kind === 'state' ? 'state' : event.changes[0]?.value)
    })()
    await island.until(() => watched.length > 0)
    // This call would make the streams of the HTTP door start over.
    const onWrongEvents = jest.spyOn(memberOf(gamma).options, 'onWrongEvents')
    island.delayMs = (from, to) => (from === 'alpha' && to === 'gamma' ? 700 : 0)
    for (const count of ['1', '2', '3']) await done(writer.put('count', count))
    if (news === 'a pause') void writer.pauseLaw()
    else {
      await island.pass(300)
      beta.kill()
      void beta.start({ law: new Subclass() })
    }
    await island.until(() => gamma.status.law?.state === 'rebuilding')
    await island.pass(8_000)
    expect(watched).toEqual(['state', '1', '2', '3'])
    expect(onWrongEvents).not.toHaveBeenCalled()
    reader.close()
  },
)

describe('a consumer that has committed a wrong change', () => {
  async function setUpConsumer() {
    const all = await setUp()
    const { island, done, writer, reader } = all
    const copies: unknown[] = []
    void (async () => {
      for await (const event of writer.watch({ key: 'copy' }))
        if (event.kind === 'change') copies.push(event.changes[0]?.value)
    })()
    /** Copies `epoch`. `atOther` runs in each batch with another key. */
    const consume = (options: ConsumeOptions, atOther: () => unknown = () => {}) =>
      reader.consume(
        'c',
        { prefix: 'epoch' },
        async (changes, tx) => {
          for (const { key, value } of changes) await (key === 'epoch' ? tx.put('copy', `${value}`) : atOther())
        },
        { onError() {}, maxBatch: 1, ...options },
      )
    const onGap: ConsumeOptions['onGap'] = ({ entries }, lock) => reader.put('copy', `${entries[0]?.value}`, { lock })
    const cursor = async () => (await done(writer.get('c'))).value
    const sleep = (ms: number) => new Promise<void>((resolve) => island.clock.after(ms, resolve))
    return { ...all, copies, consume, onGap, cursor, sleep }
  }

  test('rejects each call without onGap, until one with onGap has rebuilt its results', async () => {
    const { island, done, reader, goWrong, copies, consume, onGap } = await setUpConsumer()
    const first = Promise.allSettled([consume({})])
    await goWrong()
    expect(await done(first)).toMatchObject([{ reason: { code: 'STATE_GONE' } }])
    expect(await failure(island, consume({}))).toEqual(said('STATE_GONE', 'none', /must be rebuilt/))
    void consume({ onGap })
    await island.pass(5_000)
    expect(copies).toEqual(['51', '11'])
    reader.close()
  })

  test.each(['its cursor has no room to grow', 'the majority is away'])(
    'stores the correction although %s',
    async (why) => {
      const { island, done, writer, reader, law, follower, copies, consume } = await setUpConsumer()
      const { lawKeeper } = memberOf(follower)
      const stateDiffers = jest.spyOn(lawKeeper, 'stateDiffers').mockImplementation(() => {})
      consume({ deadlineMs: 1_000 }).catch(() => {})
      await island.pass(500)
      Reflect.get(law, 'entries').get('epoch').value = '50'
      await done(writer.increment('epoch'))
      await island.until(() => copies.length === 1)
      const away = island.names.filter((name) => why === 'the majority is away' && name !== follower.name)
      if (away.length === 0) await done(writer.limitPrefix('c', 1))
      for (const name of away) island.host(name).kill()
      stateDiffers.mockRestore()
      lawKeeper.stateDiffers('its snapshot differs')
      await island.pass(5_000)
      for (const name of away) void island.host(name).start()
      await island.pass(10_000)
      reader.close()
      await done(writer.limitPrefix('c', null))
      const resume = (options?: ConsumeOptions) =>
        writer.consume('c', { prefix: 'epoch' }, () => {}, { ...options, onError() {} })
      expect(await failure(island, resume())).toEqual(said('STATE_GONE', 'none', /must be rebuilt/))
      const rebuilt = jest.fn()
      resume({ onGap: rebuilt }).catch(() => {})
      await island.pass(20_000)
      expect(rebuilt.mock.calls).toMatchObject([[{ entries: [{ key: 'epoch', value: '11' }] }, {}]])
      writer.close()
    },
  )

  test.each(['succeeds', 'fails'])('stores the correction during a slow batch, which then %s', async (ending) => {
    const { island, done, writer, reader, law, follower, copies, consume, onGap, cursor, sleep } = await setUpConsumer()
    let isRunning = false
    void consume({ onGap }, async () => {
      isRunning = true
      await sleep(8_000)
      isRunning = false
      if (ending === 'fails') throw new ParliamentError('NO_PRESIDENT', 'not now')
    })
    await island.pass(500)
    Reflect.get(law, 'entries').get('epoch').value = '50'
    await done(Promise.all([writer.increment('epoch'), writer.put('epoch/other', '')]))
    await island.until(() => follower.log.some((line) => line.startsWith('law is back')))
    await island.pass(500)
    expect([isRunning, copies, await cursor()]).toEqual([true, ['51'], expect.stringMatching(/\.state$/)])
    await island.pass(15_000)
    expect(copies).toEqual(['51', '11'])
    reader.close()
  })

  test.each(['between two attempts', 'after its lock has gone to another instance'])(
    'rebuilds its results if the correction comes %s',
    async (when) => {
      const { island, done, writer, reader, law, follower, copies, consume, onGap } = await setUpConsumer()
      const { lawKeeper } = memberOf(follower)
      const stateDiffers = jest.spyOn(lawKeeper, 'stateDiffers').mockImplementation(() => {})
      let hasFailed = false
      void consume({ onGap }, () => {
        if (hasFailed) return
        hasFailed = true
        throw new ParliamentError('NO_PRESIDENT', 'not now')
      })
      await island.pass(500)
      Reflect.get(law, 'entries').get('epoch').value = '50'
      await done(writer.increment('epoch'))
      await island.until(() => copies.length === 1)
      if (when === 'between two attempts') await done(writer.put('epoch/other', ''))
      else {
        void writer.consume('c', { prefix: 'epoch' }, () => {}, { onGap, onError() {} })
        await island.pass(100)
        const { holders } = await done(writer.lockStatus('c'))
        for (const { lease, token } of holders) await done(writer.freeLock('c', { lease, token }))
        await island.pass(15_000)
      }
      await island.until(() => hasFailed || when !== 'between two attempts')
      await island.pass(20)
      stateDiffers.mockRestore()
      lawKeeper.stateDiffers('its snapshot differs')
      await island.pass(15_000)
      expect(copies).toEqual(['51', '11'])
      for (const citizen of [reader, writer]) citizen.close()
    },
  )

  test('aborts the lock of an onGap whose state was wrong', async () => {
    const { island, done, writer, reader, goWrong, consume } = await setUpConsumer()
    await done(writer.put('c', `p${'f'.repeat(32)}.1`))
    const signals: AbortSignal[] = []
    void consume({ onGap: (_, { signal }) => signals.push(signal) > 1 || once(signal, 'abort') })
    await island.until(() => signals.length === 1)
    await goWrong()
    await island.until(() => signals.length === 2)
    expect(signals[0]?.reason).toMatchObject({ code: 'LEASE_ENDED', message: expect.stringMatching(/wrong changes/) })
    reader.close()
  })

  test('runs onGap again if its state was wrong', async () => {
    const { island, done, writer, reader, law, copies, consume, onGap, cursor, sleep } = await setUpConsumer()
    await done(writer.put('c', `p${'f'.repeat(32)}.1`))
    Reflect.get(law, 'entries').get('epoch').value = '50'
    void consume({ onGap: (state, lock) => sleep(8_000).then(() => onGap(state, lock)) })
    await island.pass(500)
    await done(writer.increment('epoch'))
    await island.until(() => copies.length === 1)
    await island.pass(1_000)
    expect(await cursor()).toMatch(/\.state$/)
    await island.pass(15_000)
    expect([copies, await cursor()]).toEqual([['50', '11'], expect.stringMatching(/\.\d+$/)])
    reader.close()
  })
})
