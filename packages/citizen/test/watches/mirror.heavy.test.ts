import { inspect } from 'node:util'
import type { Citizen, Mirror, MirrorChange } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Mirrors, with real priests in memory. */

const ALL = ['alpha', 'beta', 'gamma']

/** A mirror that is ready at a priest that does not preside, and a writer at the others. */
async function setUp(knows: 'one priest' | 'all priests') {
  const island = await Island.founded(...ALL)
  const { follower } = island
  const others = ALL.filter((name) => name !== follower.name)
  const writer = citizenOf(island, others, { network: new MemoryNetwork(island.hub, 'writer') })
  await settled(island, writer.transact({ then: ['a/1', 'a/2', 'b'].map((put) => ({ put, value: 'old' })) }))
  const citizen = citizenOf(island, [follower.name, ...(knows === 'one priest' ? [] : others)])
  const mirror = citizen.mirror({ prefix: 'a/' })
  const changes: (readonly MirrorChange[])[] = []
  const touches: boolean[] = []
  mirror.onChange((each) => changes.push(each))
  mirror.onTouch((inTouch) => touches.push(inTouch))
  await settled(island, mirror.ready)
  const links = others.flatMap((name) => [[name, follower.name] as const, [follower.name, name] as const])
  const faults = {
    frozen: () => {
      follower.freeze()
      return () => follower.thaw()
    },
    'cut off from the majority': () => {
      for (const [from, to] of links) island.hub.cut(from, to)
      return () => {
        for (const [from, to] of links) island.hub.mend(from, to)
      }
    },
  }
  return { island, follower, writer, citizen, mirror, changes, touches, faults }
}

const contentOf = (mirror: Mirror) => Object.fromEntries(mirror)
const rewrite = (writer: Citizen) => writer.transact({ then: [{ delete: 'a/1' }, { put: 'a/3', value: 'new' }] })
const REWRITTEN = [
  { key: 'a/1', value: null, previous: 'old' },
  { key: 'a/3', value: 'new', previous: null },
]

test('it is a map that follows the keys, and tells what has changed together', async () => {
  const { island, writer, citizen, mirror, changes, touches } = await setUp('one priest')
  expect(changes).toEqual([['a/1', 'a/2'].map((key) => ({ key, value: 'old', previous: null }))])
  await settled(island, writer.put('a/2', 'old'))
  const { decree } = await settled(island, rewrite(writer))
  await island.until(() => mirror.decree === decree)
  expect(changes.slice(1)).toEqual([REWRITTEN])
  expect([mirror.size, mirror.get('a/3'), mirror.has('a/1'), 'set' in mirror]).toEqual([2, 'new', false, false])
  expect(inspect(mirror)).toContain("'a/3' => 'new'")
  citizen.close()
  await settled(island, mirror.done)
  expect([contentOf(mirror), mirror.inTouch, touches]).toEqual([{ 'a/2': 'old', 'a/3': 'new' }, false, [true]])
})

describe.each(['frozen', 'cut off from the majority'] as const)('when its priest is %s', (fault) => {
  test('it is out of touch within 5 s, keeps its values, and catches up later', async () => {
    const { island, writer, mirror, changes, touches, faults } = await setUp('one priest')
    const mend = faults[fault]()
    await island.until(() => touches.length === 2, 5_000)
    expect([mirror.inTouch, mirror.size]).toEqual([false, 2])
    await settled(island, rewrite(writer))
    mend()
    await island.until(() => mirror.inTouch)
    expect([changes.slice(1), touches]).toEqual([[REWRITTEN], [true, false, true]])
  })

  test('it goes to another one in time', async () => {
    const { island, writer, changes, touches, faults } = await setUp('all priests')
    faults[fault]()
    await settled(island, rewrite(writer))
    await island.pass(5_500)
    expect([changes.slice(1), touches]).toEqual([[REWRITTEN], [true]])
  })
})

test('it is not ready without a majority, although a priest has a state for it', async () => {
  const { island, citizen, faults } = await setUp('one priest')
  faults['cut off from the majority']()
  const mirror = citizen.mirror({ prefix: 'a/' }, { deadlineMs: 700 })
  expect(await failure(island, mirror.ready)).toEqual(said('NO_MAJORITY', 'none', /700 ms/))
  expect([mirror.size, mirror.inTouch]).toEqual([0, false])
})

test('it stays in touch where priests are 300 ms apart', async () => {
  const { island, writer, touches, changes } = await setUp('one priest')
  // In one step the president would hear nobody for a whole election time, and resign.
  for (const ms of [150, 300]) {
    island.delayMs = (from, to) => (ALL.includes(from) && ALL.includes(to) ? ms : 0)
    await island.pass(600)
  }
  await settled(island, rewrite(writer))
  await island.pass(7_000)
  expect([changes.slice(1), touches]).toEqual([[REWRITTEN], [true]])
})

test('a long state shows as a whole', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  for (const key of 'abcde') await settled(island, citizen.put(key, 'x'.repeat(500_000)))
  const mirror = citizen.mirror({ prefix: '' })
  const sizes = new Set<number>()
  await island.until(() => sizes.add(mirror.size).has(5))
  expect([...sizes]).toEqual([0, 5])
})
