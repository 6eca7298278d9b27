import { logged, RollIsland } from '../../../../testing/priest/roll-island.js'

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
