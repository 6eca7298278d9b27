import { askPriest } from '@paxon/god'
import { defineLaw, isRefusal, KeyValueLaw, leaseBody, lockBody, putBody } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { limitInRefusal, type ParliamentError, reasonOfRefusal, says } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { add, orders, setUp } from '../../../../testing/citizen/consumers.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { printFailure } from '../../src/output/print-and-exit-codes.ts'

/** Makes refusals for real, and reads them back. */

const told = async (call: Promise<unknown>) =>
  await call.then(
    () => 'no error',
    ({ code, reason }: ParliamentError) => `${code} ${reason}`,
  )

test('the refusals of the store', async () => {
  const { ada, soon } = await twoPrograms()
  const refusalOf = (call: Promise<unknown>) => told(soon(call))
  const large = 'x'.repeat(1_000_000)
  await soon(ada.limitPrefix('a/', 65_536))
  expect(await refusalOf(ada.put('a/1', large))).toBe('REFUSED_BY_LAW prefix-full')
  expect(await refusalOf(ada.atomically((tx) => tx.put('a/1', large)))).toBe('REFUSED_BY_LAW prefix-full')
  expect(await refusalOf(ada.update('a/1', () => large))).toBe('REFUSED_BY_LAW prefix-full')
  expect(await refusalOf(ada.putAll(['1', '2', '3'].map((i) => [`a/${i}`, large])))).toBe('REFUSED_BY_LAW prefix-full')
  expect(await refusalOf(ada.put('b', '', { lease: 999 }))).toBe('LEASE_ENDED undefined')
  // The name of a key stays text.
  const key = 'keys and values may take 5 bytes of memory, and this would exceed it: delete some, or set a higher limit'
  await soon(ada.put(key, 'one'))
  expect(await refusalOf(ada.increment(key))).toBe('REFUSED_BY_LAW not-a-counter')
  await soon(ada.limitMemory(2 ** 20))
  await soon(ada.put('b', large))
  expect(await refusalOf(ada.put('c', large))).toBe('REFUSED_BY_LAW store-full')
})

test('a command has the reason in its JSON, if there is one', async () => {
  const { ada, soon } = await twoPrograms()
  await soon(ada.put('a', 'one'))
  const errors = [
    await soon(ada.increment('a').catch((error) => error)),
    await soon(ada.get(5 as never).catch((error) => error)),
  ]
  const write = jest.spyOn(process.stdout, 'write').mockReturnValue(true)
  for (const error of errors) printFailure(error, true)
  const printed = write.mock.calls.map(([line]) => JSON.parse(`${line}`).error)
  write.mockRestore()
  expect(printed.map((error) => [error.reason, Object.keys(error).length])).toEqual([
    ['not-a-counter', 4],
    [undefined, 3],
  ])
})

describe('the law itself', () => {
  let number = 0
  const refusalOf = (law: KeyValueLaw, body: Uint8Array): string | null => {
    const answer = JSON.parse(new TextDecoder().decode(law.apply(body, ++number)))
    return isRefusal(answer) ? answer.refused : null
  }

  test.each([
    ['keys', new KeyValueLaw(0)],
    ['characters', new KeyValueLaw(9, 1)],
  ])('with too many %s, as it counts them without a limit of memory', (_, law) => {
    const refusal = `${refusalOf(law, putBody('key', 'value'))}`
    expect([reasonOfRefusal(refusal), limitInRefusal(refusal)]).toEqual(['store-full', null])
  })

  test('with too many who wait for a lock', () => {
    const law = new KeyValueLaw()
    law.founded(9)
    const refusals = Array.from({ length: 10_002 }, () => {
      refusalOf(law, leaseBody(10_000))
      return refusalOf(law, lockBody('l', { lease: number, permits: 1, value: '', wait: true }))
    })
    expect(refusals.flatMap((refusal) => refusal ?? []).map(reasonOfRefusal)).toEqual(['lock-queue-full'])
  })
})

test('a refusal names its limit, whatever the prefix has in it', async () => {
  const { ada, soon } = await twoPrograms()
  const prefix = 'a" may take 7 bytes of memory, \\\n'
  await soon(ada.limitPrefix(prefix, 65_536))
  const { answer } = await soon(ada.propose(putBody(prefix, 'x'.repeat(70_000))))
  expect(limitInRefusal(JSON.parse(new TextDecoder().decode(answer)).refused)).toEqual({ prefix, bytes: 65_536 })
})

test('the full state of a law of your own', async () => {
  const law = defineLaw({
    name: 'notes',
    commands: { note: (state, key: string) => void state.set(key, 'x'.repeat(500_000)) },
  })
  const { ada, soon } = await twoPrograms({}, { law })
  await soon(ada.limitMemory(2 ** 20))
  const calls = ['a', 'b', 'c', 'd'].map((key) => told(ada.law<typeof law>().commands.note(key)))
  expect((await soon(Promise.all(calls))).at(-1)).toBe('REFUSED_BY_LAW state-full')
})

test('the limit of an account, at the president and through a follower', async () => {
  const island = await RightsIsland.with({})
  const { secret } = await settled(island, island.as('shared').accounts.add('a', { write: ['a/'], bandwidth: 10_000 }))
  const clients = [island.president, island.follower].map((at) => island.as('', at, { secret }))
  await settled(island, Promise.all(clients.map((client) => client.put('a/1', ''))))
  await settled(island, Promise.resolve(clients[0]?.put('a/1', 'x'.repeat(60_000))))
  for (const client of clients)
    expect(await told(settled(island, client.put('a/1', '', { deadlineMs: 500 })))).toBe('OVERLOADED account-limit')
  island.closeCitizens()
})

test('the functions of update and atomically', async () => {
  const { island, ada, bob, soon, pause } = await twoPrograms()
  island.delayMs = () => 1
  const [refusalOf, brief] = [(call: Promise<unknown>) => told(soon(call)), { deadlineMs: 500 }]
  expect(await refusalOf(ada.atomically(() => pause(600), brief))).toBe('BAD_REQUEST late-function')
  const many = ada.atomically((tx) => orders(2_049).map(([key]) => tx.delete(key)))
  expect(await refusalOf(many)).toBe('BAD_REQUEST too-many-steps')
  const contended = ada.atomically((tx) => add(tx, 'n', 1).then(() => bob.increment('n')), brief)
  expect(await refusalOf(contended)).toBe('OVERLOADED conflict')
})

test('onError of consume tells a conflict, a late function and its own error apart', async () => {
  const { bob, soon, consume, storeCursor, pause, comesTo } = await setUp()
  await storeCursor()
  await soon(bob.putAll(orders(1)))
  const troubles: (() => unknown)[] = [
    () => bob.increment('n'),
    () => pause(2_500),
    () => Promise.reject(new Error('own')),
  ]
  const reasons: unknown[] = []
  const onError = ({ reason }: ParliamentError) => reason && reasons.push(reason)
  void consume((_, tx) => add(tx, 'n', 10).then(troubles.shift()), { deadlineMs: 1_000, retryMs: 5_000, onError })
  await comesTo('n', '11')
  expect(reasons).toEqual(['conflict', 'late-function', 'function-threw'])
})

test('a secret that only one side has is advised as an option, and not as a flag', async () => {
  const [open, closed] = [await Island.founded('alpha'), await RightsIsland.with({})]
  for (const [island, more] of [
    [open, { secret: 'nobody asks for this secret' }],
    [closed, {}],
  ] as const)
    await expect(settled(island, citizenOf(island, ['alpha'], more).get('a'))).rejects.toThrow(/the option `secret`/)
})

test('a priest that opens its ledger says so in its status', async () => {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  alpha.kill()
  void alpha.start()
  expect(says('opening-ledger', alpha.status.why)).toBe(true)
  await island.until(() => alpha.status.president !== null)
  expect(says('opening-ledger', alpha.status.why)).toBe(false)
})

test.each([
  ['other-line-ends', 'the first line\r\nand the second line'],
  ['secret-unknown', 'the secret of somebody else'],
] as const)('a priest without a parliament closes with %s', async (text, secret) => {
  const island = new Island('alpha')
  void island.host('alpha').start({ secret: 'the first line\nand the second line' })
  await island.pass(500)
  const network = new MemoryNetwork(island.hub, 'citizen')
  const access = { network, clock: island.clock, randomHex: (bytes: number) => 'ab'.repeat(bytes), secret }
  const answer = await settled(island, askPriest(island.host('alpha').url, access, { leftMs: () => 1_000 }))
  expect([says(text, answer.secretError), answer.isUnsure ?? false]).toEqual([true, text === 'secret-unknown'])
})
