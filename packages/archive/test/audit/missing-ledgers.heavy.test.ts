import { birthOf, OLIVE_DAY } from '@paxon/synod'
import {
  ballot,
  begun,
  diskOf,
  FOUNDING,
  found,
  founded,
  foundedAs,
  foundOn,
  foundWhenever,
  GAMMA_LOST,
  learnt,
  passedTo,
  promised,
  put,
  SESSION,
  sound,
  tried,
  voted,
} from '../../../../testing/archive/island.ts'
import { audit, auditJson, auditProse } from '../../src/index.ts'

const FIRST = ballot(1, 'alpha')
const SECOND = ballot(2, 'beta')
const THIRD = ballot(3, 'alpha')
const PASSED = [SESSION, put(1, 'a'), put(2, 'b'), OLIVE_DAY, put(3, 'c')]

describe('what a missing ledger may have held is no violation:', () => {
  test('votes, where the ledgers of a majority are missing', () => {
    const { beta = [] } = sound()
    expect(found({ beta })).toEqual([])
  })

  test('decrees, where a new ledger has taken its place', () => {
    const { alpha = [] } = sound()
    const island = { alpha: alpha.slice(0, 7), beta: [], gamma: [] }
    expect(found(foundedAs(GAMMA_LOST, island))).toEqual([])
    expect(found(foundedAs(GAMMA_LOST, { ...sound(), gamma: [founded(), learnt(1, ...PASSED), passedTo(5)] }))).toEqual(
      [],
    )
  })

  test('the latest vote that a ballot rests on, which another ballot was bound to before', () => {
    const [x, y] = [put(1, 'x', 0), put(1, 'y', 0)]
    const alpha = [
      ...[founded(), tried(FIRST), promised(FIRST), begun(FIRST, 1, 'alpha gamma'), voted(FIRST, 1, x)],
      ...[tried(THIRD), promised(THIRD), begun(THIRD, 1, 'alpha gamma'), voted(THIRD, 1, y), passedTo(1)],
    ]
    const beta = [founded(), tried(SECOND), learnt(1, y), passedTo(1)]
    const gamma = [promised(FIRST), promised(SECOND), voted(SECOND, 1, y), promised(THIRD), voted(THIRD, 1, y)]
    expect(found({ alpha, beta, gamma: [founded(), ...gamma, passedTo(1)] })).toEqual([])
    expect(found({ alpha, beta })).toEqual([])
  })

  test('a promise in a damaged page, of which only the lost decrees are reported', () => {
    const { alpha = [], beta = [], gamma = [] } = sound()
    const long = 'd'.repeat(40_000)
    const more = [4, 5, 6].flatMap((seq) => [voted(SECOND, seq + 2, put(seq, long)), passedTo(seq + 2)])
    const disk = diskOf({ alpha, beta: [...beta, ...more], gamma: [...gamma, ...more] })
    const [first, ...others] = disk.list('/island/gamma/ledger')?.filter((name) => name.endsWith('.page')) ?? []
    expect(others).not.toEqual([])
    const path = `/island/gamma/ledger/${first}`
    const at = Buffer.from(disk.read(path, 0, disk.size(path))).indexOf('{"type":"NextBal","ballot":[2,"beta"]')
    disk.flip(path, at, 1)
    expect(foundOn(disk)).toEqual([3, 4, 5, 6].map((number) => `no gaps ${number}: the ledger of gamma has lost it`))
  })
})

describe('seats whose ledger is missing are named, and nothing is claimed for them:', () => {
  const { alpha = [], beta = [] } = sound()
  const HELD = /^ {2}✓ /
  const notKnown = (count: number) => new RegExp(`^ {2}– held by a majority: .* ${count} of 5 decrees`)

  /** The ledgers of beta and gamma that this was founded with are lost. */
  const bothLost = {
    ...FOUNDING,
    roll: FOUNDING.roll.map((seat, i) => (i === 0 ? seat : { ...seat, birth: birthOf(`${i}f`.repeat(8)) })),
  }

  test.each([
    ['a majority', { alpha }, ['beta', 'gamma'], 5, notKnown(5)],
    [
      'a majority, with new ledgers in their place',
      foundedAs(bothLost, { alpha, beta: [], gamma: [] }),
      ['beta', 'gamma'],
      5,
      notKnown(5),
    ],
    ['a minority', { alpha, beta }, ['gamma'], 0, HELD],
    [
      'a minority, while another ledger has not learnt all decrees',
      { alpha: alpha.slice(0, 7), beta },
      ['gamma'],
      2,
      notKnown(2),
    ],
    ['none', sound(), [], 0, HELD],
  ])('%s', (_, island, missing, unknownHolders, line) => {
    const report = audit(diskOf(island), '/island')
    if (report === null) throw new Error('there was nothing to check')
    expect(auditJson(report)).toMatchObject({ ok: true, missing, unknownHolders })
    const prose = [...auditProse(report)]
    expect(prose.filter((each) => each.endsWith('not here.'))).toEqual(
      missing.map((name) => {
        const birth = bothLost.roll.find((seat) => seat.name === name)?.birth
        return expect.stringMatching(name in island ? `seat of ${name} .*${birth}` : `^ {2}${name} `)
      }),
    )
    expect(prose.filter((each) => each.includes('held by a majority'))).toEqual([expect.stringMatching(line)])
  })

  test('a ledger that is too damaged to tell whose it is is not missing, and counts for no majority', () => {
    const disk = diskOf(sound())
    for (const name of ['beta', 'gamma']) disk.flip(`/island/${name}/ledger/00000001.page`, 20, 1)
    expect(audit(disk, '/island')).toMatchObject({ missing: [], unknownHolders: 5 })
  })
})

describe('what priests do while the audit reads is no violation, whenever it happens:', () => {
  const before = diskOf(sound())

  test('another priest becomes president', () => {
    const { alpha = [], beta = [], gamma = [] } = sound()
    const vote = voted(THIRD, 6, put(4, 'd'))
    const after = diskOf({
      alpha: [...alpha, tried(THIRD), promised(THIRD), begun(THIRD, 6, 'alpha gamma'), vote, passedTo(6)],
      beta,
      gamma: [...gamma, promised(THIRD), vote],
    })
    expect(foundWhenever(before, after)).toEqual([])
  })

  test('a ledger is lost', () => {
    const { alpha: _, ...others } = sound()
    expect(foundWhenever(before, diskOf(others))).toEqual([])
  })
})
