import { casBody, deleteBody, lockBody, putBody } from '@paxon/law'
import type { Host, LogLine } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { silentLog } from '../../src/index.ts'

const THREE = ['alpha', 'beta', 'gamma']
const FIVE = [...THREE, 'delta', 'epsilon']

const linesOf = (host: Host, ...events: string[]) => host.lines.filter(({ event }) => events.includes(String(event)))

/** A parliament that has come to rest, with empty logs. */
async function settled(names = THREE) {
  const island = await Island.founded(...names)
  await island.pass(200)
  const hosts = names.map((name) => island.host(name))
  const { president } = island
  const [one, two, three] = hosts.filter((host) => host !== president)
  if (one === undefined || two === undefined) throw new Error('too few priests')
  for (const host of hosts) expect(linesOf(host, 'roll call', 'peer absent')).toMatchObject([{ present: names.length }])
  for (const host of hosts) host.lines.length = 0
  return { island, hosts, president, one, two, three: three ?? two }
}

/** @returns proposes writes without waiting for their answers */
async function writerAt(island: Island, host: Host) {
  const citizen = island.greeting(host.name)
  const session = await citizen.session()
  let seq = 0
  return (body = putBody('hidden key', 'hidden value')) =>
    citizen.ask({ type: 'petition', session, seq: ++seq, acked: Math.max(0, seq - 100), left: 5_000, body })
}

function cut(island: Island, a: Host, b: Host, how: 'cut' | 'mend' = 'cut'): void {
  island.hub[how](a.name, b.name)
  island.hub[how](b.name, a.name)
}

describe('who is there', () => {
  test('all log a killed priest and its return with the count, and warn when one more loss stops the parliament', async () => {
    const { island, president, one, two, three } = await settled(FIVE)
    for (const act of [() => one.kill(), () => two.kill(), () => void one.start(), () => void two.start()]) {
      act()
      await island.pass(200)
    }
    const count = { seats: 5, majority: 3 }
    for (const host of [president, three])
      expect(linesOf(host, 'peer absent', 'peer present')).toMatchObject([
        { event: 'peer absent', peer: one.name, why: 'gone', present: 4, level: 'info', ...count },
        { event: 'peer absent', peer: two.name, why: 'gone', present: 3, level: 'warn', ...count },
        { event: 'peer present', peer: one.name, present: 4, absent: [two.name], level: 'info', ...count },
        { event: 'peer present', peer: two.name, present: 5, absent: [], level: 'info', ...count },
      ])
  })

  test('a frozen follower is missed by the president and a frozen president by all, and neither misses anybody', async () => {
    const { island, president, one, two } = await settled()
    for (const [frozen, others] of [
      [one, [president]],
      [president, [one, two]],
    ] as const) {
      for (const host of [president, one, two]) host.lines.length = 0
      frozen.freeze()
      await island.pass(2_000)
      frozen.thaw()
      await island.pass(300)
      for (const host of others)
        expect(linesOf(host, 'peer absent', 'peer present')).toMatchObject([
          { event: 'peer absent', peer: frozen.name, why: 'silent', present: 2 },
          { event: 'peer present', peer: frozen.name, present: 3 },
        ])
      expect(linesOf(frozen, 'peer absent', 'cannot take part')).toEqual([])
    }
  })

  test('a president that has resigned owes no more heartbeats, and a connection that is made again was not lost', async () => {
    const { island, hosts, president, one, two } = await settled()
    president.work(700)
    await island.until(() => linesOf(president, 'resigned').length > 0)
    island.hub.reset(one.name, two.name)
    await island.pass(4_000)
    expect(hosts.flatMap((host) => linesOf(host, 'peer absent', 'cannot take part'))).toEqual([])
  })

  test('a priest that was never there is missed after a start, and one with a new ledger until it has its vote', async () => {
    const { island, president, one, two } = await settled()
    one.kill()
    two.kill()
    one.wipe()
    president.kill()
    president.lines.length = 0
    void president.start()
    void one.start()
    await island.pass(4_500)
    const whys = linesOf(president, 'peer absent').map(({ peer, why }) => [peer, why])
    expect(Object.fromEntries(whys)).toEqual({ [one.name]: 'no vote', [two.name]: 'gone' })
    expect(linesOf(president, 'roll call')).toMatchObject([{ present: 1, seats: 3 }])
    void two.start()
    await island.until(() => linesOf(president, 'peer present').at(-1)?.present === 3)
    expect(one.status.state).toBe('legislator')
  })

  test('a priest that comes and goes has few lines, and the last one is true', async () => {
    const { island, president, one } = await settled()
    for (let time = 0; time < 30; time++) {
      one.kill()
      await island.pass(50)
      void one.start()
      await island.pass(100)
    }
    one.kill()
    expect(linesOf(president, 'peer absent', 'peer present')).toHaveLength(8)
    await island.pass(6_000)
    expect(linesOf(president, 'peer absent', 'peer present').slice(8)).toMatchObject([
      { event: 'peer absent', changes: 53 },
    ])
  })
})

describe('an election', () => {
  test('is told by promises with their last votes, the quorum, and the decrees that B3 takes over', async () => {
    const { island, president, one, two } = await settled()
    const write = await writerAt(island, president)
    await island.until(() => [one, two].every(({ status }) => status.passed === president.status.passed))
    const { passed, ballot: old } = president.status
    // Only one follower gets the next two decrees, and the president never hears of its votes.
    cut(island, president, two)
    island.hub.cut(one.name, president.name)
    write()
    write()
    await island.pass(20)
    president.kill()
    await island.until(() => [one, two].some((host) => linesOf(host, 'decree passed').length === 2))
    const next = one.status.president === one.name ? one : two
    const { ballot } = linesOf(next, 'presides')[0] ?? { ballot: null }
    const run = { from: passed + 1, to: passed + 2 }
    const promise = { ballot, peer: next.name, passedTo: passed }
    expect(linesOf(one, 'promises')).toMatchObject([{ ...promise, votes: [{ ...run, ballot: old?.join(':') }] }])
    expect(linesOf(two, 'promises')).toMatchObject([{ ...promise, votes: [] }])
    const voted = [one.name, two.name]
    expect(linesOf(next, 'stood', 'quorum', 'takes over', 'presides', 'decree passed')).toMatchObject([
      { event: 'stood', ballot, why: 'hears no president' },
      { event: 'quorum', ballot, quorum: voted, seats: 3 },
      { event: 'takes over', ballot, count: 2, decrees: [{ ...run, oliveDays: false }] },
      { event: 'presides', ballot },
      { event: 'decree passed', ballot, decree: run.from, kind: 'put', voted, notVoted: [president.name] },
      { event: 'decree passed', ballot, decree: run.to },
    ])
  })

  test('takes over nothing where nothing is open, and a ballot that is refused again and again has one line', async () => {
    const { island, president, one, two } = await settled()
    const old = `${president.status.ballot?.join(':')}`
    // The heartbeats of the old president wait on the way, and arrive after the election.
    for (const host of [one, two]) cut(island, president, host)
    await island.until(() => [one, two].some((host) => linesOf(host, 'presides').length > 0))
    for (const host of [one, two]) cut(island, president, host, 'mend')
    await island.pass(100)
    const [taken] = [one, two].flatMap((host) => linesOf(host, 'takes over'))
    expect(taken).toMatchObject({ count: 0, decrees: [] })
    for (const host of [one, two])
      expect(linesOf(host, 'refuses')).toMatchObject([{ ballot: old, promised: taken?.ballot, peer: president.name }])
  })
})

describe('decrees', () => {
  test('have a line each at the president while they are few, with their kind and all who voted', async () => {
    const { island, hosts, president, one, two } = await settled()
    // It votes after the decree has passed.
    island.delayMs = (from) => (from === two.name ? 100 : 0)
    const write = await writerAt(island, one)
    const key = 'hidden key'
    const bodies = [putBody(key, 'hidden'), casBody(key, { to: 'hidden', ifAbsent: true }), deleteBody(key)]
    const strange = new TextEncoder().encode('{"op":"hidden"}')
    for (const body of [...bodies, lockBody(key, { lease: 1, wait: true, permits: 1, value: 'hidden' }), strange])
      write(body)
    await island.pass(200)
    two.freeze()
    write()
    await island.pass(400)
    const ballot = president.status.ballot?.join(':')
    const kinds = ['session', 'put', 'cas', 'delete', 'lock', 'write']
    const first = president.status.passed - kinds.length
    expect(linesOf(president, 'decree passed')).toMatchObject([
      ...kinds.map((kind, index) => ({ decree: first + index, kind, ballot, voted: THREE, notVoted: [] })),
      { decree: president.status.passed, voted: THREE.filter((name) => name !== two.name), notVoted: [two.name] },
    ])
    const majority = THREE.filter((name) => name !== two.name).join(', ')
    const steps = `sent BeginBallot, got Voted from ${majority}, sent Success`
    expect(linesOf(president, 'decree passed').slice(-2)).toMatchObject([
      { msg: expect.stringContaining(`${steps}; later got Voted from ${two.name}`) },
      { msg: expect.stringContaining(`${steps}; got no Voted from ${two.name}`) },
    ])
    expect(linesOf(one, 'decree passed')).toEqual([])
    expect(JSON.stringify(hosts.map(({ lines }) => lines))).not.toContain('hidden')
  })

  test('have a summary every 5 s under load, which leaves none out, and a line each afterwards', async () => {
    const { island, president, one, two } = await settled()
    const first = president.status.passed + 1
    const write = await writerAt(island, president)
    for (let ms = 0; ms < 7_000; ms += 50) {
      if (ms === 6_000) two.kill()
      write()
      write()
      await island.pass(50)
    }
    await island.pass(1_200)
    write()
    await island.pass(100)
    const lines = linesOf(president, 'decree passed', 'decrees passed')
    const numbersOf = ({ decree, from = decree, count }: LogLine) =>
      Array.from({ length: Number(count) }, (_, index) => Number(from) + index)
    expect(lines.flatMap(numbersOf)).toEqual(
      Array.from({ length: president.status.passed - first + 1 }, (_, index) => first + index),
    )
    expect(lines.length).toBeLessThan(30)
    const count = Number(lines.at(-2)?.count)
    expect(lines.slice(-3)).toMatchObject([
      { event: 'decrees passed', voted: THREE, msg: expect.stringContaining('from a majority, sent Success; ') },
      { event: 'decrees passed', votes: { [president.name]: count, [one.name]: count, [two.name]: count - 40 } },
      { event: 'decree passed', notVoted: [two.name] },
    ])
  })

  test('that have passed are logged when their president ends, and those under way are not', async () => {
    const { island, president, one, two } = await settled()
    const write = await writerAt(island, president)
    for (let count = 0; count < 50; count++) write()
    await island.pass(50)
    const { passed } = president.status
    for (const host of [one, two]) cut(island, president, host)
    write()
    await island.until(() => linesOf(president, 'resigned').length > 0)
    expect(linesOf(president, 'decrees passed')).toMatchObject([{ to: passed }])
  })

  test('and the messages of the paper have their lines at debug, without keys and values', async () => {
    const lines: Readonly<Record<string, unknown>>[] = []
    const debug = (fields: (typeof lines)[0], msg: string) => void lines.push({ ...fields, msg })
    const island = await Island.foundedWith({ log: { ...silentLog, debug, isLevelEnabled: () => true } }, ...THREE)
    const write = await writerAt(island, island.president)
    write(putBody('hidden', ''))
    await island.pass(200)
    for (const direction of ['sent', 'received'])
      expect(new Set(lines.filter(({ event }) => event === direction).map(({ type }) => type))).toEqual(
        new Set(['NextBallot', 'LastVote', 'BeginBallot', 'Voted', 'Success']),
      )
    expect(JSON.stringify(lines)).not.toContain('hidden')
  })
})

describe('a priest that cannot take part', () => {
  test('says that there is no majority at once and every 10 s, and that it takes part again', async () => {
    const { island, president, one, two } = await settled()
    one.kill()
    two.kill()
    await island.pass(2_000)
    const line = { why: 'no majority', present: 1, majority: 2, absent: [one.name, two.name], level: 'warn' }
    expect(linesOf(president, 'cannot take part')).toMatchObject([line])
    await island.pass(10_000)
    void one.start()
    await island.until(() => linesOf(president, 'takes part').length === 1)
    expect(linesOf(president, 'cannot take part')).toMatchObject([line, line])
  })

  test('says that the others are too far away', async () => {
    const { island, president, one } = await settled()
    island.delayMs = () => 450
    president.kill()
    await island.until(() => linesOf(one, 'cannot take part').length > 0)
    expect(linesOf(one, 'cannot take part')).toMatchObject([{ why: 'too far away', roundTripMs: 900 }])
  })

  test('names the president that only the others hear', async () => {
    const { island, president, one } = await settled()
    cut(island, president, one)
    await island.until(() => linesOf(one, 'cannot take part').length > 0)
    expect(linesOf(one, 'cannot take part')).toMatchObject([
      { why: 'no president', present: 2, msg: expect.stringContaining(president.name) },
    ])
  })

  test('says that the others have another secret, with a ledger and without one', async () => {
    const { island, one, two } = await settled()
    one.kill()
    two.kill()
    two.wipe()
    void one.start({ secret: 'open sesame, please' })
    void two.start({ secret: 'shut sesame, please' })
    await island.pass(41_000)
    expect(linesOf(one, 'cannot take part').map(({ why }) => why)).toEqual(Array(4).fill('another secret'))
    const advice = { msg: expect.stringContaining('--secret-file') }
    expect(linesOf(two, 'unfounded')).toMatchObject([advice, advice])
  })
})
