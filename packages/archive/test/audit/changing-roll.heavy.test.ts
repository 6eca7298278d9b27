import { encodeEnvelope, MEMBERSHIP_LEVEL } from '@paxon/law'
import type { SimulatedDisk } from '@paxon/ledger'
import { OLIVE_DAY } from '@paxon/synod'
import {
  about,
  ballot,
  begun,
  FIVE,
  FOUNDING,
  found,
  founded,
  learnt,
  passedTo,
  promised,
  rollOf,
  tried,
  voted,
} from '../../../../testing/archive/island.ts'
import type { HostOptions } from '../../../../testing/priest/host.ts'
import { Folders } from '../../../../testing/priest/island-folders.ts'
import { RollIsland } from '../../../../testing/priest/roll-island.ts'
import {
  type AuditReport,
  audit,
  auditJson,
  auditProse,
  bookFirst,
  bookProse,
  figure,
  ledgerLines,
  openArchive,
  openBook,
  rollIn,
} from '../../src/index.ts'

/** For a busy machine. */
jest.setTimeout(60_000)

const LAST = ['delta', 'epsilon', 'zeta']
const ALL = ['alpha', 'beta', 'gamma', ...LAST]

/** Alpha grows to three, gamma is killed, and all are replaced. Eta only learns. */
async function lifeOf(options: HostOptions, value = 'blue'): Promise<Folders> {
  const island = new RollIsland('alpha')
  const folders = new Folders(island)
  const start = (...names: string[]) => {
    for (const name of names) void island.host(name).start({ ...folders.bookOf(name), ...options })
  }
  island.god()
  start('alpha')
  const citizen = island.client('alpha')
  const write = async () => {
    for (let i = 0; i < 6; i++) await island.done(citizen.put('colour', value))
  }
  await write()
  start('beta', 'gamma')
  await island.done(citizen.changeRoll({ add: ['beta', 'gamma'] }))
  await write()
  island.host('gamma').kill()
  await write()
  start(...LAST, 'eta')
  await island.done(citizen.changeRoll({ add: LAST, remove: ['alpha', 'beta', 'gamma'] }))
  await write()
  await island.pass(500)
  citizen.close()
  return folders
}

function audited(disk: SimulatedDisk): AuditReport {
  const report = audit(disk, '/island', { trace: true })
  if (report === null) throw new Error('there was nothing to check')
  return report
}

const heldLine = (report: AuditReport) => [...auditProse(report)].find((line) => line.includes('held by a majority'))

test('a decree that only a majority of the roll before has voted for is found out', () => {
  const first = ballot(1, 'alpha')
  const start = founded({ ...FOUNDING, alpha: 2, format: MEMBERSHIP_LEVEL })
  // Alpha, delta and epsilon decide from decree 4 on.
  const decrees = [
    encodeEnvelope({ kind: 'want', after: 0, names: ['alpha', 'delta', 'epsilon'] }),
    encodeEnvelope({ kind: 'enrol', after: 1, newcomers: rollOf(FIVE).slice(3) }),
    OLIVE_DAY,
    OLIVE_DAY,
  ]
  const votes = [voted(first, 1, ...decrees), passedTo(4)]
  const [voter, newcomer] = [
    [start, promised(first), ...votes],
    [start, learnt(1, ...decrees), passedTo(4)],
  ]
  const alpha = [start, tried(first), promised(first), begun(first, 1, 'alpha beta'), ...votes]
  const findings = found({ alpha, beta: voter, gamma: voter, delta: newcomer, epsilon: newcomer })
  expect(findings).toEqual([about('B2 4', 'alpha, beta'), about('held by a majority 4')])
})

describe('after changes of the roll', () => {
  let folders: Folders
  beforeAll(async () => {
    folders = await lifeOf({})
  })

  test('each decree has the votes of a majority of its own roll, and each line of the books is allowed', () => {
    const report = audited(folders.copy([...ALL, 'eta']))
    const json = auditJson(report)
    expect(json).toMatchObject({ violations: [], missing: [], unknownHolders: 0, unknownVoters: 0, unreadLines: [] })
    expect(json.rolls.map(({ seats }) => seats.toSorted())).toEqual([['alpha'], ['alpha', 'beta', 'gamma'], LAST])
    for (const { from, to, decrees, withMajority } of json.rolls) {
      expect([decrees, withMajority]).toEqual(Array(2).fill((to ?? report.passedTo) - from + 1))
      expect([...auditProse(report)]).toContainEqual(expect.stringMatching(`ecrees? ${from} .*: (alpha|delta)`))
    }
    expect(Object.fromEntries(json.priests.map(({ name, seat }) => [name, seat]))).toMatchObject({
      alpha: 'former',
      gamma: 'former',
      delta: 'present',
      eta: 'none',
    })
  })

  test('nothing is claimed for rolls whose ledgers were destroyed', () => {
    const report = audited(folders.copy(LAST))
    const { violations, missing, rolls, unknownHolders } = auditJson(report)
    expect({ violations, missing }).toEqual({ violations: [], missing: [] })
    expect(rolls.map((roll) => [roll.missing.length, roll.withMajority > 0])).toEqual([
      [1, false],
      [3, false],
      [0, true],
    ])
    expect(unknownHolders).toBe(rolls[1]?.to)
    expect(heldLine(report)).toMatch(/^ {2}– .*earlier rolls/)
    expect([...auditProse(report)].join('\n')).not.toMatch(/ 0 of |damaged/)
  })

  test('the ledgers of removed priests alone show that those of the roll are missing', () => {
    const { violations, missing } = auditJson(audited(folders.copy(['alpha', 'beta', 'gamma'])))
    expect([violations, missing.toSorted()]).toEqual([[], LAST])
  })

  /** What the audit finds once the book of each priest was changed. */
  function foundWith(change: (book: string) => string): string[] {
    const disk = folders.copy(ALL)
    for (const name of ALL) {
      const path = `/island/${name}/messagebook.jsonl`
      const bytes = Buffer.from(change(Buffer.from(disk.read(path, 0, disk.size(path))).toString()))
      disk.remove(path)
      const file = disk.create(path)
      for (let at = 0; at < bytes.length;) at += file.write(bytes.subarray(at), at)
    }
    return audited(disk).violations.map(({ text }) => text)
  }

  test('a quorum that is not a majority of the roll of its decree is found out', () => {
    const larger = (book: string) => book.replace(/"since":\d+,"roll":\[/, '$&"a","b","c","d",')
    expect(foundWith(larger)).toContainEqual(expect.stringMatching(/of alpha .*B2: [23] of 7/))
  })

  test('a message that a newcomer never sent is found out', () => {
    const withoutVotes = (book: string) => book.replace(/^.*"me":"zeta","dir":"sent".*"type":"LastVote".*\n/gm, '')
    const ofOthers = foundWith(withoutVotes).filter((text) => !text.includes('of zeta'))
    expect(ofOthers).toContainEqual(expect.stringMatching(/zeta has not sent this/))
  })

  test('a book is printed with its rolls, and its ballots as numbers stay in order', () => {
    const book = openBook(folders.copy(['alpha']), '/island/alpha')
    expect([...bookProse(book)].filter((line) => line.includes('the roll is'))).toHaveLength(2)
    const numbers = [...bookFirst(book)].slice(1).map((line) => Number(line.split(',')[2]))
    // Round 1 of the first of six names.
    expect(numbers.find((number) => number > 0)).toBe(6)
  })

  test('a ledger shows the roll as far as it knows it', () => {
    const disk = folders.copy(['gamma', 'zeta'])
    const linesOf = (name: string, format: 'prose' | 'json') => {
      const reading = openArchive(disk, `/island/${name}`)
      return [...ledgerLines(reading, format, rollIn(disk, `/island/${name}`, reading))]
    }
    const namesIn = (name: string) =>
      JSON.parse(linesOf(name, 'json')[0] ?? '').roll.seats.map((seat: { name: string }) => seat.name)
    expect([namesIn('gamma').sort(), namesIn('zeta').sort()]).toEqual([['alpha', 'beta', 'gamma'], LAST])
    expect(linesOf('zeta', 'prose')[1]).toMatch(/^Parliament \w+ of (?!.*alpha).*delta/)
  })
})

describe('after changes of the roll, with ledgers that were cut', () => {
  let folders: Folders
  beforeAll(async () => {
    folders = await lifeOf(
      { snapshotIntervals: { decrees: 5, bytes: 2_000 }, history: 1, messagebook: 'digest' },
      'x'.repeat(30_000),
    )
  })

  test.each([[LAST], [['gamma', ...LAST]]])('%j raise no false alarm, and know the present roll', (names) => {
    const report = audited(folders.copy(names))
    const { violations, missing, rolls, priests } = auditJson(report)
    expect([violations, missing, rolls.at(-1)?.seats.toSorted()]).toEqual([[], [], LAST])
    expect(priests.find(({ name }) => name === 'zeta')?.keptFrom).toBeGreaterThan(1)
  })

  test('the figure takes the roll from a snapshot', () => {
    const disk = folders.copy(LAST)
    const number = audited(disk).passedTo
    expect(figure(disk, '/island', number).join('\n')).toMatch(/succeeded$/m)
  })

  test('without a snapshot the checks that need the roll are not said to hold', () => {
    const disk = folders.copy(LAST)
    for (const name of LAST) disk.wipe(`/island/${name}/snapshots`)
    const report = audited(disk)
    expect(report.rolls).toEqual([])
    expect(heldLine(report)).toMatch(/^ {2}– /)
  })
})
