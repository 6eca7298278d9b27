import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { Citizen, type RollStatus } from '@paxon/citizen'
import { RollIsland, seatsOf, watched } from '../../../testing/priest/roll-island.ts'
import { awaitVotes } from '../src/commands/newcomer-votes.ts'
import { parliament } from './in-process.ts'

/** Replaces gamma by delta, which misses the decree that gives it the seat, and begins to wait for its vote. */
async function replaced(leftMs = 600_000) {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  await island.start(['delta'])
  const hasSeat = () => island.core('alpha').roll.some(({ name }) => name === 'delta')
  island.lose((_from, to) => to === 'delta' && hasSeat())
  const citizen = island.client('alpha')
  const settled = await island.done(citizen.changeRoll({ add: ['delta'], remove: ['gamma'] }))
  expect(island.host('delta').status.role).toBe('learner')
  const waiting = { clock: island.clock, signal: new AbortController().signal, leftMs, onWait: () => {} }
  return { island, citizen, ...watched(awaitVotes(citizen, settled, ['delta'], waiting)) }
}

test('the wait ends when the newcomer votes, so that another priest can be stopped', async () => {
  const { island, citizen, call, hasEnded } = await replaced()
  await island.pass(1_000)
  expect(hasEnded()).toBe(false)
  island.loseNothing()
  expect(await island.done(call)).toMatchObject({ unready: [] })
  expect(island.host('delta').status.state).toBe('legislator')
  for (const name of ['beta', 'gamma']) island.host(name).kill()
  await island.done(citizen.put('colour', 'blue'), 100)
})

test.each([
  { leftMs: 600_000, waitMs: 30_000, killed: [] },
  { leftMs: 2_000, waitMs: 2_000, killed: [] },
  { leftMs: 2_000, waitMs: 2_000, killed: ['alpha', 'beta'] },
])('with $leftMs ms left and $killed dead, it ends after $waitMs ms', async ({ leftMs, waitMs, killed }) => {
  const { island, call, hasEnded } = await replaced(leftMs)
  for (const name of killed) island.host(name).kill()
  await island.pass(waitMs - 300)
  expect(hasEnded()).toBe(false)
  const roll = await island.done(call, 310)
  expect([seatsOf(roll), roll.unready]).toMatchObject([['alpha', 'beta', 'delta'], [{ name: 'delta' }]])
})

describe.each(['add delta', 'replace gamma delta'])('roll %s', (words) => {
  const rollWith = (...unready: string[]): RollStatus => ({
    decree: 9,
    president: 'alpha',
    seats: ['alpha', 'beta', 'delta'].map((name) => ({ name, since: 1 })),
    wanted: ['alpha', 'beta', 'delta'],
    leaving: [],
    learners: [],
    unready: unready.map((name) => ({ name, why: 'does not answer', lag: 0 })),
    waitsFor: null,
  })
  const ADVICE = expect.stringMatching(/delta .*parliament health --wait 5m --at \S+\n$/)
  const nowhere = createServer((socket) => socket.destroy())
  beforeAll(() => once(nowhere.listen(0, '127.0.0.1'), 'listening'))
  afterAll(() => once(nowhere.close(), 'close'))
  const change = (flags: string) =>
    parliament(`roll ${words} --at ws://127.0.0.1:${(nowhere.address() as AddressInfo).port} ${flags}`)

  test('waits for the newcomer, and for no other priest', async () => {
    jest.spyOn(Citizen.prototype, 'changeRoll').mockResolvedValue(rollWith('delta'))
    jest.spyOn(Citizen.prototype, 'roll').mockResolvedValue(rollWith('beta'))
    const { code, stdout, stderr } = await change('--json')
    expect([code, JSON.parse(stdout)]).toEqual([0, rollWith('beta')])
    expect(stderr).not.toEqual(ADVICE)
  })

  test('exits with 0 at its deadline, and says what to wait for', async () => {
    jest.spyOn(Citizen.prototype, 'changeRoll').mockResolvedValue(rollWith('delta'))
    jest.spyOn(Citizen.prototype, 'roll').mockResolvedValue(rollWith('delta'))
    expect(await change('--deadline 300ms')).toMatchObject({ code: 0, stderr: ADVICE })
  })

  test('does so at a signal too', async () => {
    jest.spyOn(Citizen.prototype, 'changeRoll').mockImplementation(async () => {
      setImmediate(() => process.emit('SIGINT'))
      return rollWith('delta')
    })
    expect(await change('--json')).toMatchObject({ code: 0, stderr: ADVICE })
  })
})
