import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync, truncateSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import {
  callBody,
  defineLaw,
  encodeDated,
  encodeEnvelope,
  KeyValueLaw,
  type Law,
  MEMBERSHIP_LEVEL,
  putBody,
  Refused,
  SNAPSHOTS_LEVEL,
} from '@paxon/law'
import { type FileLedger, NodeDisk, openLedger, readLedger, readSnapshot } from '@paxon/ledger'
import { type Connection, MemoryHub, MemoryNetwork, systemClock, WebSocketNetwork } from '@paxon/messenger'
import {
  type Ballot,
  type Birth,
  birthOf,
  type Founding,
  type LedgerRecord,
  type Name,
  nameOf,
  OLIVE_DAY,
} from '@paxon/synod'
import { CITIZEN_FRAME_BYTES_MAX, CLOSE, decodeRequests, encodeReplies, type PriestStatus } from '@paxon/wire'
import {
  backupOf,
  beginningOf,
  DECREES,
  LEASED,
  namesOf,
  PARLIAMENT,
  petition,
  temporaryPaths,
} from '../../../../testing/god/backups.ts'
import { legislator } from '../../../../testing/wire/status.ts'
import { type RefoundOptions, refound, restore } from '../../src/index.ts'

const at = temporaryPaths()
const disk = new NodeDisk()
const NAMES = namesOf('alpha', 'beta', 'gamma')
const [ALPHA, BETA, GAMMA] = NAMES as [Name, Name, Name]
const founding: Founding = {
  parliament: PARLIAMENT,
  roll: NAMES.map((name, index) => ({ name, incarnation: 1, birth: birthOf(`00000000000000a${index}`), weight: 1 })),
  alpha: 4_096,
  law: { name: 'key-value', version: 1 },
  format: 2,
}

const put = (seq: number, value: string) => petition(seq, putBody('colour', value))
const ballot = (round: number): Ballot => ({ round, by: { name: ALPHA, incarnation: 1 } })
const voted = (round: number, from: number, ...decrees: Uint8Array[]): LedgerRecord => ({
  type: 'Voted',
  ballot: ballot(round),
  from,
  decrees,
})
const passedTo = (number: number): LedgerRecord => ({ type: 'PassedTo', number })

const birthIn = ({ roll }: Founding, name: Name) => roll.find((seat) => seat.name === name)?.birth

const opened = (folder: string, name: Name, birth = birthIn(founding, name)): Promise<FileLedger> =>
  new Promise((resolve, reject) => {
    const drawBirth = () => birth ?? birthOf('f'.repeat(16))
    const options = { disk, folder, name, drawBirth, now: () => 0, later: setImmediate }
    openLedger(options, (result) => (result.ok ? resolve(result.ledger) : reject(result.error)))
  })

/** The folder of a priest that has written this. */
async function ledgerOf(
  folder: string,
  name: Name,
  records: LedgerRecord[],
  of = founding,
  birth?: Birth,
): Promise<string> {
  const path = at(join(folder, name))
  const ledger = await opened(path, name, birth)
  ledger.append([{ type: 'Founded', founding: of }, ...records])
  await new Promise<void>((done) => ledger.close(done))
  return path
}

const newHub = () => new MemoryHub({ later: (ms, call) => systemClock.after(ms, call) })

/** Nobody listens at any address unless the test says so. */
const quietly = (more: Partial<RefoundOptions> = {}) => ({
  network: new MemoryNetwork(newHub(), 'here'),
  unixMs: () => 1_800_000_000_000,
  ...more,
})

test('one of three: takes its votes, and says that they are uncertain and that later decrees may be missing', async () => {
  const folder = await ledgerOf('one', BETA, [voted(1, 1, ...DECREES, put(3, 'red')), passedTo(3)])
  const refounded = await refound({ folders: [folder], dir: at('one-new'), ...quietly() })
  expect(refounded).toEqual({
    keys: 2,
    oldPriests: ['alpha', 'beta', 'gamma'],
    parliament: expect.stringMatching(/^[0-9a-f]{32}$/),
    leases: expect.objectContaining({ ended: false, leases: [] }),
    decree: 1_800_000_000 * 2 ** 21,
    priests: NAMES,
    law: founding.law,
    from: {
      parliament: PARLIAMENT,
      decree: 4,
      isMajority: false,
      lacking: [ALPHA, GAMMA],
      uncertain: [[4, 4]],
      missing: [],
    },
    running: [],
    unreached: [],
  })
  const { get, executor, founding: next } = beginningOf(disk, at('one-new/gamma'))
  expect(get('colour')).toEqual({ value: 'red', version: 4 })
  expect([executor.level, next.format, next.law]).toEqual([SNAPSHOTS_LEVEL, SNAPSHOTS_LEVEL, founding.law])
})

test('says when the last write was made, also if a decree without a date follows it', async () => {
  const putAt = (seq: number, date: number) =>
    encodeDated([{ kind: 'decree', session: 1, seq, acked: 0, time: 0, body: putBody('k', 'v') }], {
      date,
      decreeBytesMax: 1_000,
    })
  const records = [voted(1, 1, ...DECREES, ...putAt(3, 2_000), ...putAt(4, 5_000), OLIVE_DAY), passedTo(6)]
  const folder = await ledgerOf('dated', BETA, records, { ...founding, format: 10 })
  const { from } = await refound({ folders: [folder], dir: at('dated-new'), ...quietly() })
  expect(from).toMatchObject({ decree: 6, date: '1970-01-01T00:00:05.000Z' })
})

test('two ledgers with a flipped bit each: takes the decrees behind the damage from both', async () => {
  const colours = ['red', 'green', 'yellow', 'purple', 'orange']
  const folders: string[] = []
  for (const [name, damaged] of [
    [ALPHA, 'green'],
    [BETA, 'yellow'],
  ] as const) {
    const folder = await ledgerOf('bits', name, [voted(1, 1, ...DECREES), passedTo(3)])
    const ledger = await opened(folder, name)
    for (const [place, colour] of colours.entries()) {
      ledger.append([voted(1, 4 + place, put(3 + place, colour)), passedTo(4 + place)])
      ledger.flush()
      await new Promise((done) => (ledger.onSynced = done))
    }
    await new Promise<void>((done) => ledger.close(done))
    const path = join(folder, 'ledger/00000002.page')
    const bytes = readFileSync(path)
    writeFileSync(path, bytes.fill('X', bytes.indexOf(damaged), bytes.indexOf(damaged) + 1))
    folders.push(folder)
  }
  const { from } = await refound({ folders, dir: at('bits-new'), ...quietly() })
  expect(from).toMatchObject({ decree: 8, isMajority: false, uncertain: [], missing: [] })
  expect(beginningOf(disk, at('bits-new/alpha')).get('colour')).toEqual({ value: 'orange', version: 8 })
})

test('two of three: the vote of the highest ballot wins, and olive-day decrees fill the gaps', async () => {
  const folders = [
    await ledgerOf('two', ALPHA, [voted(1, 1, ...DECREES, put(3, 'red')), passedTo(3), voted(2, 7, put(4, 'old'))]),
    await ledgerOf('two', GAMMA, [voted(1, 1, ...DECREES), passedTo(2), voted(5, 7, put(4, 'green'))]),
  ]
  const { from } = await refound({ folders, dir: at('two-new'), priests: ['ada'], ...quietly() })
  expect(from).toEqual({
    parliament: PARLIAMENT,
    decree: 7,
    isMajority: true,
    lacking: [BETA],
    uncertain: [
      [4, 4],
      [7, 7],
    ],
    missing: [[5, 6]],
  })
  expect(beginningOf(disk, at('two-new/ada')).get('colour')).toEqual({ value: 'green', version: 7 })
})

describe('while delta takes the place of alpha, beta and gamma,', () => {
  const DELTA = nameOf('delta')
  const birth = birthOf('d'.repeat(16))
  const old: Founding = { ...founding, alpha: 4, format: MEMBERSHIP_LEVEL }
  const want = (after: number, names: string[]) => encodeEnvelope({ kind: 'want', after, names })
  /** Delta decides from decree 9 on. */
  const CHANGE = [
    ...DECREES,
    want(0, [DELTA]),
    encodeEnvelope({ kind: 'enrol', after: 4, newcomers: [{ name: DELTA, birth }] }),
  ]
  const WINDOW = [OLIVE_DAY, OLIVE_DAY, OLIVE_DAY]
  const learnt = (...decrees: Uint8Array[]): LedgerRecord[] => [
    { type: 'Learnt', from: 1, decrees },
    passedTo(decrees.length),
  ]
  const deltaWith = (folder: string, records: LedgerRecord[]) => ledgerOf(folder, DELTA, records, old, birth)
  const refoundOf = (name: string, folders: string[], more = {}) =>
    refound({ folders, dir: at(`${name}-new`), ...quietly(more) })

  test('the new roll is no majority for decrees of the old one that it lacks', async () => {
    const delta = await deltaWith('window', [...learnt(...CHANGE), voted(1, 9, put(3, 'red'))])
    expect(await refoundOf('window', [delta])).toMatchObject({
      priests: [DELTA],
      from: { isMajority: false, lacking: NAMES, missing: [[6, 8]] },
    })
    const others = await Promise.all(
      [ALPHA, BETA].map((name) => ledgerOf('window', name, [voted(1, 1, ...CHANGE, ...WINDOW)], old)),
    )
    expect((await refoundOf('both', [delta, ...others])).from).toMatchObject({ isMajority: true, lacking: [GAMMA] })
  })

  test('the old roll is no majority, even if it only voted for the change', async () => {
    const folders = await Promise.all(
      NAMES.map((name) => ledgerOf('removed', name, [voted(1, 1, ...CHANGE), passedTo(4)], old)),
    )
    expect((await refoundOf('removed', folders)).from).toMatchObject({ isMajority: false, lacking: [DELTA] })
  })

  test('the new roll alone is enough once it has the decrees of the old one, and what is wanted is forgotten', async () => {
    const later = [encodeEnvelope({ kind: 'settle', after: 5 }), want(5, [DELTA, 'epsilon'])]
    const delta = await deltaWith('settled', learnt(...CHANGE, ...WINDOW, ...later))
    const stale = await ledgerOf('settled', GAMMA, [voted(1, 1, ...DECREES), passedTo(2)], old)
    expect(await refoundOf('settled', [stale, delta])).toMatchObject({
      priests: [DELTA],
      from: { isMajority: true, lacking: [] },
    })
    const { membership } = beginningOf(disk, at('settled-new/delta')).executor
    expect(membership).toMatchObject({ wanted: [DELTA], former: [], changedAt: 0, isSettled: true })
  })

  test('a newcomer that has no seat yet counts for nothing', async () => {
    const folders = [
      await deltaWith('learner', learnt(...CHANGE.slice(0, 4))),
      await ledgerOf('learner', BETA, [], old),
    ]
    expect(await refoundOf('learner', folders)).toMatchObject({ priests: NAMES, from: { isMajority: false } })
  })

  test('a running majority of the old roll is refused, since the change may never have passed', async () => {
    const addresses = new Map(NAMES.map((name) => [name, { peer: `ws://${name}:4701`, citizens: `ws://${name}:4701` }]))
    const folder = await ledgerOf('undecided', ALPHA, [{ type: 'Addresses', addresses }, voted(1, 1, ...CHANGE)], old)
    const hub = newHub()
    for (const name of [BETA, GAMMA]) run(hub, name)
    const refounding = refoundOf('undecided', [folder], { network: new MemoryNetwork(hub, 'here') })
    await expect(refounding).rejects.toMatchObject({ code: 'USAGE', message: expect.stringContaining('beta, gamma') })
  })
})

test('goes on from a snapshot, also that of a restored parliament', async () => {
  await restore({ file: backupOf(), dir: at('restored'), unixMs: () => 1_700_000_000_000 })
  const first = 1_700_000_000 * 2 ** 21
  const { from, decree } = await refound({ folders: [at('restored/beta')], dir: at('restored-new'), ...quietly() })
  expect(from).toMatchObject({ decree: first, isMajority: false, uncertain: [], missing: [] })
  expect(decree).toBeGreaterThan(first)
  expect(beginningOf(disk, at('restored-new/alpha')).get('shape')).toEqual({ value: 'value of shape', version: 3 })
})

test('names a damaged snapshot, and uses that of another priest', async () => {
  await restore({ file: backupOf(), dir: at('rot') })
  const [name = ''] = readdirSync(at('rot/alpha/snapshots'))
  const path = at(join('rot/alpha/snapshots', name))
  writeFileSync(path, readFileSync(path).fill(0, 4_100, 4_110))
  const { from } = await refound({ folders: [at('rot/alpha'), at('rot/beta')], dir: at('rot-new'), ...quietly() })
  expect(from.damage).toEqual([expect.stringMatching(/alpha: the snapshot of decree \d+ cannot be read/)])
  expect(beginningOf(disk, at('rot-new/alpha')).get('shape')).toEqual({ value: 'value of shape', version: 3 })
})

test('also takes what a priest has put aside since its ledger was in doubt', async () => {
  const records = [voted(1, 1, ...DECREES, put(3, 'red')), passedTo(3), { type: 'Doubted', why: 'a test' } as const]
  const folder = await ledgerOf('aside', BETA, records)
  const anew = await opened(folder, BETA, birthOf('b'.repeat(16)))
  expect(anew.durableState.writtenTo).toBe(0)
  await new Promise<void>((done) => anew.close(done))
  const { from } = await refound({ folders: [folder], dir: at('aside-new'), ...quietly() })
  expect(from).toMatchObject({ decree: 4, isMajority: false, uncertain: [[4, 4]], missing: [] })
  expect(beginningOf(disk, at('aside-new/alpha')).get('colour')).toEqual({ value: 'red', version: 4 })
})

describe('after a gap, decrees that have no effect are missing too:', () => {
  /** Refounds from a ledger that has all of `decrees` but the one with the number `gap`. */
  async function missingOf(name: string, decrees: Uint8Array[], gap: number, names = [BETA]) {
    const records = decrees.flatMap((decree, at) => (at + 1 === gap ? [] : voted(1, at + 1, decree)))
    const of = { ...founding, format: SNAPSHOTS_LEVEL }
    const folders = await Promise.all(names.map((each) => ledgerOf(name, each, records, of)))
    return (await refound({ folders, dir: at(`${name}-new`), ...quietly() })).from.missing
  }
  const cas = (seq: number, expected: string, value: string) =>
    petition(seq, Buffer.from(JSON.stringify({ op: 'cas', key: 'colour', if: expected, to: value })))

  test('the writes of a session that began in the gap', async () => {
    expect(await missingOf('session', [...DECREES, OLIVE_DAY, put(3, 'red')], 1)).toEqual([
      [1, 3],
      [5, 5],
    ])
  })

  test('the keys and locks of a lease that began in the gap', async () => {
    expect(await missingOf('lease', LEASED, 4)).toEqual([[4, 6]])
  })

  test('a write whose condition a missing write had made true, but none that failed before the gap', async () => {
    const decrees = [...DECREES, cas(3, 'none', 'x'), put(4, 'red'), cas(5, 'red', 'blue'), put(6, 'green')]
    expect(await missingOf('cas', decrees, 5)).toEqual([[5, 6]])
  })

  test('a command of a law of your own that is refused without a missing one', async () => {
    const law = defineLaw({
      name: 'door',
      commands: {
        unlock: (state) => state.set('unlocked', true),
        open: (state) => {
          if (!state.has('unlocked')) throw new Refused('it is locked')
        },
      },
    })
    const records = [voted(1, 1, ...DECREES.slice(0, 1)), voted(1, 3, petition(2, callBody('command', 'open', [])))]
    const folder = await ledgerOf('door', BETA, records, { ...founding, law: { name: 'door', version: 1 } })
    const { from } = await refound({ folders: [folder], dir: at('door-new'), law, ...quietly() })
    expect(from.missing).toEqual([[2, 3]])
  })

  test('none if a majority shows that nothing had passed in the gap', async () => {
    expect(await missingOf('never', DECREES, 1, [ALPHA, BETA])).toEqual([[1, 1]])
  })
})

test('reads a ledger that has lost its newest page, names that damage, and does not count it as whole', async () => {
  const records = [voted(1, 1, ...DECREES), passedTo(3)]
  const [alpha, beta] = [await ledgerOf('page', ALPHA, records), await ledgerOf('page', BETA, records)]
  const write = async (...more: LedgerRecord[]) => {
    const ledger = await opened(beta, BETA, birthOf('b'.repeat(16)))
    ledger.append(more)
    await new Promise<void>((done) => ledger.close(done))
  }
  let runs = 0
  const found = async () => (await refound({ folders: [alpha, beta], dir: at(`page-${++runs}`), ...quietly() })).from
  await write(voted(1, 4, put(3, 'red')))
  expect(await found()).not.toHaveProperty('damage')
  renameSync(join(beta, 'ledger/00000002.page'), at('lost.page'))
  const damage = [expect.stringMatching(/beta.*00000002\.page is missing/)]
  expect(await found()).toMatchObject({ decree: 3, isMajority: false, lacking: [BETA, GAMMA], damage })
  // The priest starts, and sets its ledger aside.
  await write()
  expect(await found()).toMatchObject({ decree: 3, isMajority: false, damage })
  renameSync(at('lost.page'), join(beta, 'ledger/doubted-3/00000002.page'))
  expect(await found()).toMatchObject({ decree: 4, uncertain: [[4, 4]] })
})

test('an old copy of a ledger does not count for a majority, if another ledger remembers more of it', async () => {
  const birth = birthIn(founding, ALPHA) ?? birthOf('a'.repeat(16))
  const remembering = (start: number, batch: number): LedgerRecord[] => [
    voted(1, 1, ...DECREES),
    passedTo(3),
    { type: 'PeerLedgers', peers: [{ birth, life: 'f'.repeat(16), start, batch, before: 0 }] },
  ]
  const alpha = await ledgerOf('old-copy', ALPHA, [voted(1, 1, ...DECREES)])
  const isMajority = async (start: number, batch: number): Promise<boolean> => {
    const folders = [alpha, await ledgerOf(`remembers-${start}-${batch}`, BETA, remembering(start, batch))]
    return (await refound({ folders, dir: at(`copy-new-${start}-${batch}`), ...quietly() })).from.isMajority
  }
  expect([await isMajority(1, 1), await isMajority(1, 99), await isMajority(2, 1)]).toEqual([true, false, false])
})

test('says so if the ledgers hold different passed decrees, as after an old copy has voted', async () => {
  const passing = (name: Name, value: string) =>
    ledgerOf('disputed', name, [voted(1, 1, ...DECREES, put(3, value)), passedTo(4)])
  const folders = [await passing(ALPHA, 'red'), await passing(BETA, 'blue')]
  const { from } = await refound({ folders, dir: at('disputed-new'), ...quietly() })
  expect(from).toMatchObject({ isMajority: false, uncertain: [[4, 4]], damage: [expect.stringContaining('decree 4')] })
})

test('needs the law of the parliament', async () => {
  const own = { ...founding, law: { name: 'counts', version: 3 } }
  const open = encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 })
  const folder = await ledgerOf('own', ALPHA, [voted(1, 1, open), passedTo(1)], own)
  const dir = at('own-new')
  await expect(refound({ folders: [folder], dir, ...quietly() })).rejects.toThrow(/keeps the law counts/)
  const law: Law = {
    name: 'counts',
    version: 4,
    apply: () => new Uint8Array(0),
    query: () => new Uint8Array(0),
    snapshot: () => new Uint8Array([4, 2]),
    restore: () => {},
  }
  await refound({ folders: [folder], dir, law, ...quietly() })
  const { snapshots: [snapshot] = [], durableState } = readLedger(disk, join(dir, ALPHA)) ?? {}
  expect(durableState?.founding?.law).toEqual({ name: 'counts', version: 4 })
  expect(snapshot && readSnapshot(disk, join(dir, ALPHA), snapshot)?.slice(-2)).toEqual(new Uint8Array([4, 2]))
})

test.each([
  [{ dir: 'island' }, /folders is undefined/],
  [{ folders: 'island/alpha', dir: 'other' }, /folders is the text "island.alpha"/],
  [{ folders: ['island/alpha'], dir: 'other', law: KeyValueLaw }, /law is a function/],
  [{ folder: ['island/alpha'], dir: 'other' }, /mean folders/],
])('a program without types is told which option is wrong: %j', async (options, message) => {
  const error = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringMatching(message) }
  await expect(refound(options as unknown as RefoundOptions)).rejects.toMatchObject(error)
})

describe('is refused with one sentence, and changes nothing:', () => {
  const refusalOf = async (folders: string[], more: Partial<RefoundOptions> = {}): Promise<string> => {
    const before = readdirSync(at('.'))
    const error = await refound({ folders, dir: at('refused'), ...quietly(more) }).catch((refusal: unknown) => refusal)
    expect(error).toMatchObject({ code: 'USAGE', outcome: 'none' })
    expect(readdirSync(at('.'))).toEqual(before)
    return (error as Error).message
  }

  test('ledgers of different parliaments', async () => {
    const other = { ...founding, parliament: 'f'.repeat(32) }
    const folders = [await ledgerOf('ours', ALPHA, []), await ledgerOf('theirs', BETA, [], other)]
    expect(await refusalOf(folders)).toMatch(/different parliaments \(0011\w+ in .*alpha, f+ in .*beta\)/)
  })

  test('folders without a ledger, without a parliament, or none at all', async () => {
    mkdirSync(at('nothing'))
    writeFileSync(at('nothing/notes'), 'mine')
    expect(await refusalOf([at('nothing')])).toMatch(/no ledger in .*nothing: name the folders of single priests/)
    expect(await refusalOf([at('nowhere')])).toMatch(/no ledger in .*nowhere/)
    expect(await refusalOf([])).toMatch(/no ledger is given/)
    const path = at('unfounded/alpha')
    const ledger = await opened(path, ALPHA)
    await new Promise<void>((done) => ledger.close(done))
    expect(await refusalOf([path])).toMatch(/belongs to no parliament/)
  })

  test('decrees that were cut, where no snapshot is left that includes them', async () => {
    await restore({ file: backupOf(), dir: at('cut'), unixMs: () => 1_700_000_000_000 })
    const { founding: cut } = beginningOf(disk, at('cut/alpha'))
    const [snapshot = ''] = readdirSync(at('cut/alpha/snapshots'))
    truncateSync(at(join('cut/alpha/snapshots', snapshot)), 4_200)
    expect(await refusalOf([at('cut/alpha')])).toMatch(/decrees 1 to 3565158400000000 .* were cut/)
    // This ledger was never cut, and does not have them either.
    const behind = await ledgerOf('behind', BETA, [voted(1, 1, ...DECREES), passedTo(2)], cut)
    expect(await refusalOf([at('cut/alpha'), behind])).toMatch(/decrees 4 to 3565158400000000 .* were cut/)
  })

  test('a ledger of which the system does not let us read a part', async () => {
    const folder = await ledgerOf('unreadable', ALPHA, [voted(1, 1, ...DECREES), passedTo(3)])
    mkdirSync(join(folder, 'ledger/00000009.page'))
    expect(await refusalOf([folder])).toMatch(/alpha cannot be read \(00000009\.page: EISDIR/)
    rmdirSync(join(folder, 'ledger/00000009.page'))
    mkdirSync(join(folder, 'snapshots/9.snapshot'), { recursive: true })
    expect(await refusalOf([folder])).toMatch(/alpha cannot be read \(EISDIR/)
  })

  test('a priest that runs over its folder', async () => {
    const folder = await ledgerOf('locked', ALPHA, [])
    const running = await opened(folder, ALPHA)
    expect(await refusalOf([folder])).toMatch(/the priest in .*alpha is running \(process \d+\)/)
    running.abandon()
  })

  describe('a majority that runs elsewhere.', () => {
    const url = (name: string) => `ws://${name}:4701`
    const addressesOf = (hosts: ReadonlyMap<Name, string>): LedgerRecord => ({
      type: 'Addresses',
      addresses: new Map([...hosts].map(([name, host]) => [name, { peer: url(host), citizens: url(host) }])),
    })
    const own = addressesOf(new Map(NAMES.map((name) => [name, name])))

    test('Fewer are named in the result', async () => {
      const folders = [await ledgerOf('answering', ALPHA, [own])]
      const hub = newHub()
      const network = new MemoryNetwork(hub, 'here')
      run(hub, GAMMA)
      expect(await refound({ folders, dir: at('answering-new'), ...quietly({ network }) })).toMatchObject({
        running: [GAMMA],
      })
      run(hub, BETA, { isAbsent: true })
      expect(await refusalOf(folders, { network })).toMatch(/a majority .* is running \(beta, gamma answered\)/)
    })

    test('It is found although its answers take seconds, or it is still reading its ledgers', async () => {
      const folders = [await ledgerOf('far', ALPHA, [own])]
      const hub = new MemoryHub({ later: (ms, call) => systemClock.after(ms + 550, call) })
      run(hub, BETA)
      run(hub, GAMMA, { role: 'learner', why: 'it is still opening its ledger' })
      expect(await refusalOf(folders, { network: new MemoryNetwork(hub, 'here') })).toMatch(/beta, gamma answered/)
    })

    test('Open ports that say nothing may be one, unless the user knows better; lost machines are named', async () => {
      const sockets: Socket[] = []
      const frozen = createServer((socket) => sockets.push(socket.on('error', () => {}))).listen(0, '127.0.0.1')
      await once(frozen, 'listening')
      const peer = `ws://127.0.0.1:${(frozen.address() as AddressInfo).port}`
      const addresses = new Map([BETA, GAMMA].map((name) => [name, { peer, citizens: peer }]))
      const folders = [await ledgerOf('frozen', ALPHA, [{ type: 'Addresses', addresses }])]
      const clock = {
        now: () => 100 * systemClock.now(),
        after: (ms: number, call: () => void) => systemClock.after(ms / 100, call),
      }
      const real = { clock, network: new WebSocketNetwork() }
      try {
        expect(await refusalOf(folders, real)).toMatch(/may be running.*beta, gamma.*`gone`/)
        expect((await refound({ folders, dir: at('frozen-new'), ...real, gone: [BETA] })).unreached).toEqual([GAMMA])
      } finally {
        for (const socket of sockets) socket.destroy()
        frozen.close()
      }
      expect((await refound({ folders, dir: at('unreached-new'), ...quietly() })).unreached).toEqual([BETA, GAMMA])
    })

    test('It is found at the addresses that any of the ledgers knows', async () => {
      const moved = addressesOf(new Map([[GAMMA, 'elsewhere']]))
      const folders = [await ledgerOf('knowing', ALPHA, [own]), await ledgerOf('moved', ALPHA, [moved])]
      const hub = newHub()
      for (const name of [BETA, GAMMA]) run(hub, name)
      expect(await refusalOf(folders, { network: new MemoryNetwork(hub, 'here') })).toMatch(/\(beta, gamma answered\)/)
    })

    test('One priest behind a load balancer is none, unless it hears a president', async () => {
      const folders = [await ledgerOf('balanced', ALPHA, [addressesOf(new Map(NAMES.map((name) => [name, 'all'])))])]
      const hub = newHub()
      let president: Name | null = GAMMA
      run(hub, BETA, { host: 'all', president: () => president })
      const network = new MemoryNetwork(hub, 'here')
      expect(await refusalOf(folders, { network })).toMatch(/a majority .* is running/)
      president = null
      const { running } = await refound({ folders, dir: at('balanced-new'), ...quietly({ network }) })
      expect(running).toEqual([BETA])
    })

    test('Nor are priests that have lost their ledgers, and wait for a majority', async () => {
      const folders = [await ledgerOf('waiting', ALPHA, [own])]
      const hub = newHub()
      for (const name of [BETA, GAMMA]) run(hub, name, { role: 'learner' })
      const network = new MemoryNetwork(hub, 'here')
      const { running } = await refound({ folders, dir: at('waiting-new'), ...quietly({ network }) })
      expect(running).toEqual([BETA, GAMMA])
    })
  })
})

interface Running {
  readonly host?: string
  readonly role?: PriestStatus['role']
  readonly why?: string
  readonly isAbsent?: boolean
  readonly president?: () => Name | null
}

/** Runs a priest of the parliament, as far as it is asked for that. */
function run(hub: MemoryHub, name: Name, running: Running = {}): void {
  const { host = name, role = 'legislator', isAbsent = false, president = () => null } = running
  const welcome = { type: 'welcome', version: 5, parliament: PARLIAMENT, name, president: null, priests: {} } as const
  const status = () => legislator(name, { role, state: role, why: running.why ?? null, president: president() })
  const onConnection = (connection: Connection) => {
    if (isAbsent) return connection.close(CLOSE.ABSENT, 'absent')
    connection.onFrame = (frame) => {
      for (const { type } of decodeRequests(frame))
        connection.send(encodeReplies([type === 'status' ? { type, id: 1, status: status() } : welcome]))
    }
  }
  const doors = { citizen: { maxFrameBytes: CITIZEN_FRAME_BYTES_MAX, maxConnections: 8, onConnection } }
  new MemoryNetwork(hub, host).listen({ host, port: 4_701, doors, onGet: () => null }, () => {})
}
