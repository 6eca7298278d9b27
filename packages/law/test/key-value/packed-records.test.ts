import { type IdempotencyRecord, PackedRecords, packedBytesOf } from '../../src/key-value/packed-records.ts'

const OWNERS = [null, 'a', 'b', 'c']

function recordOf(number: number, own: Partial<IdempotencyRecord> = {}): IdempotencyRecord {
  // Ids share their first characters, so many have the same hash.
  const id = `${'-_z'[number % 3]}AAAAA${number.toString(36).padStart(10, '_')}`
  const decree = 2 ** 52 + number
  const terms = { owner: null, askedIn: decree, endsAt: number * 1_000, isOfLease: false }
  return { id, fingerprint: 'aZ09-_aZ', decree, result: `{"version":${decree}}`, ...terms, ...own }
}

test('the record of a put takes 40 bytes, and any other also its result in UTF-8', () => {
  expect([{}, { result: '{"é":1}' }].map((own) => packedBytesOf(recordOf(1, own)))).toEqual([40, 48])
})

test.each([1, 2, 3])('they behave like a Map, and a frozen list stays as it was: seed %i', (seed) => {
  let state = seed
  const below = (count: number) => {
    state = (state * 48_271) % 0x7fffffff
    return state % count
  }
  const [packed, model] = [new PackedRecords(), new Map<string, IdempotencyRecord>()]
  const frozen: [Iterable<IdempotencyRecord>, IdempotencyRecord[]][] = []
  for (let step = 1; step <= 4_000; step++) {
    const [dice, { id }] = [below(1_000), recordOf(Math.max(0, step - below(600)))]
    const known = model.get(id)
    expect(packed.get(id)).toEqual(known)
    const doomed = dice < 250 ? known : dice < 380 ? packed.oldest : undefined
    if (doomed !== undefined) {
      packed.delete(doomed)
      model.delete(doomed.id)
    } else if (dice < 480 && known !== undefined) {
      packed.setAskedIn(id, step)
      model.set(id, { ...known, askedIn: step })
    } else if (dice >= 997) {
      const owner = String(OWNERS[1 + below(3)])
      packed.deleteAllOf(owner)
      for (const record of model.values()) if (record.owner === owner) model.delete(record.id)
    } else if (dice >= 990) frozen.push([packed.frozen(), [...model.values()]])
    else {
      const result = below(2) === 0 && { result: JSON.stringify('ж€x'.repeat(below(1_300))) }
      const record = recordOf(step, { owner: OWNERS[below(4)], isOfLease: below(2) === 0, ...result })
      packed.add(record)
      model.set(record.id, record)
    }
    expect([packed.size, packed.firstEnd]).toEqual([model.size, model.values().next().value?.endsAt ?? Infinity])
  }
  frozen.push([packed.frozen(), [...model.values()]])
  for (const [records, expected] of frozen)
    expect(JSON.stringify([...records].map(fieldsOf))).toBe(JSON.stringify(expected.map(fieldsOf)))
})

const fieldsOf = (record: IdempotencyRecord) => Object.entries(record).sort()

test('the memory of deleted records is freed before their time is over', () => {
  const packed = new PackedRecords()
  for (let number = 0; number < 2_000; number++) {
    const record = recordOf(number, { result: 'x'.repeat(960) })
    packed.add(record)
    if (number % 20 !== 0) packed.delete(record)
  }
  const chunks: { bytes: Uint8Array }[] = [...Reflect.get(packed, 'chunks')]
  expect(chunks.reduce((sum, { bytes }) => sum + bytes.length, 0)).toBeLessThan(100 * 1_000 + 2 * 65_536)
})
