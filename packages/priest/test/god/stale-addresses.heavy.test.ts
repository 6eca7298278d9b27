import type { Address } from '@paxon/synod'
import { PORT } from '../../../../testing/priest/host.ts'
import { RollIsland, seatsOf } from '../../../../testing/priest/roll-island.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'
import { TestPeer } from '../../../../testing/priest/test-peer.ts'

/** God tells of priests that are long gone, as the gods of earlier releases do. */

const NEWCOMERS = ['x', 'y', 'z']

const gone = (count: number, hostOf = (n: number) => `gone-${n}`): [string, Address][] =>
  Array.from({ length: count }, (_, n) => {
    const url = `ws://${hostOf(n)}:${PORT}`
    return [`gone-${n}`, { peer: url, citizens: url }]
  })

async function founded(...names: string[]) {
  const island = new RollIsland(...names)
  const god = new TestGod(island, island.names, null, 16)
  await island.start(names)
  return { island, god }
}

const knownTo = async (island: RollIsland, name: string) =>
  Object.keys((await new TestPeer(island, name).hello()).addresses)

test.each([61, 62])('newcomers that are told %i stale addresses replace the roll', async (count) => {
  const { island, god } = await founded('alpha')
  god.stale = gone(count)
  await island.start(NEWCOMERS)
  const citizen = island.client('alpha')
  await island.done(citizen.changeRoll({ add: NEWCOMERS, remove: ['alpha'] }), 3_000)
  for (const killed of [god, island.host('alpha'), island.host('x')]) killed.kill()
  await island.done(citizen.put('colour', 'blue'), 5_000)
})

test('newcomers get seats at addresses that other names had, and these names are forgotten', async () => {
  const { island, god } = await founded('alpha')
  god.stale = gone(30, (n) => NEWCOMERS[n % 3] ?? '')
  island.delayMs = () => 5
  await island.start(NEWCOMERS)
  const roll = await island.done(island.client('alpha').changeRoll({ add: NEWCOMERS }), 3_000)
  expect(seatsOf(roll)).toEqual(['alpha', ...NEWCOMERS])
  for (const name of ['alpha', 'x']) expect((await knownTo(island, name)).sort()).toEqual(['alpha', ...NEWCOMERS])
})

test('a priest without a president keeps the addresses of its roll, and names them first to citizens', async () => {
  const { island, god } = await founded('alpha', 'beta', 'gamma')
  await island.pass(100)
  for (const name of ['beta', 'gamma']) {
    island.host(name).kill()
    god.hellos.delete(island.host(name).name)
  }
  god.stale = gone(64)
  await island.restart('alpha')
  await island.pass(100)
  god.tell('alpha', { type: 'addresses', addresses: Object.fromEntries(gone(128).slice(64)) })
  await island.pass(10)
  expect(await knownTo(island, 'alpha')).toHaveLength(3 + 8)
  const citizen = island.greeting('alpha')
  await island.pass(10)
  const welcome = citizen.replies.find((reply) => reply.type === 'welcome')
  expect(
    Object.keys(welcome?.priests ?? {})
      .slice(0, 3)
      .sort(),
  ).toEqual(['alpha', 'beta', 'gamma'])
})
