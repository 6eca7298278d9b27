import type { Disk } from '@paxon/ledger'
import { OLIVE_DAY } from '@paxon/synod'
import {
  about,
  ballot,
  begun,
  changed,
  diskOf,
  FOUNDING,
  found,
  founded,
  foundedAs,
  GAMMA_LOST,
  learnt,
  passedTo,
  promised,
  put,
  replace,
  SESSION,
  sound,
  tried,
  voted,
} from '../../../../testing/archive/island.ts'
import { audit, auditJson, auditProse, figure } from '../../src/index.ts'

const FIRST = ballot(1, 'alpha')
const SECOND = ballot(2, 'beta')

test('nothing is found in sound ledgers, and the report says how much was checked', () => {
  const report = audit(diskOf(sound()), '/island')
  expect(report).toMatchObject({
    passedTo: 5,
    checked: { priests: 3, ballots: 6, decrees: 5, votes: 12, promises: 5 },
    unknownQuorums: 0,
    violations: [],
  })
  expect([...(report === null ? [] : auditProse(report))].filter((line) => line.includes('✓'))).toHaveLength(11)
})

test('there is no report without a folder, a ledger or a founding', () => {
  expect(audit(diskOf({}), '/island')).toBeNull()
  expect(audit(diskOf({ alpha: [] }), '/island')).toBeNull()
})

describe('a violation is found:', () => {
  test('two decrees passed under one number', () => {
    const island = changed('alpha', (of) => {
      of[8] = learnt(4, put(9, 'other'), put(3, 'c'))
    })
    // The decree that a majority voted for has no further violation, though the other one is in the first ledger.
    expect(found(island)).toEqual(['agreement 4: two decrees have passed under one number'])
  })

  test('a decree known as passed that no ledger holds', () => {
    const island = sound()
    for (const records of Object.values(island)) records.push(passedTo(6))
    expect(found(island)).toEqual([
      ...['alpha', 'beta', 'gamma'].map((name) => `no gaps 6: the ledger of ${name} has lost it`),
      'no gaps 6: it is known to have passed, and no ledger holds it',
    ])
  })

  test('a decree that one ledger lacks, though it knows the next one as passed', () => {
    const island = changed('alpha', (of) => {
      of[8] = learnt(5, put(3, 'c'))
    })
    expect(found(island)).toEqual(['no gaps 4: the ledger of alpha has lost it'])
  })

  test('B1: two decrees in one ballot', () => {
    const island = changed('gamma', (of) => {
      of[2] = voted(FIRST, 1, put(8, 'other'))
    })
    expect(found(island)).toContainEqual(about('B1 1', '1:alpha'))
  })

  test('B1: a ballot that belongs to another priest', () => {
    const island = changed('beta', (of) => replace(of, tried(SECOND), tried(ballot(1, 'gamma')), tried(SECOND)))
    expect(found(island)).toEqual(['never back -: the ledger of beta begins 1:gamma, which is not its own'])
  })

  test('B2: quorums without a priest in common', () => {
    const island = changed('beta', (of) => replace(of, begun(SECOND, 3, 'beta gamma'), begun(SECOND, 3, 'beta')))
    expect(found(island)).toEqual(
      expect.arrayContaining([about('B2 3', '2:beta', 'not a majority of the 3'), about('B2 3', '1:alpha', '2:beta')]),
    )
  })

  test('B2: a quorum that counts one priest twice', () => {
    const island = changed('beta', (of) => replace(of, begun(SECOND, 3, 'beta gamma'), begun(SECOND, 3, 'gamma gamma')))
    expect(found(island)).toEqual(
      [3, 4, 5].map((n) => about(`B2 ${n}`, '2:beta', 'gamma, gamma', 'not a majority of the 3')),
    )
  })

  test('B3: another decree than the latest that its quorum voted in', () => {
    const island = sound()
    for (const name of ['beta', 'gamma']) {
      const records = island[name] ?? []
      for (const [i, record] of records.entries())
        if (record.type === 'Voted' && record.ballot.round === 2 && record.from === 3)
          records[i] = { ...record, decrees: [put(2, 'other'), ...record.decrees.slice(1)] }
    }
    const [first, ...others] = found(island)
    expect(first).toEqual(about('B3 3', '2:beta', '1:alpha'))
    expect(others).toContainEqual(about('B3 3', '2:beta', '1:alpha', 'a majority'))
  })

  test('B3, of a ballot of which no ledger tells the quorum', () => {
    const third = ballot(3, 'alpha')
    const island = changed('gamma', (of) => of.push(voted(third, 3, put(7, 'other'))))
    expect(found(island)).toContainEqual(about('B3 3', '3:alpha', '2:beta', 'a majority'))
  })

  test('a promise that went back', () => {
    const island = changed('gamma', (of) => of.push(promised(FIRST)))
    expect(found(island)).toEqual(['never back -: the ledger of gamma promises 1:alpha after it had promised 2:beta'])
  })

  test('a promise that a ballot rests on is missing in the ledger', () => {
    const island = changed('gamma', (of) => {
      of.splice(1, of.length, learnt(1, SESSION, put(1, 'a')), passedTo(2))
    })
    const [alpha = [], beta = []] = [island.alpha?.slice(0, 5), island.beta?.slice(0, 1)]
    const votes = [voted(FIRST, 1, SESSION, put(1, 'a')), passedTo(2)]
    expect(found({ ...island, alpha: [...alpha, passedTo(2)], beta: [...beta, ...votes] })).toEqual([
      'never back 1: 1:alpha rests on a LastVote of gamma, whose ledger has no such promise',
    ])
  })

  test('a promise that a ballot rests on is missing, though there is a later one', () => {
    const THIRD = ballot(3, 'beta')
    const start = [SESSION, put(1, 'a')]
    const [two, three] = [put(2, 'b'), put(3, 'c')]
    const island = {
      alpha: [
        ...(sound().alpha?.slice(0, 5) ?? []),
        ...[passedTo(2), voted(FIRST, 3, two), promised(SECOND), voted(SECOND, 3, two)],
        ...[promised(THIRD), voted(THIRD, 4, three), passedTo(4)],
      ],
      beta: [
        ...[founded(), learnt(1, ...start), passedTo(2)],
        ...[tried(SECOND), promised(SECOND), begun(SECOND, 3, 'beta gamma'), voted(SECOND, 3, two)],
        ...[tried(THIRD), promised(THIRD), begun(THIRD, 4, 'alpha beta'), voted(THIRD, 4, three), passedTo(4)],
      ],
      // It gave beta its LastVote for 2:beta, lost the record of it, and voted in 1:alpha again.
      gamma: [
        ...[founded(), promised(FIRST), voted(FIRST, 1, ...start), passedTo(2), voted(FIRST, 3, two)],
        ...[promised(THIRD), learnt(4, three), passedTo(4)],
      ],
    }
    expect(found(island)).toEqual([
      'never back 3: 2:beta rests on a LastVote of gamma, whose ledger has no such promise',
    ])
  })

  test('votes of a ledger that never had a seat', () => {
    expect(found(foundedAs(GAMMA_LOST))).toContainEqual(about('never back -', 'gamma', 'never had a seat'))
  })

  test('a vote below a promise', () => {
    const island = changed('gamma', (of) => of.push(voted(FIRST, 6, put(4, 'd'))))
    expect(found(island)).toContain('never back -: the ledger of gamma votes in 1:alpha after it had promised 2:beta')
  })

  test('a ballot that was tried before', () => {
    const island = changed('beta', (of) => of.push(tried(SECOND)))
    expect(found(island)).toEqual(['never back -: the ledger of beta begins 2:beta after it had begun 2:beta'])
  })

  test('a quorum noted for another ballot than the current one', () => {
    const island = changed('beta', (of) => of.push(begun(FIRST, 6, 'beta gamma')))
    expect(found(island)).toEqual([
      'never back -: the ledger of beta notes a quorum of 1:alpha while its last ballot is 2:beta',
    ])
  })

  test('a "passed up to" that went back', () => {
    const island = changed('beta', (of) => of.push(passedTo(4)))
    expect(found(island)).toEqual(['never back -: the ledger of beta knows 4 as passed after it had known 5'])
  })

  test('a passed decree that no majority voted for', () => {
    const island = changed('gamma', (of) => {
      replace(of, voted(SECOND, 3, put(2, 'b'), new Uint8Array(0), put(3, 'c')), voted(SECOND, 3, put(2, 'b')))
      of.splice(-1, 0, learnt(4, new Uint8Array(0), put(3, 'c')))
    })
    expect(found(island)).toEqual([
      'held by a majority 4: it passed, and no ballot has the votes of a majority for it',
      'held by a majority 5: it passed, and no ballot has the votes of a majority for it',
    ])
  })

  test('a passed decree that one priest alone holds', () => {
    const island = changed('gamma', (of) => {
      replace(
        of,
        voted(SECOND, 3, put(2, 'b'), new Uint8Array(0), put(3, 'c')),
        voted(SECOND, 3, put(2, 'b'), new Uint8Array(0)),
      )
    })
    const alpha = island.alpha ?? []
    replace(alpha, learnt(4, new Uint8Array(0), put(3, 'c')), learnt(4, new Uint8Array(0)))
    expect(found(island)).toContain(
      'held by a majority 5: held by beta only, which is not a majority of the 3 on the roll',
    )
  })

  test('a petition carried out as one thing and repeated as another', () => {
    const island = sound()
    for (const records of Object.values(island)) {
      const again = put(3, 'other', 0)
      records.push(records === island.alpha ? learnt(6, again) : voted(SECOND, 6, again), passedTo(6))
    }
    expect(found(island)).toEqual([
      'exactly once 6: petition 3 of session 1 has other content in decree 6 than in decree 5',
    ])
  })

  test('two foundings', () => {
    const island = changed('gamma', (of) => {
      of[0] = founded({ ...FOUNDING, alpha: 9 })
    })
    expect(found(island)).toEqual(['founding 0: alpha and gamma belong to different foundings'])
  })

  test('bytes that were changed', () => {
    const disk = diskOf(sound())
    const page = disk.list('/island/gamma/ledger')?.findLast((name) => name.endsWith('.page'))
    const path = `/island/gamma/ledger/${page}`
    const bytes = disk.read(path, 0, disk.size(path))
    const at = Buffer.from(bytes).lastIndexOf('"ballot":[2,"beta"]')
    disk.flip(path, at + 12, 1)
    expect(audit(disk, '/island')?.violations).toMatchObject([
      { check: 'ledger', text: expect.stringMatching(/^the ledger of gamma cannot be believed: .*0000\d+\.page/) },
    ])
  })
})

test('a repeated petition that was carried out once is no violation', () => {
  const island = sound()
  for (const records of Object.values(island)) {
    const again = put(3, 'c', 0)
    records.push(records === island.alpha ? learnt(6, again) : voted(SECOND, 6, again), passedTo(6))
  }
  expect(found(island)).toEqual([])
})

test('a missing ledger may hold what the others do not, which is no violation', () => {
  const { alpha, gamma } = sound()
  expect(found({ alpha: alpha ?? [], gamma: gamma ?? [] })).toEqual([])
})

test('the evidence of a violation says who holds what, and in which page', () => {
  const island = changed('alpha', (of) => {
    of[8] = learnt(4, put(9, 'other'), put(3, 'c'))
  })
  const report = audit(diskOf(island), '/island')
  expect([...(report === null ? [] : auditProse(report))].filter((line) => line.startsWith('      '))).toEqual([
    expect.stringMatching(/^ {6}alpha learnt as passed put x other \(0000\d+\.page at \d+\)$/),
    '      alpha knows it as passed',
    expect.stringMatching(/^ {6}beta notes that 2:beta rests on beta, gamma from 3 on \(0000\d+\.page at \d+\)$/),
    expect.stringMatching(/^ {6}beta voted in 2:beta for olive-day \(0000\d+\.page at \d+\)$/),
    '      beta knows it as passed',
    expect.stringMatching(/^ {6}gamma voted in 2:beta for olive-day \(0000\d+\.page at \d+\)$/),
    '      gamma knows it as passed',
  ])
})

test('the first violation of each check is listed, however many others there are', () => {
  const island = changed('alpha', (of) => {
    of[8] = learnt(4, put(9, 'other'), put(3, 'c'))
  })
  // Decrees 4 and 5 have the vote of gamma alone after this.
  const last = [OLIVE_DAY, put(3, 'c')] as const
  replace(island.beta ?? [], voted(SECOND, 4, ...last), learnt(4, ...last))
  for (let i = 0; i < 100; i++) island.gamma?.push(promised(FIRST))
  const report = audit(diskOf(island), '/island')
  if (report === null) throw new Error('there was nothing to check')
  const failed = ['never back', 'agreement', 'held by a majority']
  expect(report.violations.slice(99).map(({ check }) => check)).toEqual(failed)
  expect([...auditProse(report)].filter((line) => failed.some((check) => line.includes(`✓ ${check}`)))).toEqual([])
  expect(auditJson(report)).toMatchObject({ violations: report.violations, violationCount: report.violationCount })
})

/** Copies a ledger as `cp -r` does. */
function copyLedger(disk: Disk, from: string, to: string): void {
  disk.makeFolder(`${to}/ledger`)
  for (const file of disk.list(`${from}/ledger`) ?? []) {
    const path = `${from}/ledger/${file}`
    disk.create(`${to}/ledger/${file}`).write(disk.read(path, 0, disk.size(path)), 0)
  }
}

const BOOK = new TextEncoder().encode('{"v":1,"seq":1,"at":1,"me":"gamma","type":"Entered"}\n')

test("a copy of a priest's folder is left out, and the report says so", () => {
  const disk = diskOf(sound())
  const options = { trace: true }
  const before = audit(disk, '/island', options)
  const drawn = figure(disk, '/island', 3)
  copyLedger(disk, '/island/gamma', '/island/gamma-backup')
  disk.create('/island/gamma-backup/messagebook.jsonl').write(BOOK, 0)
  const report = audit(disk, '/island', options)
  if (report === null) throw new Error('there was nothing to check')
  const copies = [{ folder: 'gamma-backup', of: 'gamma' }]
  expect({ ...report, priests: [] }).toEqual({ ...before, copies, priests: [] })
  expect(report.priests.map(({ name }) => name)).toEqual(['alpha', 'beta', 'gamma'])
  expect([...auditProse(report)]).toContainEqual(expect.stringMatching(/^ {2}gamma-backup .* of gamma/))
  expect(auditJson(report)).toMatchObject({ ok: true, copies })
  expect(figure(disk, '/island', 3)).toEqual(drawn)
})
