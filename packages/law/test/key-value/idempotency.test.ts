import {
  attachedPut,
  endBody,
  ID_REUSED,
  KEPT_RESULT_CHARS_MAX,
  KeyValueLaw,
  LATEST_LEVEL,
  leaseBody,
  limitBody,
  lockBody,
  NO_ROOM_FOR_RECORD,
  putBody,
  RECORD_MS,
  RECORDS_BYTES_MAX,
  REPEATED,
  tagOf,
  transactBody,
  withdrawBody,
  withTag,
} from '../../src/index.ts'

const tag = (id: string | number, fingerprint = 'f') => ({
  id: `${id}`.padEnd(16, '_'),
  fingerprint: fingerprint.padEnd(8, '_'),
})
const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString()

function setUp(level = LATEST_LEVEL) {
  const law = new KeyValueLaw()
  law.founded(level)
  let [number, time] = [0, 0]
  const text = (body: Uint8Array, owner: string | null = null) => textOf(law.apply(body, ++number, time, owner))
  const apply = (body: Uint8Array, owner?: string) => JSON.parse(text(body, owner))
  const pass = (ms: number) => {
    for (const until = time + ms; time < until; law.sweep(++number, time, false)) time = Math.min(until, time + 60_000)
  }
  return { law, text, apply, pass }
}

test('the bytes of level 10: a tag, its answers, and its line in a snapshot', () => {
  const { law, text } = setUp(10)
  const body = withTag(putBody('a', '1'), tag('k'))
  expect(textOf(body)).toBe('{"op":"put","key":"a","value":"1","once":"k_______________f_______"}')
  expect([text(body), text(body), text(withTag(putBody('a', '2'), tag('k', 'g')))]).toEqual([
    '{"version":1}',
    '{"refused":"once: an earlier decree has carried this out","decree":1,"askedIn":1,"answer":{"version":1}}',
    '{"refused":"once: the id belongs to another request"}',
  ])
  expect(textOf(law.snapshot()).split('\n')[1]).toBe(
    '[true,"k_______________","f_______",null,1,2,600000,"{\\"version\\":1}"]',
  )
})

test('a tag is found beside attached texts, and never inside a value', () => {
  expect(tagOf(withTag(attachedPut('a', 'x'.repeat(2_000)), tag('k')))).toEqual(tag('k'))
  for (const put of [putBody, attachedPut])
    for (const end of ['', '"}']) expect(tagOf(put('a', `,"once":"${'k'.repeat(24)}${end}`))).toBeNull()
})

test('at level 9 a tag is an unknown field', () => {
  const { law, apply } = setUp(9)
  const body = withTag(putBody('a', '1'), tag('k'))
  expect([apply(body), apply(body), law.recordUse.count]).toEqual([{ version: 1 }, { version: 2 }, 0])
})

test("another owner gets no answer from an account's record", () => {
  const { apply } = setUp()
  const body = withTag(putBody('a', '1'), tag('k'))
  apply(body, 'shop')
  expect([apply(body, 'other'), apply(body)]).toEqual([{ refused: ID_REUSED }, { refused: ID_REUSED }])
})

test('a snapshot has the records as of its call, and restores them', () => {
  const { law, apply } = setUp()
  for (const id of [1, 2]) apply(withTag(putBody('a', '1'), tag(id)), 'shop')
  const [whole, pieces, use] = [law.snapshot(), law.snapshotInPieces(), law.recordUse]
  for (const id of [1, 3]) apply(withTag(putBody('a', '1'), tag(id)), 'shop')
  expect(Buffer.concat([...pieces])).toEqual(Buffer.from(whole))
  const restored = new KeyValueLaw()
  restored.restore(whole)
  expect([restored.snapshot(), restored.recordUse, restored.dueInMs(0)]).toEqual([whole, use, RECORD_MS])
})

test('records need no room in the store, and take none', () => {
  const { law, apply } = setUp()
  apply(putBody('large', 'x'.repeat(2 ** 20)))
  apply(putBody('a', '1'))
  apply(limitBody(2 ** 20))
  const { usedBytes } = law.use
  expect(apply(withTag(putBody('a', '2'), tag('k')))).toEqual({ version: 4 })
  expect(law.use.usedBytes).toBe(usedBytes)
})

test('at level 10 an account fills half of the budget, no record is evicted, and only tagged writes are refused', () => {
  const { law, apply, pass } = setUp(10)
  apply(putBody('large', 'x'.repeat(KEPT_RESULT_CHARS_MAX - 100)))
  const read = transactBody({ if: [], then: [{ get: 'large' }], else: [] })
  const fill = (owner?: string) => {
    let count = 0
    while (apply(withTag(read, tag(`${owner}${count}`)), owner).refused !== NO_ROOM_FOR_RECORD) count++
    return Math.round((100 * law.recordUse.bytes) / RECORDS_BYTES_MAX)
  }
  expect([fill('a'), fill('b'), fill()]).toEqual([50, 75, 100])
  expect(law.recordUse.bytes).toBeLessThanOrEqual(RECORDS_BYTES_MAX)
  expect(apply(putBody('k', 'v'), 'a')).toHaveProperty('version')
  pass(RECORD_MS)
  expect(apply(withTag(read, tag('a0')), 'a').refused).toBe(REPEATED)
  pass(1)
  expect([law.recordUse, law.dueInMs(0)]).toMatchObject([{ count: 0, bytes: 0 }, Number.POSITIVE_INFINITY])
})

describe('the record of a lease', () => {
  const begin = withTag(leaseBody(10_000), tag('k'))
  const withdraw = (askedIn: number, lease = 1) => withTag(withdrawBody(lease, askedIn), tag('k'))

  test('stays while the lease lives', () => {
    const { law, apply, pass } = setUp()
    apply(begin)
    pass(3 * RECORD_MS)
    expect(apply(begin).answer).toEqual({ lease: 1 })
    apply(endBody(1))
    pass(RECORD_MS + 61_000)
    expect(law.recordUse.count).toBe(0)
  })

  test('is withdrawn only by the last attempt, and only with its own lease', () => {
    const { law, apply } = setUp()
    for (const body of [begin, begin, leaseBody(10_000)]) apply(body)
    expect([withdraw(1), withdraw(2, 3), withdraw(2)].map((body) => apply(body).ended)).toEqual([false, false, true])
    expect([law.hasLease(1), law.hasLease(3), law.recordUse.count]).toEqual([false, true, 0])
  })

  test('is not withdrawn once the lease has its lock', () => {
    const { law, apply } = setUp()
    apply(begin)
    apply(lockBody('l', { lease: 1, permits: 1, value: '', wait: true }))
    expect([apply(withdraw(1)), law.hasLease(1)]).toEqual([{ ended: false }, true])
  })
})
