import { createHash } from 'node:crypto'
import { bytesOf, OLIVE_DAY, textOf } from '../../../../testing/law/helpers.ts'
import {
  decodeEnvelope,
  type Envelope,
  encodeEnvelope,
  firstStateOf,
  KeyValueLaw,
  LawExecutor,
  MEMBERSHIP_LEVEL,
} from '../../src/index.ts'

const ALPHA = 4
const birth = (digit: number) => `${digit}`.padStart(16, '0')
const seat = (name: string, digit: number, incarnation = 1) => ({ name, incarnation, birth: birth(digit), weight: 1 })
const FOUNDERS = [seat('alpha', 1), seat('beta', 2), seat('gamma', 3)]

const want = (after: number, ...names: string[]): Envelope => ({ kind: 'want', after, names })
const enrol = (after: number, ...newcomers: [name: string, birth: number][]): Envelope => ({
  kind: 'enrol',
  after,
  newcomers: newcomers.map(([name, digit]) => ({ name, birth: birth(digit) })),
})
const settle = (after: number): Envelope => ({ kind: 'settle', after })
const readmit = (name: string, digit: number): Envelope => ({ kind: 'readmit', name, birth: birth(digit) })
const PRESIDES: Envelope = { kind: 'presides', ballot: [3, 'alpha', 1] }

class Book extends LawExecutor {
  constructor(level = MEMBERSHIP_LEVEL) {
    super(new KeyValueLaw(), { seats: FOUNDERS, alpha: ALPHA, level })
  }

  pass(envelope: Envelope) {
    return this.apply(this.number + 1, encodeEnvelope(envelope))
  }

  fillWindow(): void {
    for (let i = 1; i < ALPHA; i++) this.apply(this.number + 1, OLIVE_DAY)
  }

  change(names: string[], ...newcomers: [name: string, birth: number][]): void {
    expect(this.pass(want(this.membership.changedAt, ...names)).kind).toBe('wanted')
    expect(this.pass(enrol(this.number, ...newcomers)).kind).toBe('enrolled')
    this.fillWindow()
    expect(this.pass(settle(this.membership.changedAt)).kind).toBe('settled')
  }

  /** The same law, started from a snapshot. */
  restarted(): Book {
    const book = new Book()
    book.restore(this.snapshot())
    return book
  }
}

describe('the decrees of a change as bytes', () => {
  const decree = (kind: number, text: string) => Uint8Array.from([1, kind, ...bytesOf(text)])
  const names = (count: number) => Array.from({ length: count }, (_, i) => `p${i}`.padEnd(31, '-'))

  test.each([
    [want(0, 'alpha', 'b-2'), decree(10, '0 alpha b-2')],
    [want(2 ** 53 - 1, ...names(31)), decree(10, `9007199254740991 ${names(31).join(' ')}`)],
    [enrol(7), decree(11, '7')],
    [enrol(7, ['delta', 4], ['zeta', 5]), decree(11, '7 0000000000000004:delta 0000000000000005:zeta')],
    [settle(12), decree(12, '12')],
  ])('decree %# is written and read', (envelope, bytes) => {
    expect(encodeEnvelope(envelope)).toEqual(bytes)
    expect(decodeEnvelope(bytes)).toEqual(envelope)
  })

  test.each([
    want(0),
    want(0, ...names(32)),
    want(0, 'Alpha'),
    want(0, 'al pha'),
    want(-1, 'a'),
    enrol(0),
    settle(1.5),
  ])('wrong decree %# is not written', (envelope) => expect(() => encodeEnvelope(envelope)).toThrow(RangeError))

  test.each([
    [10, '0'],
    [10, '01 alpha'],
    [10, '0 alpha\n'],
    [10, '9007199254740993 alpha'],
    [11, '7 delta'],
    [12, ''],
    [12, '7 alpha'],
  ])('kind %i with %j is unreadable, and changes nothing', (kind, text) => {
    const book = new Book()
    const { membership } = book
    expect(book.apply(1, decree(kind, text))).toEqual({ kind: 'unreadable' })
    expect(book.membership).toBe(membership)
  })
})

test('one decree replaces several seats, which count alpha decrees later', () => {
  const book = new Book()
  expect(book.pass(want(0, 'gamma', 'delta', 'zeta', 'delta'))).toEqual({
    kind: 'wanted',
    names: ['gamma', 'delta', 'zeta'],
  })
  expect(book.rolls).toEqual([{ from: 1, seats: FOUNDERS }])
  const roll = { from: 2 + ALPHA, seats: [seat('gamma', 3), seat('delta', 4), seat('zeta', 5)] }
  expect(book.pass(enrol(1, ['delta', 4], ['zeta', 5]))).toEqual({ kind: 'enrolled', ...roll })
  expect(book.rolls).toEqual([{ from: 1, seats: FOUNDERS }, roll])
  expect(book.membership).toMatchObject({
    seats: [{ since: 1 }, { since: roll.from }, { since: roll.from }],
    former: [
      { name: 'alpha', until: roll.from - 1 },
      { name: 'beta', until: roll.from - 1 },
    ],
    changedAt: 2,
    isSettled: false,
  })
  book.fillWindow()
  expect(book.rolls).toEqual([roll])
  expect(book.pass(settle(2))).toEqual({ kind: 'settled' })
  expect(book.membership).toMatchObject({ changedAt: 2, isSettled: true })
})

const WANTED = [want(0, 'alpha', 'delta', 'zeta')]
const ENROLLED = [...WANTED, enrol(1, ['delta', 4], ['zeta', 5])]

test.each<[string, Envelope[], Envelope]>([
  ['a wish after another one', WANTED, want(0, 'alpha')],
  ['a wish after one for the present names', [want(0, 'alpha', 'beta', 'gamma')], want(0, 'alpha')],
  ['a wish before the last change is settled', ENROLLED, want(2, 'alpha')],
  ['a wish from before the last change', [...ENROLLED, settle(2)], want(1, 'alpha')],
  ['an enrolment for an earlier wish', [want(0, 'alpha'), want(1, 'beta')], enrol(1)],
  ['an enrolment that changes nothing', [want(0, 'alpha', 'beta', 'gamma')], enrol(1)],
  ['an enrolment that lacks a newcomer', WANTED, enrol(1, ['delta', 4])],
  ['an enrolment of a name that is not wanted', WANTED, enrol(1, ['delta', 4], ['omega', 5])],
  ['an enrolment of a name twice', WANTED, enrol(1, ['delta', 4], ['delta', 5])],
  ['an enrolment of one birth for two names', WANTED, enrol(1, ['delta', 4], ['zeta', 4])],
  ['an enrolment of a birth that had a seat', WANTED, enrol(1, ['delta', 4], ['zeta', 2])],
  ['a second enrolment', ENROLLED, enrol(2)],
  ['settling a change that waits', WANTED, settle(1)],
  ['settling another change', ENROLLED, settle(1)],
])('%s has no effect', (_what, before, envelope) => {
  const book = new Book()
  for (const earlier of before) expect(book.pass(earlier).kind).not.toBe('out of turn')
  const [{ membership }, latest] = [book, book.rolls.at(-1)]
  expect(book.pass(envelope)).toEqual({ kind: 'out of turn' })
  expect([book.membership, book.rolls.at(-1)]).toEqual([membership, latest])
})

test('a lost ledger is readmitted while a change waits, and a removed name is not', () => {
  const book = new Book()
  book.pass(want(0, 'alpha', 'beta'))
  expect(book.pass(readmit('beta', 9)).kind).toBe('readmitted')
  expect(book.pass(enrol(1))).toMatchObject({ seats: [seat('alpha', 1), seat('beta', 9, 2)] })
  expect(book.pass(readmit('gamma', 8))).toEqual({ kind: 'not readmitted', why: 'no such name' })
})

test('a name that returns gets an incarnation above all that it had, also after other changes and a snapshot', () => {
  let book = new Book()
  book.pass(readmit('beta', 9))
  book.change(['alpha', 'gamma'])
  book.change(['alpha'])
  book = book.restarted()
  book.change(['alpha', 'beta'], ['beta', 8])
  expect(book.rolls.at(-1)?.seats).toEqual([seat('alpha', 1), seat('beta', 8, 3)])
  expect(book.membership.former.map(({ name }) => name)).toEqual(['gamma'])
})

test.each([[[]], [[PRESIDES]]])('a snapshot at any step of a change gives the same law (%#)', (first: Envelope[]) => {
  const book = new Book()
  for (const envelope of first) book.pass(envelope)
  const at = book.number
  const steps = [want(0, 'alpha', 'delta'), enrol(at + 1, ['delta', 4]), readmit('delta', 5), settle(at + 2)]
  for (const envelope of [...steps, want(at + 2, 'delta'), enrol(at + 5)]) {
    const restarted = book.restarted()
    expect([restarted.membership, restarted.namedBallot]).toEqual([book.membership, book.namedBallot])
    const outcome = book.pass(envelope)
    expect(outcome.kind).not.toBe('out of turn')
    expect(restarted.pass(envelope)).toEqual(outcome)
    expect(restarted.snapshot()).toEqual(book.snapshot())
  }
})

// The release before feature level 4 has computed these hashes and digests from the same decrees.
test.each([
  [1, '6eb0cc9444fbb470', 'a8d39be5e5c749fb'],
  [2, 'b6c7b5d654baabf8', 'a8d39be5e5c749fb'],
  [3, '1658f8e056550bc5', '3f7f34fd47fa649c'],
])('at feature level %i a change is unreadable, and answers and snapshots keep their bytes', (level, hash, digest) => {
  const book = new Book(level)
  book.pass(readmit('beta', 9))
  book.pass(PRESIDES)
  for (const step of [want(0, 'alpha'), enrol(3), settle(4)]) expect(book.pass(step)).toEqual({ kind: 'unreadable' })
  expect([createHash('sha256').update(book.snapshot()).digest('hex').slice(0, 16), book.digest]).toEqual([hash, digest])
})

test('at feature level 4 a snapshot has nothing of changes before the first one', () => {
  const [older, newer] = [new Book(3), new Book()]
  const rollsOf = (book: Book) => /\[\[\[.*(?=\["key-value")/.exec(textOf(book.snapshot()))?.[0]
  for (const envelope of [readmit('beta', 9), PRESIDES]) {
    for (const book of [older, newer]) book.pass(envelope)
    expect(rollsOf(older)).toContain('gamma')
    expect(rollsOf(newer)).toBe(rollsOf(older))
  }
  newer.pass(want(0, 'omega'))
  expect(rollsOf(newer)).toContain('omega')
})

test.each([[WANTED], [ENROLLED]])('a restored parliament forgets the change that was under way (%#)', (steps) => {
  const old = new Book()
  for (const envelope of [...steps, PRESIDES]) old.pass(envelope)
  const book = new Book()
  book.restore(firstStateOf(old.snapshot(), { number: 1_000, seats: [seat('omega', 7)] }).snapshot)
  expect(book.membership).toMatchObject({ wanted: ['omega'], changedAt: 0, isSettled: true, former: [] })
  expect(book.namedBallot).toBeNull()
  book.change(['omega', 'alpha'], ['alpha', 8])
})
