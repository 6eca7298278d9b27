import { LATEST_LEVEL } from '@paxon/law'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET, secretOf } from '../../../../testing/citizen/rights-island.ts'

/** A priest that has no law yet, or knows that it lags, calls no secret wrong. */

const SOON = { deadlineMs: 1_500 }
let island: RightsIsland
afterEach(() => island.closeCitizens())

const stranger = (name: string) => island.as('nobody', island.host(name)).get('a', SOON)

async function withAccount(foundingLevel: number) {
  island = await RightsIsland.with({}, undefined, foundingLevel)
  const { secret } = await settled(island, island.as('shared').accounts.add('shop', { write: ['shop/'] }))
  // All ledgers note that this has passed.
  await island.pass(2_000)
  return secret
}

describe.each([LATEST_LEVEL, 8])('in a parliament that was founded at level %i', (level) => {
  test.each(['knows the founding', 'knows nothing'])('a wiped priest that %s outlasts an outage', async (what) => {
    const secret = await withAccount(level)
    const gamma = island.host('gamma')
    gamma.kill()
    gamma.wipe()
    island.delayMs = (_, to) => (to === 'gamma' ? 50 : 0)
    void gamma.start({ secret: SECRET })
    if (what === 'knows the founding') await island.until(() => gamma.status.parliament !== null)
    for (const name of ['alpha', 'beta']) island.host(name).kill()
    await island.pass(2_000)
    expect([gamma.status.applied, gamma.status.parliament === null]).toEqual([0, what === 'knows nothing'])

    // Whichever address comes last, the error names both causes.
    for (const names of [island.names, [...island.names].reverse()]) {
      const citizen = citizenOf(island, names, { secret: secretOf('nobody') })
      for (const call of [() => citizen.get('a', SOON), () => citizen.mirror({ prefix: '' }, SOON).ready])
        await expect(settled<unknown>(island, call())).rejects.toMatchObject({
          code: 'UNREACHABLE',
          reason: 'secret-unknown',
          message: expect.stringMatching(/wrong.*account/),
        })
      citizen.close()
    }
    const shop = island.as('', island.host('gamma'), { secret })
    const work = jest.fn()
    const calls = Promise.all([
      shop.mirror({ prefix: 'shop/' }, { deadlineMs: 60_000 }).ready,
      shop.lead('shop/l', work),
    ])
    calls.catch(() => {})
    await island.pass(8_000)
    for (const name of ['alpha', 'beta']) void island.host(name).start({ secret: SECRET })
    await settled(island, calls)
    expect(work).toHaveBeenCalledTimes(1)
    expect(await failure(island, stranger('gamma'))).toEqual(said('WRONG_SECRET', 'none'))
  })

  test('a wiped priest beside a majority never calls an account wrong while it copies the decrees', async () => {
    const secret = await withAccount(level)
    island.host('gamma').kill()
    island.host('gamma').wipe()
    island.delayMs = (from, to) => (from !== 'citizen' && to === 'gamma' ? 150 : 0)
    void island.host('gamma').start({ secret: SECRET })
    const reads = []
    for (let i = 0; i < 60; i++) {
      reads.push(
        island
          .as('', island.host('gamma'), { secret })
          .get('shop/a')
          .catch(({ code }) => code),
      )
      await island.pass(50)
    }
    expect(await settled(island, Promise.all(reads))).not.toContain('WRONG_SECRET')
  })
})

test.each([8, LATEST_LEVEL])(
  'without accounts a wrong secret fails at once, also in an outage (founded at %i)',
  async (level) => {
    island = await RightsIsland.with({}, undefined, level)
    await settled(island, island.as('shared').put('a', ''))
    for (const stopped of [[], ['alpha', 'beta']]) {
      for (const name of stopped) island.host(name).kill()
      await island.pass(2_000)
      await expect(settled(island, stranger('gamma'), 200)).rejects.toMatchObject({ code: 'WRONG_SECRET' })
    }
  },
)

test.each([8, LATEST_LEVEL])(
  'a priest that knows that its law lags calls no account wrong in an outage (founded at %i)',
  async (level) => {
    island = await RightsIsland.with({}, undefined, level)
    const [admin, lagging] = [island.as('shared', island.president), island.follower]
    await settled(island, admin.put('early', ''))
    await island.pass(1_000)
    lagging.syncMs = () => 60_000
    await settled(island, admin.put('late', ''))
    await island.pass(500)
    for (const name of island.names) if (name !== lagging.name) island.host(name).kill()
    await island.pass(3_000)
    await expect(settled(island, stranger(lagging.name))).rejects.toMatchObject({ reason: 'secret-unknown' })
  },
)
