import {
  attachedCas,
  casBody,
  KEPT_RESULT_CHARS_MAX,
  KeyValueLaw,
  LEASE_RECORDS_BYTES_MAX,
  leaseBody,
  limitRecordsBody,
  NO_ROOM_FOR_RECORD,
  putBody,
  RECORD_MS,
  RECORDS_BYTES_MAX,
  REPEATED,
  readOnceRefusal,
  withTag,
} from '../../src/index.ts'

const MIB = 2 ** 20
const PUT = putBody('k', 'v')

function setUp(level = 11) {
  const law = new KeyValueLaw()
  law.founded(level)
  let [number, time, tags] = [0, 0, 0]
  const bytes = (body: Uint8Array, owner: string | null = null) => law.apply(body, ++number, time, owner)
  const apply = (body: Uint8Array, owner?: string) => JSON.parse(Buffer.from(bytes(body, owner)).toString())
  const tagged = (body: Uint8Array, id = ++tags) =>
    withTag(body, { id: [...id.toString(36)].reverse().join('').padEnd(16, '_'), fingerprint: 'ffffffff' })
  /** Returns how many more of these the law records. */
  const fill = (owner?: string, body = PUT) => {
    let count = 0
    while (apply(tagged(body), owner).refused !== NO_ROOM_FOR_RECORD) count++
    return count
  }
  const pass = (ms: number) => {
    for (const until = time + ms; time < until; law.sweep(++number, time, false)) time = Math.min(until, time + 60_000)
  }
  const restored = () => {
    const other = new KeyValueLaw()
    other.restore(law.snapshot())
    return other
  }
  return { law, bytes, apply, tagged, fill, pass, restored }
}

test('the default budget holds 2,000 puts a second of one caller for their whole time', () => {
  const { law, apply, tagged } = setUp()
  apply(tagged(PUT))
  const [{ usedBytes, limitBytes }] = law.recordBudgets
  expect((0.75 * limitBytes) / usedBytes).toBeGreaterThan(2_000 * (RECORD_MS / 1_000 + 2))
})

test('each caller leaves a quarter of what it finds, also the main secret, and learns when room comes back', () => {
  const { law, apply, tagged, fill, pass } = setUp()
  expect(apply(limitRecordsBody(MIB))).toEqual({ limit: MIB, used: 0 })
  expect([fill(), fill('a'), fill('b')]).toEqual([19_661, 4_916, 1_229])
  expect(law.recordBudgets).toMatchObject([{ of: 'writes', limitBytes: MIB, usedPercent: 100 }])
  pass(240_000)
  expect(apply(tagged(PUT))).toEqual({ refused: NO_ROOM_FOR_RECORD, retryMs: RECORD_MS - 240_000 })
  expect(apply(tagged(PUT, 1)).refused).toBe(REPEATED)
  law.disown('a')
  expect([fill('a'), fill()]).toEqual([3_994, 0])
})

test('a budget is nearly full when its busiest caller nears its share', () => {
  const { law, apply, tagged } = setUp()
  apply(limitRecordsBody(MIB))
  for (let count = 0; count < 16_000; count++) apply(tagged(PUT), 'a')
  expect(law.recordBudgets).toEqual([{ of: 'writes', usedBytes: 640_000, limitBytes: MIB, usedPercent: 81 }])
})

test('the records of leases have a budget of their own, in which they outlive their leases and a snapshot', () => {
  const { law, apply, tagged, fill, restored } = setUp()
  apply(limitRecordsBody(MIB))
  fill()
  const request = tagged(leaseBody(1_000))
  const { lease } = apply(request)
  apply(Buffer.from(JSON.stringify({ op: 'end', lease })))
  expect(apply(request)).toMatchObject({ refused: REPEATED, answer: { lease } })
  expect(law.recordBudgets[1]).toMatchObject({ of: 'locks', limitBytes: LEASE_RECORDS_BYTES_MAX, usedBytes: 55 })
  expect(restored().recordBudgets).toEqual(law.recordBudgets)
})

test('the bytes of level 11: the lines of a budget and of the record of a lease', () => {
  const { law, apply, tagged } = setUp()
  apply(limitRecordsBody(MIB))
  apply(tagged(leaseBody(1_000)))
  expect(Buffer.from(law.snapshot()).toString().split('\n').slice(-3)).toEqual([
    '[true,1048576]',
    '[true,"1_______________","ffffffff",null,2,2,600000,"{\\"lease\\":2}",1]',
    '',
  ])
})

test('records of level 10 are replayed after the rise, and then cost their packed size', () => {
  const { law, apply, tagged, restored } = setUp(10)
  const requests = [tagged(PUT), tagged(leaseBody(1_000))]
  const answers = requests.map((request) => apply(request))
  expect(apply(limitRecordsBody(MIB))).toHaveProperty('refused')
  for (const each of [law, restored()]) expect(each.recordUse.bytes).toBe(2 * 250 + 2 * (13 + 11))
  law.raised(11)
  expect(requests.map((request) => apply(request).answer)).toEqual(answers)
  for (const each of [law, restored()])
    expect(each.recordBudgets).toEqual([{ of: 'writes', usedBytes: 91, limitBytes: RECORDS_BYTES_MAX, usedPercent: 0 }])
})

test.each([
  [0, 1],
  [2, 0],
])('at level 10, the largest record must still fit: %i bytes beyond that leave room for %i', (beyond, count) => {
  const { law, apply, tagged, fill } = setUp(10)
  const wanted = RECORDS_BYTES_MAX - (250 + 2 * KEPT_RESULT_CHARS_MAX) + beyond
  // The record of a failed cas has the stored value, which so sets its cost.
  for (let left = wanted; left > 0; left = wanted - law.recordUse.bytes) {
    const cost = left > 16_000 ? 8_000 : left > 8_000 ? 4_000 : left
    const { version } = apply(PUT)
    const around = JSON.stringify({ ok: false, value: '', version: version + 1 }).length
    apply(putBody('k', 'v'.repeat((cost - 250) / 2 - around)))
    expect(apply(tagged(casBody('k', { ifAbsent: true, to: '' }))).ok).toBe(false)
  }
  expect([law.recordUse.bytes, fill()]).toEqual([wanted, count])
})

test('the removal of an account frees its room in both budgets, as a snapshot would', () => {
  const { law, apply, tagged, restored } = setUp()
  for (const owner of ['a', 'b']) for (const body of [PUT, leaseBody(1_000)]) apply(tagged(body), owner)
  law.disown('a')
  expect(law.recordBudgets.map(({ usedBytes }) => usedBytes)).toEqual([40, 51])
  expect(restored().recordBudgets).toEqual(law.recordBudgets)
})

test('a repeated cas has its value attached only from level 11 on', () => {
  const isJson = (level: number) => {
    const { bytes, tagged } = setUp(level)
    const request = tagged(attachedCas('k', { ifAbsent: true, to: 'v'.repeat(2_000) }))
    bytes(request)
    return Buffer.from(bytes(request)).toString().endsWith('}')
  }
  expect([isJson(10), isJson(11)]).toEqual([true, false])
})

test('a budget has 1 MiB to 2 GiB', () => {
  for (const bytes of [MIB - 1, 2_048 * MIB + 1]) expect(() => limitRecordsBody(bytes)).toThrow(/1048576 to 2147483648/)
})

test('the repeat of a large cas is no larger than its first answer, even with characters that JSON escapes', () => {
  const { bytes, tagged } = setUp()
  const to = '\u001b'.repeat(400_000)
  const request = tagged(attachedCas('k', { ifAbsent: true, to }))
  const [first, repeat] = [bytes(request), bytes(request)]
  expect(repeat.length).toBeLessThan(first.length + 200)
  expect(readOnceRefusal(repeat)).toMatchObject({ refused: REPEATED, answer: { ok: true, value: to } })
})
