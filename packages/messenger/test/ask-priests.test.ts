import { askOnePriest, type Network, systemClock } from '@paxon/messenger'

test('each try begins at the next record of the name, since the last one may lead to a priest that cannot answer', async () => {
  const records: unknown[] = []
  const dial: Network['dial'] = ({ record }, done) => {
    records.push(record)
    return systemClock.after(0, () => done(null, null))
  }
  const asker = { network: { dial } as Network, clock: systemClock }
  const question = { leftMs: () => 60_000, record: 7, isFinal: () => records.length === 3 }
  await new Promise((done) => askOnePriest('ws://priests:1', asker, question, done))
  expect(records).toEqual([7, 8, 9])
})
