import { KnownKeys } from '../src/running/known-keys.ts'

test('the command of a watch runs for a later state only if it differs from what the command has seen', () => {
  const known = new KnownKeys()
  const at = { decree: 9, cursor: '' }
  const entry = (key: string, value = 'v', version = 1) => ({ key, value, version })
  const state = (entries: ReturnType<typeof entry>[], first = true, more = false) =>
    known.isNews({ kind: 'state', ...at, entries, first, more })
  expect([state([]), state([]), state([entry('a')])]).toEqual([true, false, true])
  const changes = [{ key: 'a', value: null, version: 1 }, entry('b'), entry('c')]
  expect(known.isNews({ kind: 'change', ...at, changes })).toBe(true)
  expect([state([entry('b')], true, true), state([entry('c')], false)]).toEqual([false, false])
  expect([state([entry('b')]), state([entry('b', 'w')]), state([entry('b', 'w', 2)])]).toEqual([true, true, true])
})

test('with --if-changed it runs only for another value, also after a cursor or a later state', () => {
  const known = new KnownKeys({ comparesValues: true })
  const at = { decree: 9, cursor: '' }
  let version = 0
  const change = (...values: (string | null)[]) =>
    known.isNews({
      kind: 'change',
      ...at,
      changes: values.map((value, n) => ({ key: `${n}`, value, version: ++version })),
    })
  const state = (value: string) =>
    known.isNews({ kind: 'state', ...at, entries: [{ key: '0', value, version: ++version }], first: true, more: false })
  expect([change(null), change('a'), change('a'), change('b')]).toEqual([true, true, false, true])
  expect([state('b'), state('b'), state('c')]).toEqual([true, false, true])
  expect([change('c', null), change('d', 'e'), change('d', 'e'), change('d', null)]).toEqual([false, true, false, true])
})
