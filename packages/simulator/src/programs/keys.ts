import type { Citizen, Lease, TransactRequest, TransactStep, Tx, WriteOptions } from '@paxon/citizen'
import type { TransactOperation } from '@paxon/law'
import { PACKED_RECORDS_LEVEL } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { difference, type Evaluated, type StoreModel, shown, type Transaction } from '../checkers/store-model.ts'
import type { Chance } from '../world/chance.ts'
import { fenceObjection, objectionToLatePassing } from './attempts.ts'
import { NODES } from './locking.ts'
import type { Call, Program } from './program.ts'

/** A few keys that get every kind of lifetime. Their values are JSON, so that typed calls can read them too. */
export const KEYS = 'keys/'
const TEXTS = ['a', 'b', 'c/1', 'c/2']
const COUNTERS = ['n1', 'n2']
/** Outlasts any run. Priests sweep seldom while only such TTLs are left. */
export const LONG_MS = [100_000, 86_400_000] as const

/** Starts the job that makes each write with each of its options, and takes leases for some of them. */
export function keys(program: Program, chance: Chance): void {
  const leases: Lease[] = []
  const ofLeases = chance.split('leases')
  if (program.scene.habit('takes leases', 0.7))
    void program.repeat(ofLeases, () => holdLease(program, ofLeases, (lease) => leases.push(lease)))
  const ofNodes = chance.split('nodes')
  if (program.scene.habit('registers briefly', 0.5))
    void program.repeat(ofNodes, () => registerBriefly(program, ofNodes))
  for (const task of [chance.split(1), chance.split(2)])
    void program.repeat(task, () => writeKey(program, task, program.limits(task), leases.at(task.pick([-1, -1, -2]))))
  const ofBursts = chance.split('bursts')
  if (program.scene.habit('is impatient', 0.4)) void program.repeat(ofBursts, () => burst(program, ofBursts))
}

/** Makes overlapping writes and reads, and gives up many writes in flight, so that unknown outcomes follow each other. */
function burst(program: Program, chance: Chance): Promise<unknown> {
  const { scene, citizen, process } = program
  const one = async () => {
    await program.wait(chance.between(0, 3 * scene.writeMs))
    if (program.isEnding) return
    if (chance.happens(0.4))
      return await program.call('get', (call) => {
        call.settlesEarlier = true
        return citizen.get(KEYS + chance.pick(TEXTS), program.limits(chance))
      })
    const patience = new AbortController()
    process.clock.after(chance.between(0, 1.5 * scene.writeMs), () => patience.abort())
    return await writeKey(program, chance, { signal: patience.signal })
  }
  return Promise.all(Array.from({ length: chance.integer(3, 8) }, one))
}

/** Takes a lease, relies on it for a while, and ends it. */
async function holdLease(program: Program, chance: Chance, offer: (lease: Lease) => void): Promise<void> {
  const { scene, citizen } = program
  const ttlMs = chance.happens(0.2) ? LONG_MS[0] : chance.integer(1_000, scene.ttlMs)
  await program.call('lease', async (call) => {
    const lease = await citizen.lease({ ...program.limits(chance), ttlMs })
    const { id, signal } = lease
    offer(lease)
    program.check(call, (_, { leases }) => difference(leases.after(id, id), ttlMs))
    await program.relying(
      call,
      signal,
      (store, { decree, at }) =>
        store.leases.after(decree, id)
          ? program.objectionToTrust(store, id, at)
          : `it relied on lease ${id} after decree ${decree}`,
      () => program.wait(chance.logBetween(20, 2 * scene.ttlMs), signal),
    )
    if (scene.isQuiet && signal.aborted && !program.isEnding) program.wrong(call, 'it has lost its lease')
    if (chance.happens(0.3)) return await lease[Symbol.asyncDispose]()
    await lease.end()
    const { applied } = scene.world.timeline
    program.check(call, (_, { leases }) => (leases.after(applied, id) === null ? null : `lease ${id} has not ended`))
  })
}

/** Registers a key, and ends the registration soon. */
function registerBriefly(program: Program, chance: Chance): Promise<unknown> {
  const { citizen, scene } = program
  return program.call('register', async (call) => {
    const [key, value] = [NODES + call.tag, JSON.stringify(call.tag)]
    const options = { ...program.lasting(call), deadlineMs: program.plan.deadlineMs }
    const registration = await (chance.happens(0.5)
      ? citizen.json<string>(NODES).register(call.tag, call.tag, options)
      : citizen.register(key, value, options))
    const registered = scene.world.timeline.applied
    await program.wait(chance.logBetween(1, 1_500))
    await (chance.happens(0.5) ? registration.end() : registration[Symbol.asyncDispose]())
    const [ended, mustBeGone] = [scene.world.timeline.applied, scene.isQuiet && !program.isEnding]
    program.check(call, (_, { keys }) => {
      const [first] = keys.of(key)
      if (first?.value?.value !== value || first.value.lease === null || first.from > registered)
        return `${key} was not written with a lease by then`
      return mustBeGone && keys.after(ended, key) !== null ? `${key} outlasts its registration` : null
    })
  })
}

/** What the manual says that a call does. */
interface Meaning<Result> {
  /** The transaction that has the same effect, given the state before the call's decree. */
  readonly as: (old: (key: string) => string | null) => Transaction
  /** Returns the call's result, and what it should be. */
  readonly compare: (result: Result, evaluated: Evaluated, decree: number) => readonly [unknown, unknown]
  /** Whether the call writes nothing if the transaction has no steps, so that its result names an earlier decree. */
  readonly mayOnlyRead?: true
}

type Calls = Pick<Citizen, 'put' | 'delete' | 'cas' | 'update' | 'expire' | 'atomically' | 'putAll' | 'deletePrefix'>

/** Makes one random write, and checks that its decree has done just what the call means. */
export function writeKey(program: Program, chance: Chance, options: WriteOptions, ownLease?: Lease): Promise<unknown> {
  const { citizen, scene } = program
  const isTyped = chance.happens(0.25)
  const calls: Calls = isTyped ? citizen.json<string>(KEYS) : citizen
  const name = chance.pick(TEXTS)
  const [key, given] = [KEYS + name, isTyped ? name : KEYS + name]
  const counter = () => KEYS + chance.pick(chance.happens(0.12) ? TEXTS : COUNTERS)
  const isLong = () => scene.habit('has only long TTLs', 0.3) || chance.happens(0.3)
  const ttl = () => Math.round(isLong() ? chance.logBetween(...LONG_MS) : chance.logBetween(1, scene.ttlMs))
  const lease = chance.happens(0.4) ? ownLease : undefined
  const leased = lease && { lease: chance.happens(0.5) ? lease : lease.id }
  const lifetime = leased ?? (chance.happens(0.6) ? { ttlMs: ttl() } : {})
  const kept = () => ({
    ...(leased ?? (chance.happens(0.3) && { keepLease: true })),
    ...(!leased && chance.pick([{}, { ttlMs: ttl() }, { keepTtl: true }])),
  })
  /** Converts between values as they are stored and as these calls take and give them. */
  const asGiven = (stored: string): string => (isTyped ? JSON.parse(stored) : stored)
  const asStored = <R extends { readonly value: string | null }>(result: R) =>
    isTyped && result.value !== null ? { ...result, value: JSON.stringify(result.value) } : result
  const write = <R>(what: string, make: (value: string, call: Call<R>) => readonly [Promise<R>, Meaning<R>]) =>
    program.call<R>(`${isTyped ? 'typed ' : ''}${what}`, (call) => {
      program.mustSettle(call)
      call.settlesEarlier = true
      const [result, meaning] = make(JSON.stringify(call.tag), call)
      program.check(call, (replay, store) => {
        const [decree, why] = objectionTo(call, meaning, store)
        if (why !== null || decree === null) return why
        return fenceObjection(replay, decree, options.lock) ?? objectionToLatePassing(call, decree)
      })
      return result
    })
  /** The meaning of a call that resolves with its decree and the result of one step. */
  const step = (only: TransactStep): Meaning<object> => ({
    as: () => ({ then: [plain(only)] }),
    compare: (result, { results }, decree) => [result, { decree, ...results[0] }],
  })
  /** The meaning of a call that resolves with the key's new state. */
  const rewrite = (steps: (old: string | null) => TransactStep[]): Meaning<{ readonly value: string | null }> => ({
    as: (old) => ({ then: [...steps(old(key)).map(plain), { get: key }] }),
    compare: (result, { results }, decree) => [asStored(result), { decree, ...results.at(-1) }],
    mayOnlyRead: true,
  })
  const last = program.scene.lastSeen
  const writes = [
    () =>
      write<object>(`put ${key}`, (value) => [
        calls.put(given, asGiven(value), { ...options, ...lifetime }),
        step({ put: key, value, ...lifetime }),
      ]),
    () => write<object>(`delete ${key}`, () => [calls.delete(given, options), step({ delete: key })]),
    () =>
      write<object>('increment', (_, { number }) => {
        const [increment, more] = [counter(), { by: amountOf(number), ...(chance.happens(0.5) && { ttlMs: ttl() }) }]
        return [citizen.increment(increment, { ...options, ...more }), step({ increment, ...more })]
      }),
    async () => {
      const { result: seen } = await program.call(`get ${key}`, () => citizen.get(key, program.limits(chance)))
      if (seen === undefined) return
      last.set(key, seen)
      const { value: is, version } = seen
      const [condition, has] = chance.happens(0.5)
        ? [{ ifVersion: version }, version === null ? { is: null } : { version }]
        : [is === null ? ({ ifAbsent: true } as const) : { if: asGiven(is) }, { is }]
      const [beside, after] = leased && chance.happens(0.5) ? [{}, leased] : [lifetime, {}]
      await write<{ readonly value: string | null }>(`cas ${key}`, (value) => [
        calls.cas(given, { ...condition, to: asGiven(value), ...beside }, { ...options, ...after }),
        {
          as: () => ({
            if: [{ key, ...has }],
            then: [plain({ put: key, value, ...lifetime }), { get: key }],
            else: [{ get: key }],
          }),
          compare: (result, { ok, results }, decree) =>
            [asStored(result), { ok, decree, ...results.at(-1) }].map((each) =>
              ok ? { ...each, ttlMs: undefined } : each,
            ) as [object, object],
        },
      ])
    },
    () =>
      write(`update ${key}`, (value) => {
        const keepLease = leased ? undefined : chance.pick([undefined, true, false])
        const next = { put: key, value, keepTtl: true, keepLease: !leased && keepLease !== false, ...leased }
        return [calls.update(given, () => asGiven(value), { ...options, ...leased, keepLease }), rewrite(() => [next])]
      }),
    () =>
      write(`expire ${key}`, () => {
        const ttlMs = chance.happens(0.2) ? undefined : ttl()
        return [
          calls.expire(given, { ...options, ttlMs: ttlMs ?? null }),
          rewrite((value) => (value === null ? [] : [{ put: key, value, ttlMs }])),
        ]
      }),
    () =>
      write<unknown>(`atomically ${key}`, (value) => {
        const life = kept()
        const work = async (tx: Tx) => {
          await tx.get(given)
          tx.put(given, asGiven(value), life)
        }
        const within = (tx: Tx) => work(citizen.json<string>(KEYS).in(tx))
        const result = isTyped && chance.happens(0.5) ? citizen.atomically(within, options) : undefined
        return [
          result ?? calls.atomically(work, options),
          { ...step({ put: key, value, ...life }), compare: () => [0, 0] },
        ]
      }),
    () =>
      write<object>(`putAll ${key}`, (value, call) => {
        const onProgress = (written: number) => written === 1 || program.wrong(call, `it has written ${written} keys`)
        const compare = (result: object, _: Evaluated, decree: number) => [result, { decree, written: 1 }] as const
        return [
          calls.putAll([[given, asGiven(value)]], { ...options, onProgress }),
          { ...step({ put: key, value }), compare },
        ]
      }),
    () =>
      write<object>('deletePrefix', () => [
        calls.deletePrefix(`${isTyped ? '' : KEYS}c/`, options),
        {
          ...step({ deletePrefix: `${KEYS}c/` }),
          compare: (result, { results }, decree) => [
            { ...result, more: false },
            { decree, ...results[0] },
          ],
        },
      ]),
    ...Array.from(
      { length: 3 },
      () => () =>
        write<object>('transact', (value, { number }) => {
          const anyKey = () => KEYS + chance.pick(TEXTS)
          const bound = () => chance.pick([-1, 0, 1, amountOf(number - chance.integer(0, 9))])
          const condition = () => {
            const holder = scene.grants.at(-chance.integer(1, 3))
            if (holder !== undefined && chance.happens(0.3)) return holder
            const key = anyKey()
            const { value: is = null, version = null } = last.get(key) ?? {}
            const bounds = chance.pick([{ below: bound() }, { above: bound() }, { above: -1e9, below: bound() }])
            const counts = [counter(), counter()]
            return chance.pick([{ key, is }, { key, version }, ...counts.map((key) => ({ key, ...bounds }))])
          }
          const anyStep = (): TransactStep =>
            chance.pick([
              { put: anyKey(), value, ...kept() },
              { put: anyKey(), value, ...kept() },
              { put: KEYS + chance.pick(COUNTERS), value: `${chance.integer(-2, 2)}`, ...kept() },
              { increment: counter(), by: chance.pick([undefined, -1]), ttlMs: chance.pick([undefined, ttl()]) },
              chance.pick([{ delete: anyKey() }, { delete: counter() }, { deletePrefix: `${KEYS}c` }]),
              { get: anyKey() },
            ])
          const some = <T>(most: number, draw: () => T) => Array.from({ length: chance.integer(0, most) }, draw)
          const mark = { put: `${KEYS}last`, value }
          const sizes = [300, 2_000]
          const large = chance.happens(0.03) ? some(chance.pick(sizes), anyStep) : []
          const request = {
            if: some(2, condition),
            // Incrementing the mark fails, so that the law must undo all earlier steps.
            then: [...some(3, anyStep), ...large, mark, ...(chance.happens(0.15) ? [{ increment: mark.put }] : [])],
            else: options.lock === undefined ? [...some(2, anyStep), mark] : [{ get: key }],
          } satisfies TransactRequest<TransactStep[], TransactStep[]>
          const meant: Transaction = {
            if: request.if.map((each) => ('version' in each && each.version === null ? { ...each, is: null } : each)),
            then: request.then.map(plain),
            else: request.else.map(plain),
          } as Transaction
          return [
            citizen.transact(request, options),
            { as: () => meant, compare: (result, { ok, results }, decree) => [result, { ok, decree, results }] },
          ]
        }),
    ),
  ]
  return chance.happens(0.05) && scene.habit('limits memory', 0.5) ? limit(program, chance) : chance.pick(writes)()
}

/** An amount that only one call adds, and by which its decree is recognised. */
const amountOf = (call: number): number => (call % 2 === 0 ? 1 : -1) * (1_000 + call)

/** Converts a step of the library to one of the law. */
const plain = (step: TransactStep): TransactOperation =>
  ('lease' in step && typeof step.lease === 'object' ? { ...step, lease: step.lease.id } : step) as TransactOperation

/** Returns the decree in which the call has written, if that is known, and what is wrong. */
function objectionTo<R>(call: Call<R>, meaning: Meaning<R>, store: StoreModel): [number | null, string | null] {
  const { error, result } = call
  const marks = [`${call.tag}\\"`, `"by":${amountOf(call.number)},`, `"by":${amountOf(call.number)}}`]
  const [passed, again] = store
    .decreesWith(marks)
    .filter((decree) => store.keys.changedBy(decree).size > 0 && !isOfExpire(decree, store))
  if (again !== undefined) return [passed ?? null, `it has passed as decree ${passed}, and again as decree ${again}`]
  if (passed !== undefined && call.outcome === 'none') return [passed, `it has passed as decree ${passed}`]
  const isMisuse = error instanceof ParliamentError && error.code === 'BAD_REQUEST'
  if (isMisuse && !error.message.includes('has the lease')) return [null, error.message]
  const decree: number | undefined = Object(result).decree ?? passed
  if (decree === undefined) return [null, call.outcome === 'done' ? 'no decree has its write' : null]
  if (decree !== (passed ?? decree)) return [decree, `in the ledgers it is decree ${passed}`]
  if (decree < call.after) return [decree, `decree ${call.after} had passed before it began`]
  const [transaction, later] = [decree - 1, decree].map((at) =>
    meaning.as((key) => store.keys.after(at, key)?.value ?? null),
  )
  if (meaning.mayOnlyRead && later?.then.length === 1) return [null, difference(result, { decree, ...shown(null) })]
  const evaluated = transaction && store.evaluate(decree, transaction)
  if (!evaluated) return [decree, `decree ${decree} should have been refused`]
  const why = difference(store.keys.changedBy(decree), evaluated.writes)
  if (why !== null) return [decree, `decree ${decree} has written ${why}`]
  return [decree, result === undefined ? null : difference(...meaning.compare(result, evaluated, decree))]
}

/** Whether a decree writes an unchanged key again, and so has the value of an earlier call. */
function isOfExpire(decree: number, { operations, keys }: StoreModel): boolean {
  const operation = operations.get(decree)
  const [condition] = operation !== undefined && 'then' in operation ? operation.if : []
  if (condition === undefined || !('version' in condition) || keys.changedBy(decree).size > 1) return false
  return keys.changedBy(decree).get(condition.key)?.value === keys.after(decree - 1, condition.key)?.value
}

/**
 * Limits the memory of these keys, so that some of their writes are refused halfway, or of the store or its records.
 */
function limit(program: Program, chance: Chance): Promise<unknown> {
  const { citizen, scene } = program
  const bytes = chance.happens(0.3) ? null : chance.integer(300, 1_500)
  const op = (bytes ?? 0) % 2 === 1 && scene.level >= PACKED_RECORDS_LEVEL ? 'limitRecords' : 'limit'
  const asked = chance.happens(0.7) ? { op: 'limitPrefix', prefix: KEYS, bytes } : { op, bytes: 2 ** 28 }
  if (scene.world.plan.usesRights && scene.world.plan.secret !== null) return Promise.resolve()
  return program.call<{ readonly decree: number; readonly limit: number | null }>(asked.op, (call) => {
    program.check(call, (_, { operations }) => {
      const { result } = call
      return result ? difference([operations.get(result.decree), result.limit], [asked, asked.bytes]) : null
    })
    if (asked.prefix !== undefined) return citizen.limitPrefix(KEYS, bytes)
    return op === 'limit' ? citizen.limitMemory(asked.bytes) : citizen.limitRecords(asked.bytes)
  })
}
