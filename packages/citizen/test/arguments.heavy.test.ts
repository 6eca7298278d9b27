import { ParliamentError } from '@paxon/wire'
import { onePriest } from '../../../testing/citizen/fake-priest.ts'
import { Citizen, type CitizenOptions } from '../src/index.ts'

// What programs without types hand over, or read from their environment.

/** A call that rejects for wrong arguments. One that gives values to a loop rejects when it is asked for the first. */
type CallName = Exclude<
  keyof Citizen,
  | 'accounts'
  | 'close'
  | 'inTouch'
  | 'onTouch'
  | 'setTls'
  | 'json'
  | 'law'
  | 'list'
  | 'locks'
  | 'mirror'
  | 'watch'
  | 'history'
  | 'past'
  | 'watchLock'
  | symbol
>
type Untyped = Readonly<
  Record<CallName, (...args: readonly unknown[]) => Promise<unknown> | AsyncIterableIterator<unknown>>
>

async function call(citizen: Citizen, name: CallName, args: readonly unknown[]): Promise<unknown> {
  const given = (citizen as unknown as Untyped)[name](...args)
  return await ('next' in given ? given.next() : given)
}

const HALF = 'a\uD83D'
const nothing = () => {}
const put = { put: 'a', value: 'b' }

const CALLS: readonly (readonly [call: CallName, args: readonly unknown[], named: RegExp])[] = [
  ['put', [], /^key .*undefined/],
  ['put', ['k'], /^value .*undefined/],
  ['put', ['k', 5], /^value .*5/],
  ['put', ['k', { a: 1 }], /^value .*object/],
  ['put', [5, 'v'], /^key .*5/],
  ['put', [HALF, 'v'], /^key .*surrogate/],
  ['delete', [], /^key /],
  ['delete', [HALF], /^key .*surrogate/],
  ['get', [], /^key /],
  ['get', [HALF], /^key .*surrogate/],
  ['get', ['k', { atLeast: '5' }], /^atLeast .*"5"/],
  ['get', ['k', { level: 'Local' }], /^level .*"Local".*local/],
  ['get', ['k', { levl: 'local' }], /"levl".*level/],
  ['get', ['k', { atleast: 5 }], /"atleast".*atLeast/],
  ['cas', ['k'], /cas .*undefined/],
  ['cas', ['k', null], /cas .*null/],
  ['cas', ['k', {}], /^to .*undefined/],
  ['cas', ['k', { to: 'v' }], /"if".*"ifVersion".*"ifAbsent"/],
  ['cas', ['k', { to: 'v', if: null }], /^if .*null/],
  ['cas', [HALF, { to: 'v', ifAbsent: true }], /^key .*surrogate/],
  ['cas', ['k', { to: 'v', ifVersion: '7' }], /"ifVersion"/],
  ['cas', ['k', { to: 'v', ifabsent: true }], /"ifabsent".*ifAbsent/],
  ['cas', ['k', { to: 'v', ifVersion: 7, ifAbsent: true }], /one condition/],
  ['cas', ['k', { to: 'v', ifVersion: null, ifAbsent: true }], /one condition/],
  ['cas', ['k', { to: 'v', ifVersion: null, if: 'w' }], /one condition/],
  ['cas', ['k', { to: 'v', if: 'w', version: 7 }], /"version".*ifVersion/],
  ['cas', ['k', { to: 'v', if: 'w', unless: 'x' }], /"unless".*ifVersion/],
  ['putAll', [[['k', 'v', { nx: true }]]], /"nx".*use put/],
  ['transact', [{ then: [{ ...put, ifAbsent: true }] }], /^then\[0\] .*"ifAbsent"/],
  ['transact', [{ then: [], else: [{ delete: 'a', version: 7 }] }], /^else\[0\] .*"version"/],
  ['transact', [{ then: [], if: [{ key: 'a', is: 'b', version: null }] }], /"if" 1 .*version/],
  ['acquire', ['l', { ifAvailable: true }], /"ifAvailable".*waitMs/],
  ['deletePrefix', [], /^prefix .*undefined/],
  ['deletePrefix', [''], /^prefix .*empty/],
  ['deletePrefix', [{ prefix: 'a/' }], /^prefix /],
  ['putAll', [{ k: 'v' }], /^entries .*Object\.entries/],
  ['putAll', [['kv']], /^Entry 0 /],
  ['putAll', [Object.entries({ a: 'v', b: 3 })], /^Entry 1, "b".*value/],
  ['putAll', [Object.entries({ a: 'v', '': 'v' })], /^Entry 1, .*key/],
  ['putAll', [Array(2).fill(['k', 'v'])], /"k" twice/],
  ['putAll', [[], { onProgress: true }], /^onProgress /],
  ['limitPrefix', [], /prefix is undefined/],
  ['limitPrefix', ['', 1], /"prefix", a string of 1 to/],
  ['limitPrefix', ['a/'], /"bytes".*or null.*"a\/"/],
  ['limitPrefix', ['a/', 0], /"bytes".*from 1.*"a\/"/],
  ['limitPrefix', ['a/', '16MiB'], /"bytes".*"a\/"/],
  ['limitPrefix', ['a\ud800', 1], /half of a character/],
  ['limitMemory', [2 ** 20, { prefix: 'a/' }], /call limitPrefix/],
  ['limitRecords', ['64MiB'], /"bytes".*1048576/],
  ['limitMemory', [], /"bytes".*1048576/],
  ['limitMemory', ['512MB'], /"bytes".*1048576/],
  ['propose', [], /body .*undefined/],
  ['propose', ['text'], /body .*"text".*TextEncoder/],
  ['inquire', [[1, 2]], /question .*list/],
  ['put', ['k', 'v', { lease: '7' }], /^lease .*"7".*lease\(\)/],
  ['put', ['k', 'v', { lease: null }], /^lease .*null/],
  ['put', ['k', 'v', { leese: 7 }], /"leese".*lease/],
  ['put', ['k', 'v', { leaseId: 7 }], /"leaseId".*lease/],
  ['put', ['k', 'v', { ttl: 5_000 }], /"ttl".*ttlMs/],
  ['put', ['k', 'v', { ttlMs: '5000' }], /^ttlMs .*"5000"/],
  ['put', ['k', 'v', { EX: 5 }], /"EX".*ttlMs/],
  ['put', ['k', 'v', { expiresIn: '5s' }], /"expiresIn".*ttlMs/],
  ['cas', ['k', { to: 'v', ifAbsent: true, lease: '7' }], /^lease .*"7"/],
  ['cas', ['k', { to: 'v', ifAbsent: true }, { lease: '7' }], /^lease .*"7"/],
  ['cas', ['k', { to: 'v', ifAbsent: true, lease: 7 }, { lease: 8 }], /lease 7 .*lease 8/],
  ['update', ['k', nothing, { lease: '7' }], /^lease .*"7"/],
  ['update', [], /^change .*undefined/],
  ['update', ['k', 'v'], /^change .*"v".*function/],
  ['update', [5, nothing], /^key .*5/],
  ['expire', ['k', 30], /30.*ttlMs.*seconds/],
  ['expire', ['k'], /no ttlMs/],
  ['expire', ['k', {}], /no ttlMs/],
  ['expire', ['k', { ttlMs: undefined }], /no ttlMs/],
  ['expire', ['k', { ttl: 30 }], /"ttl".*ttlMs/],
  ['expire', ['k', { ttlMs: 0 }], /^ttlMs .*0/],
  ['expire', ['k', { ttlMs: '5000' }], /^ttlMs .*"5000"/],
  ['expire', ['k', { ttlMs: 5_000, if: 'ada' }], /"if".*expire/],
  ['expire', [5, { ttlMs: 5_000 }], /^key .*5/],
  ['put', ['k', 'v', { ttlMS: 5 }], /"ttlMS".*mean ttlMs/],
  ['put', ['k', 'v', { keepTtl: true }], /"keepTtl"/],
  ['cas', ['k', { to: 'v', ifAbsent: true, ttl: 5 }], /"ttl".*mean ttlMs/],
  ['increment', ['k', { amount: 700 }], /"amount".* by/],
  ['delete', ['k', { lease: 7 }], /"lease"/],
  ['deletePrefix', ['k', { ttlMs: 7 }], /"ttlMs"/],
  ['expire', ['k', { ttlMs: 7, lease: 7 }], /"lease".*put/],
  ['page', [{}, { reverse: true }], /"reverse"/],
  ['acquire', ['l', { holdMS: 5 }], /"holdMS".*mean holdMs/],
  ['changeRoll', [{ add: ['delta'], remov: ['alpha'] }], /"remov".*mean remove/],
  ['put', ['k', 'v', { ttlMs: null }], /^ttlMs .*null/],
  ['waitFor', ['k', nothing], /"k".*key.*prefix/],
  ['waitFor', [{ key: 'k' }], /^condition .*undefined/],
  ['waitFor', [{ key: 'k' }, nothing, { waitMs: 5 }], /"waitMs".*AbortSignal/],
  ['transact', [], /transaction .*undefined/],
  ['transact', [[put]], /transaction .*list/],
  ['transact', [{}], /^then .*undefined.*list/],
  ['transact', [{ then: put }], /^then .*object.*list/],
  ['transact', [{ then: null }], /^then .*null.*list/],
  ['transact', [{ then: [put], if: { key: 'a', is: null } }], /^if .*object.*list/],
  ['transact', [{ then: [put], iff: [{ key: 'a', is: null }] }], /"iff".*if/],
  ['transact', [{ then: [put], when: [] }], /"when"/],
  ['transact', [{ then: ['a'] }], /^then\[0\] .*"a".*object/],
  ['transact', [{ then: [put, {}] }], /"then" 2 .*put/],
  ['transact', [{ then: [{ ...put, delete: 'c' }] }], /"then" 1 .*one of/],
  ['transact', [{ then: [{ ...put, lese: 7 }] }], /^then\[0\] .*"lese".*lease/],
  ['transact', [{ then: [{ ...put, lease: '7' }] }], /^then\[0\]\.lease .*"7"/],
  ['transact', [{ then: [{ put: 'a', value: 5 }] }], /^then\[0\]\.value .*5.*string/],
  ['transact', [{ then: [{ get: HALF }] }], /^then\[0\]\.get .*surrogate/],
  ['transact', [{ then: [], else: [{ get: '' }] }], /"else" 1 .*key/],
  ['transact', [{ then: [], if: [{ key: 'a', is: 5 }] }], /^if\[0\]\.is .*5.*string/],
  ['transact', [{ then: [], if: [{ key: 'a' }] }], /"if" 1 .*version/],
  ['transact', [{ then: [], if: [{ key: 'a', version: '7' }] }], /"if" 1 .*version/],
  ['transact', [{ then: [], if: [{ held: 'l', token: '7' }] }], /"if" 1 .*token/],
  // The types allow these, and what was left out would change what the transaction means.
  ['transact', [{ then: [], if: [{ key: 'a', is: 'b', token: 7 }] }], /^if\[0\] .*"token".*"held"/],
  ['transact', [{ then: [], if: [{ held: 'l', token: 7, is: 'b' }] }], /^if\[0\] .*"is".*"key"/],
  ['transact', [{ then: [{ delete: 'a', value: 'b' }] }], /^then\[0\] .*"value".*"put"/],
  ['transact', [{ then: [], else: [{ get: 'a', lease: 7 }] }], /^else\[0\] .*"lease".*"put"/],
  ['transact', [{ then: Array(2_049).fill(put) }], /2049 .*2048/],
  ['transact', [{ if: [{ key: 'a', after: 1 }], then: [] }], /"after"/],
  ['transact', [{ if: [{ key: 'a', below: 1.5 }], then: [] }], /if\[0\].below is 1.5/],
  ['transact', [{ if: [{ key: 'a', above: 1, is: '2' }], then: [] }], /"above"/],
  ['lease', [{ ttlMs: '5000' }], /^ttlMs .*"5000"/],
  ['lease', [{ ttlMs: 999 }], /^ttlMs .*999.*1000/],
  ['lease', [{ ttlMs: 1e9 }], /^ttlMs .*86400000/],
  ['lease', [{ ttl: 5_000 }], /"ttl".*ttlMs/],
  ['lease', [5_000], /options .*5000/],
  ['lock', [], /^work .*undefined/],
  ['lock', ['l'], /^work .*undefined.*function/],
  ['lock', ['l', { ttlMs: 5_000 }, nothing], /^work .*object.*function/],
  ['lock', [5, nothing], /^name .*5/],
  ['lock', ['', nothing], /^name .*empty/],
  ['lock', [HALF, nothing], /^name .*surrogate/],
  ['lock', ['l', nothing, { ttlMs: '5000' }], /^ttlMs .*"5000"/],
  ['lock', ['l', nothing, { ttlMs: 10 }], /^ttlMs .*10,.*1000/],
  ['acquire', [], /^name .*undefined/],
  ['acquire', ['l', { waitMs: '0' }], /^waitMs .*"0".*Number/],
  ['acquire', ['l', { waitMs: -1 }], /^waitMs .*-1/],
  ['acquire', ['l', { waitMs: null }], /^waitMs .*null/],
  ['acquire', ['l', { wait: 0 }], /"wait".*waitMs/],
  ['acquire', ['l', { ttl: 5_000 }], /"ttl".*ttlMs/],
  ['acquire', ['l', { timeout: 0 }], /"timeout".*waitMs.*deadlineMs/],
  ['put', ['k', 'v', { held: { name: 'l', token: 3 } }], /"held".*\{ lock \}/],
  ['put', ['k', 'v', { leader: { name: 'l', token: 3 } }], /"leader".*\{ lock \}/],
  ['put', ['k', 'v', { lock: Promise.resolve() }], /^lock .*await/],
  ['put', ['k', Promise.resolve('v')], /^value .*await(?!.*json)/],
  ['acquire', ['l', { permits: 0 }], /^permits .*0.*1000/],
  ['acquire', ['l', { permits: '3' }], /^permits .*"3"/],
  ['acquire', ['l', { value: 5 }], /^value .*5(?!.*json)/],
  ['leaders', [], /^name .*undefined/],
  ['leaders', [''], /^name .*empty/],
  ['acquire', ['l', { mode: 'read' }], /^mode .*"read".*shared/],
  ['acquire', ['l', { mode: 'shared', permits: 2 }], /^permits .*2.*mode/],
  ['listLocks', ['jobs/'], /range .*"jobs\/".*prefix/],
  ['listLocks', [{ name: 'l' }], /"name".*range .*prefix/],
  ['freeLock', ['l'], /holder .*undefined/],
  ['freeLock', ['l', { lease: 3 }], /^token .*undefined/],
  ['freeLock', ['l', { token: '4' }], /^token .*"4"/],
  ['freeLock', ['l', { token: 4, lease: 0 }], /^lease .*0/],
  ['freeLock', ['l', { token: 4, all: 'false' }], /^all .*"false"/],
  ['freeLock', ['l', { token: 4, lease: 3, all: true }], /lease and all/],
  ['lockStatus', [], /^name .*undefined/],
  ['lockStatus', [''], /^name .*empty/],
  ['page', [], /range .*undefined/],
  ['page', ['nodes/'], /range .*"nodes\/".*prefix/],
  ['page', [['nodes/']], /range .*list/],
  ['page', [{ prefix: 5 }], /^prefix .*5/],
  ['page', [{ perfix: 'a' }], /"perfix".*prefix/],
  ['page', [{ startsWith: 'a' }], /"startsWith".*range .*prefix/],
  ['page', [{ prefix: HALF }], /^prefix .*surrogate/],
  ['page', [{}, { limit: '10' }], /^limit .*"10"/],
  ['page', [{}, { limit: 0 }], /^limit .*0/],
  ['page', [{}, { values: 'false' }], /^values .*"false"/],
  ['page', [{}, { after: 'k' }], /^after .*"k".*next/],
  ['page', [{}, { after: Object.create(null) }], /^after .*object.*next/],
  ['page', [{}, { level: 'decree' }], /level "decree"/],
]

/** What follows the other arguments of every call. */
const OPTIONS: readonly (readonly [options: unknown, named: RegExp])[] = [
  [null, /options .*null/],
  [5_000, /options .*5000/],
  [() => {}, /options .*function/],
  [[5_000], /options .*list/],
  [Promise.resolve({ name: 'l', token: 3 }), /options .*await/],
  [{ deadlineMs: '5000' }, /^deadlineMs .*"5000".*number/],
  [{ deadlineMs: Number.NaN }, /^deadlineMs .*NaN/],
  [{ deadlineMs: null }, /^deadlineMs .*null/],
  [{ deadlineMS: 5 }, /"deadlineMS".*deadlineMs/],
  [{ deadline: 5 }, /"deadline".*deadlineMs/],
  [{ timeout: 5 }, /"timeout".*deadlineMs/],
  [{ signal: null }, /^signal .*null/],
  [{ signal: new AbortController() }, /^signal .*AbortController/],
  [{ singal: new AbortController().signal }, /"singal".*signal/],
  [{ ifVersion: 7 }, /"ifVersion"/],
  [{ dryRun: true }, /"dryRun"/],
  [{ n: null }, /"n"/],
  [new AbortController().signal, /\{ signal \}/],
  [new Map([['deadlineMs', 5]]), /options .*object/],
]

const RIGHT: Readonly<Record<CallName, readonly unknown[]>> = {
  backup: [],
  roll: [],
  changeRoll: [{ add: ['delta'] }],
  cancelRollChange: [],
  preside: ['alpha'],
  put: ['k', 'v'],
  increment: ['k'],
  delete: ['k'],
  deletePrefix: ['k'],
  putAll: [[['k', 'v']]],
  cas: ['k', { to: 'v', ifAbsent: true }],
  get: ['k'],
  limitMemory: [2 ** 30],
  limitRecords: [2 ** 27],
  limitPrefix: ['a/', 2 ** 20],
  pauseLaw: [],
  resumeLaw: [],
  propose: [new Uint8Array(1)],
  inquire: [new Uint8Array(1)],
  page: [{}],
  status: [],
  update: ['k', nothing],
  expire: ['k'],
  waitFor: [{ key: 'k' }, nothing],
  atomically: [nothing],
  transact: [{ then: [put] }],
  lease: [],
  lock: ['l', nothing],
  lead: ['l', nothing],
  register: ['k', 'v'],
  consume: ['c', { prefix: 'k' }, nothing],
  acquire: ['l'],
  runOnce: ['l', nothing],
  leaders: ['l'],
  lockStatus: ['l'],
  listLocks: [{}],
  freeLock: ['l', { token: 1 }],
}

/** Only `expire` has an option that must be given. */
const withNeeded = (call: string, options: unknown) =>
  call === 'expire' && options?.constructor === Object ? { ttlMs: 5_000, ...options } : options

const withOptions = Object.entries(RIGHT).flatMap(([call, args]) =>
  OPTIONS.map(([options, named]) => [call as keyof typeof RIGHT, [...args, withNeeded(call, options)], named] as const),
)

test.each([...CALLS, ...withOptions])(
  '%s with %j rejects, names the argument, and sends nothing',
  async (name, args, named) => {
    const { world, alpha, citizen } = onePriest()
    const refused = call(citizen, name, args)
    await expect(refused).rejects.toBeInstanceOf(ParliamentError)
    await expect(refused).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      outcome: 'none',
      message: expect.stringMatching(named),
    })
    await world.pass(100)
    expect(alpha.met).toBe(0)
  },
)

/** These return no promise, so their arguments are refused at the call. */
const ITERATIONS: readonly (readonly [
  call: 'list' | 'watch' | 'history' | 'past' | 'mirror' | 'watchLock' | 'law' | 'json',
  args: readonly unknown[],
  named: RegExp,
])[] = [
  ['list', [], /range .*undefined/],
  ['list', [{ from: 5 }], /^from .*5/],
  // It would list, and then perhaps delete, all keys.
  ['list', [{ key: 'a' }], /"key".*range .*prefix/],
  ['list', [{ from: HALF }], /^from .*surrogate/],
  ['list', [{ to: HALF }], /^to .*surrogate/],
  ['list', [{}, { valuse: false }], /"valuse".*values/],
  ['list', [{}, { limit: -1 }], /^limit .*-1/],
  ['list', [{}, { signal: null }], /^signal .*null/],
  ['list', [{}, { version: 7 }], /"version"/],
  ['watch', [{ key: 'a' }, { ifVersion: 7 }], /"ifVersion"/],
  ['mirror', [{ key: 'a' }, { level: 'decree' }], /^level .*"decree"/],
  ['mirror', [{ key: 'a' }, { after: 7 }], /"after"/],
  ['watchLock', ['l', { singal: 1 }], /"singal".*signal/],
  ['law', [{ levl: 'local' }], /"levl".*level/],
  ['json', ['a/', undefined, { oninvalid: nothing }], /"oninvalid".*onInvalid/],
  ['past', [{ key: 'a' }], /^before .*undefined/],
  ['past', [{ key: 'a' }, { before: 0 }], /^before .*0/],
  ['past', [{ key: 'a' }, { befor: 1 }], /"befor".*before/],
  ['history', [{}], /one key or one prefix/],
  ['history', [{ key: 'a' }, { after: -1 }], /^after .*-1/],
  ['history', [{ key: 'a' }, { aftr: 7 }], /"aftr".*after/],
  ['watch', [], /watch .*undefined/],
  ['watch', ['colour'], /watch .*"colour"/],
  ['watch', [{}], /one key or one prefix/],
  ['watch', [{ key: 'a', prefix: 'a' }], /one key or one prefix/],
  ['watch', [{ key: '' }], /^key .*empty/],
  ['watch', [{ key: HALF }], /^key .*surrogate/],
  ['watch', [{ prefix: HALF }], /^prefix .*surrogate/],
  ['watch', [{ key: 'a', recursive: true }], /"recursive".*watch.*prefix/],
  ['watch', [{ key: 'a' }, { after: '7' }], /^after .*"7"/],
  ['watch', [{ key: 'a' }, { aftr: 7 }], /"aftr".*after/],
  ['watch', [{ key: 'a' }, { deadlineMs: '7' }], /^deadlineMs .*"7"/],
  ['watch', [{ key: 'a' }, { signal: {} }], /^signal .*object/],
]

test.each(ITERATIONS)('%s with %j throws at once, names the argument, and sends nothing', async (call, args, named) => {
  const { world, alpha, citizen } = onePriest()
  const refused = () =>
    (citizen as unknown as Record<string, (...args: readonly unknown[]) => unknown>)[call]?.(...args)
  expect(refused).toThrow(ParliamentError)
  expect(refused).toThrow(expect.objectContaining({ code: 'BAD_REQUEST', message: expect.stringMatching(named) }))
  await world.pass(100)
  expect(alpha.met).toBe(0)
})

test('a text that is longer than a key can be is TOO_LARGE, and named', async () => {
  const { world, alpha, citizen } = onePriest()
  const long = 'k'.repeat(1_025)
  for (const name of ['prefix', 'from', 'to']) {
    const error = expect.objectContaining({ code: 'TOO_LARGE', message: expect.stringMatching(`^${name} .*1024`) })
    expect(() => citizen.list({ [name]: long })).toThrow(error)
    await expect(citizen.page({ [name]: long })).rejects.toEqual(error)
  }
  expect(() => citizen.watch({ prefix: long })).toThrow(expect.objectContaining({ code: 'TOO_LARGE' }))
  await world.pass(100)
  expect(alpha.met).toBe(0)
})

const AT = 'ws://alpha:4701'

test.each<[unknown, string, RegExp]>([
  [undefined, 'BAD_REQUEST', /PARLIAMENT_URL, is probably not set/],
  [null, 'BAD_REQUEST', /probably not set/],
  ['""\n', 'BAD_REQUEST', /probably not set/],
  [[AT], 'BAD_REQUEST', /options .*a list/],
  [{}, 'USAGE', /No address/],
  [{ at: AT, deadlineMs: '5000' }, 'BAD_REQUEST', /^deadlineMs .*"5000"/],
  [{ at: AT, deadlineMS: 5 }, 'BAD_REQUEST', /"deadlineMS".*deadlineMs/],
  [{ at: AT, learn: 'false' }, 'BAD_REQUEST', /^learn .*"false"/],
  [{ at: AT, parliament: 'p' }, 'USAGE', /^parliament .*"p"/],
  [{ at: AT, parliament: null }, 'USAGE', /^parliament .*null/],
  [{ at: AT, secret: 5 }, 'USAGE', /secret .*number/],
])('a citizen with the options %j is refused by its constructor and by connect', async (options, code, named) => {
  const error = expect.objectContaining({ code, outcome: 'none', message: expect.stringMatching(named) })
  expect(() => new Citizen(options as CitizenOptions)).toThrow(error)
  await expect(Citizen.connect(options as CitizenOptions)).rejects.toEqual(error)
})

test('a citizen refuses options that would have no effect where they stand', async () => {
  const { signal } = new AbortController()
  const Untyped = Citizen as unknown as new (...args: unknown[]) => unknown
  expect(() => new Untyped({ at: AT, signal })).toThrow('"signal"')
  expect(() => new Untyped(`paxon://alpha:4701/plain/END`, { signal })).toThrow('"signal"')
  expect(() => new Untyped({ at: AT }, { deadlineMs: 5 })).toThrow(/"deadlineMs".*first argument/)
})

const ALL = Object.entries({ ...RIGHT, list: [{}], watch: [{ key: 'k' }], mirror: [{ key: 'k' }], watchLock: ['l'] })

/** Returns the error with which a call ends if its citizen is closed at once, or null. */
async function errorOf(name: string, args: readonly unknown[], options: object) {
  const { citizen } = onePriest()
  const calling = Promise.try(() => {
    const given = (citizen as unknown as Untyped)[name as CallName](...args, withNeeded(name, options))
    return 'next' in given ? given.next() : given
  })
  citizen.close()
  return await calling.then(
    () => null,
    (error: ParliamentError) => error,
  )
}

test.each(ALL)('%s accepts the options of every call, and takes undefined for absent', async (name, args) => {
  const options = { deadlineMs: 5, signal: new AbortController().signal, failFast: true, unset: undefined }
  expect((await errorOf(name, args, options))?.code).not.toBe('BAD_REQUEST')
})

test.each(ALL)('%s names an unknown option without its value', async (name, args) => {
  const error = await errorOf(name, args, { password: 'hidden' })
  expect(error).toMatchObject({ code: 'BAD_REQUEST', message: expect.stringContaining('"password"') })
  expect(error?.message).not.toContain('hidden')
})

test.each(['get', 'delete', 'put'])('%s of a transaction refuses a condition among its options', async (name) => {
  const { world, citizen } = onePriest()
  await world.until(citizen.put('k', '1'))
  const work = (tx) => tx[name]('k', ...(name === 'put' ? ['2'] : []), { ifVersion: 7 })
  for (const keys of [citizen, citizen.json('')])
    await expect(world.until(keys.atomically(work))).rejects.toThrow('"ifVersion"')
  expect(await world.until(citizen.get('k'))).toMatchObject({ value: '1' })
})

test('undefined counts as absent in the other arguments too', async () => {
  const { world, citizen } = onePriest()
  const unset = { unset: undefined }
  await world.until(citizen.transact({ then: [{ ...put, ...unset }], ...unset }))
  expect(await world.until(citizen.cas('a', { if: 'b', to: 'c', ...unset }))).toMatchObject({ ok: true })
  await world.until(citizen.delete('a', { lease: undefined, ttlMs: undefined } as object))
})

test('characters of two code units are kept, and in a value also half of one', async () => {
  const { world, citizen } = onePriest()
  await world.until(citizen.put('k', HALF))
  expect(await world.until(citizen.cas('k', { if: HALF, to: `${HALF}b` }))).toMatchObject({
    ok: true,
    value: `${HALF}b`,
  })
  await world.until(citizen.put('🏛', '🏺'))
  expect(await world.until(citizen.get('🏛'))).toMatchObject({ value: '🏺' })
})
