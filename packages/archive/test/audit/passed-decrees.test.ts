import {
  decodeEnvelope,
  encodeEnvelope,
  LawExecutor,
  OFFERED_SESSIONS_LEVEL,
  putBody,
  SESSION_ID_MIN,
  SESSIONS_MAX,
} from '@paxon/law'
import {
  ballot,
  FOUNDING,
  found,
  learnt,
  passedTo,
  put,
  SESSION,
  sound,
  voted,
} from '../../../../testing/archive/island.ts'
import { PassedDecrees } from '../../src/audit/passed-decrees.ts'
import { Findings } from '../../src/index.ts'

/** The sound ledgers with two petitions that are repeated as decrees 6 and 7. */
function repeated() {
  const island = sound()
  // Petition 3 was decree 5, and its answer has not been acknowledged. That of petition 1 has been.
  const again = [put(3, 'c', 0), put(1, 'a', 0)]
  for (const records of Object.values(island))
    records.push(records === island.alpha ? learnt(6, ...again) : voted(ballot(2, 'beta'), 6, ...again), passedTo(7))
  return island
}

/** Makes the law carry out each petition, also a repeated one. */
function forgetPetitions(): void {
  const { apply } = LawExecutor.prototype
  jest.spyOn(LawExecutor.prototype, 'apply').mockImplementation(function (this: LawExecutor, number, decree) {
    const envelope = decodeEnvelope(decree)
    const isPetition = envelope?.kind === 'decree'
    return apply.call(this, number, isPetition ? encodeEnvelope({ ...envelope, seq: number, acked: 0 }) : decree)
  })
}

afterEach(() => jest.restoreAllMocks())

test('repeated petitions that are not carried out again are no violation', () => {
  expect(found(repeated())).toEqual([])
})

test('a citizen that skips to the largest petition number does not slow the audit down', () => {
  const last = Number.MAX_SAFE_INTEGER
  const leap = (value: string) =>
    encodeEnvelope({ kind: 'decree', session: 1, seq: last, acked: last - 1, time: 60, body: putBody('x', value) })
  const later = (...petitions: Uint8Array[]) => {
    const island = sound()
    for (const records of Object.values(island))
      records.push(
        records === island.alpha ? learnt(6, ...petitions) : voted(ballot(2, 'beta'), 6, ...petitions),
        passedTo(5 + petitions.length),
      )
    return found(island)
  }
  expect(later(leap('d'), leap('d'))).toEqual([])
  expect(later(leap('d'), leap('e'))).toEqual([
    `exactly once 7: petition ${last} of session 1 has other content in decree 7 than in decree 6`,
  ])
})

test('exactly once: a petition that is carried out again is found, before and after its answer was acknowledged', () => {
  forgetPetitions()
  expect(found(repeated())).toEqual([
    'exactly once 6: petition 3 of session 1 was carried out twice, as decrees 5 and 6',
    'exactly once 7: petition 1 of session 1 was carried out as decree 7, though its citizen had acknowledged an answer before',
  ])
})

test('exactly once: of 20,000 sessions the longest unused has ended, and a petition that is still carried out in it is found', () => {
  const findings = new Findings()
  const decrees = new PassedDecrees(FOUNDING, findings)
  for (let number = 1; number <= 20_000; number++) decrees.add(number, SESSION)
  const petition = (session: number) =>
    encodeEnvelope({ kind: 'decree', session, seq: 1, acked: 0, time: 5, body: putBody('x', 'a') })
  decrees.add(20_001, petition(15_000))
  decrees.add(20_002, SESSION)
  decrees.add(20_003, petition(1))
  expect(findings.count).toBe(0)
  const { apply } = LawExecutor.prototype
  jest.spyOn(LawExecutor.prototype, 'apply').mockImplementation(function (this: LawExecutor, number) {
    return apply.call(this, number, petition(15_000 + number - 20_000))
  })
  decrees.add(20_004, petition(1))
  decrees.add(20_005, petition(16_000))
  expect(findings.listed.map(({ text }) => text)).toEqual([
    'petition 1 of session 1 was carried out as decree 20004, though its session had ended',
  ])
})

test('exactly once: another offer with the id of an evicted session opens another session', () => {
  const findings = new Findings()
  const decrees = new PassedDecrees({ ...FOUNDING, format: OFFERED_SESSIONS_LEVEL }, findings)
  const write = (opensFrom: number) =>
    encodeEnvelope({ kind: 'decree', session: 77_777, seq: 1, acked: 0, time: 5, body: putBody('x', 'a'), opensFrom })
  const all = [write(1), ...Array(SESSIONS_MAX).fill(SESSION), write(1), write(2), write(2)]
  for (const decree of all) decrees.add(decrees.last + 1, decree)
  expect(findings.count).toBe(0)
  forgetPetitions()
  decrees.add(decrees.last + 1, write(2))
  expect(findings.listed).toMatchObject([{ text: expect.stringContaining('was carried out twice') }])
})

describe('exactly once, in a session with an id of its own', () => {
  const id = SESSION_ID_MIN + 7
  const session = encodeEnvelope({ kind: 'session', time: 1, uniqueId: id })
  const petition = (seq: number) =>
    encodeEnvelope({ kind: 'decree', session: id, seq, acked: 0, time: 5, body: putBody('x', 'a') })
  const raise = encodeEnvelope({ kind: 'raise', level: 2 })
  const check = (format: number, ...passed: Uint8Array[]) => {
    const findings = new Findings()
    const decrees = new PassedDecrees({ ...FOUNDING, format }, findings)
    for (const [i, decree] of passed.entries()) decrees.add(i + 1, decree)
    return findings.listed.map(({ text }) => text)
  }

  test.each([
    ['was founded with', 2, [session, petition(1), petition(1), session]],
    ['was raised to', 1, [session, raise, session, petition(1), petition(1)]],
  ])('which a parliament has at the level that it %s', (_, format, decrees) => {
    expect(check(format, ...decrees)).toEqual([])
    forgetPetitions()
    expect(check(format, ...decrees)).toEqual([
      expect.stringMatching(`^petition 1 of session ${id} was carried out twice`),
    ])
  })
})

test('a petition in the session of another owner is no repetition of the petition of that owner', () => {
  const findings = new Findings()
  const passed = new PassedDecrees({ ...FOUNDING, format: 4 }, findings)
  const petition = (owner: string, seq: number, acked: number) =>
    encodeEnvelope({ kind: 'decree', session: 1, seq, acked, time: 1, body: putBody('x', owner), owner })
  const opening = encodeEnvelope({ kind: 'session', time: 1, uniqueId: 0, owner: 'billing' })
  const decrees = [opening, petition('billing', 1, 0), petition('shop', 1, 5), petition('billing', 2, 0)]
  const add = jest.spyOn(findings, 'add')
  for (const [at, decree] of decrees.entries()) passed.add(at + 1, decree)
  expect(add).not.toHaveBeenCalled()
})
