import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expectWarnings } from '../../../../testing/warnings.js'
import { termsOf, WRITE_OPTIONS, type WriteCall } from '../../src/keys/write-options.js'

test('the reference has the table of the code', () => {
  const page = readFileSync(join(__dirname, '../../../../docs/reference/CALLS.md'), 'utf8').replaceAll('`', '')
  const rows = Object.entries(WRITE_OPTIONS).map(
    ([call, { lease, ttlMs, lock }]) => `| ${call} | ${lease} | ${ttlMs} | ${lock === 'takes' ? lock : 'refuses'} |\n`,
  )
  expect(page).toContain(`|---|\n${rows.join('')}\n`)
})

test.each<[WriteCall, string, string]>([
  ['cas', 'ttlMs', 'cas(key, { ifVersion, to, ttlMs })'],
  ['update', 'ttlMs', 'tx.put(key, value, { ttlMs })'],
  ['increment', 'lease', "cas(key, { ifAbsent: true, to: '0', lease })"],
  ['putAll', 'ttlMs', 'put(key, value, { ttlMs })'],
  ['putAll', 'lease', 'put(key, value, { lease })'],
  ['transact', 'ttlMs', '{ put: key, value, ttlMs }'],
  ['atomically', 'lease', 'tx.put(key, value, { lease })'],
])('%s drops %s, and its warning names the form that works', (call, option, form) => {
  expect(termsOf(call, { [option]: 1_000 }).lifetime).toEqual({ kind: 'permanent' })
  expect(expectWarnings('PAXON_IGNORED_OPTION')[0]).toContain(form)
})
