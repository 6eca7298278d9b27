import { termsOf, type WriteCall } from '../../src/keys/write-options.ts'

test.each<[WriteCall, string, string]>([
  ['cas', 'ttlMs', 'cas(key, { ifVersion, to, ttlMs })'],
  ['update', 'ttlMs', 'tx.put(key, value, { ttlMs })'],
  ['increment', 'lease', "cas(key, { ifAbsent: true, to: '0', lease })"],
  ['putAll', 'ttlMs', 'put(key, value, { ttlMs })'],
  ['putAll', 'lease', 'put(key, value, { lease })'],
  ['transact', 'ttlMs', '{ put: key, value, ttlMs }'],
  ['atomically', 'lease', 'tx.put(key, value, { lease })'],
  ['transact', 'lease', '{ put: key, value, lease }'],
  ['atomically', 'ttlMs', 'tx.put(key, value, { ttlMs })'],
])('%s refuses %s, and names the form that works', (call, option, form) => {
  const refusal = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringContaining(form) }
  expect(() => termsOf(call, { [option]: 1_000 })).toThrow(expect.objectContaining(refusal))
})

test('a time to live beside a lease is refused', () => {
  expect(() => termsOf('put', { lease: 1, ttlMs: 1_000 })).toThrow('give one')
  expect(() => termsOf('the second argument of cas', { ttlMs: 1_000 }, 1)).toThrow('give one')
})
