import { KeyValueLaw, putBody } from '@paxon/law'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'

/** The default of real parliaments: so many decrees may pass before the law has applied the first. */
const ALPHA = 4_096

/** A key-value law that takes so long for each decree. */
class SlowLaw extends KeyValueLaw {
  /** The parliament time of each petition. */
  readonly times: number[] = []
  private readonly host: Host
  private readonly ms: number

  constructor(host: Host, ms: number) {
    super()
    this.host = host
    this.ms = ms
  }

  override apply(decree: Uint8Array, number: number, time = 0): Uint8Array {
    this.host.work(this.ms)
    this.times.push(time)
    return super.apply(decree, number)
  }
}

/** An idle parliament whose laws take so many ms for each decree, and a citizen connected to its president. */
async function parliament(ms: number | Readonly<Record<string, number>>, names = ['alpha', 'beta', 'gamma']) {
  const island = new Island(...names)
  new TestGod(island, island.names, null, ALPHA)
  const laws = new Map(
    island.names.map((name) => [name, new SlowLaw(island.host(name), typeof ms === 'number' ? ms : (ms[name] ?? 0))]),
  )
  for (const [name, law] of laws) void island.host(name).start({ law })
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  await island.pass(1_000)
  const { president } = island
  const citizen = island.greeting(president.name)
  return { island, laws, president, citizen, session: await citizen.session() }
}

const BODY = putBody('key', 'value')

/** Sends so many petitions at once. */
function ask(citizen: TestCitizen, session: number, count: number): void {
  for (let seq = 1; seq <= count; seq++)
    citizen.ask({ type: 'petition', session, seq, acked: seq - 1, left: 20_000, body: BODY })
}

const answers = ({ replies }: TestCitizen): number => replies.filter(({ type }) => type === 'answer').length

test.each([
  { ms: 0.7, count: 1_000 },
  { ms: 0.7, count: 6_000 },
  { ms: 20, count: 100 },
])('a president stays president with $count petitions at once that take the law $ms ms each', async ({ ms, count }) => {
  const { island, citizen, session } = await parliament(ms)
  ask(citizen, session, count)
  await island.until(() => citizen.replies.length === count + 2)
  expect(answers(citizen)).toBe(count + 1)
  await island.pass(count * ms)
  for (const name of island.names)
    expect(island.host(name).log.filter((line) => /^(resigned|hears none|stalled)/.test(line))).toEqual([])
})

test('between two slices of the law everything that has arrived is handled, also if only one citizen is connected', async () => {
  const { island, president, citizen, session } = await parliament(1, ['alpha'])
  const { iterations } = president.waitedFor
  ask(citizen, session, 1)
  await island.until(() => answers(citizen) === 2)
  expect(president.waitedFor.iterations).toBe(iterations)
  ask(citizen, session, 500)
  await island.until(() => answers(citizen) === 502)
  expect(president.waitedFor.iterations).toBeGreaterThan(iterations)
})

test('a president that leaves while its law is behind first answers what has passed', async () => {
  const { island, president, citizen, session } = await parliament(0.7)
  ask(citizen, session, 400)
  await island.until(() => answers(citizen) > 100)
  void president.priest.leave()
  await island.until(() => president.end === 'left')
  expect(answers(citizen)).toBe(401)
  expect(president.log.filter((line) => line.startsWith('left late'))).toEqual([])
})

test('parliament time does not fall under a new president whose law is behind', async () => {
  const { island, laws, president, citizen, session } = await parliament(3)
  ask(citizen, session, 1_000)
  await island.pass(400)
  const petition = { type: 'petition', session, acked: 0, left: 20_000, body: BODY } as const
  citizen.ask({ ...petition, seq: 1_001 })
  await island.pass(600)
  president.kill()
  const successor = () =>
    island.names.find((name) => island.host(name).isUp && island.host(name).status.president === name)
  await island.until(() => successor() !== undefined)
  const name = successor() ?? president.name
  const next = island.greeting(name)
  await next.reply(next.ask({ ...petition, seq: 1_002 }))
  const [before = 0, last = 0] = laws.get(name)?.times.slice(-2) ?? []
  expect(last).toBeGreaterThan(before)
})

test('a president with a fast law does not leave the others so far behind that none can follow it in office', async () => {
  const { island, president, citizen, session } = await parliament({ alpha: 4, beta: 4, gamma: 1 })
  expect(president.name).toBe('gamma')
  for (let seq = 1; seq <= 12_000;) {
    for (const end = seq + 30; seq < end; seq++)
      citizen.ask({ type: 'petition', session, seq, acked: seq - 1, left: 20_000, body: BODY })
    await island.pass(50)
  }
  president.kill()
  await island.until(() => ['alpha', 'beta'].some((name) => island.host(name).status.president === name), 5_000)
})

/** Sends so many petitions, 30 every 50 ms. */
async function load(island: Island, citizen: TestCitizen, session: number, count: number): Promise<void> {
  for (let seq = 1; seq <= count;) {
    for (const end = seq + 30; seq < end; seq++)
      citizen.ask({ type: 'petition', session, seq, acked: seq - 1, left: 20_000, body: BODY })
    await island.pass(50)
  }
}

const presides = (island: Island, names: readonly string[]) => () =>
  names.some((name) => island.host(name).isUp && island.host(name).status.president === name)

test('decrees pass while the majority needs a priest whose law is far behind', async () => {
  const { island, president, citizen, session } = await parliament(1)
  const alpha = island.host('alpha')
  alpha.kill()
  await load(island, citizen, session, 8_000)
  void alpha.start({ law: new SlowLaw(alpha, 1) })
  await island.until(() => alpha.status.president !== null)
  president.kill()
  await island.until(presides(island, ['beta']))
  const next = island.greeting('beta')
  await island.pass(500)
  const reply = await next.reply(
    next.ask({ type: 'petition', session, seq: 10_000, acked: 9_999, left: 3_000, body: BODY }),
  )
  expect(reply).toMatchObject({ type: 'answer' })
})

test('a priest whose law is far behind can preside after the one whose law kept up has gone', async () => {
  const { island, president, citizen, session } = await parliament({ alpha: 4, beta: 4, gamma: 1 })
  const alpha = island.host('alpha')
  alpha.kill()
  await load(island, citizen, session, 12_000)
  void alpha.start({ law: new SlowLaw(alpha, 4) })
  await island.until(() => alpha.status.president !== null)
  president.kill()
  await island.until(presides(island, ['alpha', 'beta']), 5_000)
})

test.each([3_000, 12_000])(
  'decrees pass also if the one slow law was left behind while two others kept up, at %i decrees',
  async (count) => {
    const { island, president, citizen, session } = await parliament({ alpha: 8, beta: 1, gamma: 1 })
    await load(island, citizen, session, count)
    island.host('beta').kill()
    await island.pass(1_000)
    const petition = { type: 'petition', session, seq: 20_000, acked: 19_999, left: 3_000, body: BODY } as const
    expect(president.name).toBe('gamma')
    expect(await citizen.reply(citizen.ask(petition))).toMatchObject({ type: 'answer' })
  },
)
