import { RollIsland, watched } from './roll-island.js'

const TTL_MS = 2_000

test('the lock of a dead holder is freed by a new roll that has never promised a ballot of the old one', async () => {
  const island = await RollIsland.of(['omega'])
  const holder = island.client('omega', false, 'holder')
  await island.done(holder.acquire('goats', { ttlMs: TTL_MS }))
  await island.start(['alpha'])
  // The first ballot of alpha is below that of omega, which the law has named.
  island.lose((from, _to, { type }) => from === 'omega' && ['NextBallot', 'Handover', 'Refused'].includes(type))
  const citizen = island.client('alpha')
  await island.done(citizen.changeRoll({ add: ['alpha'], remove: ['omega'] }))
  island.host('omega').kill()
  const next = watched(citizen.acquire('goats'))
  await island.pass(TTL_MS / 2)
  expect(next.hasEnded()).toBe(false)
  await island.done(next.call, 2 * TTL_MS)
})
