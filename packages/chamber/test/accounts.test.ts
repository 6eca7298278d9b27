import { type ClientCounts, type ClientList, isBystander, type ListedClient, untoldClients } from '@paxon/wire'
import { type Circumstances, proposedLimits, useBetween, whyNoLimit } from '../src/live/account-use.js'
import { topFolders } from '../src/live/team.js'

const NOTHING: ClientCounts = { reads: 0, writes: 0, refusals: 0, connects: 0, writtenBytes: 0, sentBytes: 0 }

function clientOf(counts: Partial<ClientCounts>, more: Partial<ListedClient> = {}): ListedClient {
  const done = { ...NOTHING, ...counts }
  const who = { via: 'socket', name: 'worker.js', host: null, pid: 1, release: null, address: '10.0.0.1:1' } as const
  const keeps = { watches: 0, leaseCount: 0, leases: [], lockCount: 0, locks: [] }
  const use = { connections: 1, ageMs: 600_000, idleMs: 0, recent: done, total: done, lastKey: null }
  return { ...who, ...keeps, ...use, entry: 'billing', isAccount: true, priests: ['alpha'], ...more }
}

const listOf = (...clients: ListedClient[]): ClientList => ({ clients, recentMs: 50_000, leftOut: 0, untold: [] })
const WRITER = { writes: 100_000 }

test.each<[string, ListedClient, Partial<Circumstances>, RegExp | null]>([
  ['an account that writes', clientOf(WRITER), {}, null],
  ['an account that reads what it writes', clientOf({ ...WRITER, reads: 100_000 }), {}, null],
  ['an account with few and large writes', clientOf({ writes: 50, writtenBytes: 5e7, reads: 5_000 }), {}, null],
  ['a flood of reads', clientOf({ writes: 50, reads: 5_000 }), {}, /only writes.*account remove billing/],
  ['a flood of large lists', clientOf({ writes: 50, reads: 50, sentBytes: 5e7 }), {}, /only writes/],
  ['the main secret', clientOf(WRITER, { entry: null, isAccount: undefined }), {}, /has the main secret/],
  ['an entry', clientOf(WRITER, { isAccount: undefined }), {}, /entry billing in the rights file/],
  ['an older level', clientOf(WRITER, { entry: null }), { level: 8 }, /level 9.* has 8/],
  ['no secret', clientOf(WRITER, { entry: null }), { hasSecret: false }, /without a main secret/],
  ["a team's URL", clientOf(WRITER), { isTeam: true }, /rights of a team/],
  ['no majority', clientOf(WRITER), { hasMajority: false }, /without a majority/],
])('whether a limit helps: %s', (_, client, circumstances, why) => {
  const page = { isTeam: false, hasSecret: true, hasMajority: true, level: 9, ...circumstances }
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

test('the use of an account is not guessed when a priest has forgotten its counts or has come back', () => {
  const [earlier, later] = [100, 300].map((writes) => listOf(clientOf({ writes }))) as [ClientList, ClientList]
  const use = (one: ClientList, other: ClientList) =>
    useBetween('billing', { list: one, at: 0 }, { list: other, at: 2_000 })
  expect(use(earlier, later)).toEqual({ ...NOTHING, writes: 100 })
  expect(use(later, earlier)).toBeNull()
  expect(use({ ...earlier, untold: [untoldClients('beta', 'no answer')] }, later)).toBeNull()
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
