import type { Citizen } from '@paxon/citizen'
import { settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'

/** Of every link. Disks take no time. */
const ROUND_TRIP_MS = 40
/** A dial in memory takes one round trip, like the upgrade to a WebSocket. TCP and TLS 1.3 take one each before it. */
const TCP_AND_TLS = 2

const CALLS = {
  get: (citizen: Citizen) => citizen.get('team/key'),
  put: (citizen: Citizen) => citizen.put('team/key', '0'),
  lock: (citizen: Citizen) => citizen.acquire('team/lock'),
}

test.each([
  ['get', 'follower', 'shared', 6],
  ['put', 'follower', 'shared', 7],
  ['put', 'president', 'shared', 6],
  ['lock', 'follower', 'shared', 7],
  ['lock', 'president', 'shared', 6],
  ['put', 'follower', 'team', 7],
] as const)('under TLS, connecting and a %s at the %s with the secret "%s" take %d round trips', async (...row) => {
  const [call, role, secret, roundTrips] = row
  const island = await RightsIsland.with({ team: { write: ['team/'] } })
  for (const name of island.names) island.host(name).syncMs = () => 0
  island.delayMs = () => ROUND_TRIP_MS / 2
  // A president names its ballot in a decree before the first lease of its term.
  await settled(island, island.as('shared').acquire('other'))
  await island.pass(5 * ROUND_TRIP_MS)
  const began = island.clock.now()
  const citizen = island.as(secret, island[role], { at: island[role].url.replace('ws:', 'wss:'), learn: false })
  let took = 0
  const ended = CALLS[call](citizen).finally(() => {
    took = island.clock.now() - began
  })
  await island.until(() => took > 0, 5_000)
  await ended
  island.closeCitizens()
  expect(TCP_AND_TLS + Math.round((10 * took) / ROUND_TRIP_MS) / 10).toBe(roundTrips)
})
