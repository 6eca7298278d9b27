import { OLIVE_DAY } from '../../../../testing/law/helpers.ts'
import { encodeEnvelope, type FirstRoll, KeyValueLaw, LawExecutor } from '../../src/index.ts'

const birth = (digit: number) => `${digit}`.padStart(16, '0')
const seat = (name: string, digit: number) => ({ name, incarnation: 1, birth: birth(digit), weight: 1 })
const founding: FirstRoll = { seats: [seat('alpha', 1), seat('beta', 2), seat('gamma', 3)], alpha: 4 }
const readmit = (name: string, digit: number) => encodeEnvelope({ kind: 'readmit', name, birth: birth(digit) })

const executorAfter = (...decrees: readonly Uint8Array[]) => {
  const executor = new LawExecutor(new KeyValueLaw(), founding)
  const outcomes = decrees.map((decree, i) => executor.apply(i + 1, decree))
  return { executor, outcomes }
}
const namesFrom = (executor: LawExecutor) =>
  executor.rolls.map(({ from, seats }) => [from, ...seats.map((s) => `${s.name}.${s.incarnation}@${Number(s.birth)}`)])

test('a readmission by decree m is in force from m + alpha on, and until then the old roll is', () => {
  const { executor, outcomes } = executorAfter(OLIVE_DAY, readmit('beta', 9))
  const changed = [seat('alpha', 1), { ...seat('beta', 9), incarnation: 2 }, seat('gamma', 3)]
  expect(outcomes[1]).toEqual({ kind: 'readmitted', from: 6, seats: changed })
  for (let number = 3; number <= 4; number++) executor.apply(number, OLIVE_DAY)
  expect(namesFrom(executor)).toEqual([
    [1, 'alpha.1@1', 'beta.1@2', 'gamma.1@3'],
    [6, 'alpha.1@1', 'beta.2@9', 'gamma.1@3'],
  ])
  executor.apply(5, OLIVE_DAY)
  expect(namesFrom(executor)).toEqual([[6, 'alpha.1@1', 'beta.2@9', 'gamma.1@3']])
})

test('the law gives each incarnation only once: two births never have the same one', () => {
  const { executor } = executorAfter(readmit('beta', 8), readmit('beta', 9), readmit('gamma', 7))
  expect(namesFrom(executor).at(-1)).toEqual([7, 'alpha.1@1', 'beta.3@9', 'gamma.2@7'])
})

test('a birth that had a seat gets none again, whether it still has it or lost it', () => {
  const { outcomes } = executorAfter(readmit('beta', 8), readmit('beta', 2), readmit('beta', 8), readmit('alpha', 2))
  expect(outcomes.slice(1)).toEqual(Array(3).fill({ kind: 'not readmitted', why: 'that birth has had a seat' }))
})

test('a birth is known to have had a seat even when it is on no roll any more', () => {
  const { executor } = executorAfter(readmit('beta', 8), ...Array(4).fill(OLIVE_DAY))
  expect(namesFrom(executor)).toEqual([[5, 'alpha.1@1', 'beta.2@8', 'gamma.1@3']])
  expect([2, 8, 9].map((digit) => executor.hadSeat(birth(digit)))).toEqual([true, true, false])
})

test('a name without a seat is not given one', () => {
  expect(executorAfter(readmit('delta', 8)).outcomes).toEqual([{ kind: 'not readmitted', why: 'no such name' }])
})

test('a snapshot keeps the later rolls and the births that had a seat', () => {
  const { executor } = executorAfter(readmit('beta', 8))
  const restored = new LawExecutor(new KeyValueLaw(), founding)
  restored.restore(executor.snapshot())
  expect(restored.rolls).toEqual(executor.rolls)
  for (const each of [executor, restored])
    expect(each.apply(2, readmit('gamma', 8))).toEqual({ kind: 'not readmitted', why: 'that birth has had a seat' })
  expect(restored.digest).toBe(executor.digest)
  expect(restored.snapshot()).toEqual(executor.snapshot())
})
