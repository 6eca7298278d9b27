import type { Host } from '../../../../testing/priest/host.ts'
import { logged, RollIsland } from '../../../../testing/priest/roll-island.ts'
import { Member } from '../../src/member.ts'

/** For a busy machine. */
jest.setTimeout(60_000)

test('each step of a change has a line, and nobody is missed who comes or goes in order', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  const citizen = island.client('alpha')
  const alpha = island.host('alpha')
  const since = island.clock.now()
  await expect(island.done(citizen.changeRoll({ add: ['eta'] }, { deadlineMs: 100 }))).rejects.toThrow()
  await island.done(citizen.cancelRollChange())
  await island.start(['delta', 'epsilon'])
  const { seats } = await island.done(citizen.changeRoll({ add: ['delta', 'epsilon'], remove: ['beta', 'gamma'] }))
  await island.pass(100)
  for (const name of ['beta', 'gamma']) island.host(name).kill()
  await island.pass(5_000)
  const roll = ['alpha', 'delta', 'epsilon']
  expect(alpha.lines.filter(({ event, time }) => time >= since && String(event).startsWith('roll '))).toMatchObject([
    { event: 'roll wanted', wanted: ['alpha', 'beta', 'gamma', 'eta'] },
    { event: 'roll change cancelled' },
    { event: 'roll wanted', wanted: roll },
    { event: 'roll changed', added: ['delta', 'epsilon'], removed: ['beta', 'gamma'], from: seats[1]?.since },
    ...[
      { event: expect.stringMatching(/^roll (call|settled)$/) },
      { event: expect.stringMatching(/^roll (call|settled)$/) },
    ],
  ])
  for (const host of roll.map((name) => island.host(name))) {
    expect(logged(host, 'roll call').at(-1)).toMatchObject({ present: 3, seats: 3 })
    expect(logged(host, 'roll settled')).toHaveLength(1)
    expect(host.lines.filter(({ level, time }) => time >= since && level !== 'info' && level !== 'debug')).toEqual([])
  }
  citizen.close()
})

const alarmsOf = ({ lines }: Host) => lines.filter(({ level }) => level !== 'info' && level !== 'debug')

test.each([
  ['with its old ledger', (_: Host) => {}],
  ['with an empty folder', (host: Host) => host.wipe()],
])('a removed priest that is added again %s raises no alarm', async (_, prepare) => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma', 'delta'])
  const [citizen, delta] = [island.client('alpha'), island.host('delta')]
  await island.done(citizen.changeRoll({ remove: ['delta'] }))
  await island.pass(100)
  delta.kill()
  prepare(delta)
  for (const name of island.names) island.host(name).lines.length = 0
  await island.start(['delta'])
  await island.done(citizen.changeRoll({ add: ['delta'] }))
  await island.pass(5_000)
  expect(delta.status.state).toBe('legislator')
  expect(island.names.flatMap((name) => alarmsOf(island.host(name)))).toEqual([])
  expect(delta.lines.filter(({ msg }) => /doubt|birth/.test(msg))).toEqual([])
  expect(logged(island.host('alpha'), 'decree passed').map(({ msg }) => msg)).toContainEqual(
    expect.stringMatching(/olive-day.*BeginBallot.*Voted.*Success; .*new roll/),
  )
  citizen.close()
})

afterEach(() => jest.restoreAllMocks())

test.each(['idle', 'busy'])('a priest that has lost its ledger warns once, before its vote is back: %s', async (is) => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  // Under load it gets the vote before it has quite caught up.
  if (is === 'busy') jest.spyOn(Member.prototype, 'isCatchingUp', 'get').mockReturnValue(true)
  const gamma = island.host('gamma')
  gamma.kill()
  gamma.wipe()
  gamma.lines.length = 0
  await island.start(['gamma'])
  await island.until(() => gamma.status.state === 'legislator')
  expect(alarmsOf(gamma)).toMatchObject([{ event: 'learner', level: 'warn' }])
  const told = gamma.lines.filter(({ event, level }) => level === 'warn' || event === 'readmitted')
  expect(told.map(({ event }) => event)).toEqual(['learner', 'readmitted'])
})

test.each([
  ['is stopped', (host: Host) => void host.priest.leave(), 'info'],
  ['is killed', (host: Host) => host.kill(), 'warn'],
])('a follower that is without a president because that %s logs it at its level', async (_, end, level) => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  // The election takes long enough to be noticed.
  island.lose((_from, _to, { type }) => type === 'NextBallot')
  island.host('beta').lines.length = 0
  end(island.host('alpha'))
  await island.until(() => logged(island.host('beta'), 'hears none').length > 0)
  expect(logged(island.host('beta'), 'hears none')).toMatchObject([{ level }])
})

test('a founding raises no alarm if a second candidate replaces the first president at once', async () => {
  const island = new RollIsland('alpha', 'beta', 'gamma')
  const [beta, gamma] = [island.host('beta'), island.host('gamma')]
  // Beta does not hear that gamma stands, and presides while gamma still writes its higher ballot to its disk.
  island.lose((from, to, { type }) => type === 'AskAnswer' && (to === 'alpha' || (from === 'gamma' && to === 'beta')))
  const hasPresided = () => logged(beta, 'presides').length > 0
  for (const host of [island.host('alpha'), beta]) host.syncMs = () => (hasPresided() ? 60 : 1)
  gamma.syncMs = () => (hasPresided() ? 60 : logged(gamma, 'stood').length > 0 ? 250 : 1)
  island.god()
  await island.start(island.names)
  await island.until(() => logged(gamma, 'presides').length > 0)
  await island.pass(1_000)
  expect(logged(beta, 'presides')).toHaveLength(1)
  expect(island.names.flatMap((name) => alarmsOf(island.host(name)))).toEqual([])
})

test('a handover raises no alarm at a follower that hears of it from the successor', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  const citizen = island.client('alpha')
  island.delayMs = (from, to) => (from === 'alpha' && to === 'beta' ? 200 : 0)
  for (const name of island.names) island.host(name).syncMs = () => 60
  const beta = island.host('beta')
  beta.lines.length = 0
  await island.done(citizen.preside('gamma'))
  expect(logged(beta, 'hears none')).toMatchObject([{ level: 'info' }])
  // The successor was told to stand, so its line does not blame a silent president.
  expect(logged(island.host('gamma'), 'stood').at(-1)).not.toHaveProperty('why')
  citizen.close()
})

test('a newcomer that is slow to catch up does not miss the priests of earlier rolls', async () => {
  const island = await RollIsland.of(['alpha', 'beta'])
  const citizen = island.client('alpha')
  await island.done(citizen.changeRoll({ remove: ['beta'] }))
  island.host('beta').kill()
  island.lose((_, to, { type }) => to === 'delta' && type === 'Page')
  await island.start(['delta'])
  await island.pass(3_000)
  island.loseNothing()
  const delta = island.host('delta')
  await island.until(() => logged(delta, 'roll call').length > 0)
  expect(logged(delta, 'roll call')).toMatchObject([{ roll: ['alpha'], absent: [] }])
  expect(logged(delta, 'peer absent')).toEqual([])
  citizen.close()
})

test('under load too, the log says why the numbers jump at a change of the roll', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma', 'delta'])
  const citizen = island.client('alpha')
  await island.done(Promise.all(Array.from({ length: 50 }, (_, n) => citizen.put('key', `${n}`))))
  await island.done(citizen.changeRoll({ remove: ['delta'] }))
  await island.pass(5_000)
  expect(logged(island.host('alpha'), 'decrees passed').map(({ msg }) => msg)).toContainEqual(
    expect.stringMatching(/Success; .*; \d+ are olive-days: .*new roll/),
  )
  citizen.close()
})
