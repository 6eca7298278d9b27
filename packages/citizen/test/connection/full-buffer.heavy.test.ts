import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** A client at the president with a full socket buffer. One of its uploads is answered, and the others are aborted. */
async function withBacklog(bytesPerMs: number) {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  island.bytesPerMs = (from) => (from === 'citizen' ? bytesPerMs : Number.POSITIVE_INFINITY)
  await island.pass(1_500)
  const others = island.names.filter((name) => name !== island.president.name)
  const citizen = citizenOf(island, [island.president.name, ...others])
  await settled(island, citizen.put('small', 'v'))
  const stop = new AbortController()
  const options = { signal: stop.signal, deadlineMs: 60_000 }
  const uploads = Array.from({ length: 16 }, (_, n) => citizen.put(`large/${n}`, 'x'.repeat(200_000), options))
  await settled(island, Promise.any(uploads))
  stop.abort()
  return { island, citizen, others }
}

test('a client leaves a frozen priest although its buffer is full', async () => {
  const { island, citizen } = await withBacklog(12_500)
  island.president.freeze()
  await settled(island, citizen.put('small', 'w'))
})

test('it does so too if its first search has found no other priest', async () => {
  const { island, citizen, others } = await withBacklog(12_500)
  island.president.freeze()
  for (const name of others) island.hub.cut('citizen', name)
  await island.pass(30_000)
  for (const name of others) island.hub.mend('citizen', name)
  await settled(island, citizen.put('small', 'w'))
})

test('over a link that is only slow, its next write passes', async () => {
  const { island, citizen } = await withBacklog(500)
  await settled(island, citizen.put('small', 'w'))
})
