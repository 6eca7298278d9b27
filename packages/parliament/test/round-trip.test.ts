import { health } from '../src/commands/health.ts'
import { lock } from '../src/commands/lock.ts'
import { resolveSettings } from '../src/input/settings.ts'

const valuesOf = ({ settings }: typeof lock, flags: Record<string, string>, env = {}) =>
  resolveSettings(settings, { flags, env, config: null }).values

test('--round-trip stretches the defaults of times, and no time that is given', () => {
  expect(valuesOf(lock, {})).toMatchObject({ 'round-trip': 300, deadline: 10_000, ttl: 10_000 })
  expect(valuesOf(lock, { 'round-trip': '20ms' })).toMatchObject({ deadline: 10_000, ttl: 10_000 })
  expect(valuesOf(lock, { 'round-trip': '600ms', deadline: '3s' })).toMatchObject({ deadline: 3_000, ttl: 20_000 })
  expect(valuesOf(health, {}, { PARLIAMENT_ROUND_TRIP: '2s' })).toMatchObject({ deadline: 80_000 })
})

test.each([
  ['800ms', 800],
  ['0.8s', 800],
  ['"412.7 MS" ', 413],
  ['2s', 2_000],
])('--round-trip %s is %i ms', (text, ms) => {
  expect(valuesOf(lock, { 'round-trip': text })['round-trip']).toBe(ms)
})

test.each(['far', '800', '-5ms', '0ms', '2001ms', '1m', ''])('--round-trip "%s" is refused', (text) => {
  expect(() => valuesOf(lock, { 'round-trip': text })).toThrow(
    expect.objectContaining({ code: 'USAGE', message: expect.stringMatching(/^--round-trip .*2s$/) }),
  )
})
