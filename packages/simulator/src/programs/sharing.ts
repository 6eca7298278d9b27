import type { HeldLock, HeldLocks, LockOptions, LockStatus, WebLock } from '@paxon/citizen'
import { PERMITS_MAX } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { difference, type Lock, permitsOf, type StoreModel } from '../checkers/store-model.ts'
import type { Chance } from '../world/chance.ts'
import { writeKey } from './keys.ts'
import { type Call, isOwn, OwnError, type Program } from './program.ts'

export const POOLS = 'pools/'
/** In a run without faults, a program must learn of its grant this soon. A renewal would tell it later. */
const TOLD_MS = 150

/** Starts the job that takes locks in every way: with permits, as a reader, in lists, by force, and as Web Locks. */
export function share(program: Program, chance: Chance): void {
  for (const task of [chance.split(1), chance.split(2)])
    void program.repeat(task, () =>
      task.happens(0.15) && program.scene.habit('frees locks', 0.4) ? free(program, task) : take(program, task),
    )
}

const drawPool = ({ scene }: Program, chance: Chance): string =>
  POOLS + (scene.habit('has two pools', 0.5) ? chance.integer(1, 2) : 1)

function take(program: Program, chance: Chance): Promise<unknown> {
  const { scene, citizen } = program
  const how = chance.pick(['acquire', 'acquire', 'lock', 'lock', 'list', 'request'] as const)
  const name = drawPool(program, chance)
  const isShared = scene.habit('has readers', 0.5) && chance.happens(0.5)
  const mode = isShared ? 'shared' : 'exclusive'
  const usual = scene.habit('has permits', 0.6) ? (scene.habit('has three permits', 0.5) ? 3 : 2) : 1
  const permits = scene.habit('mixes permits', 0.4) ? chance.integer(1, 4) : usual
  const ttlMs = chance.pick([1_000, scene.ttlMs])
  const waitMs = chance.pick([undefined, undefined, 0, chance.logBetween(1, 2_000)])
  const holdMs = chance.happens(0.15) ? chance.logBetween(1, 500) : undefined
  return program.call<unknown>(`${how} ${name} ${isShared ? mode : permits}`, async (call) => {
    const value = call.tag
    const { signal, ...limits } = program.limits(chance)
    const options = { ...limits, signal, ttlMs, waitMs, holdMs, value, mode, ...(!isShared && { permits }) } as const
    const hold = (held: HeldLock | HeldLocks | WebLock, asked: Asked = options) =>
      holdAsAsked(program, chance, call, held, asked)
    const wasBusy = (names: readonly string[]) => {
      const to = scene.world.timeline.applied
      const isHeld = (store: StoreModel, name: string) =>
        store.locks.after(call.after, name) !== null ||
        store.locks.of(name).some(({ from }) => from > call.after && from <= to)
      program.check(call, (_, store) => (names.some((each) => isHeld(store, each)) ? null : 'nobody held the lock'))
    }
    const unlessLocked = (names: readonly string[]) => (error: unknown) => {
      if (error instanceof ParliamentError && error.code === 'LOCKED') wasBusy(names)
      if (error instanceof DOMException) throw new OwnError(error.name)
      throw error
    }
    if (how === 'lock') return await citizen.lock(name, hold, options).catch(unlessLocked([name]))
    if (how === 'list') {
      const names = chance.shuffled([name, drawPool(program, chance), `${POOLS}3`])
      return await citizen.lock(names, hold, options).catch(unlessLocked(names))
    }
    if (how === 'request') {
      const steal = !isShared && scene.habit('steals', 0.4) && chance.happens(0.5)
      const manner = steal ? { steal } : waitMs === 0 ? { ifAvailable: true } : { signal }
      const work = async (lock: WebLock | null) => (lock ? await hold(lock, { mode, ttlMs }) : wasBusy([name]))
      return await citizen.locks.request(name, { mode, ttlMs, ...manner }, work).catch(unlessLocked([name]))
    }
    const held = await citizen.acquire(name, options satisfies LockOptions)
    if (held === null) return waitMs === undefined ? program.wrong(call, 'it has not waited') : wasBusy([name])
    await hold(held).catch(() => {})
    const before = scene.world.timeline.applied
    const wasHeld = chance.happens(0.7) ? await held.release() : await held[Symbol.asyncDispose]()
    const after = scene.world.timeline.applied
    if (!scene.isQuiet || program.isEnding) return
    program.check(call, (_, store) => {
      const holds = (decree: number) => store.lockAfter(decree, name).holders.some((each) => each.value === value)
      if (wasHeld === true && !holds(before)) return 'its release says that it held the lock until then'
      return holds(after) ? 'it holds the lock after its release' : null
    })
  })
}

type Asked = Pick<LockOptions, 'mode' | 'permits' | 'ttlMs' | 'value' | 'holdMs'>

/** Works under locks for a while, and checks that they were granted as asked and held as long as it relied on them. */
async function holdAsAsked(
  program: Program,
  chance: Chance,
  call: Call,
  held: HeldLock | HeldLocks | WebLock,
  { mode, permits = 1, ttlMs, value, holdMs }: Asked,
): Promise<void> {
  const { scene } = program
  const { timeline, scheduler } = scene.world
  const tokens = 'tokens' in held ? held.tokens : { [held.name]: held.token }
  const [shared, toldAt] = [mode === 'shared', scheduler.now]
  for (const [name, token] of Object.entries(tokens))
    program.check(call, (_, store) => {
      const granted = store.lockAfter(token, name).holders.filter((each) => each.token === token && isOwn(each, value))
      if (token <= call.after) return `its token ${token} is older than the call`
      const lateMs = toldAt - timeline.appliedAt(Math.max(...Object.values(tokens)))
      if (scene.isQuiet && lateMs > TOLD_MS) return `it has learnt of its grant after ${lateMs} ms`
      const asked = [shared, shared ? PERMITS_MAX : permits, ttlMs].join()
      const got = granted.map((each) => [each.shared, each.permits, store.leases.after(token, each.lease)].join())
      return got.includes(asked) ? null : `decree ${token} has granted ${name} as [${got}] instead of ${asked}`
    })
  const mayBeTaken = scene.habit('steals', 0.4) || scene.habit('frees locks', 0.4)
  await program.holding(call, tokens, held.signal, value, async () => {
    if (chance.happens(0.3)) await writeKey(program, chance, { lock: held })
    const isLong = chance.happens(mayBeTaken ? 0.4 : 0.1)
    await program.wait(isLong ? chance.between(1, 2) * scene.ttlMs : chance.logBetween(1, 300), held.signal)
    await program.stumble(chance, held.signal)
  })
  const mayLose = holdMs !== undefined || program.isEnding || mayBeTaken
  if (scene.isQuiet && held.signal.aborted && !mayLose) program.wrong(call, 'it has lost its lock')
  if (chance.happens(0.2) && program.draws('ignores its signal', chance))
    void program
      .wait(chance.logBetween(1, 200))
      .then(() => program.isEnding || writeKey(program, chance, { lock: held }))
}

/** Takes a lock from one of its holders, or from all readers with one token. */
async function free(program: Program, chance: Chance): Promise<void> {
  const name = drawPool(program, chance)
  const { holders = [] } = (await lockStatus(program, chance, name)).result ?? {}
  if (holders.length === 0) return
  const { token, lease } = chance.pick(holders)
  const whose = chance.pick([{ token }, { token, lease }, { token, all: true }])
  await program.wait(chance.logBetween(0.1, 100))
  await program.call<{ readonly decree: number; readonly freed: number }>(`freeLock ${name} ${token}`, (call) => {
    const isNamed = (each: { token: number; lease: number }) =>
      each.token === token && each.lease === (whose.lease ?? each.lease)
    program.scene.freed.push((each) => each.lock === name && isNamed(each))
    program.check(call, (_, store) => {
      if (call.result === undefined) return null
      const { decree, freed } = call.result
      if (store.lockAfter(decree, name).holders.some(isNamed)) return 'the lock is still held'
      const taken = store.taken.filter((each) => each.lock === name && isNamed(each) && each.decree > call.after)
      return freed <= taken.length ? null : `only ${taken.length} holders have lost the lock`
    })
    return program.citizen.freeLock(name, whose, program.limits(chance))
  })
}

export function lockStatus(program: Program, chance: Chance, name: string): Promise<Call<LockStatus>> {
  return program.call<LockStatus>(`lockStatus ${name}`, (call) => {
    program.check(call, (_, store) => {
      if (call.result === undefined) return null
      const { decree, holders, waiting, permits, waitingCount } = call.result
      if (decree < call.after) return `decree ${call.after} had passed before it began`
      const lock = store.lockAfter(decree, name)
      const queue = lock.waiting.map(({ value }) => value)
      return difference(
        [holders.map(({ heldMs: _, ...holder }) => holder), waiting, waitingCount, permits],
        [holdersOf(lock), queue, queue.length, lock.holders.length === 0 ? null : permitsOf(lock)],
      )
    })
    return program.citizen.lockStatus(name, program.limits(chance))
  })
}

const holdersOf = ({ holders }: Lock) =>
  holders.map(({ lease, value, token, shared }) => ({ lease, value, token, mode: shared ? 'shared' : 'exclusive' }))
