import { KnownKeys } from '../src/running/known-keys.js'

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
