import {
  attachedPut,
  attachedQuestion,
  attachedTransaction,
  EMPTY_QUESTION,
  endBody,
  lockBody,
  unlockBody,
} from '@paxon/law'
import { type CitizenReply, decodeTurnAnswer, type TurnRequest, textOf } from '@paxon/wire'
import { settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { CLIENT_TURNS_MAX, PARKED_BYTES_MAX } from '../../src/request-limits.ts'
import { KeyTurns } from '../../src/requests/key-turns.ts'

/** Turns at keys, request by request. What they do for whole calls is in citizen/test/keys/contention.heavy.test.ts. */

let island: RightsIsland
beforeEach(async () => {
  island = await RightsIsland.with({ reader: { read: [''], write: ['own/'] }, writer: { write: [''] } })
  await island.pass(500)
})

/** A raw client with a session. Each request returns a function that gives its reply so far. */
async function caller(name = 'shared', at: Host = island.follower) {
  const raw = island.rawAs(name, at)
  await island.until(() => raw.replies.length > 0)
  const session = await raw.session()
  const replyTo = (id: number) => () => raw.repliesTo(id)[0]
  let seq = 0
  const send = (body: Uint8Array, more: { turn?: number; left?: number } = {}) =>
    replyTo(raw.ask({ type: 'petition', session, seq: ++seq, acked: 0, left: 4_000, body, ...more }))
  const inquire = (body: Uint8Array, turn: TurnRequest | undefined, left = 4_000) =>
    replyTo(raw.ask({ type: 'inquiry', level: 'linearizable', seen: 0, left, body, turn }))
  const get = (key: string) => attachedQuestion({ op: 'get', key })
  return {
    send,
    put: (key: string, value: string, more?: Parameters<typeof send>[1]) => send(attachedPut(key, value), more),
    get: (key: string) => inquire(get(key), undefined),
    ask: (keys: string[], { left, ...more }: Partial<TurnRequest> & { left?: number } = {}) =>
      inquire(get(keys[0] ?? 'own/k'), { id: 1, keys, ms: 500, waitedMs: 0, ...more }, left),
    giveBack: () => inquire(EMPTY_QUESTION, { id: 1, keys: [], ms: 0, waitedMs: 0 }),
  }
}

type Awaited = () => CitizenReply | undefined

function decreeOf(awaited: Awaited): number {
  const reply = awaited()
  if (reply?.type !== 'answer') throw new Error(`no answer: ${JSON.stringify(reply)}`)
  return reply.decree
}

/** `held`, `waiting`, `not offered`, or the text of the answer that has begun a turn. */
function turnOf(awaited: Awaited): string {
  const reply = awaited()
  if (reply?.type !== 'answer') return reply === undefined ? 'held' : JSON.stringify(reply)
  const answer = decodeTurnAnswer(reply.body)
  return typeof answer === 'string' ? answer : `granted ${textOf(answer)}`
}

const GRANTED = expect.stringMatching(/^granted/)
const moment = () => island.pass(30)

/** A caller that has the turn at `k`, and another one. */
async function inTurn(more: Partial<TurnRequest> = {}) {
  const [holder, other] = [await caller(), await caller('writer')]
  const asked = holder.ask(['k'], more)
  await moment()
  expect(turnOf(asked)).toEqual(GRANTED)
  return { holder, other }
}

test("writes of the key wait for the holder's write, also those of its own session", async () => {
  const { holder, other } = await inTurn()
  const prefix = attachedTransaction({ then: [{ deletePrefix: 'k' }] })
  const parked = [other.put('k', 'a'), other.send(prefix), holder.put('k', 'b')]
  await moment()
  expect(parked.map((reply) => reply())).toEqual([undefined, undefined, undefined])
  const commit = holder.put('k', 'x'.repeat(200_000), { turn: 1 })
  await moment()
  expect(Math.min(...parked.map(decreeOf))).toBeGreaterThan(decreeOf(commit))
})

test('a turn begins with the value of the writes that were in flight', async () => {
  const [holder, other] = [await caller(), await caller()]
  for (const name of island.names) island.host(name).syncMs = () => 100
  other.put('k', 'in flight')
  const asked = holder.ask(['k'])
  await island.until(() => asked() !== undefined)
  expect(turnOf(asked)).toMatch(/^granted.*in flight/s)
})

test('reads, other keys and writes that only check the key do not wait, even behind a parked write', async () => {
  const { other } = await inTurn()
  const parked = other.put('k', '')
  const free = [
    other.get('k'),
    other.put('j', ''),
    (await caller()).send(attachedTransaction({ then: [{ get: 'k' }] })),
  ]
  await moment()
  expect([parked(), ...free.map((reply) => reply()?.type)]).toEqual([undefined, 'answer', 'answer', 'answer'])
})

test("a session's writes that share a key keep their order", async () => {
  const { other } = await inTurn({ ms: 100 })
  const both = (a: string, b: string) => attachedTransaction({ then: [a, b].map((put) => ({ put, value: '' })) })
  const writes = [other.send(both('k', 'j')), other.send(both('j', 'i')), other.put('i', '')]
  await island.pass(200)
  const decrees = writes.map(decreeOf)
  expect(decrees).toEqual(decrees.toSorted((a, b) => a - b))
})

test("a turn that nobody has asked for does not reorder its session's writes", async () => {
  const [holder, other] = [await caller(), await caller('writer')]
  const putIf = (version: number, value: string) =>
    other.send(attachedTransaction({ if: [{ key: 'k', version }], then: [], else: [{ put: 'k', value }] }))
  for (let lost = 0; lost < 3; lost++) {
    holder.ask(['k'])
    await moment()
    putIf(1, 'lost')
    await moment()
    holder.put('k', '', { turn: 1 })
    await moment()
  }
  const [first, second] = [other.put('k', 'first'), putIf(1, 'second')]
  await island.pass(500)
  expect(decreeOf(first)).toBeLessThan(decreeOf(second))
})

test('a key whose write has waited for a turn expires in time', async () => {
  await island.pass(10_000)
  const { holder, other } = await inTurn()
  const citizen = island.as('shared', island.follower)
  other.send(attachedTransaction({ then: [{ put: 'k', value: 'brief', ttlMs: 1_000 }] }))
  await moment()
  holder.put('k', '', { turn: 1 })
  await island.pass(900)
  expect(await settled(island, citizen.get('k'))).toMatchObject({ value: 'brief' })
  await island.pass(400)
  expect(await settled(island, citizen.get('k'))).toMatchObject({ value: null })
  citizen.close()
})

test("a session's write does not overtake its parked deletion of a prefix, which would then remove it", async () => {
  const { other } = await inTurn({ ms: 100 })
  const deletion = other.send(attachedTransaction({ then: [{ deletePrefix: 'k' }] }))
  const write = other.put('k/new', '')
  await island.pass(200)
  expect(decreeOf(deletion)).toBeLessThan(decreeOf(write))
})

test("a release follows its session's parked write, and ends no turn", async () => {
  const { holder, other } = await inTurn()
  const [write, release] = [other.put('k', ''), other.send(endBody(99))]
  const foreign = (await caller()).send(endBody(99))
  await moment()
  expect([write(), release(), foreign()?.type]).toEqual([undefined, undefined, 'answer'])
  const commit = holder.put('k', '', { turn: 1 })
  await moment()
  expect(decreeOf(commit)).toBeLessThan(decreeOf(write))
  expect(decreeOf(write)).toBeLessThan(decreeOf(release))
})

test("a request for a lock does not overtake its session's parked release, which would then free it", async () => {
  const { other } = await inTurn({ ms: 200 })
  const take = (lock: string) => other.send(lockBody(lock, { lease: 99, permits: 1, value: '', wait: true }))
  other.put('k', '')
  const [release, same, apart] = [other.send(unlockBody('l', 99)), take('l'), take('m')]
  await island.pass(300)
  expect(decreeOf(apart)).toBeLessThan(decreeOf(release))
  expect(decreeOf(release)).toBeLessThan(decreeOf(same))
})

test('a write that waits for two turns stays behind its predecessor when the first of them ends', async () => {
  const { holder, other } = await inTurn()
  holder.ask(['j'], { id: 2, ms: 100 })
  await moment()
  const both = attachedTransaction({ then: ['k', 'j'].map((put) => ({ put, value: 'second' })) })
  const [first, second] = [other.put('k', 'first'), other.send(both)]
  await island.pass(600)
  expect(decreeOf(first)).toBeLessThan(decreeOf(second))
})

test("a range condition sees its session's parked write", async () => {
  const { other } = await inTurn({ ms: 100 })
  const check = (from: string, to: string) =>
    other.send(attachedTransaction({ if: [{ from, to, count: 0, newest: 0 }], then: [] }))
  const [write, over, beside] = [other.put('k', ''), check('j', 'l'), check('a', 'j')]
  await island.pass(200)
  expect(decreeOf(beside)).toBeLessThan(decreeOf(write))
  expect(decreeOf(write)).toBeLessThan(decreeOf(over))
})

/** Returns the keys whose puts wait, when a caller has asked for a turn. */
async function parkedOf(keys: string[]): Promise<string[]> {
  await moment()
  const other = await caller('writer')
  const writes = keys.map((key) => other.put(key, ''))
  await moment()
  return keys.filter((_, at) => writes[at]() === undefined)
}

const manyKeys = (length: number, prefix = 'k') => Array.from({ length }, (_, at) => `${prefix}${at}`)

test('a turn holds ranges, with the keys that do not exist yet', async () => {
  const holder = await caller()
  holder.ask([], { ranges: [{ prefix: 'a/' }, { from: 'c', to: 'e' }] })
  expect(await parkedOf(['a', 'a/', 'a/new', 'a0', 'c', 'd', 'e'])).toEqual(['a/', 'a/new', 'c', 'd'])
  holder.giveBack()
  expect(await parkedOf(['a/new', 'd'])).toEqual([])
})

test('turns whose keys and ranges overlap follow each other', async () => {
  const { holder, other } = await inTurn()
  const asked = [other.ask([], { ranges: [{ from: 'j' }] }), other.ask(['z'], { id: 2 }), other.ask(['i'], { id: 3 })]
  await moment()
  expect(asked.map(turnOf)).toEqual(['held', 'held', GRANTED])
  holder.giveBack()
  await moment()
  expect(asked.map(turnOf)).toEqual([GRANTED, 'held', GRANTED])
})

test('a turn holds only ranges that its caller may write', async () => {
  const ranges = [{}, { prefix: 'k' }, { from: 'own/m' }, { prefix: 'own/a' }, { from: 'own/y', to: 'own0' }]
  ;(await caller('reader')).ask([], { ranges: [...ranges, { from: 'k', to: 'k0' }] })
  expect(await parkedOf(['k', 'own/a1', 'own/m', 'own/z', 'z'])).toEqual(['own/a1', 'own/z'])
})

test('a turn holds as many keys as a transaction can read', async () => {
  ;(await caller()).ask(manyKeys(2_048))
  expect(await parkedOf(['k0', 'k2047', 'k2048'])).toEqual(['k0', 'k2047'])
})

test('of very long keys a turn holds the last ones', async () => {
  const keys = manyKeys(500, 'k'.repeat(1_000))
  ;(await caller()).ask(keys)
  expect(await parkedOf([keys[0], keys[250], keys[499]])).toEqual([keys[250], keys[499]])
})

test('at level 10 a priest forwards 32 keys and no range, since its president may accept no more', async () => {
  const held = await Island.foundedWith({ holdLevel: 10 }, 'alpha', 'beta', 'gamma')
  const holds = jest.spyOn(KeyTurns.prototype, 'holds')
  await held.pass(500)
  const raw = held.greeting(held.follower.name)
  await held.until(() => raw.replies.length > 0)
  const turn = { id: 1, keys: manyKeys(40), ms: 500, waitedMs: 0 }
  raw.ask({
    type: 'inquiry',
    level: 'linearizable',
    seen: 0,
    left: 4_000,
    body: EMPTY_QUESTION,
    turn: { ...turn, ranges: [{}] },
  })
  await held.pass(30)
  expect(holds.mock.calls.map(([, asked]) => asked)).toEqual([{ ...turn, keys: turn.keys.slice(8) }])
  holds.mockRestore()
})

test('a client whose turns have too many keys gets no more, and others still do', async () => {
  const [greedy, other] = [await caller(), await caller()]
  const asked = ['a', 'b', 'c'].map((prefix, at) => greedy.ask(manyKeys(2_048, prefix), { id: at + 2 }))
  asked.push(other.ask(manyKeys(2_048)))
  await moment()
  expect(asked.map(turnOf)).toEqual([GRANTED, GRANTED, 'not offered', GRANTED])
})

test.each([
  ['the time that its caller has asked for', 200, 4_000, 200],
  ['a second at most', 60_000, 4_000, 1_000],
  ['half the time of a parked write', 60_000, 400, 230],
])('an unused turn ends after %s', async (_, ms, left, endsAfter) => {
  const { other } = await inTurn({ ms })
  const write = other.put('k', '', { left })
  await island.pass(endsAfter - 70)
  expect(write()).toBeUndefined()
  await island.pass(70)
  expect(write()?.type).toBe('answer')
})

test('a parked write that its client gives up is voided at once, and an older one still passes', async () => {
  const citizen = island.as('writer', island.follower)
  await settled(island, citizen.put('j', ''))
  await inTurn({ ms: 1_000 })
  const aborting = new AbortController()
  const older = citizen.put('k', 'older')
  const uncertain = citizen.put('k', 'uncertain', { signal: aborting.signal }).catch(({ outcome }) => outcome)
  await moment()
  aborting.abort()
  expect(await uncertain).toBe('unknown')
  expect(await settled(island, citizen.get('k'), 50)).toMatchObject({ value: null })
  await settled(island, older)
  await moment()
  expect(await settled(island, citizen.get('k'))).toMatchObject({ value: 'older' })
  citizen.close()
})

test('a turn ends when it is given back, but not by another owner', async () => {
  const { holder, other } = await inTurn()
  const write = other.put('k', '', { turn: 1 })
  other.giveBack()
  await moment()
  expect(write()).toBeUndefined()
  holder.giveBack()
  await moment()
  expect(write()?.type).toBe('answer')
})

test('too many parked bytes end the turn', async () => {
  await inTurn()
  const other = await caller('writer', island.president)
  const value = 'x'.repeat(PARKED_BYTES_MAX / 16)
  const [first] = Array.from({ length: 17 }, () => other.put('k', value))
  await island.pass(100)
  expect(first?.()?.type).toBe('answer')
})

test("a parked write does not fill its session's window for other keys", async () => {
  await inTurn({ ms: 1_000 })
  const other = await caller('writer', island.president)
  const write = other.put('k', '')
  for (let i = 0; i < 900; i++) other.put('j', '')
  await island.pass(100)
  expect(write()?.type).toBe('answer')
})

test("parked writes that fill their client's window at a follower hold back no other key", async () => {
  const { holder, other } = await inTurn({ ms: 1_000 })
  holder.get('j')
  const write = other.put('k', 'x'.repeat(140_000))
  await moment()
  const free = other.put('j', '')
  await island.until(() => free() !== undefined, 200)
  const second = other.put('k', 'x'.repeat(140_000))
  await moment()
  expect([write(), second()]).toEqual([undefined, undefined])
  const release = other.send(endBody(99))
  await moment()
  holder.giveBack()
  await island.until(() => release() !== undefined, 200)
  expect(decreeOf(second)).toBeLessThan(decreeOf(release))
})

test('the caller that has waited longest is next, and a waiting one is told so in half its time', async () => {
  const { holder, other } = await inTurn()
  const young = other.ask(['k'], { left: 400 })
  const old = (await caller()).ask(['j', 'k'], { id: 2, waitedMs: 300 })
  const apart = (await caller()).ask(['i'], { id: 3 })
  await moment()
  expect([young, old, apart].map(turnOf)).toEqual(['held', 'held', GRANTED])
  holder.put('k', '', { turn: 1 })
  await moment()
  expect([young, old].map(turnOf)).toEqual(['held', GRANTED])
  await island.pass(200)
  expect(turnOf(young)).toBe('waiting')
})

test.each(['follower', 'president'] as const)(
  'a turn holds only keys that its caller may write, at a %s',
  async (at) => {
    const [reader, other] = [await caller('reader', island[at]), await caller()]
    const asked = [reader.ask(['k']), reader.ask(['k', 'own/k'], { id: 2 })]
    await moment()
    const writes = [other.put('k', ''), other.put('own/k', '')]
    await moment()
    expect([...asked.map(turnOf), ...writes.map((write) => write()?.type)]).toEqual([
      'not offered',
      GRANTED,
      'answer',
      undefined,
    ])
  },
)

test('a client with too many turns gets no more, and others still do', async () => {
  const [greedy, other] = [await caller(), await caller()]
  const all = Array.from({ length: CLIENT_TURNS_MAX + 1 }, (_, id) => greedy.ask([`k${id}`], { id: id + 2 }))
  await moment()
  const asked = other.ask(['k'])
  await moment()
  expect([all.map(turnOf).filter((turn) => turn === 'not offered').length, turnOf(asked)]).toEqual([1, GRANTED])
})

test('an account gets no more turns a second than it may write', async () => {
  const admin = island.as('shared', island.president)
  const { secret } = await settled(island, admin.accounts.add('billing', { write: [''], rate: 2 }))
  const raw = island.rawWith(secret, island.president)
  await raw.session()
  const body = attachedQuestion({ op: 'get', key: 'k' })
  const ids = [1, 2, 3, 4].map((id) => {
    const turn = { id, keys: [`k${id}`], ms: 500, waitedMs: 0 }
    return raw.ask({ type: 'inquiry', level: 'linearizable', seen: 0, left: 4_000, body, turn })
  })
  await moment()
  expect(ids.map((id) => turnOf(() => raw.repliesTo(id)[0]))).toEqual([GRANTED, GRANTED, 'not offered', 'not offered'])
  admin.close()
})

test('held requests go on to the next president', async () => {
  const { president, follower } = island
  const [holder, other] = [await caller(), await caller('writer', president)]
  const admin = island.as('shared', president)
  holder.ask(['k'], { ms: 1_000 })
  await moment()
  const [first, second, asked] = [other.put('k', '1'), other.put('k', '2'), other.ask(['k'], { ms: 1 })]
  await moment()
  const moving = admin.preside(follower.name)
  await island.until(() => [first, second, asked].every((reply) => reply() !== undefined), 800)
  await settled(island, moving)
  admin.close()
  expect([first(), second(), asked()]).toMatchObject(Array(3).fill({ by: expect.not.stringMatching(president.name) }))
  expect(decreeOf(first)).toBeLessThan(decreeOf(second))
  expect(turnOf(asked)).toEqual(GRANTED)
})
