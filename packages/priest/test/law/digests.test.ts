import { birthOf, nameOf, type Seat } from '@paxon/synod'
import { BadFrame } from '@paxon/wire'
import * as fc from 'fast-check'
import {
  DIGESTS_MAX,
  type Digest,
  Digests,
  decodeDigests,
  digestText,
  encodeDigests,
} from '../../src/law/digest-comparison.ts'

const birth = (n: number) => birthOf(n.toString(16).padStart(16, '0'))
const digest = (number: number, decrees: number, answers: number): Digest => ({
  number,
  decrees: digestText(decrees.toString(16).padStart(16, '0')),
  answers: digestText(answers.toString(16).padStart(16, '0')),
})

/** This priest has seat 0 of so many, and both its digests at decree 7 are 1. */
function digests(seats: number, weights: readonly number[] = []) {
  const roll: Seat[] = Array.from({ length: seats }, (_, i) => ({
    name: nameOf(`p${i}`),
    incarnation: 1,
    birth: birth(i),
    weight: weights[i] ?? 1,
  }))
  const all = new Digests({ me: birth(0), roll: () => roll })
  all.record(digest(7, 1, 1))
  return {
    all,
    /** The result after these digests have arrived, the first from seat 1, the next from seat 2 and so on. */
    after: (...heard: Digest[]) => {
      for (const [i, one] of heard.entries()) all.receive(birth(i + 1), [one])
      return all.compare()?.comparison.kind ?? 'nothing'
    },
  }
}

const alike = digest(7, 1, 1)
const otherAnswers = (answers = 2) => digest(7, 1, answers)
const otherDecrees = digest(7, 2, 2)

test('the majority decides who is wrong, and this priest counts like any other', () => {
  expect(digests(3).after()).toBe('nothing')
  expect(digests(3).after(alike, alike)).toBe('nothing')
  expect(digests(3).after(alike, otherAnswers())).toBe('nothing')
  expect(digests(3).after(alike, otherDecrees)).toBe('nothing')
  expect(digests(3).after(otherDecrees)).toBe('nothing')
  expect(digests(3).after(otherDecrees, otherDecrees)).toBe('other decrees')
  expect(digests(3).after(otherAnswers(), otherAnswers())).toBe('other answers')
  expect(digests(5).after(otherAnswers(), otherAnswers())).toBe('nothing')
  expect(digests(5).after(otherAnswers(), otherAnswers(), otherAnswers())).toBe('other answers')
})

test('there is no agreement as soon as no answer can get a majority any more, and not before', () => {
  expect(digests(3).after(otherAnswers(2))).toBe('nothing')
  expect(digests(3).after(otherAnswers(2), otherAnswers(3))).toBe('no agreement')
  expect(digests(3).after(otherAnswers(2), otherDecrees)).toBe('no agreement')
  expect(digests(5).after(otherAnswers(2), otherAnswers(3))).toBe('nothing')
  expect(digests(5).after(otherAnswers(2), otherAnswers(3), otherAnswers(4))).toBe('no agreement')
  expect(digests(4).after(otherAnswers(2), otherAnswers(2), alike)).toBe('no agreement')
})

test('a majority is counted by weight', () => {
  expect(digests(3, [1, 3, 1]).after(otherDecrees)).toBe('other decrees')
  expect(digests(3, [3, 1, 1]).after(otherDecrees, otherDecrees)).toBe('nothing')
})

test("a number on which all had agreed is compared again after this priest's law was rebuilt", () => {
  const { all, after } = digests(3)
  expect(after(alike, alike)).toBe('nothing')
  all.forgetOwn()
  all.record(otherAnswers())
  expect(after(alike, alike)).toBe('other answers')
})

test('only equal numbers are compared, and only births of the roll count', () => {
  expect(digests(3).after(digest(8, 2, 2), digest(6, 2, 2))).toBe('nothing')
  const { all, after } = digests(3)
  for (const stranger of [10, 11]) all.receive(birth(stranger), [otherDecrees])
  expect(after(otherDecrees)).toBe('nothing')
})

test('digests of a peer replace those that it sent before, and a forgotten digest of this priest is not compared', () => {
  const { all, after } = digests(3)
  expect(after(otherAnswers(), otherAnswers())).toBe('other answers')
  expect(after(alike)).toBe('nothing')
  expect(after(otherAnswers())).toBe('other answers')
  all.forgetOwn()
  expect(all.compare()).toBeNull()
})

test('a priest keeps its own last 16 digests, and those of 64 peers', () => {
  const { all } = digests(3)
  for (let number = 8; number < 100; number++) all.record(digest(number, 1, 1))
  expect(all.own.map(({ number }) => number)).toEqual(Array.from({ length: DIGESTS_MAX }, (_, i) => 84 + i))
  for (const seat of [1, 2]) all.receive(birth(seat), [digest(99, 2, 2)])
  expect(all.compare()).toMatchObject({ number: 99 })
  for (let n = 100; n < 164; n++) all.receive(birth(n), [])
  expect(all.compare()).toBeNull()
})

test('digests are decoded as they were encoded, and everything else is a bad frame', async () => {
  const any = fc.tuple(fc.maxSafeNat(), fc.maxSafeNat(), fc.maxSafeNat()).map((numbers) => digest(...numbers))
  await fc.assert(
    fc.property(fc.array(any, { maxLength: DIGESTS_MAX }), (list) => {
      expect(decodeDigests(encodeDigests(list))).toEqual(list)
    }),
  )
  const whole = encodeDigests([alike])
  const tooLarge = whole.slice().fill(255, 1, 9)
  for (const bytes of [whole.subarray(1), whole.subarray(0, -1), tooLarge, encodeDigests(new Array(17).fill(alike))])
    expect(() => decodeDigests(bytes)).toThrow(BadFrame)
})
