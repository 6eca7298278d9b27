import { type LedgerRecord, OLIVE_DAY } from '@paxon/synod'
import {
  ballot,
  begun,
  changed,
  diskOf,
  FIVE,
  FOUNDING,
  founded,
  learnt,
  passedTo,
  promised,
  put,
  replace,
  rollOf,
  sound,
  tried,
  voted,
} from '../../../../testing/archive/island.ts'
import { FIGURE_1 } from '../../../../testing/synod/figure-1.ts'
import { audit, figure, ledgerLines, openArchive } from '../../src/index.ts'

const LETTERS = ['Α', 'Β', 'Γ', 'Δ', 'Ε']
const DECREES: Readonly<Record<string, Uint8Array>> = { α: put(1, 'α'), β: put(1, 'β') }
/** The decree that the ballots are about. */
const NUMBER = 1

/**
 * The ledgers of five priests who held the ballots of Figure 1.
 * @param others decrees that differ from the figure, by the round of their ballot
 */
function ledgers(others: Readonly<Record<number, string>> = {}): Record<string, LedgerRecord[]> {
  const first = founded({ ...FOUNDING, roll: rollOf(FIVE) })
  const records = Object.fromEntries(FIVE.map((name): [string, LedgerRecord[]] => [name, [first]]))
  const nameOf = (letter: string): string => FIVE[LETTERS.indexOf(letter)] ?? ''
  for (const one of FIGURE_1) {
    const { round } = one.ballot
    const [quorum, voters] = [[...(one.quorum ?? [])].map(nameOf), [...one.voters].map(nameOf)]
    // The figure does not say who began a ballot. Here the first voter did.
    const [author = ''] = voters
    const of = ballot(round, author)
    const decree = DECREES[others[round] ?? new TextDecoder().decode(one.decree)] ?? OLIVE_DAY
    records[author]?.push(tried(of))
    for (const name of quorum) records[name]?.push(promised(of))
    records[author]?.push(begun(of, NUMBER, quorum.join(' ')))
    for (const name of voters) records[name]?.push(voted(of, NUMBER, decree))
  }
  records.alpha?.push(passedTo(NUMBER))
  return records
}

test('ledgers with the ballots of Figure 1 pass the audit, and the figure is drawn from them', () => {
  const disk = diskOf(ledgers())
  expect(audit(disk, '/island')).toMatchObject({ checked: { priests: 5, ballots: 5 }, violations: [] })
  expect(figure(disk, '/island', NUMBER).join('\n')).toBe(
    `
Decree 1, passed: put x β
ballot    decree   quorum and [voters]
2:delta   put x α   alpha   beta   gamma  [delta]
5:gamma   put x β   alpha   beta  [gamma]          epsilon
14:beta   put x α          [beta]          delta  [epsilon]
27:alpha  put x β  [alpha]        [gamma] [delta]            succeeded
29:beta   put x β          [beta]  gamma   delta
`.trim(),
  )
})

// With another decree in ballot 5, it is the later ballot 27 that breaks B3, since it rests on a vote in 5.
test.each([
  [5, 'α', '27:alpha', '5:gamma'],
  [14, 'β', '14:beta', '2:delta'],
  [27, 'α', '27:alpha', '5:gamma'],
  [29, 'α', '29:beta', '27:alpha'],
])(
  'another decree in ballot %i (%s) breaks B3 for %s, which rests on a vote in %s',
  (round, decree, later, earlier) => {
    const report = audit(diskOf(ledgers({ [round]: decree })), '/island')
    const [first] = report?.violations.filter(({ check }) => check === 'B3') ?? []
    expect(first?.text).toMatch(new RegExp(`${later} .*${earlier}`))
  },
)

test('the ballots for a decree are drawn like Figure 1 of the paper', () => {
  const disk = diskOf(sound())
  expect(figure(disk, '/island', 3).join('\n')).toBe(`\
Decree 3, passed: put x b
ballot   decree   quorum and [voters]
1:alpha  put x b  [alpha]        [gamma]  succeeded
2:beta   put x b          [beta] [gamma]  succeeded`)
  expect(() => figure(disk, '/island', 9)).toThrow('no ledger in /island has a ballot for decree 9')
})

test('where ledgers have different decrees as passed, the figure says who holds which', () => {
  const island = changed('alpha', (of) => {
    of[8] = learnt(4, put(9, 'other'), put(3, 'c'))
  })
  expect(figure(diskOf(island), '/island', 4).slice(0, 4)).toEqual([
    'Decree 4, passed as different decrees:',
    '  put x other, held by alpha',
    '  olive-day, held by beta, gamma',
    'ballot  decree     quorum and [voters]',
  ])
})

test('the figure marks voters outside of a quorum, and quorums that no ledger has', () => {
  const island = changed('alpha', (of) =>
    replace(of, begun(ballot(1, 'alpha'), 1, 'alpha gamma'), begun(ballot(7, 'alpha'), 1, 'alpha')),
  )
  island.gamma?.push(voted(ballot(3, 'beta'), 6, put(4, 'd')))
  island.beta?.push(
    tried(ballot(3, 'beta')),
    begun(ballot(3, 'beta'), 6, 'alpha beta'),
    voted(ballot(3, 'beta'), 6, put(4, 'd')),
  )
  expect(figure(diskOf(island), '/island', 3).slice(2)).toEqual([
    '1:alpha  put x b  [alpha]        [gamma]  succeeded',
    '2:beta   put x b          [beta] [gamma]  succeeded',
    expect.stringMatching(/^\?: /),
  ])
  expect(figure(diskOf(island), '/island', 6).slice(2)).toEqual([
    '3:beta  put x d   alpha  [beta] (gamma)  succeeded',
    '(name): voted, and is not of the quorum',
  ])
})

/** A citizen may put anything into a decree, such as commands for the reader's terminal and very long texts. */
const HOSTILE = `two\nlines\u001b[2J${'x'.repeat(100_000)}`
const SHOWN = /put x two\\nlines\\u001b\[2Jx{50,}… \(1000\d\d characters\)/

test('any decree is shown on one short line, in a printed ledger and in a figure', () => {
  const island = sound()
  island.gamma?.push(voted(ballot(3, 'beta'), 6, put(4, HOSTILE)))
  const disk = diskOf(island)
  const [last = ''] = [...ledgerLines(openArchive(disk, '/island/gamma'), 'prose')].slice(-1)
  const [, , row = ''] = figure(disk, '/island', 6)
  for (const line of [last, row]) {
    expect(line).toMatch(SHOWN)
    expect(line).not.toMatch(/\p{Cc}/u)
    expect(line.length).toBeLessThan(300)
  }
})
