import { encodeEnvelope, KeyValueLaw, LATEST_LEVEL, LawExecutor, putBody, SnapshotKeys } from '../../src/index.ts'

const PIECE_BYTES = 4_096
const KEYS = Array.from({ length: 20_000 }, (_, i) => `k/${100_000 + 2 * i}`)

const law = new KeyValueLaw()
const executor = new LawExecutor(law, { seats: [], alpha: 1, level: LATEST_LEVEL })
executor.apply(1, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
for (const key of KEYS) law.apply(putBody(key, 'x'.repeat(100)), 1)
const whole = executor.snapshot()

/** @returns the first key from this one on, and how many pieces it took */
async function find(key: string, bytes = whole, length = bytes.length) {
  let pieces = 0
  const keys = new SnapshotKeys(length, async (offset) => {
    pieces += 1
    return bytes.subarray(offset, offset + PIECE_BYTES)
  })
  for (let offset = await keys.seek(key); offset < length;)
    for (const { saved, end } of await keys.keysAt(offset)) {
      if (saved !== null && saved[0] >= key) return { found: saved[0], pieces }
      offset = end
    }
  return { found: undefined, pieces }
}

test.each(['', 'k/100000', 'k/100001', 'k/123456', 'k/139998', 'l'])('"%s" takes few of 600 pieces', async (key) => {
  const { found, pieces } = await find(key)
  expect(found).toBe(KEYS.find((each) => each >= key))
  expect(pieces).toBeLessThan(30)
})

test('a snapshot that ends early is an error', async () => {
  await expect(find('l', whole.subarray(0, -5))).rejects.toThrow(/cut off/)
  await expect(find('l', whole.subarray(0, whole.lastIndexOf(0x0a, -2) + 1), whole.length)).rejects.toThrow(/too early/)
})
