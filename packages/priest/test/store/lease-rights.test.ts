import { abandonBody, acquireBody, KeyValueLaw, limitPrefixBody, readOperation, tagOf, withTag } from '@paxon/law'
import { freedBy, withLeaseQuota } from '../../src/store/lease-rights.ts'

const REQUEST = { ttl: 5_000, lock: 'a/l', permits: 2, value: 'v', wait: true, shared: false, handle: 7, seen: 1 }
const TAG = { id: 'a'.repeat(16), fingerprint: 'f'.repeat(8) }

function lawWithQuota() {
  const law = new KeyValueLaw()
  law.founded(11)
  law.apply(limitPrefixBody('a/', 10_000), 1)
  return law
}

test.each([
  ['as the HTTP API writes it', acquireBody(REQUEST)],
  ['with its operation last', Buffer.from(JSON.stringify({ ...REQUEST, op: 'acquire' }))],
  ['with an escape', Buffer.from(JSON.stringify({ op: 'acquire', ...REQUEST }).replace('acq', '\\u0061cq'))],
  ['with a quota of its own choice', acquireBody({ ...REQUEST, quota: 'b/' })],
])("an entry's acquire %s gets its quota, and keeps all other fields", (_, body) => {
  const limited = withLeaseQuota(withTag(body, TAG), { account: null, write: ['a/'] }, lawWithQuota())
  expect([readOperation(limited), tagOf(limited)]).toEqual([{ op: 'acquire', ...REQUEST, quota: 'a/' }, TAG])
})

test("an abandon counts as a release, which no rate limit delays, only if it ends its sender's lease", () => {
  const law = lawWithQuota()
  law.apply(acquireBody(REQUEST), 2, 0, 'team', undefined, ['a/'])
  const freed = (handle: number, name: string, write = ['a/']) => freedBy(abandonBody(handle), { name, write }, law)
  expect(freed(7, 'team')).toBe('2')
  expect([freed(8, 'team'), freed(7, 'other'), freed(7, 'team', ['b/'])]).toEqual([null, null, null])
})
