import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'

/** Each list that begins after another write needs a view of its own at the priest. */

const ORDERS = { prefix: 'orders/' }

async function setUp(valueBytes: number) {
  const programs = await twoPrograms()
  const orders = Array.from({ length: 600 }, (_, at) => [`orders/${at}`, 'x'.repeat(valueBytes)] as const)
  await programs.soon(programs.ada.putAll(orders))
  return programs
}

test('twenty visitors a second get their next page, although most never read to the end', async () => {
  const { ada, soon, pause } = await setUp(10)
  const visit = async (at: number) => {
    await pause(50 * at)
    await ada.increment('hits')
    const { next } = await ada.page(ORDERS, { limit: 20 })
    await pause(5_000)
    return (await ada.page(ORDERS, { limit: 20, after: next ?? '' })).entries.length
  }
  const sizes = await soon(Promise.all(Array.from({ length: 1_090 }, (_, at) => visit(at))))
  expect(new Set(sizes)).toEqual(new Set([20]))
})

test('a hundred instances list 1.2 MB as they start', async () => {
  const { ada, soon, pause } = await setUp(2_000)
  const start = async (at: number) => {
    await pause(5 * at)
    await ada.put(`instances/${at}`, '')
    let count = 0
    for await (const _ of ada.list(ORDERS)) if (++count === 1) await pause(1_000)
    return count
  }
  expect(new Set(await soon(Promise.all(Array.from({ length: 100 }, (_, at) => start(at)))))).toEqual(new Set([600]))
})
