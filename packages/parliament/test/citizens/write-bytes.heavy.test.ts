import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Citizen } from '@paxon/citizen'
import { isAttachedForm, KeyValueLaw, parseAttached } from '@paxon/law'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { putAbsent } from '../../src/importing/put-absent.ts'

/**
 * Pins the bytes of each write with each combination of options. They decide which feature level a call needs, what the
 * history calls it, and how large its value may be.
 */

type Write = (citizen: Citizen, options: never) => Promise<unknown>
const LONG = 'x'.repeat(1_024)
const WRITES: Record<string, Write> = {
  put: (c, o) => c.put('a', '2', o),
  'put of a long value': (c, o) => c.put('a', LONG, o),
  delete: (c, o) => c.delete('a', o),
  increment: (c, o) => c.increment('a', o),
  'cas if': (c, o) => c.cas('a', { if: '1', to: '2' }, o),
  'cas ifVersion': (c, o) => c.cas('a', { ifVersion: 1, to: LONG }, o),
  'cas ifVersion null': (c, o) => c.cas('a', { ifVersion: null, to: '2' }, o),
  'cas ifAbsent': (c, o) => c.cas('b', { ifAbsent: true, to: '2' }, o),
  'cas with two conditions': (c, o) => c.cas('a', { if: '1', ifVersion: 1, to: '2' }, o),
  'cas, beside "to"': (c, o) => {
    const { lock, ...others } = Object(o)
    return c.cas('a', { if: '1', to: '2', ...others }, { lock })
  },
  update: (c, o) => c.update('a', () => '2', o),
  'update of an absent key': (c, o) => c.update('b', () => '2', o),
  'update of a key with a TTL': (c, o) => c.update('expiring', () => '2', o),
  'update of a key with a lease': (c, o) => c.update('leased', () => '2', o),
  'update that deletes': (c, o) => c.update('a', () => null, o),
  'update that changes nothing': (c, o) => c.update('a', (old) => old, o),
  expire: (c, o) => c.expire('a', o),
  putAll: (c, o) => c.putAll([['a', '2']], o),
  deletePrefix: (c, o) => c.deletePrefix('a', o),
  transact: (c, o) => c.transact({ if: [{ key: 'a', is: '1' }], then: [{ put: 'a', value: '2' }] }, o),
  atomically: (c, o) => c.atomically((tx) => tx.put('a', '2'), o),
  'put of atomically': (c, o) => c.atomically((tx) => tx.put('a', '2', o)),
}

async function setUp() {
  const law = new KeyValueLaw()
  const apply = jest.spyOn(law, 'apply')
  const { ada, soon } = await twoPrograms({}, { law })
  const [lease, other, lock] = await soon(Promise.all([ada.lease(), ada.lease(), ada.acquire('l')]))
  const bodiesOf = async (write: () => Promise<unknown>) => {
    const then = [
      { put: 'a', value: '1' },
      { delete: 'b' },
      { put: 'expiring', value: '1', ttlMs: 60_000 },
      { put: 'leased', value: '1', lease: other },
    ]
    const { decree } = await soon(ada.transact({ then }))
    apply.mockClear()
    const refusal = await soon(write()).then(
      () => [],
      ({ code }) => [code],
    )
    const names = {
      [`"version":${decree}`]: 'READ',
      [`"ifVersion":${decree}`]: 'READ',
      [`"token":${lock.token}`]: 'TOKEN',
    }
    Object.assign(names, { [`"lease":${lease.id}`]: 'GIVEN', [`"lease":${other.id}`]: 'KEPT' })
    const texts = apply.mock.calls.map(([body]) => {
      const form = isAttachedForm(body) ? ` + ${body.length - body.indexOf(0xff)} bytes` : ''
      const json = JSON.stringify(parseAttached(body)).replace(LONG, 'LONG')
      return json.replace(/("\w+":)\d+/g, (all, name) => (all in names ? name + names[all] : all)) + form
    })
    return [...texts, ...refusal].join(', ') || 'nothing'
  }
  return { ada, bodiesOf, given: { lease, ttlMs: 5_000, lock, keepLease: true, keepTtl: true } }
}

test.each(Object.entries(WRITES))('%s', async (call, write) => {
  const { ada, bodiesOf, given } = await setUp()
  const own = call.startsWith('update') ? ['keepLease'] : call === 'put of atomically' ? ['keepTtl'] : []
  const combinations: string[][] = [[]]
  for (const name of ['lease', 'ttlMs', 'lock', ...own])
    combinations.push(...combinations.map((names) => [...names, name]))
  const lines: string[] = []
  for (const names of combinations) {
    const options = Object.fromEntries(Object.entries(given).filter(([name]) => names.includes(name)))
    lines.push(`{ ${names.join(', ')} }: ${await bodiesOf(() => write(ada, options as never))}`)
  }
  expect(lines.join('\n')).toMatchSnapshot()
})

test('import --if-absent, and the first write of register', async () => {
  const { ada, bodiesOf } = await setUp()
  const lines = [
    await bodiesOf(() => putAbsent(ada, new Map(Object.entries({ a: '2', b: LONG })))),
    await bodiesOf(() => ada.register('a', '2')),
  ]
  expect(lines.join('\n').replace(/"lease":\d+/, '"lease":OWN')).toMatchSnapshot()
})

test('each call does with each option what the reference says', async () => {
  const { ada, bodiesOf, given } = await setUp()
  const page = readFileSync(join(__dirname, '../../../../docs/reference/CALLS.md'), 'utf8')
  const table = `${page.split('## Options of writes')[1]?.split('\n\n')[1]}`.replaceAll('`', '').split('\n').slice(2)
  expect(table).toHaveLength(12)
  for (const line of table) {
    const [call = '', ...cells] = line.slice(2, -2).split(' | ')
    const write: Write =
      call === 'the second argument of cas'
        ? (c, o) => c.cas('a', { if: '1', to: '2', ...Object(o) })
        : (WRITES[call === 'cas' ? 'cas if' : call] as Write)
    const sentOnly = async (...names: (keyof typeof given)[]) =>
      await bodiesOf(() => write(ada, Object.fromEntries(names.map((name) => [name, given[name]])) as never))
    const needed: (keyof typeof given)[] = (await sentOnly()) === 'BAD_REQUEST' ? ['ttlMs'] : []
    const sent: typeof sentOnly = (...names) => sentOnly(...needed, ...names)
    const use = async (name: keyof typeof given) => {
      const bodies = await sent(name)
      if (bodies === 'BAD_REQUEST') return 'refuses'
      if (needed.includes(name)) return 'needs'
      if (bodies === (await sent())) return 'ignores'
      const hasNoChoice = cells[0] !== 'takes'
      const yields = name === 'ttlMs' && !hasNoChoice && (await sent('ttlMs', 'lease')) === 'BAD_REQUEST'
      return yields ? 'takes without a lease' : 'takes'
    }
    expect([call, await use('lease'), await use('ttlMs'), await use('lock')]).toEqual([call, ...cells])
  }
})
