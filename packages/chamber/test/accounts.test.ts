import { type ClientCounts, isBystander, type ListedClient } from '@paxon/wire'
import { type Circumstances, proposedLimits, ratesOf, whyNoLimit } from '../src/live/account-use.ts'
import { topFolders } from '../src/live/team.ts'
import { clientOf, listOf } from './listed-clients.ts'

const WRITER = { writes: 100_000 }

test.each<[string, ListedClient, Partial<Circumstances>, RegExp | null]>([
  ['an account that writes', clientOf(WRITER), {}, null],
  ['an account that reads what it writes', clientOf({ ...WRITER, reads: 100_000 }), {}, null],
  ['an account with few and large writes', clientOf({ writes: 50, writtenBytes: 5e7, reads: 5_000 }), {}, null],
  ['a flood of reads', clientOf({ writes: 50, reads: 5_000 }), {}, /only writes.*account remove billing/],
  ['a flood of large lists', clientOf({ writes: 50, reads: 50, sentBytes: 5e7 }), {}, /only writes/],
  ['the main secret', clientOf(WRITER, { entry: null, isAccount: undefined }), {}, /has the main secret/],
  ['an entry', clientOf(WRITER, { isAccount: undefined }), {}, /entry billing in the rights file/],
  ['no secret', clientOf(WRITER, { entry: null }), { hasSecret: false }, /without a main secret/],
  ["a team's URL", clientOf(WRITER), { isTeam: true }, /rights of a team/],
  ['no majority', clientOf(WRITER), { hasMajority: false }, /without a majority/],
])('whether a limit helps: %s', (_, client, circumstances, why) => {
  const page = { isTeam: false, hasSecret: true, hasMajority: true, level: 10, ...circumstances }
  expect(whyNoLimit(client, page)).toEqual(why && expect.stringMatching(why))
})

test('a proposal is a tenth of what the account writes, and loosens no limit', () => {
  const account = { name: 'billing', read: [], write: [], rate: null, bandwidth: null, isRotating: false }
  const young = clientOf({ writes: 2_000, writtenBytes: 2 ** 23 }, { ageMs: 2_000 })
  const list = listOf(clientOf(WRITER), young, clientOf({ writes: 1e9 }, { isAccount: undefined }))
  expect(proposedLimits(account, list)).toEqual({ rate: 300, bandwidth: 400 * 1_024 })
  expect(proposedLimits(account, listOf())).toEqual({ rate: 10, bandwidth: 10 * 1_024 })
  expect(proposedLimits({ ...account, rate: 3, bandwidth: 1_500 }, list)).toEqual({ rate: 3, bandwidth: 1_500 })
})

test.each<[string, ListedClient, number | undefined]>([
  ['since the earlier list', clientOf({ writes: 330, passed: 180 }, { address: '10.0.0.1:2' }), 40],
  ['of the last minute if a priest has forgotten its counts', clientOf({ writes: 50 }), 1],
  [
    'of the last minute if another priest tells of it too',
    clientOf({ writes: 500 }, { priests: ['alpha', 'beta'] }),
    10,
  ],
])('the rate of passed writes is %s', (_, client, passed) => {
  const earlier = { list: listOf(clientOf({ writes: 100 })), agoMs: 2_000 }
  expect(ratesOf(listOf(client), earlier).map(({ rates }) => rates.passed)).toEqual([passed])
})

test.each<[string, Partial<ClientCounts>, Partial<ListedClient>, boolean]>([
  ['an open console', { reads: 120, connects: 30 }, { name: 'parliament console' }, true],
  ['a command that has ended', { writes: 2 }, { name: 'parliament put', connections: 0 }, true],
  ['a connection that ended before its hello', { connects: 1 }, { name: null, connections: 0 }, true],
  ['a command that runs', {}, { name: 'parliament watch' }, false],
  ['a loop of commands', { writes: 60 }, { name: 'parliament put', connections: 0 }, false],
  ['a large import', { writes: 2, writtenBytes: 1e6 }, { name: 'parliament import', connections: 0 }, false],
  ['a killed command whose lock is held', {}, { name: 'parliament lock', connections: 0, lockCount: 1 }, false],
  ['a flooder with the name of the console', { reads: 50_000 }, { name: 'parliament console' }, false],
  ['a program that has left', { reads: 1 }, { connections: 0 }, false],
  ['a program without a name that has left', { reads: 1 }, { name: null, connections: 0 }, false],
])('whether the busiest clients leave it out: %s', (_, counts, more, isLeftOut) => {
  expect(isBystander(clientOf(counts, more))).toBe(isLeftOut)
})

test("a team's outermost prefixes are its folders, until a prefix is within one", () => {
  const folders = (read: string[], prefix: string) =>
    topFolders({ name: 'shop', rights: { isAccount: true, read, write: [], rate: null, bandwidth: null } }, prefix)
  const read = ['cfg/', 'cfg/db/', 'teams/a/', 'teams/b/']
  expect(['', 'teams/', 'other', 'cfg/', 'teams/a/x'].map((prefix) => folders(read, prefix))).toEqual([
    ['cfg/', 'teams/a/', 'teams/b/'],
    ['teams/a/', 'teams/b/'],
    [],
    null,
    null,
  ])
  expect([folders([''], ''), topFolders(null, ''), topFolders({ name: 'old', rights: null }, '')]).toEqual([
    null,
    null,
    null,
  ])
})
