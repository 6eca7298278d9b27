import { putBody } from '@paxon/law'
import { type Identity, LegislatorCore, type Message } from '@paxon/synod'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

jest.setTimeout(120_000)

const NAMES = ['alpha', 'beta', 'gamma']
const MB = 1_000_000

async function parliament() {
  const island = await Island.founded(...NAMES)
  const { president } = island
  const [one, other] = NAMES.filter((name) => name !== president.name).map((name) => island.host(name)) as [Host, Host]
  const stood = () => NAMES.flatMap((name) => island.host(name).log).filter((line) => /^stood:/.test(line)).length
  const stoodBefore = stood()
  let bytes = 0
  island.delayMs = (from, to, length) => {
    if (from === president.name && to === one.name) bytes += length
    return NAMES.includes(from) && NAMES.includes(to) ? 1 : 0
  }
  const narrow = (bytesPerMs: number) => {
    island.bytesPerMs = (from, to) => (NAMES.includes(from) && NAMES.includes(to) ? bytesPerMs : Infinity)
  }
  async function writerAt({ name }: Host) {
    const citizen = island.greeting(name)
    const session = await citizen.session()
    let seq = 0
    const request = (size: number) =>
      ({
        type: 'petition',
        session,
        seq: ++seq,
        acked: seq - 1,
        left: 60_000,
        body: putBody('a', 'x'.repeat(size)),
      }) as const
    /** Repeats the write until it has passed. @returns how long that took, ms */
    const write = async (size = 1) => {
      const [began, asked] = [island.clock.now(), request(size)]
      do {
        const count = citizen.replies.length
        citizen.ask(asked)
        await island.until(() => citizen.replies.length > count, 60_000)
      } while (citizen.replies.at(-1)?.type !== 'answer' && island.clock.now() - began < 60_000)
      return island.clock.now() - began
    }
    const writeFor = async (ms: number) => {
      for (const end = island.clock.now() + ms; island.clock.now() < end; await island.pass(200)) await write()
    }
    return { write, writeFor, begin: (size: number) => citizen.ask(request(size)) }
  }
  return { island, president, one, other, narrow, writerAt, ballots: () => stood() - stoodBefore, sent: () => bytes }
}

/** Replaces the messages that priests receive. One that becomes null is lost. */
function changeMessages(change: (message: Message, from: string) => Message | null) {
  const core = LegislatorCore.prototype as unknown as { receive(from: Identity, message: Message): void }
  const { receive } = core
  jest.spyOn(core, 'receive').mockImplementation(function (this: unknown, from, message) {
    const changed = change(message, from.name)
    if (changed !== null) receive.call(this, from, changed)
  })
}

afterEach(() => jest.restoreAllMocks())

describe('a value of 1 MB on narrow links, with one priest away,', () => {
  test.each([64, 250, 1_000])('is sent once at %i bytes/ms, and causes no election', async (rate) => {
    const { island, president, one, other, narrow, writerAt, ballots, sent } = await parliament()
    const { write } = await writerAt(president)
    // The priests first record their peers' progress, which would cost another sync.
    await island.pass(1_500)
    other.kill()
    narrow(rate)
    one.syncMs = () => 100
    // The value begins a new page of the ledger, which takes three syncs.
    expect(await write(MB)).toBeLessThan((1.05 * MB) / rate + 3 * 100)
    await write()
    expect(sent()).toBeLessThan(1.1 * MB)
    expect(ballots()).toBe(0)
    expect([...president.log, ...one.log].filter((line) => line.includes('does not answer'))).toEqual([])
  })

  test('causes no election while it is forwarded, and votes wait behind it', async () => {
    const { island, president, one, other, narrow, writerAt, ballots } = await parliament()
    const [near, far] = [await writerAt(president), await writerAt(one)]
    other.kill()
    narrow(250)
    far.begin(MB)
    await island.pass(10)
    expect((await near.write()) + (await near.write())).toBeLessThan(9_000)
    expect(ballots()).toBe(0)
  })

  test('is taken over in one ballot if its president dies', async () => {
    const { island, president, one, other, narrow, writerAt, ballots } = await parliament()
    const [near, far] = [await writerAt(president), await writerAt(one)]
    for (const { name } of [one, other]) island.hub.cut(name, president.name)
    near.begin(MB)
    await island.pass(20)
    president.kill()
    narrow(250)
    // It travels in a LastVote, and in the new ballot.
    expect(await far.write()).toBeLessThan(10_000)
    expect(ballots()).toBe(1)
  })

  test('is fetched once by a priest that has missed it', async () => {
    const { island, president, one, other, narrow, writerAt, ballots, sent } = await parliament()
    one.kill()
    await (await writerAt(president)).write(MB)
    narrow(250)
    void one.start()
    await island.pass(1_000)
    other.kill()
    await island.until(() => one.status.applied === president.status.applied)
    expect(sent()).toBeLessThan(1.1 * MB)
    expect(ballots()).toBe(0)
  })
})

test('a president whose bytes only trickle is replaced', async () => {
  const { island, president, one, writerAt } = await parliament()
  const [near, far] = [await writerAt(president), await writerAt(one)]
  island.bytesPerMs = (from) => (from === president.name ? 5 : Infinity)
  near.begin(MB)
  expect(await far.write()).toBeLessThan(2_000)
})

test.each([1, 550])(
  'a disk of the president that hangs after a sync of %i ms is given up soon, though the new majority needs a slow one',
  async (lastMs) => {
    const { president, one, other, writerAt } = await parliament()
    const { write, writeFor } = await writerAt(one)
    other.syncMs = () => 400
    await writeFor(1_500)
    let syncs = 0
    president.syncMs = () => (++syncs === 1 ? lastMs : 1)
    await write()
    president.disk.hang()
    expect(await write()).toBeLessThan(3_000)
  },
)

describe('a president whose syncs take 500 ms', () => {
  test('hands over to a quick priest', async () => {
    const { president, one, writerAt, ballots } = await parliament()
    const { write, writeFor } = await writerAt(one)
    president.syncMs = () => 500
    await writeFor(6_000)
    expect(await write()).toBeLessThan(50)
    expect(ballots()).toBe(1)
  })

  test.each(['are not clearly quicker', 'do not reach each other', 'need it'])(
    'stays if the others %s',
    async (how) => {
      const { island, president, one, other, writerAt, ballots } = await parliament()
      const { writeFor } = await writerAt(one)
      if (how === 'need it') other.kill()
      else if (how === 'are not clearly quicker') other.syncMs = () => 200
      else island.hub.cut(one.name, other.name)
      await writeFor(2_000)
      president.syncMs = () => 500
      await writeFor(10_000)
      expect(ballots()).toBe(0)
    },
  )

  test('stays if the laws of the others answer nothing', async () => {
    const { president, writerAt, ballots } = await parliament()
    const { writeFor } = await writerAt(president)
    changeMessages((message) => (message.type === 'BeatAnswer' ? { ...message, answers: false } : message))
    president.syncMs = () => 500
    await writeFor(10_000)
    expect(ballots()).toBe(0)
  })

  test('tries again only after one minute, and then after two, if it is elected again', async () => {
    const { island, president, writerAt } = await parliament()
    const { writeFor } = await writerAt(president)
    const handovers: number[] = []
    // Only its own questions for an election are answered, so nobody else stands.
    changeMessages((message, from) => {
      if (message.type === 'Handover') handovers.push(island.clock.now())
      return message.type === 'Handover' || (message.type === 'Ask' && from !== president.name) ? null : message
    })
    president.syncMs = () => 500
    await writeFor(200_000)
    expect(handovers.map((at) => Math.round((at - Math.min(...handovers)) / 60_000))).toEqual([0, 1, 3])
  })

  test('does not get the office back if whoever presides is slow', async () => {
    const { president, one, other, writerAt, ballots } = await parliament()
    const { writeFor } = await writerAt(one)
    for (const host of [president, one, other]) host.syncMs = () => (host.status.president === host.name ? 500 : 1)
    await writeFor(30_000)
    expect(ballots()).toBe(2)
  })
})

test('a priest that hears the president and cannot dial out is not ready, which costs no decree', async () => {
  const { island, president, one } = await parliament()
  await island.pass(500)
  const { passed } = president.status
  island.hub.reset(one.name, president.name)
  await island.pass(2)
  expect(one.get('/ready')?.status).toBe(200)
  const carry = island.hub.carry.bind(island.hub)
  const firewall = jest.spyOn(island.hub, 'carry').mockImplementation((from, to, arrived) => {
    if (from !== one.name) carry(from, to, arrived)
  })
  await island.pass(100)
  island.hub.reset(one.name, president.name)
  await island.pass(2_500)
  expect([one.status.president, one.get('/ready')?.status]).toEqual([president.name, 503])
  firewall.mockRestore()
  await island.until(() => one.get('/ready')?.status === 200, 2_000)
  expect(president.status.passed).toBe(passed)
})

test('on quick links a large value is not copied while its votes wait for syncs of 80 ms', async () => {
  const { president, one, other, writerAt, sent } = await parliament()
  const { write } = await writerAt(president)
  for (const host of [president, one, other]) host.syncMs = () => 80
  for (let i = 0; i < 4; i++) await write(MB / 4)
  expect(sent()).toBeLessThan(1.1 * MB)
})

test('disks that are all slow, and now and then slower, cause no election', async () => {
  const { president, one, other, writerAt, ballots } = await parliament()
  const { writeFor } = await writerAt(one)
  for (const [i, host] of [president, one, other].entries()) {
    let syncs = 0
    host.syncMs = () => (++syncs === 6 * (i + 1) ? 1_500 : 400)
  }
  await writeFor(12_000)
  expect(ballots()).toBe(0)
})

test('a slow president stays beside a less slow priest, if the third is away', async () => {
  const { president, one, other, writerAt, ballots } = await parliament()
  const { writeFor } = await writerAt(one)
  other.kill()
  president.syncMs = () => 900
  one.syncMs = () => 400
  await writeFor(6_000)
  expect(ballots()).toBe(0)
})

test('a president with a disk that is known to be slow does not resign in favour of a priest that is away', async () => {
  const { president, one, other, writerAt, ballots } = await parliament()
  const { writeFor } = await writerAt(one)
  other.kill()
  for (const ms of [400, 900]) {
    president.syncMs = () => ms
    await writeFor(3_000)
  }
  expect(ballots()).toBe(0)
})

test('a president whose disk falters again and again does not resign in favour of a priest that is away', async () => {
  const { president, one, other, writerAt, ballots } = await parliament()
  const { writeFor } = await writerAt(one)
  other.kill()
  let syncs = 0
  president.syncMs = () => (++syncs === 1 ? 400 : syncs % 4 === 1 ? 700 : 1)
  await writeFor(6_000)
  expect(ballots()).toBe(0)
})

test('a slow sync of the past does not keep a candidate in a ballot that nobody answers', async () => {
  const { island, president, one, other, writerAt } = await parliament()
  const { write } = await writerAt(president)
  let syncs = 0
  one.syncMs = () => (++syncs === 1 ? 3_000 : 1)
  await write()
  // Its disk no longer counts as slow after this.
  await island.pass(10_000)
  changeMessages((message, from) =>
    from === other.name && ['Ask', 'LastVote'].includes(message.type) ? null : message,
  )
  one.lines.length = 0
  president.kill()
  const timeOf = (name: string) => one.lines.find(({ event }) => event === name)?.time ?? Number.NaN
  await island.until(() => timeOf('resigned') > 0, 20_000)
  expect(timeOf('resigned') - timeOf('stood')).toBeLessThan(1_000)
})

test('a needed disk whose stalls fall between the heartbeats causes no election', async () => {
  const { island, president, one, other, writerAt, ballots } = await parliament()
  const { write } = await writerAt(president)
  other.kill()
  changeMessages((message) => (message.type === 'BeatAnswer' ? { ...message, stalled: false } : message))
  one.syncMs = () => 400
  let longestMs = 0
  for (let pauseMs = 0; pauseMs < 600; pauseMs += 20) {
    longestMs = Math.max(longestMs, await write())
    await island.pass(pauseMs)
  }
  expect(ballots()).toBe(0)
  expect(longestMs).toBeGreaterThan(700)
})

describe('the retry of a write whose decree is still under way', () => {
  async function retrierAt(entrance: 'president' | 'one') {
    const all = await parliament()
    const { island, president, one, other } = all
    const citizen = island.greeting(all[entrance].name)
    const session = await citizen.session()
    await island.pass(500)
    const { passed } = president.status
    const attempt = async (left: number) => {
      const count = citizen.replies.length
      citizen.ask({ type: 'petition', session, seq: 1, acked: 0, left, body: putBody('a', 'mine') })
      await island.until(() => citizen.replies.length > count)
      return citizen.replies.at(-1)
    }
    const timeOut = async () => expect(await attempt(100)).toMatchObject({ type: 'error', outcome: 'unknown' })
    return { ...all, followers: [one, other], passed, attempt, timeOut }
  }

  test.each(['president', 'one'] as const)('gets the answer of that decree, and adds none (%s)', async (entrance) => {
    const { island, president, followers, passed, attempt, timeOut } = await retrierAt(entrance)
    for (const host of followers) host.syncMs = () => 500
    const began = island.clock.now()
    await timeOut()
    await timeOut()
    expect(await attempt(5_000)).toMatchObject({ type: 'answer', decree: passed + 1 })
    expect(island.clock.now() - began).toBeLessThan(600)
    await island.pass(2_000)
    expect(president.status.passed).toBe(passed + 1)
  })

  test('is answered too if that decree has passed meanwhile', async () => {
    const { island, followers, passed, attempt, timeOut } = await retrierAt('president')
    for (const host of followers) host.syncMs = () => 200
    await timeOut()
    await island.pass(1_000)
    expect(await attempt(1_000)).toMatchObject({ type: 'answer', decree: passed + 1 })
  })

  test.each([100, 2_000])('goes to the next president after a wait of %i ms for a hung disk', async (ms) => {
    const { island, president, passed, attempt } = await retrierAt('president')
    president.disk.hang()
    expect(await attempt(ms)).toMatchObject({ type: 'error', outcome: 'unknown' })
    await island.until(() => (president.status.president ?? president.name) !== president.name)
    expect(await attempt(1_000)).toMatchObject({ type: 'answer', decree: passed + 1 })
  })

  test('does not get the answer of another decree that has taken the number', async () => {
    const { island, president, one, followers, passed, attempt, timeOut, writerAt } = await retrierAt('president')
    const ways = followers.flatMap(
      ({ name }) =>
        [
          [name, president.name],
          [president.name, name],
        ] as const,
    )
    for (const way of ways) island.hub.cut(...way)
    await timeOut()
    await island.pass(3_000)
    await (await writerAt(one)).write()
    const retried = attempt(5_000)
    for (const { name } of followers) island.hub.reset(name, president.name)
    for (const way of ways) island.hub.mend(...way)
    expect(await retried).toMatchObject({ type: 'answer', decree: passed + 4 })
  })
})
