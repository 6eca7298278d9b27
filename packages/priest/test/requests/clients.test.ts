import { attachedPut, getQuestion, leaseBody, listQuestion, putBody, renewQuestion, transactBody } from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import {
  type ClientWords,
  clientListOf,
  decodeClients,
  encodeClients,
  keeperLabel,
  utf8,
  withClients,
} from '@paxon/wire'
import type { ClientRecord } from '../../src/requests/client-record.ts'
import { Clients, KNOWN_LEASES_MAX, LEFT_CLIENTS_MAX } from '../../src/requests/clients.ts'

/** The clients of a priest whose law has come to decree `applied`, and has the leases in `alive`. */
function setUp(applied = 100) {
  const clock = new ManualClock()
  const alive = new Map<number, string | null>()
  const logged: string[] = []
  const law = {
    hasLease: (lease: number, entry: string | null = null) =>
      entry === null ? alive.has(lease) : alive.get(lease) === entry,
    locksHeldBy: (lease: number) => [`lock of ${lease}`],
  }
  const clients = new Clients({
    clock,
    store: () => ({ law, applied, watchesOf: () => 0 }),
    onLoad: (how, { clients: [first] }) => logged.push(`${how} ${first?.name}`),
  })
  let port = 40_000
  const connect = (words: ClientWords, entry: string | null = null) => {
    const record = clients.recordFor({ via: 'socket', address: `10.0.0.7:${port++}`, entry })
    clients.enter(record)
    record.introduce(words)
    return record
  }
  const pass = (ms: number) => {
    clock.advance(ms)
    clients.tick(clock.now())
  }
  return { clients, alive, logged, connect, pass, list: () => clients.list({}).clients }
}

const write = (record: ClientRecord, body: Uint8Array) =>
  record.requested({ type: 'petition', id: 1, session: 1, seq: 1, acked: 0, left: 1, body }, 0, true)
const read = (record: ClientRecord, body = getQuestion('a')) =>
  record.requested({ type: 'inquiry', id: 1, level: 'local', seen: 0, left: 1, body }, 0, true)

test.each([
  ['a put', write, putBody('colour', '"key":"a value"'), 'colour'],
  ['a put with an attached value', write, attachedPut('big', 'x'.repeat(5_000)), 'big'],
  ['a transaction', write, transactBody({ then: [{ increment: 'n "1"' }] }), 'n "1"'],
  ['a long key', write, putBody('k'.repeat(500), 'secret'), `${'k'.repeat(141)}…`],
  ['a list', read, listQuestion({ prefix: 'products/' }), 'products/'],
  ['a list of all keys', read, listQuestion({}), ''],
  ['a renewal', read, renewQuestion([7]), 'before'],
  ['the beginning of a lease', write, leaseBody(1_000), 'before'],
])('the last key after %s', (_, send, body, lastKey) => {
  const { connect, list } = setUp()
  const record = connect({})
  read(record, getQuestion('before'))
  send(record, body)
  record.frameEnded()
  // The frame may be used again.
  body.fill(0)
  expect(list()).toMatchObject([{ lastKey }])
})

test('the words of a client are short, and have no control characters', () => {
  const { connect, list } = setUp()
  connect({ name: 'a\u001b[2J\nb\u202e', host: 'h'.repeat(1e6), release: '' })
  expect(list()).toMatchObject([{ name: 'a\\u001b[2J\\nb\\u202e', host: `${'h'.repeat(79)}…`, release: null }])
})

test('the busiest of the last minute comes first, and the totals stay', () => {
  const { connect, pass, list } = setUp()
  const [early, late] = [connect({ name: 'early' }), connect({ name: 'late' })]
  for (let i = 0; i < 50; i++) write(early, putBody('a', 'b'))
  pass(30_000)
  read(late)
  expect(list()).toMatchObject([{ name: 'early', recent: { writes: 50 } }, { name: 'late' }])
  pass(30_000)
  const total = { writes: 50, writtenBytes: 50 * putBody('a', 'b').length }
  expect(list()).toMatchObject([{ name: 'late' }, { name: 'early', recent: { writes: 0 }, total }])
})

test('short processes of one script add up, and a busy one keeps its process id', () => {
  const { connect, list } = setUp()
  for (let pid = 1; pid <= 3 * LEFT_CLIENTS_MAX; pid++) {
    const record = connect({ name: 'cron.js', pid })
    for (let i = 0; i < (pid === 77 ? 1_000 : 1); i++) read(record)
    record.leave()
  }
  expect(list()).toMatchObject([
    { pid: null, connections: 0, recent: { reads: 2_999, connects: 2_999 } },
    { pid: 77, recent: { reads: 1_000 } },
  ])
})

test('of those that have left, the busiest and those with a lease are kept, and a day at most', () => {
  const { connect, alive, pass, list } = setUp()
  alive.set(7, null)
  const [holder, flooder] = [connect({ name: 'holder', pid: 1 }), connect({ name: 'flooder' })]
  holder.keeps(7)
  for (let i = 0; i < 9; i++) read(flooder)
  for (const record of [holder, flooder]) record.leave()
  for (let i = 0; i < 5 * LEFT_CLIENTS_MAX; i++) connect({ name: `passer ${i}` }).leave()
  expect(list().length).toBeLessThanOrEqual(LEFT_CLIENTS_MAX)
  expect(list()[0]?.name).toBe('flooder')
  pass(24 * 3_600_000)
  expect(list()).toMatchObject([{ name: 'holder', pid: 1, leases: [7], locks: ['lock of 7'] }])
  alive.clear()
  pass(30_000)
  expect(list()).toEqual([])
})

test('a lease belongs to who was last seen with it, but never to another entry of the rights', () => {
  const { clients, connect, alive } = setUp()
  const keeperOf = (lease: number) => clients.list({ leases: [lease] }).clients.map(({ name }) => name)
  alive.set(7, 'billing')
  const first = connect({ name: 'first' }, 'billing')
  write(first, leaseBody(1_000))
  const body = utf8('{"lease":7}')
  first.replied({ type: 'answer', id: 1, parliament: '', decree: 7, by: nameOf('alpha'), body }, 0)
  connect({ name: 'liar' }, 'shop').keeps(7)
  expect(keeperOf(7)).toEqual(['first'])
  // The law has not come to 101 yet, and 8 has ended.
  read(connect({ name: 'second' }, 'billing'), renewQuestion([7, 8, 101]))
  expect([7, 8, 101].map(keeperOf)).toEqual([['second'], [], ['second']])
})

test('a holder that has reconnected and not renewed yet is not said to have left', () => {
  const { clients, connect, alive } = setUp()
  const labels = () => clients.list({ leases: [7] }).clients.map(keeperLabel)
  alive.set(7, null)
  const before = connect({ name: 'worker', pid: 1 })
  before.keeps(7)
  before.leave()
  const after = connect({ name: 'worker', pid: 1 })
  expect(labels()).toEqual(['worker (pid 1, 10.0.0.7:40000, has left or reconnected)'])
  after.keeps(7)
  expect(labels()).toEqual(['worker (pid 1, 10.0.0.7:40001)'])
})

test('a holder with an account is not called an entry of the rights file', () => {
  const { clients, alive } = setUp()
  alive.set(7, 'shop')
  const secret = { version: 3, isOlder: false, isOfOtherMain: false }
  const record = clients.recordFor({ via: 'socket', address: '10.0.0.7:1', entry: 'shop' }, secret)
  clients.enter(record, {})
  record.keeps(7)
  const rows = clients.list({ leases: [7] }).clients.map((row) => ({ ...row, priests: [] }))
  const [lock] = withClients([{ holders: [{ lease: 7 }], waiting: [] }], { clients: rows })
  expect(lock?.holders.map(({ client }) => client && keeperLabel(client))).toEqual([
    expect.stringMatching(/account shop/),
  ])
})

test('the leases of clients take bounded memory', () => {
  const { connect, alive, list } = setUp(1e6)
  const record = connect({})
  for (let lease = 1; lease < KNOWN_LEASES_MAX + 10; lease++) {
    alive.set(lease, null)
    record.keeps(lease)
  }
  expect(list()).toMatchObject([{ leaseCount: KNOWN_LEASES_MAX, leases: { length: 8 } }])
})

test('leases that a client has made up do not hide the holder of a real one', () => {
  const { clients, connect, alive } = setUp()
  const liar = connect({ name: 'liar' }, 'page')
  for (let i = 1; i <= KNOWN_LEASES_MAX; i++) liar.keeps(100 + i)
  alive.set(7, 'billing')
  connect({ name: 'holder' }, 'billing').keeps(7)
  expect(clients.list({ leases: [7] }).clients).toMatchObject([{ name: 'holder' }])
})

test.each(['connected', 'gone'])(
  'the account "null" is not mixed up with the main secret in a client that is %s',
  (is) => {
    const { clients, connect } = setUp()
    const [own, main] = [connect({ name: 'job', pid: 1 }, 'null'), connect({ name: 'job', pid: 1 })]
    for (const [record, key] of [
      [own, 'cfg/a'],
      [main, 'payroll/b'],
    ] as const) {
      read(record, getQuestion(key))
      record.frameEnded()
      if (is === 'gone') record.leave()
    }
    expect(clients.list({}, 'null').clients).toMatchObject([{ lastKey: 'cfg/a' }])
    expect(clients.list({}).clients).toHaveLength(2)
  },
)

test('the log names the busiest at a limited rate, and only for load', () => {
  const { clients, connect, logged, pass } = setUp()
  const [quiet, flooder] = [connect({ name: 'quiet' }), connect({ name: 'flooder' })]
  read(flooder)
  quiet.refused('BAD_REQUEST')
  expect(logged).toEqual([])
  for (let i = 0; i < 100; i++) quiet.refused('OVERLOADED')
  clients.delayed()
  pass(30_000)
  clients.delayed()
  expect(logged).toEqual(['refuses flooder', 'delays flooder'])
})

test('a list that is too long for its frame loses the least busy, and says how many', () => {
  const { clients, connect } = setUp()
  for (let pid = 0; pid < 100; pid++) connect({ name: 'ü'.repeat(80), pid }).sent(pid)
  const body = encodeClients(clients.list({}), 10_000)
  const { clients: told, leftOut } = decodeClients(body)
  expect(body.length).toBeLessThan(10_100)
  expect([told[0]?.pid, told.length + leftOut]).toEqual([99, 100])
})

test('a process at two priests is one client, and a lease that none knows has no client', () => {
  const answers = ['alpha', 'beta'].map((priest) => {
    const { clients, connect, alive } = setUp()
    alive.set(7, null)
    const record = connect({ name: 'mover', pid: 5 })
    read(record, renewQuestion([7]))
    if (priest === 'alpha') record.leave()
    return { priest, ...clients.list({}) }
  })
  const list = clientListOf(answers)
  const merged = { priests: ['alpha', 'beta'], connections: 1, recent: { reads: 2 }, leaseCount: 1, lockCount: 1 }
  expect(list.clients).toMatchObject([merged])
  expect(withClients([{ holders: [{ lease: 7 }], waiting: [{ lease: 9 }] }], list)).toMatchObject([
    { holders: [{ client: { pid: 5, connections: 1 } }], waiting: [{ client: null }] },
  ])
})
