import { getQuestion, putBody, readGetAnswer } from '@paxon/law'
import { type CitizenReply, decodeSessionId } from '@paxon/wire'
import { Island } from '../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../testing/priest/test-citizen.ts'

/** The whole parliament is stopped, and each ledger put back from an older copy. */

const decreeOf = (reply: CitizenReply): number => (reply.type === 'answer' ? reply.decree : Number.NaN)

async function openSession(citizen: TestCitizen): Promise<number> {
  const reply = await citizen.reply(citizen.ask({ type: 'session', left: 5_000, ownId: true }))
  return (reply.type === 'answer' ? decodeSessionId(reply.body) : null) ?? Number.NaN
}

const put = (citizen: TestCitizen, session: number, seq: number, key: string, value: string) =>
  citizen.reply(citizen.ask({ type: 'petition', session, seq, acked: seq - 1, left: 5_000, body: putBody(key, value) }))

const get = (citizen: TestCitizen, key: string, seen: number) => {
  const body = getQuestion(key)
  return citizen.reply(citizen.ask({ type: 'inquiry', level: 'linearizable', seen, hasSeen: true, left: 5_000, body }))
}

/** A citizen writes, and the parliament is then put back to the time before. */
async function restored(): Promise<{ island: Island; session: number; seen: number }> {
  const island = await Island.founded('alpha')
  const host = island.host('alpha')
  host.kill()
  const copy = host.copy()
  void host.start()
  await island.until(() => host.status.president !== null)
  const before = island.greeting('alpha')
  const session = await openSession(before)
  let seen = 0
  for (let seq = 1; seq <= 20; seq++) seen = decreeOf(await put(before, session, seq, 'a', `${seq}`))
  host.kill()
  host.restore(copy)
  void host.start()
  await island.until(() => host.status.president !== null)
  return { island, session, seen }
}

test('a session from the lost time is never taken for a later one, so no write is taken for a retry', async () => {
  const { island, session: lost } = await restored()
  const [old, fresh] = [island.citizen('alpha'), island.citizen('alpha')]
  for (const citizen of [old, fresh]) citizen.hello()
  const session = await openSession(fresh)
  expect(await put(fresh, session, 1, 'b', '1')).toMatchObject({ type: 'answer' })
  expect(await put(old, lost, 21, 'a', '21')).toMatchObject({ type: 'error', code: 'SESSION_ENDED' })
  const written = await put(fresh, session, 2, 'b', '2')
  const read = await get(fresh, 'b', decreeOf(written))
  expect(read.type === 'answer' ? readGetAnswer(read.body) : read).toEqual({ value: '2', version: decreeOf(written) })
})

test('a client that has seen a later state is told at once that the parliament went back', async () => {
  const { island, seen } = await restored()
  const citizen = island.greeting('alpha')
  const asked = island.clock.now()
  const reply = await get(citizen, 'a', seen)
  expect(reply).toMatchObject({ type: 'error', code: 'WRONG_PARLIAMENT', outcome: 'none' })
  expect(island.clock.now() - asked).toBeLessThan(1_000)
})

test('an old copy of one ledger, put back while all priests are down, is noticed by whoever has met the later one', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const [alpha, beta, gamma] = island.names.map((name) => island.host(name))
  if (alpha === undefined || beta === undefined || gamma === undefined) throw new Error('unreachable')
  beta.kill()
  const copy = beta.copy()
  // Gamma is away, so only alpha and beta hold what is written now.
  gamma.kill()
  void beta.start()
  await island.until(() => [alpha, beta].every(({ status }) => status.president !== null))
  const citizen = island.greeting('alpha')
  const session = await openSession(citizen)
  const decree = decreeOf(await put(citizen, session, 1, 'a', 'acknowledged'))
  await island.pass(500)
  for (const host of [alpha, beta]) host.kill()
  beta.restore(copy)
  for (const host of [alpha, beta, gamma]) void host.start()
  await island.until(() => beta.log.some((line) => line.startsWith('in doubt')))
  await island.until(() => [alpha, beta, gamma].every(({ status }) => status.state === 'legislator'))
  const reader = island.greeting('beta')
  const read = await get(reader, 'a', decree)
  expect(read.type === 'answer' ? readGetAnswer(read.body) : read).toEqual({ value: 'acknowledged', version: decree })
})
