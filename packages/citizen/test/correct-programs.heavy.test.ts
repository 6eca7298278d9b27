import type { Tx } from '@paxon/citizen'
import { type Handle, orders, setUp } from '../../../testing/citizen/consumers.ts'
import { expectWarnings } from '../../../testing/warnings.ts'

/** Correct programs under load, which a guard that judges by timing would harm. */

test('orders that cannot conflict run once each beside a reader of a key that they write', async () => {
  const { island, ada, soon, pause } = await setUp()
  island.delayMs = () => 2
  // Neither of these is a reason to warn.
  await soon(ada.get('earlier'))
  await soon(
    ada.atomically(async (tx) => {
      await Promise.all([ada.get('only read'), ada.get('checked'), tx.get('checked')])
      for (const key of ['earlier', 'checked']) tx.put(key, '')
    }),
  )
  await island.pass(10)
  expectWarnings()

  const order = jest.fn(async (tx: Tx, i: number) => {
    if ((await tx.get(`orders/${i}`)).value !== null) return
    await pause(30)
    tx.put(`orders/${i}`, 'paid')
    tx.put('latest', `${i}`)
  })
  const atRate = (perS: number, call: (i: number) => Promise<unknown>) =>
    Array.from({ length: 12 * perS }, (_, i) => pause((1_000 * i) / perS).then(() => call(i)))
  const ordered = atRate(50, (i) => ada.atomically((tx) => order(tx, i)))
  await soon(Promise.all([...ordered, ...atRate(100, () => ada.json('').get('latest'))]))
  expect(order).toHaveBeenCalledTimes(600)
})

test('a timeout around one mail costs a consumer no other mail, and sends none twice', async () => {
  const { island, bob, soon, consume, storeCursor, pause, read } = await setUp()
  await storeCursor()
  const [sent, onError] = [[] as string[], jest.fn()]
  const send = async (key: string, tx: Tx) => {
    await pause(key === 'o/3' ? 1_200 : 50)
    sent.push(key)
    tx.put(`sent/${key}`, 'yes')
  }
  const timeout = () => pause(500).then(() => Promise.reject(new Error('timeout')))
  const handle: Handle = async (changes, tx) => {
    for (const { key } of changes) await Promise.race([send(key, tx), timeout()]).catch(() => tx.put('failed', key))
  }
  const consuming = consume(handle, { maxBatch: 1, onError })
  consuming.catch(() => {})
  await soon(bob.putAll(orders(40)))
  await island.pass(5_000)
  await soon(Promise.resolve(consuming.end?.()))
  expect([sent.length, new Set(sent).size, await read('failed'), await read('sent/o/3')]).toEqual([40, 40, 'o/3', null])
  expect(onError.mock.calls).toMatchObject([[{ reason: 'late-use', message: expect.stringContaining('"sent/o/3"') }]])
})

test('beside a busy key a consumer keeps up as atomically does', async () => {
  const { island, ada, bob, soon, consume, storeCursor } = await setUp()
  await storeCursor()
  // Another instance writes during eight runs of nine.
  const taking = (key: string) => {
    const take = jest.fn(async (tx: Tx) => {
      const left = Number((await tx.get(key)).value)
      if (take.mock.calls.length % 9 !== 0) await bob.increment(key)
      tx.put(key, `${left - 1}`)
    })
    return take
  }
  const [take, takeToo] = [taking('stock/a'), taking('stock/b')]
  const timeOf = async (work: () => Promise<unknown>) => {
    const begunAt = island.clock.now()
    await work()
    return island.clock.now() - begunAt
  }
  const controlMs = await timeOf(async () => {
    for (let i = 0; i < 10; i++) await soon(ada.atomically(takeToo))
  })
  await soon(bob.putAll(orders(10)))
  void consume((_, tx) => take(tx), { maxBatch: 1, onError() {} })
  const consumedMs = await timeOf(() => island.until(() => take.mock.calls.length === 90, 120_000))
  expect(consumedMs).toBeLessThan(3 * controlMs)
})
