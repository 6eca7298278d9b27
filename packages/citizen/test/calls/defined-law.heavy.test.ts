import { generateKeyPairSync, scrypt, scryptSync, sign, verify } from 'node:crypto'
import { runInThisContext } from 'node:vm'
import { gunzipSync, gzip, gzipSync } from 'node:zlib'
import type { Citizen } from '@paxon/citizen'
import { callBody, type DefinedLaw, defineLaw, type LawFunctions, Refused, type State } from '@paxon/law'
import { TestParliament } from '@paxon/simulator'
import ExampleBank from '../../../../examples/own-law/bank.js'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { Bank } from '../../../../testing/law/bank.ts'
import { Island } from '../../../../testing/priest/island.ts'

const NAMES = ['alpha', 'beta', 'gamma']
const Later = defineLaw({ ...Bank, commands: { ...Bank.commands, gift: Bank.commands.deposit } })
const Notes = defineLaw({
  name: 'notes',
  commands: {
    first: (notes: State, ...args: unknown[]) => notes.set(String(notes.decree).padStart(9), args),
    second(notes: State, ...args: unknown[]): void {
      this.first(notes, ...args)
    },
    broken: (_: State, text: string) => JSON.parse(text),
    dated: () => ({ at: [new Date(0)] }),
  },
  questions: { all: (notes: State) => [...notes].map(([, args]) => args) },
})

async function setUp(law: DefinedLaw | undefined) {
  const island = await Island.foundedWith({ law }, ...NAMES)
  const citizen = citizenOf(island, NAMES)
  const restart = async (name: string, law: DefinedLaw) => {
    island.host(name).kill()
    await settled(island, island.host(name).start({ law }))
    await island.pass(3_000)
  }
  return { island, citizen, restart }
}

type Fits<A, B> = A extends B ? true : false
type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false

test('the calls have the types of the definition, and a refusal has its text', async () => {
  const { island, citizen } = await setUp(Bank)
  const bank = citizen.law<typeof Bank>()
  type Transfer = typeof bank.commands.transfer
  // The compiler checks each of these.
  void ([true, true, true, false, false, false, false, false] satisfies [
    Same<Transfer, (from: string, to: string, amount: number) => Promise<number>>,
    Same<typeof bank.commands.deposit, (to: string, amount: number) => Promise<void>>,
    Same<typeof bank.questions.balance, (name: string) => Promise<number>>,
    Fits<['ada', 'bob', '30'], Parameters<Transfer>>,
    Fits<['ada', 'bob'], Parameters<Transfer>>,
    Fits<'balance', keyof typeof bank.commands>,
    Fits<'ballance', keyof typeof bank.questions>,
    Fits<{ withoutState: (to: string) => string }, LawFunctions>,
  ])
  expect(await settled(island, bank.commands.deposit('ada', 100))).toBeUndefined()
  expect(await settled(island, bank.commands.transfer('ada', 'bob', 30))).toBe(70)
  const refusal = await settled(island, bank.commands.transfer('ada', 'bob', 71)).catch((error: Error) => error)
  expect(refusal).toMatchObject({ code: 'REFUSED_BY_LAW', outcome: 'none', message: 'not possible' })
  expect(refusal).toHaveProperty('cause', expect.any(Refused))
  expect(await settled(island, bank.questions.balance('bob'))).toBe(30)
  const byDecree = citizen.law<typeof Bank>({ level: 'decree' })
  expect(await settled(island, byDecree.questions.balance('ada'))).toBe(70)
})

test('a wrong name or argument is refused before it becomes a decree', async () => {
  const { island, citizen } = await setUp(Bank)
  const { commands, questions } = citizen.law({ level: 'decree' })
  const call = (of: typeof commands, name: string, ...args: unknown[]) =>
    failure(island, of[name]?.(...args) ?? Promise.resolve())
  await call(commands, 'deposit', 'ada', 1)
  const { passed } = island.president.status
  for (const name of ['gift', 'constructor', '__proto__', 'toString'])
    for (const kind of [commands, questions])
      expect(await call(kind, name)).toEqual(said('BAD_REQUEST', 'none', RegExp(name)))
  expect(await call(commands, 'deposit', { a: [1n] })).toEqual(said('BAD_REQUEST', 'none', /deposit.*\[0]\.a\[0]/))
  expect(await call(commands, 'deposit', undefined, 1)).toEqual(said('BAD_REQUEST', 'none', /\[0]/))
  expect(await call(commands, 'deposit', 'a'.repeat(1_200_000))).toEqual(said('TOO_LARGE', 'none'))
  expect(await call(commands, 'deposit', ...Array(1_001).fill(1))).toEqual(said('TOO_LARGE', 'none'))
  expect(island.president.status.passed).toBe(passed)
  expect(await failure(island, citizen.put('a', 'b'))).toEqual(said('REFUSED_BY_LAW', 'none', /citizen\.law/))
  expect(await commands).toBe(commands)
  expect(`${JSON.stringify(commands)} ${commands}`).toBe('{} [commands of a law]')
  expect(() => citizen.law({ deadline: 1 } as never)).toThrow(/deadline/)
})

test('another law gets no decree', async () => {
  const { island, citizen } = await setUp(undefined)
  const { commands, questions } = citizen.law<typeof Bank>()
  for (const call of [commands.deposit('ada', 1), questions.balance('ada')].map((call) => failure(island, call)))
    expect(await call).toEqual(said('BAD_REQUEST', 'none', /defineLaw/))
})

test('calls keep their order and their arguments while a name is checked', async () => {
  const { island, citizen } = await setUp(Notes)
  const notes = () => citizen.law<typeof Notes>().commands
  await settled(island, notes().first(0, undefined))
  const list = [1]
  const calls = [
    notes().second(list),
    citizen
      .law()
      .commands.third?.()
      .catch(() => {}),
    notes().first(2),
  ]
  list.push(9)
  await settled(island, Promise.all([...calls, notes().second(3)]))
  expect(await settled(island, citizen.law<typeof Notes>().questions.all())).toEqual([[0], [[1]], [2], [3]])
})

test('a call that waits behind a check keeps its own deadline', async () => {
  const { island, citizen } = await setUp(Notes)
  await settled(island, citizen.law<typeof Notes>().commands.first())
  for (const name of NAMES) island.host(name).kill()
  const slow = citizen.law<typeof Notes>({ deadlineMs: 60_000 }).commands.second()
  const quick = citizen.law<typeof Notes>({ deadlineMs: 500 }).commands.first()
  await expect(settled(island, quick, 1_000)).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'none' })
  citizen.close()
  await expect(slow).rejects.toMatchObject({ code: 'CLOSED', outcome: 'none' })
})

test('an error is logged with its place, and without what the caller has sent', async () => {
  const { island, citizen } = await setUp(Notes)
  const { commands } = citizen.law<typeof Notes>()
  expect(await failure(island, commands.broken('hidden'))).toEqual(said('REFUSED_BY_LAW', 'none', /"broken"/))
  expect(await failure(island, commands.dated())).toEqual(said('REFUSED_BY_LAW', 'none', /no JSON, at at\[0]/))
  const [line] = island.president.lines.filter(({ event }) => event === 'call failed')
  expect(line).toMatchObject({
    law: 'notes',
    call: 'broken',
    where: expect.stringMatching(/^SyntaxError.*defined-law/),
  })
  expect(JSON.stringify(line)).not.toContain('hidden')
})

describe('while the priests are upgraded to a law with a new command', () => {
  test('it is refused until all have it, and the start carries out none of the refused calls', async () => {
    const { island, citizen, restart } = await setUp(Bank)
    const gift = (by: Citizen) => by.law<typeof Later>().commands.gift('ada', 1)
    expect(await failure(island, gift(citizen))).toEqual(said('BAD_REQUEST', 'none', /gift/))
    for (const name of ['alpha', 'beta']) await restart(name, Later)
    const atAlpha = citizenOf(island, ['alpha', 'gamma'])
    expect(await failure(island, gift(atAlpha))).toEqual(said('BAD_REQUEST', 'none', /gift.*gamma lacks/))
    await restart('gamma', Later)
    await settled(island, Promise.all([gift(citizen), gift(atAlpha)]))
    expect(await settled(island, citizen.law<typeof Later>().questions.balance('ada'))).toBe(2)
  })

  test('a priest that was away and lacks it halts, and does not answer differently', async () => {
    const { island, citizen } = await setUp(Later)
    island.host('gamma').kill()
    await settled(island, citizen.law<typeof Later>().commands.gift('ada', 1))
    void island.host('gamma').start({ law: Bank })
    await island.until(() => island.host('gamma').lines.some((line) => line.event === 'law halted'))
    expect(await settled(island, citizen.law<typeof Later>().questions.balance('ada'))).toBe(1)
  })
})

test("only the parliament's secret sets the memory limit, or pauses the law", async () => {
  const island = await RightsIsland.with({ shop: { write: [''] } }, () => ({ law: Notes }))
  const shop = island.as('shop')
  const notes = shop.law<typeof Notes>()
  for (const call of ['pauseLaw', 'resumeLaw'] as const)
    expect(await failure(island, shop[call]())).toEqual(said('FORBIDDEN', 'none'))
  expect(await failure(island, shop.limitMemory(2 ** 30))).toEqual(said('FORBIDDEN', 'none'))
  expect(await settled(island, island.as('shared').limitMemory(2 ** 20))).toMatchObject({ limit: 2 ** 20, used: 0 })
  const large = () => notes.commands.first('x'.repeat(600_000))
  await settled(island, large())
  expect(await failure(island, large())).toEqual(said('REFUSED_BY_LAW', 'none', /full/))
  island.closeCitizens()
})

test('in a TestParliament the clock and random numbers throw inside a command, and only there', async () => {
  const commands = {
    today: () => `${Temporal.Now.plainDateISO()}`,
    text: () => Date(),
    now: () => Date.now(),
    date: () => `${new Date()}`,
    random: () => Math.random(),
  }
  const law = defineLaw({ name: 'dice', commands: { ...commands, year: () => new Date(0).getUTCFullYear() } })
  const parliament = await TestParliament.start({ priests: 1, law })
  try {
    const dice = (await parliament.connect()).law<typeof law>().commands
    await expect(dice.now()).rejects.toThrow(/Date\.now/)
    await expect(dice.date()).rejects.toThrow(/new Date/)
    await expect(dice.text()).rejects.toThrow(/uses Date\(\)/)
    await expect(dice.today()).rejects.toThrow(/Temporal\.Now/)
    await expect(dice.random()).rejects.toThrow(/Math\.random/)
    expect(await dice.year()).toBe(1970)
    for (const outside of Object.values(commands)) expect(outside).not.toThrow()
  } finally {
    await parliament.stop()
  }
})

test('in a TestParliament a command that leaves work behind is refused with its place', async () => {
  const each = (state: State) => {
    for (const key of ['a', 'b']) void (async () => state.set(key, 1))()
  }
  const [{ publicKey, privateKey }, bytes] = [generateKeyPairSync('ed25519'), Buffer.from('ticket')]
  const commands = {
    each,
    timer: () => void setTimeout(() => {}),
    size: (state: State) => state.size,
    hash: () => scrypt('a', 'b', 8, { N: 2 }, () => {}),
    zip: () => gzip(bytes, () => {}),
    synchronous: () => [
      verify(null, bytes, publicKey, sign(null, bytes, privateKey)),
      scryptSync('a', 'b', 8, { N: 2 }).length,
      String(gunzipSync(gzipSync(bytes))),
    ],
  }
  const law = defineLaw({ name: 'careless', commands })
  const parliament = await TestParliament.start({ law })
  try {
    const careless = (await parliament.connect()).law<typeof law>().commands
    for (const call of [careless.each, careless.timer, careless.hash, careless.zip])
      await expect(call()).rejects.toThrow(/behind.*defined-law\.heavy\.test/)
    expect(await careless.size()).toBe(0)
    expect(await careless.synchronous()).toEqual([true, 8, 'ticket'])
  } finally {
    await parliament.stop()
  }
})

test('work that a library leaves behind is not refused, since loggers write later, but it cannot use the state', async () => {
  const later: (work: () => void) => Promise<unknown> = runInThisContext(
    '(work) => Promise.resolve().then(work).catch((error) => error)',
    { filename: '/node_modules/later/index.js' },
  )
  const errors: Promise<unknown>[] = []
  const commands = {
    defer: (state: State) => void errors.push(later(() => state.set('late', 1))),
    size: (state: State) => state.size,
  }
  const law = defineLaw({ name: 'deferring', commands })
  const parliament = await TestParliament.start({ law })
  try {
    const deferring = (await parliament.connect()).law<typeof law>().commands
    await deferring.defer()
    expect(await errors[0]).toBeInstanceOf(Error)
    expect(await deferring.size()).toBe(0)
  } finally {
    await parliament.stop()
  }
})

test('examples/own-law: nobody loses money that a number cannot hold, or makes money of an odd amount', () => {
  const bank = ExampleBank.makeLaw()
  const call = (name: string, ...args: unknown[]) =>
    JSON.parse(new TextDecoder().decode(bank.apply(callBody('command', name, args), 1, 0)))
  call('deposit', 'ada', Number.MAX_SAFE_INTEGER)
  call('deposit', 'bob', 5)
  for (const amount of [1, -1, '1', 0.5]) expect(call('transfer', 'bob', 'ada', amount).error).toBe('refused')
  expect(call('transfer', 'bob', 'bob', 5).result).toBe(5)
})
