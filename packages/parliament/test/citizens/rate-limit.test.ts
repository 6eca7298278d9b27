import type { Citizen } from '@paxon/citizen'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import type { HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'
import { PaxonStore } from '../../src/entries/express-rate-limit.ts'

type Work = (store: PaxonStore, citizen: Citizen, island: Island) => Promise<void>

const withStore =
  (work: Work, ofPriest: HostOptions = {}) =>
  async () => {
    const island = await Island.foundedWith(ofPriest, 'alpha')
    const citizen = citizenOf(island, ['alpha'])
    const store = new PaxonStore(citizen)
    store.init({ windowMs: 60_000, limit: 5 })
    await settled(island, work(store, citizen, island), 60_000).finally(() => citizen.close())
  }

test(
  'hits are taken back as quickly as they are counted',
  withStore(async (store) => {
    const back: Promise<void>[] = []
    const client = async () => {
      for (let i = 0; i < 20; i++) {
        expect((await store.increment('ada')).totalHits).toBeLessThanOrEqual(8)
        back.push(store.decrement('ada'))
      }
    }
    await Promise.all([1, 2, 3, 4].map(client))
    await Promise.all(back)
    expect(await store.get('ada')).toMatchObject({ totalHits: 0 })
    const [, , ...hits] = await Promise.all([
      store.decrement('ada'),
      store.decrement('ada'),
      store.increment('ada'),
      store.increment('ada'),
    ])
    expect(hits.map(({ totalHits }) => totalHits).sort()).toEqual([1, 2])
  }),
)

test(
  'a decrement that fails warns once, and does not reject',
  withStore(async (store, citizen) => {
    citizen.close()
    for (const client of ['ada', 'bob']) await store.decrement(client)
    expectWarnings('PAXON_RATE_LIMIT')
  }),
)

test(
  'a client that has a counter is counted exactly in a full prefix',
  withStore(async (store, citizen) => {
    store.init({ windowMs: 60_000, limit: 20 })
    await store.increment('ada')
    await citizen.limitPrefix('rate/', 1)
    for (let totalHits = 2; totalHits <= 21; totalHits++)
      expect(await store.increment('ada')).toMatchObject({ totalHits })
    await store.decrement('ada')
    expect(await store.increment('ada')).toMatchObject({ totalHits: 21 })
    await expect(store.increment('bob')).rejects.toMatchObject({ code: 'REFUSED_BY_LAW' })
  }),
)

test(
  'limiters with different windows share no count, whatever their prefixes and clients are called',
  withStore(async (_, citizen) => {
    const limiters = [
      ['rate/', 900_000],
      ['rate/', 11_000],
      ['rate/1', 1_000],
      ['rate/', 1_000],
    ].map(([prefix, windowMs]) => {
      const store = new PaxonStore(citizen, { prefix })
      store.init({ windowMs })
      return store
    })
    for (const totalHits of [1, 2])
      for (const client of ['eve', 'eve@1000', 'e'.repeat(1_100)])
        for (const store of limiters) expect(await store.increment(client)).toMatchObject({ totalHits })
    expect((await citizen.get('rate/eve@900000')).ttlMs).toBeGreaterThan(800_000)
  }),
)

test(
  'clients whose names cannot be keys are counted apart',
  withStore(async (store) => {
    for (const totalHits of [1, 2])
      for (const client of ['é'.repeat(600), 'é'.repeat(601), '\ud800', '\ud801'])
        expect(await store.increment(client)).toMatchObject({ totalHits })
  }),
)

test(
  'a window that no key can live for is refused at the start',
  withStore(async (store) => {
    store.init({ windowMs: 366 * 86_400_000 })
    for (const windowMs of [367 * 86_400_000, 0, Number.NaN]) expect(() => store.init({ windowMs })).toThrow(/windowMs/)
  }),
)
