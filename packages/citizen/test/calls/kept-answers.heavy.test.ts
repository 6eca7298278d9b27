import type { Citizen } from '@paxon/citizen'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

const ALL = ['alpha', 'beta', 'gamma']
const KEPT_MS = 12_000
const requestLimits = { answersKeptMs: KEPT_MS }

async function backupOf(citizen: Citizen): Promise<string> {
  const pieces: Uint8Array[] = []
  for await (const piece of citizen.backup()) pieces.push(piece)
  return Buffer.concat(pieces).toString('latin1')
}

/** A job has updated a document, and another client has deleted it. */
async function afterJob(island: Island, secret?: string, jobSecret?: string) {
  const job = citizenOf(island, [island.follower.name], { secret: jobSecret })
  const operator = citizenOf(island, ALL, { secret })
  await settled(
    island,
    job.update('report', () => 'confidential'),
  )
  await settled(island, operator.delete('report'))
  const isInBackup = async () => (await settled(island, backupOf(operator))).includes('confidential')
  expect(await isInBackup()).toBe(true)
  return { job, operator, isInBackup }
}

test('a client with limited rights that ends in order leaves no answer', async () => {
  const [secret, ofJob] = ['s'.repeat(32), 'j'.repeat(32)]
  const rights = { job: { secrets: [ofJob], write: ['report'] } }
  const island = new Island(...ALL)
  island.god(island.names, secret)
  for (const name of ALL) void island.host(name).start({ secret, rights })
  await island.until(() => ALL.every((name) => island.host(name).status.president !== null))
  const { job, isInBackup } = await afterJob(island, secret, ofJob)
  await settled(island, job[Symbol.asyncDispose](), 100)
  expect(await isInBackup()).toBe(false)
})

test('the answers of a silent client expire in time, also if the president changes, and it can go on', async () => {
  const island = await Island.foundedWith({ requestLimits }, ...ALL)
  const { job, operator, isInBackup } = await afterJob(island)
  await island.pass(0.8 * KEPT_MS)
  await settled(island, operator.preside(island.follower.name))
  expect(await isInBackup()).toBe(true)
  await island.pass(0.8 * KEPT_MS)
  expect(await isInBackup()).toBe(false)
  const { passed } = island.president.status
  await island.pass(2 * KEPT_MS)
  expect(await settled(island, job.put('report', 'new'))).toMatchObject({ decree: passed + 1 })
})
