import { decodeEnvelope, decreeText, encodeEnvelope, KeyValueLaw, LawExecutor } from '../../src/index.ts'

const report = (date: number) => encodeEnvelope({ kind: 'backup', date })
const executorAt = (level: number) => new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })

test('the decree has fixed bytes and a text', () => {
  expect([...report(1)].slice(0, 2)).toEqual([1, 21])
  expect(decodeEnvelope(report(2 ** 41))).toEqual({ kind: 'backup', date: 2 ** 41 })
  expect(decreeText(report(1), 'key-value')).toMatch(/backup/)
})

test('below level 11 it is unreadable, as it is for an older release', () => {
  const executor = executorAt(10)
  expect(executor.apply(1, report(5)).kind).toBe('unreadable')
  expect(executor.backedUpAt).toBe(0)
})

test('the last report counts even after one from a wrong clock, a snapshot keeps it, and a restore forgets it', () => {
  const [executor, restored] = [executorAt(11), executorAt(11)]
  executor.apply(1, report(2 ** 50))
  executor.apply(2, report(5))
  restored.restore(executor.snapshot())
  expect(restored.backedUpAt).toBe(5)
  restored.beginAnew(10, [])
  expect(restored.backedUpAt).toBe(0)
})
