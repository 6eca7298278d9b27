import type { CitizenRequest } from '@paxon/wire'
import { citizenOf, failure, said } from '../../../../testing/citizen/citizen.ts'
import { Gift, setUp } from '../../../../testing/citizen/deployed-bank.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { TestCitizen } from '../../../../testing/priest/test-citizen.ts'

const CALLS = [
  ['pauseLaw', 'resumeLaw'],
  ['resumeLaw', 'pauseLaw'],
] as const
type Call = (typeof CALLS)[number][0]

/** A bank whose law `call` would change, and whose command `gift` is not in force yet. `citizen` is at a follower. */
async function before(call: Call) {
  const bank = await setUp()
  const { island, done } = bank
  bank.restart(Gift)
  await bank.ready()
  await island.pass(1_500)
  const { president, follower } = island
  const other = citizenOf(island, [president.name])
  const citizen = citizenOf(island, [follower.name, president.name])
  await done(citizen.status())
  if (call === 'resumeLaw') await done(other.pauseLaw())
  await island.pass(500)
  const isLeftBy = async (last: Call) => {
    await island.pass(2_000)
    return president.status.ownLaw?.isPaused === (last === 'pauseLaw')
  }
  /** Delivers an attempt to the president, as if the network had delayed it until now. */
  const deliver = (attempt: CitizenRequest) => {
    const raw = new TestCitizen(island, president.name)
    raw.hello()
    return raw.reply(raw.ask(attempt as Parameters<TestCitizen['ask']>[0]))
  }
  return { ...bank, citizen, other, president, follower, isLeftBy, deliver }
}

/** Keeps back the next request to pause or resume that reaches `host`. */
function holdNext(host: Host): Promise<{ readonly attempt: CitizenRequest; readonly goOn: () => void }> {
  type Table = { submit(request: { message: CitizenRequest }): void }
  const table = (host.priest as unknown as { member: { requestTable: Table } }).member.requestTable
  const submit = table.submit.bind(table)
  return new Promise((resolve) => {
    table.submit = (request) => {
      if (request.message.type !== 'save') return submit(request)
      table.submit = submit
      resolve({ attempt: request.message, goOn: () => submit(request) })
    }
  })
}

describe.each(CALLS)('%s', (call, opposite) => {
  test.each(['has succeeded', 'has failed'])('that %s is not applied late, after the opposite call', async (how) => {
    const { citizen, follower, done, deliver, isLeftBy } = await before(call)
    const first = holdNext(follower)
    await done(how === 'has succeeded' ? citizen[call]() : citizen[call]({ deadlineMs: 100 }).catch(() => {}))
    await done(citizen[opposite]())
    await deliver((await first).attempt)
    expect(await isLeftBy(opposite)).toBe(true)
  })

  test.each(['has succeeded', 'has failed'])(
    'that %s does not get a later call refused by passing late',
    async (how) => {
      const { citizen, other, president, follower, done, deliver, isLeftBy } = await before(call)
      const first = holdNext(follower)
      await done(how === 'has succeeded' ? citizen[call]() : citizen[call]({ deadlineMs: 100 }).catch(() => {}))
      const [next, calling] = [holdNext(president), other[opposite]()]
      const { goOn } = await done(next)
      await deliver((await first).attempt)
      goOn()
      await done(calling)
      expect(await isLeftBy(opposite)).toBe(true)
    },
  )

  test('succeeds with the decree of a first attempt whose answer was lost', async () => {
    const { citizen, follower, done, deliver } = await before(call)
    const [first, calling] = [holdNext(follower), citizen[call]()]
    const answer = await deliver((await done(first)).attempt)
    expect(answer).toMatchObject({ type: 'answer', ...(await done(calling)) })
  })

  test('is not repeated if another client has undone its first attempt', async () => {
    const { island, citizen, other, follower, done, deliver, isLeftBy } = await before(call)
    const [first, calling] = [holdNext(follower), citizen[call]()]
    await deliver((await done(first)).attempt)
    await done(other[opposite]())
    expect(await failure(island, calling)).toEqual(said('OUTCOME_UNKNOWN', 'unknown'))
    expect(await isLeftBy(opposite)).toBe(true)
  })

  test('is not refused at a priest that has yet to apply the opposite call', async () => {
    const { island, citizen, other, president, follower, done, isLeftBy } = await before(opposite)
    island.delayMs = (from, to) => (from === president.name && to === follower.name ? 400 : 0)
    const { decree } = await done(other[opposite]())
    expect(follower.status.applied ?? 0).toBeLessThan(decree)
    await done(citizen[call]())
    expect(await isLeftBy(call)).toBe(true)
  })
})

test('a retried pause is not refused because a new command has come into force meanwhile', async () => {
  const { citizen, commands, follower, done, isLeftBy } = await before('pauseLaw')
  const [first, calling] = [holdNext(follower), citizen.pauseLaw()]
  await done(first)
  await done(commands.gift('ada', 1))
  await done(calling)
  expect(await isLeftBy('pauseLaw')).toBe(true)
})
