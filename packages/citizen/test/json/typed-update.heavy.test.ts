import { type Citizen, InvalidValue, type StandardSchema } from '@paxon/citizen'
import * as fc from 'fast-check'
import * as v from 'valibot'
import { z } from 'zod'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

let island: Island
let citizen: Citizen
beforeEach(async () => {
  island = await Island.founded('alpha')
  citizen = citizenOf(island, ['alpha'])
})
afterEach(() => citizen.close())

/** What is stored after the update, or the path at which it was refused. */
async function updated<Output>(
  stored: unknown,
  schema: StandardSchema<unknown, Output>,
  change: (old: Output) => unknown,
) {
  await settled(island, citizen.put('k', JSON.stringify(stored)))
  const end = await settled(
    island,
    citizen.json('', schema).update('k', (old) => change(old as Output)),
  ).catch((error) => error)
  const now = JSON.parse(String((await settled(island, citizen.get('k'))).value))
  if (!(end instanceof Error)) return now
  if (!(end instanceof InvalidValue)) throw end
  expect(now).toEqual(stored)
  return { refused: end.path }
}

const n = z.number()
const seconds = n.transform((s) => s * 1_000)
const count = (old: object) => ({ ...old, n: 2 })

test.each<[string, unknown, z.ZodType]>([
  ['seconds', 5, seconds],
  ['a date', '2020-01-01', z.coerce.date()],
  ['a URL', 'http://a.test', z.string().transform((text) => new URL(text))],
  ['a set', ['a'], z.array(z.string()).transform((list) => new Set(list))],
  ['a number in a string', '7', z.string().transform(Number)],
  ['a value of a newer enum', 'new', z.enum(['old']).catch('old')],
  ['a converted default', undefined, seconds.prefault(5)],
  ['a nested object', { t: 1, x: 1 }, z.object({ t: seconds })],
  ['a list', [1, 1_000], z.array(seconds)],
  [
    'twins',
    [
      { n: 1, x: 1 },
      { n: 1, x: 2 },
    ],
    z.array(z.object({ n })),
  ],
  ['a filtered list', [1, -1], z.array(n).transform((list) => list.filter((each) => each > 0))],
  [
    'a sorted list',
    [
      { n: 2, x: 2 },
      { n: 1, x: 1 },
    ],
    z.array(z.object({ n })).transform((list) => list.sort((a, b) => a.n - b.n)),
  ],
  ['a reversed list', [1, 2], z.array(n).transform((list) => list.reverse())],
  ['a renamed field', { a: 1, x: 1 }, z.object({ a: n }).transform(({ a }) => ({ b: a }))],
])('an untouched field stays as it is stored: %s', async (_, field, schema) => {
  for (const change of [count, (old: object) => Object.assign(old, { n: 2 })])
    expect(await updated({ n: 1, field, owner: 'ada' }, z.object({ n, field: schema }), change)).toEqual({
      n: 2,
      field,
      owner: 'ada',
    })
})

test('a field that was seen and left out is deleted, also under another name', async () => {
  const stored = { n: 1, nick: 'a', x: 1 }
  expect(await updated(stored, v.object({ n: v.number(), nick: v.optional(v.string()) }), () => ({ n: 2 }))).toEqual({
    n: 2,
    x: 1,
  })
  const renaming = z.object({ n, nick: z.string().optional() }).transform((old) => ({ n: old.n, name: old.nick }))
  expect(await updated(stored, renaming, () => ({ n: 2 }))).toEqual({ n: 2, x: 1 })
  expect(await updated(stored, renaming, count)).toMatchObject({ ...stored, n: 2 })
})

test('a function that converts back by itself works', async () => {
  const schema = z.object({ t: seconds, list: z.array(seconds), items: z.array(z.object({ t: seconds })) })
  const stored = { t: 5, list: [1, 1_000], items: [{ t: 1 }, { t: 1_000 }] }
  expect(await updated(stored, schema, () => ({ ...stored, t: 6 }))).toEqual({ ...stored, t: 6 })
})

test('defaults that differ each time are kept as they were seen, and computed fields follow', async () => {
  let drawn = 0
  expect(await updated({ n: 1, t: 5, x: 1 }, z.object({ n, t: seconds, id: n.default(() => ++drawn) }), count)).toEqual(
    { n: 2, t: 5, x: 1, id: 1 },
  )
  const doubling = z.strictObject({ n }).transform((old) => ({ ...old, twice: 2 * old.n }))
  expect(await updated({ n: 1 }, doubling, count)).toEqual({ n: 2 })
  const nested = z.object({ in: z.object({ n: n.default(1), t: seconds.prefault(5) }).prefault({}) })
  expect(await updated({}, nested, (old) => ({ in: count(old.in) }))).toEqual({ in: { n: 2 } })
})

test('a value that the schema migrates is not migrated twice', async () => {
  const schema = z.object({ v: n, t: n }).transform((old) => (old.v === 1 ? { v: 2, t: old.t * 1_000 } : old))
  expect(await updated({ v: 1, t: 5, x: 1 }, schema, (old) => ({ ...old, t: 6_000 }))).toEqual({ v: 2, t: 6_000, x: 1 })
})

test('unknown fields follow their object, and never its place', async () => {
  const item = z.object({ n, t: seconds })
  const [a, b, c] = [
    { n: 0, t: 1, x: 'a' },
    { n: 1, t: 2, x: 'b' },
    { n: 9, t: 3 },
  ]
  const list = z.array(item)
  expect(await updated([a, b], list, (old) => [c, ...old.reverse()])).toEqual([c, b, a])
  expect(await updated([a, b], list, (old) => structuredClone(old).slice(1))).toEqual([b])
  expect(await updated([a, b], list, (old) => old.map((each) => Object.assign(each, { n: 2 })))).toEqual(
    [a, b].map(count),
  )
  expect(await updated({ a, b }, z.object({ a: item, b: item }), (old) => ({ a: old.b, b: old.a }))).toEqual({
    a: b,
    b: a,
  })
})

test('what cannot be kept is refused with its path', async () => {
  const item = z.object({ n })
  const [a, b] = [
    { n: 0, x: 'a' },
    { n: 1, x: 'b' },
  ]
  expect(await updated([a], z.array(item), (old) => old.map(count))).toEqual({ refused: [0] })
  expect(await updated([{ n: 1, t: 5 }], z.array(z.object({ n, t: seconds })), (old) => old.map(count))).toEqual({
    refused: [0, 't'],
  })
  const lists = z.object({ open: z.array(item), done: z.array(item) })
  expect(await updated({ open: [a], done: [] }, lists, (old) => ({ open: [], done: old.open.map(count) }))).toEqual({
    refused: ['done', 0],
  })
  expect(
    await updated({ a, b }, z.object({ a: item, b: item }), (old) => ({ a: { ...old.b }, b: { ...old.a } })),
  ).toEqual({ refused: [expect.any(String)] })
  const positive = z.array(n).transform((list) => list.filter((each) => each > 0))
  expect(await updated([1, -1], positive, (old) => [...old, 2])).toEqual({ refused: [] })
  expect(await updated(a, item, () => ({ n: 'two' }))).toEqual({ refused: ['n'] })
})

test('a list is changed as its stored items would be, or not at all, also where inputs look like outputs', async () => {
  type Item = { n: number; t: number; x?: number }
  const changes: ((list: Item[]) => Item[])[] = [
    (list) => list,
    (list) => list.slice(1),
    (list) => structuredClone(list).reverse(),
    (list) => list.map((item) => Object.assign(item, { n: 7 })),
    (list) => list.map((item) => ({ ...item, n: 7 })),
  ]
  const lists = fc.array(fc.record({ n: fc.nat(1), t: fc.constantFrom(1, 1e3, 1e6) }), { minLength: 2, maxLength: 3 })
  const bag = (list: Item[]) => list.map((item) => [item.n, item.t, item.x]).sort()
  await fc.assert(
    fc.asyncProperty(
      lists,
      fc.constantFrom(...changes),
      fc.boolean(),
      fc.boolean(),
      async (items, change, sorts, hides) => {
        const stored = items.map((item, x) => ({ ...item, ...(hides && { x }) }))
        const sorted = (list: Item[]) => (sorts ? list.sort((a, b) => a.t - b.t) : list)
        const now = await updated(stored, z.array(z.object({ n, t: seconds })).transform(sorted), change)
        if (!('refused' in now)) expect(bag(now)).toEqual(bag(change(sorted(stored))))
      },
    ),
    { numRuns: 200 },
  )
})

test('copies of items are written where nothing is lost', async () => {
  const list = z.array(z.object({ n, on: z.boolean().default(true), at: z.coerce.date() }))
  const stored = [
    { n: 0, at: '2020-01-01' },
    { n: 1, at: '2021-01-01' },
  ]
  expect(await updated(stored, list, (old) => old.map(count))).toEqual(stored.map(({ at }) => ({ n: 2, on: true, at })))
})

test('cas takes what get gave, unless that is the input for another value', async () => {
  await settled(island, citizen.put('k', '{"n":1}'))
  const converting = citizen.json('', z.object({ n: seconds }))
  expect(await settled(island, converting.cas('k', { if: { n: 1_000 }, to: { n: 2 } }))).toMatchObject({ ok: false })
  const keys = citizen.json('', z.object({ n, on: z.boolean().default(true) }))
  for (const on of [false, true])
    expect(await settled(island, keys.cas('k', { if: { n: 1, on }, to: { n: 2 } }))).toMatchObject({ ok: on })
})

test('an asynchronous refinement that throws runs once, so none of its promises is dropped', async () => {
  const refine = jest.fn(() => Promise.reject(new Error('no database')))
  await expect(settled(island, citizen.json('', n.refine(refine)).put('k', 1))).rejects.toThrow('no database')
  expect(refine).toHaveBeenCalledTimes(1)
})

test('keepTtl keeps what the earlier write of a transaction has left', async () => {
  for (const key of ['plain', 'deleted', 'kept']) await settled(island, citizen.put(key, '', { ttlMs: 60_000 }))
  const keys = ['new', 'plain', 'deleted', 'kept']
  await settled(
    island,
    citizen.atomically((tx) => {
      tx.put('new', '', { ttlMs: 60_000 })
      tx.put('plain', '')
      tx.delete('deleted')
      for (const key of [...keys, ...keys]) tx.put(key, 'last', { keepTtl: true })
    }),
  )
  const all = await settled(island, Promise.all(keys.map((key) => citizen.get(key))))
  expect(all.map(({ ttlMs }) => ttlMs !== undefined)).toEqual([true, false, false, true])
})

describe('stored numbers stay digit for digit', () => {
  /** What is stored after the update, or the path at which it was refused. */
  async function after(stored: string, change: (old: never) => unknown, schema?: StandardSchema) {
    await settled(island, citizen.put('k', stored))
    const updating = citizen.json('', schema).update('k', change as never)
    const end = await settled(island, updating).catch((error) => error)
    const { value } = await settled(island, citizen.get('k'))
    if (!(end instanceof Error)) return value
    expect(value).toBe(stored)
    return (end as InvalidValue).path
  }
  const counted = (old: { n: number }) => ({ ...old, n: old.n + 1 })
  /** JavaScript reads both as 0.5. */
  const [A, B] = ['0.500000000000000000001', '0.500000000000000000002']

  test.each(['12.345678901234567891', '1541815603606036481.0', '1.541815603606036481E+18', '1.50', '-0.0', '1e-999'])(
    'beside a changed field, with any schema: %s',
    async (x) => {
      for (const schema of [undefined, z.object({ n }), z.object({ n, x: n.transform((x) => 2 * x) })])
        expect(await after(`{"n":1,"x":${x}}`, counted, schema)).toBe(`{"n":2,"x":${x}}`)
    },
  )

  test.each([
    '9007199254740993',
    '[9007199254740993,9007199254740992]',
    '["9007199254740993\\"",-1152921504606846976]',
  ])('in large integers that the function never saw: %s', async (id) =>
    expect(await after(`{"n":1,"id":${id}}`, counted, z.object({ n }))).toBe(`{"n":2,"id":${id}}`),
  )

  test.each<[string, string, (old: never) => unknown, unknown]>([
    ['but an equal new one gets no spelling', '{"n":0,"x":1.0}', counted, '{"n":1,"x":1.0}'],
    ['nor that of a deleted field', '{"x":1.0}', () => ({ n: 1 }), '{"n":1}'],
    ['nor the digits of a field that stays', `{"x":${A}}`, () => ({ n: 0.5, x: 0.5 }), `{"n":0.5,"x":${A}}`],
    ['unless they are changed', `{"n":${A}}`, counted, '{"n":1.5}'],
    ['in two fields', `{"a":${A},"b":${B}}`, () => ({ b: 0.5, a: 0.5, n: 1 }), `{"b":${B},"a":${A},"n":1}`],
    ['in another field', `{"a":${A}}`, ({ a }: { a: number }) => ({ done: [a] }), `{"done":[${A}]}`],
    ['as the whole value', A, (old) => old, A],
    [
      'in items that are reordered',
      `[{"id":1,"x":${A}},{"id":2,"x":1.50}]`,
      (old: unknown[]) => old.toReversed(),
      `[{"id":2,"x":1.50},{"id":1,"x":${A}}]`,
    ],
    [
      'in an item that is changed',
      `[{"n":1,"x":${A}},{"n":5,"x":${B}}]`,
      ([first, second]: { n: number }[]) => [counted(first), second],
      `[{"n":2,"x":${A}},{"n":5,"x":${B}}]`,
    ],
    ['in spellings of one number', '[1.0,1.00,10e-1]', (old: number[]) => [7, ...old], '[7,1.0,1.00,10e-1]'],
    ['or nothing is written', `{"x":[${A},${B}]}`, ({ x }: { x: number[] }) => ({ x: x.slice(1) }), ['x', 0]],
  ])('%s', async (_, stored, change, expected) => expect(await after(stored, change)).toEqual(expected))

  const items = z.array(z.object({ n }))
  const renumbered = (first: number) => (old: { n: number }[]) =>
    old.map((item, i) => Object.assign(item, { n: first + i }))

  test.each<[string, (old: { n: number }[]) => unknown]>([
    ['becomes equal to its neighbour', renumbered(2)],
    ['becomes equal to one that is removed', (old) => renumbered(1)(old.slice(1))],
  ])('an item that %s does not get its id', async (_, change) => {
    const stored = '[{"id":1541815603606036481,"n":1},{"id":1541815603606036482,"n":2}]'
    expect(await after(stored, change, items)).toEqual([0, 'id'])
  })

  test('the copy of an item does not get a rounded id', async () => {
    const twice = (old: unknown[]) => [...old, ...old]
    expect(await after('[{"id":1541815603606036481,"n":1}]', twice, items)).toEqual([1, 'id'])
  })
})
