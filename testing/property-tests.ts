import * as fc from 'fast-check'
import { xorshift128plus } from 'pure-rand/generator/xorshift128plus'

/** Loaded before each test file: property tests draw the same cases in every run, so that a failure can be repeated. */
fc.configureGlobal({ seed: 1990 })

/** The same values in every run. Unlike `fc.sample` it is synchronous, so a file can call it while it loads. */
export function sampled<T>(arbitrary: fc.Arbitrary<T>, count = 300): T[] {
  const random = new fc.Random(xorshift128plus(7))
  return Array.from({ length: count }, () => arbitrary.generate(random, undefined).value)
}

const SURROGATES = { first: 0xd800, count: 0x800 }

/**
 * Any code point but a surrogate, as the unit `'binary'` of fast-check gives it. That one first builds a table of all of
 * them, which takes two seconds in each test file. With the way back, fast-check also tries strings such as `__proto__`.
 */
export const anyCharacter = fc.nat(0x10ffff - SURROGATES.count).map(
  (index) => String.fromCodePoint(index < SURROGATES.first ? index : index + SURROGATES.count),
  (character) => {
    if (typeof character !== 'string' || !/^\P{Cs}$/u.test(character)) throw new RangeError('not one character')
    const point = character.codePointAt(0) ?? 0
    return point < SURROGATES.first ? point : point - SURROGATES.count
  },
)
