import { getQuestion, putBody } from '@paxon/law'
import { drawer, type Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'

const THREE = ['alpha', 'beta', 'gamma']
const FIVE = [...THREE, 'delta', 'epsilon']

/** Each sync takes from half to one and a half times so long. */
function slowDown(hosts: readonly Host[], ms: number): void {
  const chance = drawer(7)
  for (const host of hosts) host.syncMs = () => Math.round(ms * (0.5 + chance()))
}

/** @param rotation rotates the followers, of which the first has the citizen */
async function parliament(names: readonly string[], rotation = 0, founding = Island.founded(...names)) {
  const island = await founding
  const { president } = island
  const followers = names.filter((name) => name !== president.name).map((name) => island.host(name))
  const others = [...followers.slice(rotation), ...followers.slice(0, rotation)]
  const citizen = island.greeting(others[0]?.name ?? president.name)
  const session = await citizen.session()
  let seq = 0
  /** Repeats a request that a change of the president has interrupted. @returns how long the answer took, ms */
  const timed = async (request: Parameters<typeof citizen.ask>[0]) => {
    const began = island.clock.now()
    while (island.clock.now() - began < 60_000) {
      const count = citizen.replies.length
      citizen.ask(request)
      await island.until(() => citizen.replies.length > count, 60_000)
      if (citizen.replies.at(-1)?.type === 'answer') return island.clock.now() - began
      await island.pass(50)
    }
    throw new Error(`no answer but ${JSON.stringify(citizen.replies.at(-1))}`)
  }
  const write = () => timed({ type: 'petition', session, seq: ++seq, acked: 0, left: 60_000, body: putBody('a', 'b') })
  const read = () => timed({ type: 'inquiry', level: 'linearizable', seen: 0, left: 60_000, body: getQuestion('a') })
  const ballots = () => [president, ...others].flatMap(({ log }) => log).filter((line) => /^stood:/.test(line)).length
  return { island, president, others, write, read, ballots }
}

test.each([
  { names: ['alpha'], dead: 0, syncMs: 1_200 },
  { names: THREE, dead: 0, syncMs: 450 },
  { names: THREE, dead: 0, syncMs: 1_200 },
  { names: THREE, dead: 1, syncMs: 1_200 },
  { names: FIVE, dead: 0, syncMs: 1_200 },
  { names: THREE, dead: 0, syncMs: 3_000 },
])(
  'syncs of $syncMs ms at all of $names, with $dead dead, make writes slow, but no read, and cause no election',
  async ({ names, dead, syncMs }) => {
    const { island, president, others, write, read, ballots } = await parliament(names)
    if (dead > 0) others.at(-1)?.kill()
    await write()
    const before = ballots()
    slowDown([president, ...others], syncMs)
    for (let n = 0; n < 8; n++) {
      expect(await write()).toBeLessThan(3 * syncMs + 200)
      await island.pass(n * 100)
      expect(await read()).toBeLessThan(50)
    }
    expect(ballots()).toBe(before)
  },
)

test('a president with a quick disk stays while those of the others are slow', async () => {
  const { others, write, ballots } = await parliament(THREE)
  const before = ballots()
  slowDown(others, 2_000)
  for (let n = 0; n < 5; n++) await write()
  expect(ballots()).toBe(before)
})

test.each([
  { names: THREE, quick: 0, syncMs: 1_200 },
  { names: THREE, quick: 1, syncMs: 3_000 },
  { names: FIVE, quick: 0, syncMs: 3_000 },
  { names: FIVE, quick: 2, syncMs: 1_200 },
])(
  'with syncs of $syncMs ms at all but $quick of $names, a dead president is replaced, and the next one lasts',
  async ({ names, quick, syncMs }) => {
    const { president, others, write, ballots } = await parliament(names)
    slowDown(others.slice(quick), syncMs)
    await write()
    president.kill()
    expect(await write()).toBeLessThan(10 * syncMs)
    await write()
    const before = ballots()
    for (let n = 0; n < 5; n++) await write()
    expect(ballots()).toBe(before)
  },
)

test('a president whose disk alone is slow leaves the presidency to a quick one', async () => {
  const { island, president, write } = await parliament(THREE)
  slowDown([president], 4_000)
  await write()
  await island.pass(1_500)
  expect(island.follower.status.president).not.toBe(president.name)
  for (let n = 0; n < 5; n++) expect(await write()).toBeLessThan(100)
})

test('a president that waits for disks which hang resigns in the end, since others may reach better ones', async () => {
  const { island, president, others } = await parliament(THREE)
  const hasResigned = () => president.log.some((line) => line.startsWith('resigned'))
  for (const { disk } of others) disk.hang()
  const citizen = island.greeting(president.name)
  citizen.ask({ type: 'session', left: 60_000 })
  await island.pass(9_000)
  expect(hasResigned()).toBe(false)
  await island.until(hasResigned, 1_000)
})

test.each([0, 1, 2, 3])(
  'a president that needs a hung disk gives way to a priest that has a majority without both (order %d)',
  async (rotation) => {
    const { island, president, others, write } = await parliament(FIVE, rotation)
    const [, hanging, ...apart] = others
    hanging?.disk.hang()
    await write()
    for (const { name } of apart) island.hub.cut(president.name, name)
    // From now on the president proposes nothing, so it has no decree under way that fails to pass.
    await island.pass(1_000)
    expect(await write()).toBeLessThan(2_000)
  },
)

test.each(['dead', 'cut off from all'])(
  'a president that needs a slow disk stays if two of five priests are %s, since nobody could relieve it',
  async (fate) => {
    const { island, president, others, write, ballots } = await parliament(FIVE)
    for (const absent of others.slice(2))
      if (fate === 'dead') absent.kill()
      else for (const name of FIVE.filter((name) => name !== absent.name)) island.hub.cut(absent.name, name)
    await island.pass(5_000)
    const before = ballots()
    slowDown(others.slice(1, 2), 3_000)
    for (let n = 0; n < 5; n++) expect(await write()).toBeLessThan(10_000)
    expect([island.president.name, ballots()]).toEqual([president.name, before])
  },
)

test('a candidate waits for a slow priest that needs six syncs for its first vote, as when it begins a page', async () => {
  // With α = 1 it presides only once the decree that it has taken over has passed.
  const island = new Island(...THREE)
  new TestGod(island, island.names, null, 1)
  for (const name of THREE) void island.host(name).start()
  const founding = island.until(() => THREE.every((name) => island.host(name).status.president !== null))
  const { president, others, write, ballots } = await parliament(
    THREE,
    0,
    founding.then(() => island),
  )
  const [quick, slow] = others as [Host, Host]
  slow.syncMs = () => 400
  for (let n = 0; n < 3; n++) await write().then(() => island.pass(1_000))
  // Only the quick priest votes for the last decree, so the next president has to take it over.
  island.hub.cut(president.name, slow.name)
  president.syncMs = () => 1_000
  const [before, written] = [ballots(), write()]
  await new Promise<void>((done) => island.clock.after(50, done))
  president.kill()
  slow.syncMs = () => (quick.log.at(-1)?.startsWith('quorum:') ? 6 * 400 : 400)
  await written
  expect([ballots() - before, island.president.name]).toEqual([1, quick.name])
})
