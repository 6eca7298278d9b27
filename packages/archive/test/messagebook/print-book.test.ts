import {
  decreeJson,
  encodeEnvelope,
  KeyValueLaw,
  leaseBody,
  limitBody,
  lockBody,
  renewQuestion,
  SESSION_ID_MIN,
  transactBody,
} from '@paxon/law'
import { SimulatedDisk } from '@paxon/ledger'
import { bookFirst, bookJson, bookProse, openBook } from '../../src/index.ts'
import { BegunDecrees } from '../../src/messagebook/print-book.ts'

const PUT = (value: string) => ({ session: 1, seq: 1, acked: 0, time: 5, body: { op: 'put', key: 'x', value } })
const ENTERED = {
  type: 'Entered',
  parliament: 'p',
  birth: '0'.repeat(16),
  start: 1,
  roll: ['gamma', 'alpha', 'beta.2'],
  alpha: 8,
  lastTried: null,
  nextBal: [2, 'beta'],
  passedTo: 4,
}

const newDisk = () => new SimulatedDisk({ random: () => 0.5, later: (call) => call() })

/** A book of alpha with these lines, which are numbered here. */
function bookOf(...lines: readonly (object | string)[]) {
  const disk = newDisk()
  disk.makeFolder('/island/alpha')
  const file = disk.create('/island/alpha/messagebook.jsonl')
  const text = lines.map((line, i) =>
    typeof line === 'string' ? line : JSON.stringify({ v: 1, seq: i + 1, at: 9, me: 'alpha', ...line }),
  )
  file.write(new TextEncoder().encode(text.join('\n')), 0)
  return openBook(disk, '/island/alpha')
}

const received = (type: string, ballot: readonly [number, string] | null, more: object = {}, from = 'beta.2') => ({
  dir: 'received',
  from,
  to: 'alpha',
  type,
  ballot,
  ...more,
})
const sent = (type: string, ballot: readonly [number, string] | null, more: object = {}, to = 'beta.2') => ({
  dir: 'sent',
  from: 'alpha',
  to,
  type,
  ballot,
  ...more,
})

const ALL = [
  ENTERED,
  sent('NextBallot', [3, 'alpha'], { after: 4 }),
  received('LastVote', [3, 'alpha'], {
    after: 4,
    passedTo: 4,
    range: [5, null],
    votes: [
      [5, [2, 'beta'], PUT('a,b')],
      [6, [1, 'gamma'], null],
    ],
    passed: [[7, PUT('c')]],
  }),
  received('LastVote', [3, 'alpha'], { after: 4, passedTo: 4, range: [5, 9], votes: [], passed: [] }, 'gamma'),
  sent('BeginBallot', [3, 'alpha'], {
    quorum: ['alpha', 'beta.2'],
    decrees: [
      [5, PUT('a,b')],
      [6, null],
    ],
  }),
  '{"seq":6,"torn',
  sent('Voted', [3, 'alpha'], { numbers: [5, 6] }, 'alpha'),
  received('Voted', [3, 'alpha'], { numbers: [5, 6] }),
  received('Refused', [3, 'alpha'], { promised: [4, 'gamma'], of: 'BeginBallot' }, 'gamma'),
  received('Refused', [3, 'alpha'], { promised: [4, 'gamma'], of: 'NextBallot' }, 'gamma'),
  received('NextBallot', [4, 'gamma'], { after: 4 }, 'gamma'),
  received('BeginBallot', [4, 'gamma'], { quorum: ['gamma', 'alpha'], decrees: [[8, PUT('say "d"')]] }, 'gamma'),
  received('Success', [4, 'gamma'], { upTo: 8, decrees: [[8, PUT('e')]] }, 'gamma'),
  received('Failed', [4, 'gamma'], {}, 'gamma'),
  sent('Success', null, { upTo: 4, decrees: [[4, PUT('f')]] }, 'alpha'),
  received('Page', null, { passedTo: 4, decrees: [[4, PUT('f')]] }),
] as const

test('A messagebook as prose, a line for each message', () => {
  expect([...bookProse(bookOf(...ALL))].join('\n')).toBe(`\
1  alpha enters the chamber of gamma, alpha, beta.2: last tried -, next ballot 2:beta, passed up to 4
2  to beta.2: NextBallot 3:alpha for all after 4
3  from beta.2: LastVote for 3:alpha, speaking of 5 and all after, passed up to 4: votes: 5 put x a,b in 2:beta, 6 olive-day in 1:gamma; passed: 7 put x c
4  from gamma: LastVote for 3:alpha, speaking of 5 to 9, passed up to 4: no votes
5  to beta.2: BeginBallot 3:alpha on 5 put x a,b, 6 olive-day; it rests on alpha, beta.2
7  alpha itself: Voted in 3:alpha for 5 to 6
8  from beta.2: Voted in 3:alpha for 5 to 6
9  from gamma: Refused BeginBallot 3:alpha: 4:gamma is promised
10  from gamma: Refused NextBallot 3:alpha: 4:gamma is promised
11  from gamma: NextBallot 4:gamma for all after 4
12  from gamma: BeginBallot 4:gamma on 8 put x say "d"; it rests on gamma, alpha
13  from gamma: Success in 4:gamma: passed up to 8, which is 8 put x e
14  from gamma: Failed 4:gamma
15  alpha itself: its ledger holds as passed, learnt: 4 put x f
16  from beta.2: Page of passed decrees, 4 put x f`)
})

test('As the first program wrote it: received messages with all seven codes, ballots as numbers', () => {
  // The ranks of the three are alpha 0, beta 1, gamma 2.
  expect([...bookFirst(bookOf(...ALL))].join('\n')).toBe(`\
from,code,ballot,decree
beta,1,7,"put x a,b"
beta,1,5,olive-day
gamma,1,-1,-1
beta,2,9,"put x a,b"
beta,2,9,olive-day
gamma,3,9,-1
gamma,1,14,-1
gamma,2,14,"put x say ""d"""
gamma,3,14,put x e
gamma,4,14,-1`)
})

test('A late vote is for the decree of its own ballot, not for that of a later one', () => {
  const book = bookOf(
    ENTERED,
    sent('BeginBallot', [3, 'alpha'], {
      quorum: [],
      decrees: [
        [5, PUT('X')],
        [6, PUT('Z')],
      ],
    }),
    // Meanwhile beta presided and had a vote for another decree as 5, to which the next ballot of alpha is bound.
    sent('BeginBallot', [5, 'alpha'], { quorum: [], decrees: [[5, PUT('Y')]] }),
    received('Voted', [3, 'alpha'], { numbers: [5, 6] }, 'gamma'),
    received('Voted', [5, 'alpha'], { numbers: [5, 5] }),
  )
  expect([...bookFirst(book)].slice(1)).toEqual(['gamma,2,9,put x X', 'gamma,2,9,put x Z', 'beta,2,15,put x Y'])
})

test('The decrees that a president has begun are kept up to a limit: the last 2 α to 4 α, and so many characters', () => {
  const begin = (number: number, value: string) =>
    sent('BeginBallot', [3, 'alpha'], { quorum: [], decrees: [[number, PUT(value)]] })
  // α is 8. The lines to two peers for the same decree count once.
  const begunDecrees = Array.from({ length: 33 }, (_, i) => [begin(i + 1, 'v'), begin(i + 1, 'v')]).flat()
  const votes = received('Voted', [3, 'alpha'], { numbers: [16, 17] })
  expect([...bookFirst(bookOf(ENTERED, ...begunDecrees, votes))].slice(1)).toEqual(['beta,2,9,-1', 'beta,2,9,put x v'])
  const begun = new BegunDecrees(100)
  begun.setWindow(8)
  for (const number of [1, 2, 3]) begun.add('3:alpha', number, () => `${number}`.repeat(40))
  expect([1, 2, 3].map((number) => begun.textOf('3:alpha', number)?.length)).toEqual([undefined, 40, 40])
})

test('As JSON: the lines that can be parsed, as they stand in the file', () => {
  const lines = [...bookJson(bookOf(...ALL))]
  expect(lines).toHaveLength(ALL.length - 1)
  expect(JSON.parse(lines[2] ?? '')).toMatchObject({ seq: 3, type: 'LastVote', range: [5, null] })
})

test('Digests are shown in the place of decrees, and that of an olive-day is recognised', () => {
  const olive = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'
  const book = bookOf(
    ENTERED,
    received('BeginBallot', [4, 'gamma'], {
      quorum: [],
      decrees: [
        [8, 'ab'],
        [9, olive],
      ],
    }),
  )
  expect([...bookFirst(book)].slice(1)).toEqual(['beta,2,14,ab', 'beta,2,14,olive-day'])
})

test('A refused heartbeat has a type of its own; a decree of a custom law is shown by the kind of its envelope', () => {
  const session = Buffer.from(encodeEnvelope({ kind: 'session', time: 5, uniqueId: 0 })).toString('base64')
  const book = bookOf(
    received('RefusedBeat', [1, 'alpha'], { promised: [2, 'gamma'] }),
    received('Page', null, { passedTo: 4, decrees: [[4, { b64: session }]] }),
  )
  expect([...bookProse(book)]).toEqual([
    '1  from beta.2: Refused Beat 1:alpha: 2:gamma is promised',
    '2  from beta.2: Page of passed decrees, 4 session',
  ])
  expect([...bookFirst(book)]).toEqual(['from,code,ballot,decree'])
})

test('Decrees of feature levels 2 and 3 can be read', () => {
  const limit = limitBody(2 ** 30)
  const decrees = [
    encodeEnvelope({ kind: 'raise', level: 2 }),
    encodeEnvelope({ kind: 'session', time: 5, uniqueId: SESSION_ID_MIN }),
    encodeEnvelope({ kind: 'decree', session: SESSION_ID_MIN, seq: 1, acked: 0, time: 5, body: limit }),
    encodeEnvelope({ kind: 'save' }),
  ].map((decree, i) => [i + 1, decreeJson(decree, KeyValueLaw.NAME)])
  expect([...bookProse(bookOf(received('Page', null, { passedTo: 3, decrees })))]).toEqual([
    '1  from beta.2: Page of passed decrees, 1 raise the feature level to 2, 2 session, 3 limit 1073741824, 4 save a snapshot',
  ])
})

test('Decrees of feature level 3 can be read', () => {
  const petition = (body: Uint8Array) => encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 5, body })
  const decrees = [
    petition(leaseBody(5_000)),
    petition(lockBody('l', { lease: 1, permits: 1, value: '', wait: true })),
    petition(transactBody({ then: [{ delete: 'k' }] })),
    encodeEnvelope({ kind: 'inquire', time: 5, uniqueId: 0, body: renewQuestion([1]) }),
    encodeEnvelope({ kind: 'expire', ballot: [1, 'beta', 1], leases: [1] }),
  ].map((decree, i) => [i + 1, decreeJson(decree, KeyValueLaw.NAME)])
  const texts = [
    '1 lease for 5000 ms',
    '2 lock l for lease 1',
    '3 transact {"if":[],"then":[{"delete":"k"}],"else":[]}',
    '4 inquire {"renew":[1]}',
    '5 expire leases 1',
  ]
  expect([...bookProse(bookOf(received('Page', null, { passedTo: 5, decrees })))]).toEqual([
    `1  from beta.2: Page of passed decrees, ${texts.join(', ')}`,
  ])
})

test('Lines of unknown types are skipped', () => {
  expect([...bookProse(bookOf(received('Later', [1, 'beta']), received('Failed', [1, 'beta'])))]).toEqual([
    '2  from beta.2: Failed 1:beta',
  ])
})

test('Where there is no messagebook, the error says how to have one', () => {
  expect(() => openBook(newDisk(), '/island/alpha')).toThrow(
    'there is no messagebook in /island/alpha: a priest keeps one that was started with --messagebook (also of `up`)',
  )
})

test('For the folder of an island the error names a messagebook in it, though other folders cannot be read', () => {
  const disk = newDisk()
  disk.create('/island/island.json')
  disk.makeFolder('/island/alpha/ledger')
  jest.spyOn(disk, 'list').mockImplementation((folder) => {
    if (folder === '/island/alpha') throw Object.assign(new Error('not permitted'), { code: 'EACCES' })
    return SimulatedDisk.prototype.list.call(disk, folder)
  })
  disk.makeFolder('/island/beta')
  disk.create('/island/beta/messagebook.jsonl')
  expect(() => openBook(disk, '/island')).toThrow('there is no messagebook in /island: there is one in /island/beta')
})

test('Any decree is shown on one line of prose', () => {
  const [line = ''] = bookProse(bookOf(received('Page', null, { passedTo: 4, decrees: [[4, PUT('f\n\u001b[2J')]] })))
  expect(line).toContain('4 put x f\\n\\u001b[2J')
})
