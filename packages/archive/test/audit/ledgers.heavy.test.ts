import type { LedgerRecord } from '@paxon/synod'
import {
  about,
  ballot,
  begun,
  found,
  learnt,
  longReign,
  NAMES,
  passedTo,
  promised,
  put,
  sound,
  tried,
  voted,
} from '../../../../testing/archive/island.ts'
import { numbersToCheck } from '../../src/audit/invariant.ts'
import { AuditedLedgers, LedgerScan } from '../../src/audit/ledgers.ts'
import { ContestedNumbers, VoteTable } from '../../src/audit/votes.ts'
import { audit, Findings } from '../../src/index.ts'

const FIRST = ballot(1, 'alpha')
const THIRD = ballot(3, 'alpha')

/** What is found in a ledger of alpha with these records, and the size of the quorum of decree 5. */
function scan(...records: (LedgerRecord | 'missing')[]) {
  const scan = new LedgerScan('alpha', { batch: 99, passedTo: 0 })
  scan.begin()
  for (const [i, record] of records.entries())
    if (record === 'missing') scan.missing()
    else scan.see({ record, batch: i + 1, page: '00000001.page', offset: 0 })
  const [votes, findings] = [new VoteTable(), new Findings()]
  scan.reportTo(findings)
  scan.addVotesTo(votes, 0)
  return { found: findings.listed.map(({ text }) => text), quorum: votes.ballotsFor(5)[0]?.quorum?.length ?? null }
}

const start = [tried(FIRST), promised(FIRST), begun(FIRST, 1, 'alpha beta gamma')]

test('a vote rests on the last quorum before it', () => {
  expect(scan(...start, voted(FIRST, 5, put(1, 'a')))).toEqual({ found: [], quorum: 3 })
})

test('a vote behind missing records does not rest on a quorum before them (simulator seed 9211653)', () => {
  expect(scan(...start, 'missing', voted(FIRST, 5, put(1, 'a')))).toEqual({ found: [], quorum: null })
})

test('a quorum of a ballot that was never tried is a violation, unless the record of that may be missing', () => {
  const later = [begun(THIRD, 5, 'alpha beta'), voted(THIRD, 5, put(1, 'a'))]
  expect(scan(...start, ...later).found).toEqual([expect.stringContaining('notes a quorum of 3:alpha')])
  expect(scan(...start, 'missing', ...later)).toEqual({ found: [], quorum: 2 })
})

test('the votes for the next numbers alone are kept, however long the ledgers are', () => {
  const count = 200
  const extents = new Map(NAMES.map((name) => [name, { batch: 999, passedTo: count }]))
  const ledgers = new AuditedLedgers(longReign(count), '/island', extents, new Findings())
  const numbers = Array.from({ length: count }, (_, i) => i + 1)
  const kept = numbers.map((number) => {
    ledgers.advanceTo(number)
    expect(ledgers.votes.ballotsFor(number)).toMatchObject([{ voters: [0, 1, 2] }])
    return numbers.filter((other) => ledgers.votes.ballotsFor(other).length > 0).length
  })
  expect(Math.max(...kept)).toBeLessThan(count / 2)
  expect(ledgers.votes).toMatchObject({ votes: 3 * count, ballots: count, unknownQuorums: 0 })
})

test('an audit reads each page a few times, however long the ledgers are', () => {
  const readsOf = (count: number) => {
    const disk = longReign(count)
    const read = disk.read.bind(disk)
    let bytes = 0
    disk.read = (path, offset, length) => {
      bytes += length
      return read(path, offset, length)
    }
    expect(audit(disk, '/island')).toMatchObject({ passedTo: count - 1, violations: [] })
    const pages = NAMES.flatMap((name) =>
      (disk.list(`/island/${name}/ledger`) ?? []).map((file) => `/island/${name}/ledger/${file}`),
    )
    return bytes / pages.reduce((sum, path) => sum + disk.size(path), 0)
  }
  expect(readsOf(100)).toBeLessThan(5)
  expect(readsOf(400)).toBeLessThan(5)
})

test('a vote for a number that the ledger knew as passed is not overlooked, however late it comes', () => {
  const late = ballot(2, 'beta')
  const island = sound()
  const votes = Array.from({ length: 200 }, (_, i) => [
    learnt(i + 6, put(i + 4, 'x'.repeat(1_000))),
    passedTo(i + 6),
  ]).flat()
  for (const records of Object.values(island)) records.push(...votes)
  island.gamma?.push(voted(late, 1, put(9, 'other')))
  expect(found(island)).toContainEqual(about('B3 1', '2:beta', '1:alpha'))
})

const X = put(1, 'x')

/** Votes for the numbers from 1 to `count`. Each multiple of `step` has two ballots. */
function votesFor(count: number, step: number): ContestedNumbers {
  const contested = new ContestedNumbers()
  for (let number = 1; number <= count; number++) {
    contested.add(ballot(1, 'alpha'), number, [X])
    if (number % step === 0) contested.add(ballot(2, 'beta'), number, [X])
  }
  return contested
}

test('the invariant is checked for all numbers where they are few, otherwise for those with several ballots and some others', () => {
  expect([...numbersToCheck(votesFor(3, 2))].sort()).toEqual([1, 2, 3])
  const few = numbersToCheck(votesFor(20_000, 1_000))
  expect(few.size).toBeGreaterThan(400)
  expect(few.size).toBeLessThanOrEqual(500)
  for (let number = 1_000; number <= 20_000; number += 1_000) expect(few.has(number)).toBe(true)
  expect(numbersToCheck(votesFor(20_000, 2)).size).toBeLessThanOrEqual(500)
})

test('a number is contested with two ballots, or with two decrees in one ballot, not with several votes in one', () => {
  const contested = new ContestedNumbers()
  const Y = put(1, 'y')
  contested.add(ballot(1, 'alpha'), 65_535, [X, X, X])
  contested.add(ballot(1, 'alpha'), 65_535, [X, X, Y])
  contested.add(ballot(2, 'beta'), 65_536, [X])
  contested.add(ballot(2, 'beta'), 65_536, [X])
  expect([65_534, 65_535, 65_536, 65_537, 65_538].map((number) => contested.has(number))).toEqual([
    ...[false, false],
    ...[true, true],
    false,
  ])
  expect(contested.last).toBe(65_537)
})
