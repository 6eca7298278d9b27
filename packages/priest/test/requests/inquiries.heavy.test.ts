import { Citizen, type InquiryOptions } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { LEVELS } from '@paxon/wire'
import { Island } from '../../../../testing/priest/island.ts'

const GOATS = 'the sale of brown goats'

/** A citizen that knows only these priests. */
function citizenAt(island: Island, ...names: string[]): Citizen {
  const network = new MemoryNetwork(island.hub, 'citizen')
  const at = names.map((name) => island.host(name).url)
  return new Citizen({ network, clock: island.clock, chance: () => 0, at, learn: false })
}

/** Lets time pass until the promise has settled. */
async function told<T>(island: Island, promise: Promise<T>): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  promise.then(settle, settle)
  await island.until(() => isSettled, 20_000)
  return await promise
}

const optionsFor = (level: InquiryOptions['level'], atLeast: number): InquiryOptions =>
  level === 'at-least' ? { level, atLeast } : { level }

describe('3.3.4: inquiries at all four levels, from any priest', () => {
  test.each(LEVELS)('%s: each priest answers from a law that has the last decree of the citizen', async (level) => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    for (const name of island.names) {
      const citizen = citizenAt(island, name)
      const put = await told(island, citizen.put(GOATS, `asked of ${name}`))
      const got = await told(island, citizen.get(GOATS, optionsFor(level, put.decree)))
      expect(got).toMatchObject({ value: `asked of ${name}`, version: put.decree })
      expect(got.decree).toBeGreaterThanOrEqual(put.decree)
      if (level === 'local' || level === 'at-least') expect(got.by).toBe(name)
      citizen.close()
    }
  })

  test('decree: the answer is from the law at exactly the number that the inquiry got', async () => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const citizen = citizenAt(island, island.follower.name)
    const put = await told(island, citizen.put(GOATS, 'forbidden'))
    const got = await told(island, citizen.get(GOATS, { level: 'decree' }))
    // The president that has proposed it answers, since its law is the first to get there.
    expect(got).toMatchObject({ decree: put.decree + 1, value: 'forbidden', by: island.president.name })
    citizen.close()
  })

  test('at-least: a priest that is behind answers when its law has caught up', async () => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const behind = island.follower.name
    const scribe = citizenAt(island, island.president.name)
    cutOff(island, behind)
    const put = await told(island, scribe.put(GOATS, 'allowed'))
    const citizen = citizenAt(island, behind)
    let answer: unknown = null
    const asked = citizen.get(GOATS, { atLeast: put.decree }).then((got) => {
      answer = got
      return got
    })
    await island.pass(200)
    expect(answer).toBeNull()
    mend(island, behind)
    expect(await told(island, asked)).toMatchObject({ value: 'allowed', by: behind })
    scribe.close()
    citizen.close()
  })
})

describe('a citizen that has seen a decree which the parliament does not have', () => {
  const WHOM = ['president', 'follower', 'all'] as const
  test.each(LEVELS.flatMap((level) => WHOM.map((whom) => [level, whom] as const)))(
    '%s, with the address of %s: BEHIND in the end, with both decrees',
    async (level, whom) => {
      const island = await Island.founded('alpha', 'beta', 'gamma')
      // A message takes time, so a president's reply at a deadline comes too late for the priest that forwards it.
      island.delayMs = () => 2
      const names = whom === 'all' ? island.names : [island[whom].name]
      const citizen = citizenAt(island, ...names)
      await told(island, citizen.put(GOATS, 'allowed'))
      for (const deadlineMs of [300, 1_115, 2_500]) {
        const error = await told(
          island,
          citizen.get(GOATS, { level, atLeast: 7_777, deadlineMs }).then(
            () => null,
            (why) => why,
          ),
        )
        expect(error).toMatchObject({ code: 'BEHIND', outcome: 'none' })
        expect(error.message).toContain('decree 7777')
        const { passed } = island.president.status
        const [, at] = /at decree (\d+)/.exec(error.message) ?? []
        expect(Number(at)).toBeGreaterThan(0)
        expect(Number(at)).toBeLessThanOrEqual(passed)
      }
      citizen.close()
    },
  )

  test.each(LEVELS)('%s: it is answered once that decree has passed', async (level) => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const [scribe, citizen] = [citizenAt(island, island.president.name), citizenAt(island, island.follower.name)]
    const { decree } = await told(island, scribe.put(GOATS, 'forbidden'))
    const asked = told(island, citizen.get(GOATS, { level, atLeast: decree + 5 }))
    await island.pass(100)
    let last = decree
    while (last < decree + 5) last = (await told(island, scribe.put(GOATS, 'allowed'))).decree
    const got = await asked
    expect(got.value).toBe('allowed')
    expect(got.decree).toBeGreaterThanOrEqual(decree + 5)
    for (const one of [scribe, citizen]) one.close()
  })
})

test('3.3.4: many linearizable inquiries share a round of heartbeats, whichever priests are asked', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizens = island.names.map((name) => citizenAt(island, name))
  const first = citizens.map((citizen) => told(island, citizen.get(GOATS)))
  await Promise.all(first)
  let frames = 0
  island.delayMs = (from) => {
    if (from !== 'citizen') frames += 1
    return 0
  }
  const asked = citizens.flatMap((citizen) => Array.from({ length: 100 }, () => citizen.get(GOATS)))
  const answers = await told(island, Promise.all(asked))
  expect(new Set(answers.map(({ by }) => by))).toEqual(new Set([island.president.name]))
  // Each of two followers forwards its inquiries, answers one or two rounds of heartbeats, and gets the replies.
  expect(frames).toBeLessThan(30)
  for (const citizen of citizens) citizen.close()
})

const PAIRS = LEVELS.flatMap((first) => LEVELS.flatMap((next) => (first === next ? [] : [[first, next] as const])))

test.each(PAIRS)(
  '3.3.4: after an answer at level %s a citizen gets no older one at level %s, from a priest that is behind',
  async (first, next) => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const president = island.president.name
    const [behind = president, other = president] = island.names.filter((name) => name !== president)
    const scribe = citizenAt(island, president)
    const forbidden = await told(island, scribe.put(GOATS, 'forbidden'))
    await island.until(() => island.names.every((name) => appliedBy(island, name) >= forbidden.decree))
    cutOff(island, behind)
    const allowed = await told(island, scribe.put(GOATS, 'allowed'))
    await island.until(() => appliedBy(island, other) >= allowed.decree)

    const merchant = citizenAt(island, other, behind)
    const before = await told(island, merchant.get(GOATS, optionsFor(first, 0)))
    expect(before.value).toBe('allowed')
    island.host(other).kill()
    let isAnswered = false
    const asked = merchant.get(GOATS, optionsFor(next, 0)).then((got) => {
      isAnswered = true
      return got
    })
    await island.pass(300)
    expect(isAnswered).toBe(false)
    mend(island, behind)
    const after = await told(island, asked)
    expect(after.value).toBe('allowed')
    expect(after.decree).toBeGreaterThanOrEqual(before.decree)
    scribe.close()
    merchant.close()
  },
)

describe('3.3.4, the goats', () => {
  test.each(LEVELS)(
    'a citizen that was told that the sale of brown goats is allowed is never told afterwards that it is not (%s): by a priest that is behind, after its priest has gone, under the next president',
    async (level) => {
      const island = await Island.founded('alpha', 'beta', 'gamma')
      const president = island.president.name
      const [behind = president, other = president] = island.names.filter((name) => name !== president)
      const scribe = citizenAt(island, president)
      const forbidden = await told(island, scribe.put(GOATS, 'forbidden'))
      await island.until(() => island.names.every((name) => appliedBy(island, name) >= forbidden.decree))
      cutOff(island, behind)
      const allowed = await told(island, scribe.put(GOATS, 'allowed'))
      await island.until(() => appliedBy(island, other) >= allowed.decree)
      // A citizen that has seen nothing yet may get an old answer.
      const stranger = citizenAt(island, behind)
      expect(await told(island, stranger.get(GOATS, { level: 'local' }))).toMatchObject({ value: 'forbidden' })
      stranger.close()

      const merchant = citizenAt(island, other, behind, president)
      const seen: number[] = []
      const ask = async () => {
        const got = await told(island, merchant.get(GOATS, optionsFor(level, 0)))
        expect({ level, value: got.value }).toEqual({ level, value: 'allowed' })
        expect(got.decree).toBeGreaterThanOrEqual(seen.at(-1) ?? allowed.decree)
        seen.push(got.decree)
        return got.by
      }
      expect(await ask()).not.toBe(behind)
      // Its priest is gone, and the next one that it tries is behind.
      island.host(other).kill()
      mend(island, behind)
      island.hub.cut(president, behind)
      const waiting = ask()
      await island.pass(300)
      mend(island, behind)
      void island.host(other).start()
      await waiting
      await island.until(() => island.names.every((name) => appliedBy(island, name) >= allowed.decree))
      island.host(president).kill()
      await ask()
      const hears = (name: string) => island.host(name).status.president
      await island.until(() => [behind, other].every((name) => hears(name) !== null && hears(name) !== president))
      await ask()
      expect(seen).toHaveLength(4)
      scribe.close()
      merchant.close()
    },
  )
})

const appliedBy = (island: Island, name: string): number => island.host(name).status.applied ?? 0

function cutOff(island: Island, name: string): void {
  for (const other of island.names) {
    if (other === name) continue
    island.hub.cut(other, name)
    island.hub.cut(name, other)
  }
}

function mend(island: Island, name: string): void {
  for (const other of island.names) {
    if (other === name) continue
    island.hub.mend(other, name)
    island.hub.mend(name, other)
  }
}
