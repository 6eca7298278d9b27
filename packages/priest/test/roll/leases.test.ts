import { RollIsland, watched } from '../../../../testing/priest/roll-island.ts'

const TTL_MS = 2_000

const bytesOf = (json: object) => new TextEncoder().encode(JSON.stringify(json))
const textOf = (bytes: Uint8Array) => new TextDecoder().decode(bytes)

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

test('a president that only the old roll answers neither renews a lease nor answers a read', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  const citizen = island.client('alpha', false)
  const { lease } = JSON.parse(
    textOf((await island.done(citizen.propose(bytesOf({ op: 'lease', ttl: TTL_MS })))).answer),
  )
  const renew = () => citizen.inquire(bytesOf({ renew: [lease] }))
  await island.done(renew())
  await island.start(['delta', 'epsilon'])
  // Beta never learns of its removal, so it answers heartbeats as a legislator. Gamma is a learner.
  const ignorance = (to: string, type: string) => to === 'beta' && (type === 'BeginBallot' || type === 'Page')
  island.lose((_from, to, { type }) => ignorance(to, type))
  await island.done(citizen.changeRoll({ add: ['delta', 'epsilon'], remove: ['beta', 'gamma'] }))
  await island.done(renew())
  island.lose((from, to, { type }) => ignorance(to, type) || (to === 'alpha' && ['delta', 'epsilon'].includes(from)))
  const calls = [watched(renew()), watched(citizen.get('colour'))]
  await island.pass(400)
  expect(['alpha', 'beta', 'gamma'].map((name) => island.host(name).status)).toMatchObject([
    { president: 'alpha' },
    { role: 'legislator', president: 'alpha' },
    { role: 'learner', president: 'alpha' },
  ])
  expect(calls.map(({ hasEnded }) => hasEnded())).toEqual([false, false])
  island.loseNothing()
  await island.done(Promise.all(calls.map(({ call }) => call)))
})
