import { ManualClock } from '@paxon/messenger'
import { withSharedTimers } from '../src/shared-timers.ts'

function setUp() {
  const inner = new ManualClock()
  const clock = withSharedTimers({ now: () => inner.now(), after: (ms, call) => inner.after(ms, call) })
  const fired: string[] = []
  const set = (ms: number) => clock.after(ms, () => fired.push(`${ms} at ${inner.now()}`))
  return { inner, clock, fired, set }
}

test('long timers share one and are never early, and short ones are exact', () => {
  const { inner, fired, set } = setUp()
  for (const ms of [3, 991, 995, 1_000, 1_001]) set(ms)
  expect(inner.pending).toBe(3)
  inner.advance(2_000)
  expect(fired).toEqual(['3 at 3', '991 at 1000', '995 at 1000', '1000 at 1000', '1001 at 1010'])
})

test('no timer keeps the process alive when all are cancelled, and a second cancel harms no other', () => {
  const { inner, fired, set } = setUp()
  const cancels = [set(991), set(992)]
  for (const cancel of cancels) cancel()
  expect(inner.pending).toBe(0)
  set(993)
  for (const cancel of cancels) cancel()
  inner.advance(1_000)
  expect(fired).toEqual(['993 at 1000'])
})

test('one that cancels another or throws does not disturb the rest', () => {
  const { inner, clock, fired, set } = setUp()
  clock.after(991, () => {
    cancel()
    throw new Error('of a listener')
  })
  const cancel = set(992)
  set(993)
  expect(() => inner.advance(1_000)).toThrow('of a listener')
  inner.advance(0)
  expect([fired, inner.pending]).toEqual([['993 at 1000'], 0])
})
