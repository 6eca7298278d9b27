import { ParliamentError, ROUND_TRIP_MS } from '@paxon/wire'
import { World } from '../../../../testing/citizen/world.ts'
import { Call, OwnSession } from '../../src/calls/call.ts'
import { SendQueue } from '../../src/calls/send-queue.ts'
import { LastSeen } from '../../src/connection/last-seen.ts'
import { PriestConnection } from '../../src/connection/priest-connection.ts'
import { timesFor } from '../../src/scaled-timeouts.ts'

const LIMIT = new ParliamentError('OVERLOADED', 'billing is limited', 'none', { reason: 'account-limit' })
const DEADLINE_MS = 10_000

/** A queue with an open session. All its calls are made at the time 0. */
function sendQueue() {
  const world = new World()
  const owner = { welcomed() {}, received() {}, ended() {} }
  const environment = { network: world.network(), clock: world, lastSeen: new LastSeen(null) }
  const limits = { connectMs: 400, welcomeMs: 400, record: 0 }
  const connection = new PriestConnection('ws://alpha:4701', null, limits, environment, owner)
  const link = { isSwitching: false, isHandingOver: false, bulkAhead: () => 0, touch: { slackMs: 0 } }
  const ignore = () => {}
  const queue = new SendQueue(timesFor(ROUND_TRIP_MS), link, ignore, ignore)
  const session = new OwnSession(1)
  queue.session = session
  let lastId = 0
  return {
    add: (length: number, kind: 'writes' | 'releases', deadlineMs = DEADLINE_MS) =>
      Array.from({ length }, () => {
        const operation = { kind: 'petition', body: new Uint8Array(0), done: ignore } as const
        const call = new Call(++lastId, operation, { now: 0, wall: 0 }, deadlineMs, ignore)
        call.isVital = kind === 'releases'
        queue.add(call)
        return call
      }),
    send: (now: number) => queue.takeFrame(connection, now),
    refuse(calls: readonly Call[], why: ParliamentError, until = DEADLINE_MS) {
      for (const call of calls) {
        call.lastError = why
        queue.refused(call, why)
        queue.retry(call, until)
      }
    },
    settle(calls: readonly Call[]) {
      for (const call of calls) queue.remove(call, world)
    },
    /** One number that is never settled stops all writes once the session is full. */
    unacknowledged: () => session.takeSeq() - 1 - session.acked,
  }
}

describe('no number of the session is left open', () => {
  test('by a release that an outage has kept behind refused writes until it is too late', () => {
    const { add, send, refuse, settle, unacknowledged } = sendQueue()
    const refused = add(1, 'writes', 60_000)
    send(0)
    refuse(refused, LIMIT)
    const waiting = [...add(1, 'writes', 60_000), ...add(1, 'releases')]
    send(DEADLINE_MS - 150)
    send(DEADLINE_MS - 140)
    settle([...refused, ...waiting])
    expect(unacknowledged()).toBe(0)
  })

  test('by a write that has made room for a release, and has its turn just before its deadline', () => {
    const { add, send, refuse, settle, unacknowledged } = sendQueue()
    const writes = add(1_000, 'writes')
    send(0)
    refuse(writes, LIMIT)
    const newest = writes.splice(-1)
    refuse(newest, new ParliamentError('NO_PRESIDENT', 'nobody presides', 'none'))
    const releases = add(25, 'releases')
    expect(send(1)).toHaveLength(25)
    settle([...writes, ...releases])
    send(DEADLINE_MS - 50)
    settle(newest)
    expect(unacknowledged()).toBe(0)
  })
})

test('a write in doubt gives no release its number, since it could pass again under another one', () => {
  const { add, send, refuse } = sendQueue()
  const writes = add(1_000, 'writes')
  send(0)
  for (const write of writes.slice(2)) write.isDoubtful = true
  refuse(writes, LIMIT)
  add(30, 'releases')
  expect(send(1)).toHaveLength(25)
  expect(writes.filter(({ petitionId }) => petitionId === null).map(({ id }) => id)).toEqual([2])
})

test('a write gives no release its number while a later write of its key names that number', () => {
  const { add, send, refuse } = sendQueue()
  const writes = add(1_000, 'writes')
  for (const write of writes) write.writes = [{ kind: 'key', name: 'k' }]
  send(0)
  writes[996].isDoubtful = true
  refuse(writes, LIMIT)
  add(30, 'releases')
  expect(send(1)).toHaveLength(27)
  expect(writes.filter(({ petitionId }) => petitionId === null).map(({ id }) => id)).toEqual([998, 999, 1_000])
})

test.each([
  ['key', 'increment'],
  ['increment', 'key'],
  ['key', 'prefix'],
  ['increment', 'prefix'],
  ['prefix', 'key'],
  ['prefix', 'increment'],
  ['prefix', 'prefix'],
])('nor does one of the kind %s before one of the kind %s', (earlier, later) => {
  const { add, send, refuse } = sendQueue()
  const writes = add(1_000, 'writes')
  writes[998].writes = [{ kind: earlier, name: 'k' }]
  writes[999].writes = [{ kind: later, name: 'k' }]
  send(0)
  writes[999].isDoubtful = true
  refuse(writes, LIMIT)
  add(25, 'releases')
  expect(send(1)).toHaveLength(25)
  expect(writes.filter(({ petitionId }) => petitionId === null).map(({ id }) => id)).toEqual([998])
})
