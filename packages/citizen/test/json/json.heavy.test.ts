import { inspect } from 'node:util'
import { type Citizen, InvalidValue, type StandardSchema } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import * as v from 'valibot'
import { z } from 'zod'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { Island } from '../../../../testing/priest/island.ts'

const NAMES = ['alpha', 'beta', 'gamma'] as const
const Flag = z.object({ on: z.boolean() })

/** A test whose time goes by until it has ended. */
const onIsland = (work: (citizen: Citizen, island: Island) => Promise<unknown>) => async () => {
  const island = await Island.founded(...NAMES)
  const citizen = citizenOf(island, NAMES, { network: new MemoryNetwork(island.hub, 'ada') })
  await settled(island, work(citizen, island), 60_000).finally(() => citizen.close())
}
const sleep = (island: Island, ms: number) => new Promise<void>((resolve) => island.clock.after(ms, resolve))
const invalid = (key: string, ...path: PropertyKey[]) => ({
  code: 'BAD_REQUEST',
  outcome: 'none',
  key,
  path,
  message: expect.stringContaining(`"${key}"`),
})
async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = []
  for await (const item of items) list.push(item)
  return list
}

test(
  'has the calls for keys, with the prefix added and removed, and others see plain JSON',
  onIsland(async (citizen) => {
    const counts = citizen.json<{ n: number; of?: string }>('n/')
    await citizen.putAll([
      ['n/a', '{ "of": "x", "n": 1 }'],
      ['o', '1'],
    ])
    expect(await counts.cas('a', { if: { n: 2 }, to: { n: 3 } })).toMatchObject({ ok: false, value: { n: 1 } })
    expect(await counts.cas('a', { if: { n: 1, of: 'x' }, to: { n: 2 } })).toMatchObject({ ok: true, value: { n: 2 } })
    expect(await counts.update('a', (old) => ({ n: (old?.n ?? 0) + 1 }))).toMatchObject({ value: { n: 3 } })
    expect(await citizen.get('n/a')).toMatchObject({ value: '{"n":3}' })
    await counts.putAll(['b', 'c', 'd1', 'e'].map((key) => [key, { n: 0 }]))
    await counts.put('b', { n: 1 }, { ttlMs: 60_000 })
    expect(await counts.get('b')).toMatchObject({ value: { n: 1 }, ttlMs: expect.any(Number) })
    expect(await counts.deletePrefix('d')).toMatchObject({ deleted: 1 })
    expect(await counts.update('e', () => null)).toMatchObject({ value: null, version: null })
    expect(await all(counts.list({ from: 'b', to: 'c' }))).toMatchObject([{ key: 'b', value: { n: 1 } }])
    expect(await counts.delete('b')).toMatchObject({ deleted: true })
    const { entries } = await counts.page({}, { values: false })
    expect(entries).toStrictEqual(['a', 'c'].map((key) => ({ key, version: expect.any(Number) })))
    for (const call of [counts.get(undefined as never), counts.delete(''), counts.deletePrefix('')])
      await expect(call).rejects.toMatchObject({ code: 'BAD_REQUEST', outcome: 'none' })
    expect(() => citizen.json('n/', { parse() {} } as never)).toThrow('Standard Schema')
  }),
)

test.each<[string, StandardSchema | undefined, unknown, PropertyKey[]]>([
  ['JSON', undefined, { list: [1, Number.NaN] }, ['list', 1]],
  ['JSON, although the schema takes it', z.object({ at: z.date() }), { at: new Date(0) }, ['at']],
  ['zod', Flag, { on: 'yes' }, ['on']],
  ['valibot', v.array(v.object({ on: v.boolean() })), [{ on: 1 }], [0, 'on']],
  ['valibot once it is read again', v.object({ on: v.undefined() }), { on: undefined }, ['on']],
  ['an asynchronous schema', z.number().refine(async (n) => n > 0), 0, []],
  [
    'a schema that throws',
    v.pipe(
      v.string(),
      v.transform((text) => BigInt(text)),
    ),
    'one',
    [],
  ],
])('no call writes what is refused by %s', (_, schema, value, path) =>
  onIsland(async (citizen) => {
    const keys = citizen.json('k/', schema)
    for (const write of [
      () => keys.put('a', value),
      () => keys.putAll([['a', value]]),
      () => keys.cas('a', { ifAbsent: true, to: value }),
      () => keys.update('a', () => value),
      () => keys.atomically((tx) => tx.put('a', value)),
    ]) {
      const error = await write().catch((thrown) => thrown)
      expect(error).toBeInstanceOf(InvalidValue)
      expect(error).toMatchObject(invalid('k/a', ...path))
    }
    expect(await all(citizen.list({}))).toEqual([])
  })(),
)

test(
  'what is written can be read again, also where the schema transforms it',
  onIsland(async (citizen) => {
    const toDate = z.string().transform((text) => new Date(text))
    const days = citizen.json('days/', toDate)
    await days.put('first', '1970-01-01')
    expect((await days.get('first')).value).toEqual(new Date(0))
    expect((await days.update('first', () => '1970-01-02')).value).toEqual(new Date(86_400_000))
    expect((await days.atomically((tx) => tx.get('first'))).value).toEqual(new Date(86_400_000))
  }),
)

test(
  'writes keep their order behind an asynchronous schema, which cannot outlast their deadline',
  onIsland(async (citizen, island) => {
    const slow = z.object({ ms: z.number() }).refine(({ ms }) => sleep(island, ms).then(() => true))
    const keys = citizen.json('k/', slow)
    const changing = { ms: 300 }
    const late = keys.put('a', { ms: 1e6 }, { deadlineMs: 500 }).catch((error) => error)
    const writes = [keys.put('b', changing), keys.put('a', { ms: 200 }), keys.put('a', { ms: 0 }), keys.delete('a')]
    changing.ms = 1
    const decrees = (await Promise.all(writes)).map(({ decree }) => decree)
    expect(decrees).toEqual(decrees.toSorted((a, b) => a - b))
    expect(await late).toMatchObject({ code: 'BAD_REQUEST', outcome: 'none' })
    expect(await all(keys.list())).toMatchObject([{ key: 'b', value: { ms: 300 } }])
    const own = keys.atomically(async (tx) => {
      tx.put('c', { ms: 100 })
      tx.put('c', { ms: 5 })
      return await tx.get('c')
    })
    expect(await own).toEqual({ value: { ms: 5 }, version: 0 })
    expect(await citizen.get('k/c')).toMatchObject({ value: '{"ms":5}' })
  }),
)

describe('a stored integer that JSON.parse rounds', () => {
  const TEXT = '{"paid":false,"of":{"id":1541815603606036481}}'
  const refused = invalid('orders/a', 'of', 'id')
  const of = <Id extends z.ZodType>(id: Id) => z.object({ paid: z.boolean(), of: z.object({ id }) })

  test.each<[string, StandardSchema | undefined]>([
    ['no schema', undefined],
    ['a number', of(z.number())],
    ['a conversion to a string', of(z.coerce.string())],
    ['an asynchronous conversion', of(z.number().transform(async (id) => BigInt(id)))],
    ['a part that is passed on', z.object({ paid: z.boolean(), of: z.unknown() })],
    ['valibot', v.object({ of: v.object({ id: v.number() }) })],
  ])('is refused with %s, and stays as it is', (_, schema) =>
    onIsland(async (citizen) => {
      const orders = citizen.json('orders/', schema)
      await citizen.put('orders/a', TEXT)
      await expect(orders.get('a')).rejects.toMatchObject(refused)
      await expect(orders.update('a', (old) => old)).rejects.toMatchObject(refused)
      await expect(orders.atomically((tx) => tx.get('a'))).rejects.toMatchObject(refused)
      await expect(orders.page()).rejects.toMatchObject(refused)
      const rounded = JSON.parse(TEXT)
      await expect(orders.cas('a', { if: rounded, to: rounded })).rejects.toMatchObject(refused)
      expect((await citizen.get('orders/a')).value).toBe(TEXT)
    })(),
  )

  test(
    'is refused as the whole value, and at any depth',
    onIsland(async (citizen) => {
      for (const depth of [0, 1, 300]) {
        await citizen.put('n/a', `${'['.repeat(depth)}-9007199254740993${']'.repeat(depth)}`)
        await expect(citizen.json('n/').get('a')).rejects.toBeInstanceOf(InvalidValue)
      }
    }),
  )

  test(
    'is no obstacle to reading if the schema ignores it, and numbers that survive a round trip are none either',
    onIsland(async (citizen) => {
      await citizen.put('orders/a', TEXT)
      const orders = citizen.json('orders/', z.object({ paid: z.boolean() }))
      expect((await orders.get('a')).value).toEqual({ paid: false })
      const value = [2 ** 53, 2 ** 60, 1 / 3, '1541815603606036481']
      await citizen.json('n/').put('a', value)
      expect((await citizen.json('n/').get('a')).value).toEqual(value)
    }),
  )
})

describe('a stored value that does not fit', () => {
  test(
    'fails a list and a page without onInvalid, unless they read no values',
    onIsland(async (citizen) => {
      const flags = citizen.json('flags/', Flag)
      await citizen.putAll(Object.entries({ 'flags/a': '{"on":true}', 'flags/b': '{"on":1}' }))
      await expect(all(flags.list())).rejects.toMatchObject(invalid('flags/b', 'on'))
      await expect(flags.page()).rejects.toMatchObject(invalid('flags/b', 'on'))
      expect(await all(flags.list({}, { values: false }))).toMatchObject([{ key: 'a' }, { key: 'b' }])
    }),
  )

  test(
    'ends a watch without onInvalid, in its first state or at a change',
    onIsland(async (citizen) => {
      const orders = citizen.json('orders/')
      const events = orders.watch()
      await events.next()
      await citizen.putAll(Object.entries({ 'orders/a': '{"id":1541815603606036481}' }))
      await citizen.put('orders/b', '{"id":2}')
      await expect(events.next()).rejects.toMatchObject(invalid('orders/a', 'id'))
      expect(await events.next()).toMatchObject({ done: true })
      await expect(orders.watch().next()).rejects.toMatchObject(invalid('orders/a', 'id'))
    }),
  )

  test.each([
    ['corrected', '{"on":false}'],
    ['put back', '{"on":true}'],
    ['deleted', null],
  ])('takes a mirror out of touch until it is %s, unless there is onInvalid', (_, value) =>
    onIsland(async (citizen, island) => {
      const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
      await citizen.put('flags/a', '{"on":true}')
      const open = (onInvalid?: () => void) => citizen.json('flags/', Flag, { onInvalid }).mirror()
      const mirrors = [open(), open(() => {})]
      await Promise.all(mirrors.map(({ ready }) => ready))
      const touches: boolean[] = []
      mirrors[0].onTouch((inTouch) => touches.push(inTouch))
      const states = () => mirrors.map((each) => [each.get('a')?.on, each.inTouch, ...each.invalid])
      await citizen.put('flags/a', '{"on":"soon"}')
      await sleep(island, 100)
      expect(touches).toEqual([false])
      mirrors.push(open())
      await sleep(island, 12_000)
      expect(states()).toEqual([
        [true, false, 'a'],
        [true, true, 'a'],
        [undefined, false, 'a'],
      ])
      await citizen.update('flags/a', () => value)
      await sleep(island, 100)
      expect(states()).toEqual(Array(3).fill([JSON.parse(value ?? '{}').on, true]))
      expect(touches).toEqual([false, true])
      warnings.mockRestore()
    })(),
  )

  test(
    'fails a waitFor whose condition holds without it, unless there is onInvalid',
    onIsland(async (citizen) => {
      const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
      const isEmpty = (keys: ReadonlyMap<string, unknown>) => keys.size === 0
      await citizen.put('flags/a', '{"on":1}')
      const strict = citizen.json('flags/', Flag).waitFor({ prefix: '' }, isEmpty)
      await expect(strict).rejects.toMatchObject(invalid('flags/a', 'on'))
      const lenient = citizen.json('flags/', Flag, { onInvalid: () => {} })
      expect((await lenient.waitFor({ prefix: '' }, isEmpty)).size).toBe(0)
      warnings.mockRestore()
    }),
  )

  test.each([
    ['stays', '{"on":2}', invalid('flags/a', 'on')],
    ['is put back', '{"on":true}', { size: 2 }],
    ['is corrected', '{"on":false}', { size: 2 }],
    ['is deleted', null, { size: 1 }],
  ])('counts in waitFor only when the condition holds: it %s', (_, value, result) =>
    onIsland(async (citizen, island) => {
      const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
      const flags = citizen.json('flags/', Flag)
      await flags.put('a', { on: true })
      const condition = jest.fn((keys: ReadonlyMap<string, unknown>) => keys.has('b'))
      const waiting = flags.waitFor({ prefix: '' }, condition).catch((error: unknown) => error)
      while (condition.mock.calls.length === 0) await sleep(island, 10)
      await citizen.put('flags/a', '{"on":1}')
      await citizen.update('flags/a', () => value)
      await flags.put('b', { on: true })
      expect(await waiting).toMatchObject(result)
      warnings.mockRestore()
    })(),
  )

  test.each([
    ['stays', false, invalid('flags/a', 'on')],
    ['was deleted meanwhile', true, { size: 6 }],
  ])('counts in a waitFor that gets the state again, in several pages: it %s', (_, isDeleted, result) =>
    onIsland(async (citizen, island) => {
      const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
      let gate: Promise<unknown> = Promise.resolve()
      const flags = citizen.json(
        'flags/',
        Flag.refine(() => gate.then(() => true)),
      )
      await citizen.put('flags/a', '{"on":1}')
      const condition = jest.fn((keys: ReadonlyMap<string, unknown>) => keys.has('last'))
      const waiting = flags.waitFor({ prefix: '' }, condition).catch((error: unknown) => error)
      while (condition.mock.calls.length === 0) await sleep(island, 10)
      // While the schema holds the mirror up, it falls so far behind that it gets the state.
      gate = (async () => {
        for (let i = 0; i < 5; i++) await citizen.put(`flags/b${i}`, `{"on":true}${' '.repeat(1_000_000)}`)
        for (let i = 0; i < 2; i++) await citizen.put('flags/b1', `{"on":false}${' '.repeat(1_000_000)}`)
        if (isDeleted) await citizen.delete('flags/a')
        await citizen.put('flags/last', '{"on":true}')
        await sleep(island, 100)
      })()
      expect(await waiting).toMatchObject(result)
      warnings.mockRestore()
    })(),
  )

  test(
    'rejects a get, and is reported and left out by a list and a watch',
    onIsland(async (citizen) => {
      const reported: InvalidValue[] = []
      const flags = citizen.json('flags/', Flag, { onInvalid: (error) => reported.push(error) })
      await citizen.putAll(Object.entries({ 'flags/a': 'on', 'flags/b': '{"on":1}', 'flags/c': '{"on":true}' }))
      await expect(flags.get('a')).rejects.toMatchObject(invalid('flags/a'))
      await expect(flags.update('b', () => null)).rejects.toMatchObject(invalid('flags/b', 'on'))
      expect(await all(flags.list())).toMatchObject([{ key: 'c' }])
      expect(reported).toMatchObject([invalid('flags/a'), invalid('flags/b', 'on')])
      const events = flags.watch()
      expect((await events.next()).value).toMatchObject({ entries: [{ key: 'c', value: { on: true } }] })
      await citizen.transact({ then: [{ put: 'flags/d', value: '' }, { delete: 'flags/c' }] })
      expect((await events.next()).value).toMatchObject({ changes: [{ key: 'c', deleted: true }] })
      expect(reported).toHaveLength(5)
      const waiting = events.next()
      await events.return?.()
      expect(await waiting).toMatchObject({ done: true })
    }),
  )

  test(
    'leaves the last good value in a mirror, also when the whole state comes again',
    onIsland(async (citizen, island) => {
      const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
      let gate: Promise<unknown> = Promise.resolve()
      const gated = Flag.refine(() => gate.then(() => true))
      const flags = citizen.json('flags/', gated)
      await flags.putAll(['dark', 'same', 'gone'].map((key) => [key, { on: true }]))
      const live = flags.mirror()
      await live.ready
      const changed: string[] = []
      live.onChange((changes) => changed.push(...changes.map(({ key }) => key)))
      const reach = async ({ decree }: { decree: number }) => {
        while (live.decree < decree) await sleep(island, 10)
      }
      await reach(await citizen.put('flags/dark', 'no JSON'))
      expect(warnings.mock.calls).toEqual([[expect.stringContaining('"flags/dark"'), { code: 'PAXON_INVALID_VALUE' }]])

      // While the schema holds the mirror up, it falls so far behind that it gets the state.
      gate = (async () => {
        await citizen.put('flags/new', '{"on":false}')
        for (let i = 0; i < 5; i++) await citizen.put('flags/large', 'x'.repeat(1_000_000))
        await citizen.delete('flags/large')
        const deleted = await citizen.delete('flags/gone')
        await sleep(island, 100)
        return deleted
      })()
      await reach((await gate) as { decree: number })
      expect(warnings).toHaveBeenCalledTimes(2)
      await reach(await citizen.put('flags/gone', '5'))
      expect(Object.fromEntries(live)).toEqual({ dark: { on: true }, same: { on: true }, new: { on: false } })
      expect(changed).toEqual(['new', 'gone'])
      live.close()
      await live.done
      warnings.mockRestore()
    }),
  )

  test(
    'ends no list where the listener throws, and floods no log',
    onIsland(async (citizen) => {
      const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
      await citizen.putAll(Array.from({ length: 50 }, (_, at) => [`k/${at}`, at === 49 ? '1' : '']))
      const onInvalid = (error: InvalidValue) => {
        throw error
      }
      expect(await all(citizen.json('k/', undefined, { onInvalid }).list())).toMatchObject([{ value: 1 }])
      expect(warnings).toHaveBeenCalledTimes(10)
      warnings.mockRestore()
    }),
  )
})

test(
  'a stored null is no absent key, and __proto__ is an ordinary name',
  onIsland(async (citizen, island) => {
    const keys = citizen.json('')
    const live = keys.mirror()
    await live.ready
    const { version } = await keys.put('__proto__', null)
    expect(await keys.get('__proto__')).toMatchObject({ value: null, version })
    expect(await keys.get('constructor')).toMatchObject({ value: null, version: null })
    expect(await keys.update('__proto__', (old, exists) => (exists ? old : 1))).toMatchObject({ value: null, version })
    await keys.put('a', JSON.parse('{"__proto__":1}'))
    while (live.size < 2) await sleep(island, 10)
    expect(JSON.stringify([...live])).toBe('[["__proto__",null],["a",{"__proto__":1}]]')
  }),
)

test('a service that may only read can use atomically, also where a decree has to confirm its reads', async () => {
  const island = await RightsIsland.with({ audit: { read: ['bank/'] } })
  const [owner, audit] = [island.as('shared'), island.as('audit')]
  const accounts = audit.json('bank/', z.number())
  const read = audit.atomically(async (tx) => {
    const ada = await accounts.in(tx).get('ada')
    await owner.put('bank/bob', '5')
    return [ada.value, (await accounts.in(tx).get('bob')).value]
  })
  expect(await settled(island, read)).toEqual([null, 5])
  const write = accounts.atomically((tx) => tx.put('ada', 1)).catch((error) => error)
  expect(await settled(island, write)).toMatchObject({ code: 'FORBIDDEN', outcome: 'none' })
  island.closeCitizens()
})

test('no part of the error for a value that is not JSON shows that value', async () => {
  const { ada, soon } = await twoPrograms()
  await soon(ada.put('db', 'hunter2'))
  const error = await soon(
    ada
      .json('')
      .get('db')
      .catch((error: unknown) => error),
  )
  expect(error).toMatchObject({ key: 'db', cause: { name: 'SyntaxError' } })
  expect(inspect(error)).not.toContain('hunter2')
})
