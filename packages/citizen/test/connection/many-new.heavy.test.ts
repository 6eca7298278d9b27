import { CONNECTION_RATE_OF_HOST } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { drawer } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** More clients start at one address than the limit on new connections admits at once. */
async function crowd(deadlineMs: number) {
  const island = await Island.founded('alpha')
  const chance = drawer(3)
  const job = () => {
    const citizen = citizenOf(island, ['alpha'], { chance, deadlineMs })
    return citizen.get('key').finally(() => citizen.close())
  }
  const ends: PromiseSettledResult<unknown>[] = []
  for (const size of [CONNECTION_RATE_OF_HOST.atOnce / 2, CONNECTION_RATE_OF_HOST.atOnce / 2, 400])
    ends.push(...(await settled(island, Promise.allSettled(Array.from({ length: size }, job)), 60_000)))
  const warnings = island.host('alpha').lines.filter(({ level }) => level === 'warn')
  return { errors: ends.flatMap((end) => (end.status === 'rejected' ? [end.reason] : [])), warnings }
}

test('clients wait for their turn, and the priest logs the limit once', async () => {
  const { errors, warnings } = await crowd(10_000)
  expect(errors).toEqual([])
  expect(JSON.stringify(warnings)).toMatch(/turned away.*too many new connections/)
  expect(warnings).toHaveLength(1)
})

test('a client whose deadline comes first is told of the limit', async () => {
  const { errors } = await crowd(500)
  const told = { code: 'OVERLOADED', outcome: 'none', message: expect.stringContaining('too many new connections') }
  expect(errors.length).toBeGreaterThan(0)
  expect(errors).toMatchObject(errors.map(() => told))
})
