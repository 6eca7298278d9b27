import { fullestQuotas, KeyValueLaw, limitPrefixBody, putBody, quotaFinder } from '../../src/index.ts'

function storeAt(level: number) {
  const law = new KeyValueLaw()
  law.founded(level)
  let number = 0
  const apply = (body: Uint8Array) => JSON.parse(Buffer.from(law.apply(body, ++number)).toString())
  const limit = (prefix: string, bytes: number | null) => apply(limitPrefixBody(prefix, bytes))
  return { law, apply, limit }
}

test.each([
  [10, 64],
  [11, 4_096],
])('level %i limits %i prefixes, also after a snapshot', (level, most) => {
  const { law, apply, limit } = storeAt(level)
  for (let n = 0; n < most; n++) limit(`${n}/`, 500)
  law.restore(law.snapshot())
  expect(law.prefixUse).toHaveLength(most)
  expect(limit('more/', 500)).toEqual({ refused: expect.stringContaining(`${most} prefixes`) })
  expect(limit('0/', 600)).toMatchObject({ previous: 500 })
  expect(apply(putBody(`${most - 1}/a`, 'x'.repeat(500)))).toEqual({
    refused: expect.stringContaining(`"${most - 1}/"`),
  })
})

test('limits that are added and removed in any order count what a restored store counts', () => {
  const { law, apply, limit } = storeAt(11)
  const names = ['a', 'b', 'aa', 'ab', 'ba', 'aaa', 'aab', 'aba', 'aaaa', 'aaab', 'bab']
  for (let step = 0; step < 500; step++) {
    limit(names[((step * step) % 7) + (step % 5)], step % 3 === 0 ? null : 1_000_000)
    apply(putBody(names[(step * 7) % names.length], 'x'.repeat(step)))
    const restored = new KeyValueLaw()
    restored.restore(law.snapshot())
    expect(law.prefixUse).toEqual(restored.prefixUse)
  }
})

const quota = (prefix: string, usedPercent = 0) => ({ prefix, usedPercent, usedBytes: 0, limitBytes: 1 })

test('an account reaches the quotas around its prefixes and within them', () => {
  const quotasOf = quotaFinder(['b/', 'a/b/c/', 'a/', 'a/b/', 'a/c/', 'ab/'].map((prefix) => quota(prefix)))
  const reached = (...write: string[]) => quotasOf(write).map(({ prefix }) => prefix)
  expect(reached('a/b/')).toEqual(['a/', 'a/b/', 'a/b/c/'])
  expect(reached('b/x', 'a/c/d', 'a/d')).toEqual(['a/', 'a/c/', 'b/'])
  expect([reached('').length, reached('c/'), reached()]).toEqual([6, [], []])
})

test('a short list has the 64 fullest quotas, in their order', () => {
  const all = Array.from({ length: 200 }, (_, n) => quota(`${n}/`, n >= 190 ? 150 : 5))
  expect(fullestQuotas(all)).toEqual([...all.slice(0, 54), ...all.slice(190)])
})
