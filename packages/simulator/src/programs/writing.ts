import type { HeldLock, HeldLocks, Updated, WriteOptions } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import type { Chance } from '../world/chance.ts'
import { Attempt, fenceObjection, type Lock, objectionToAttempts } from './attempts.ts'
import { type Call, OwnError, type Program } from './program.ts'

/** A few keys that all programs read and write. */
export const CELLS = 'cells/'
/** Keys that are written once. The consumer handles their changes. */
export const ORDERS = 'orders/'

/** The most concurrent updates of one key. This is more than the client library pipelines at a time. */
const BURST_MAX = 36

export const drawCell = (chance: Chance): string => `${CELLS}${chance.integer(1, 3)}`

type Write = (program: Program, chance: Chance, options: WriteOptions, lock: Lock | undefined) => Promise<unknown>

/** Starts the job that writes. Two tasks share one citizen, so that their updates contend. */
export function write(program: Program, chance: Chance): void {
  for (const task of [chance.split(1), chance.split(2)]) void program.repeat(task, () => writeOnce(program, task))
  if (!program.scene.isDrill || !program.scene.habit('transacts', 0.6)) return
  for (const task of [chance.split(3), chance.split(4)])
    void program.repeat(task, () => atomically(program, task, program.limits(task), undefined, CHURNING), {
      thinkMs: Math.max(20, program.scene.writeMs),
    })
}

/** A transaction's keys, and how often it deletes one, only reads, and lets others write between two of its reads. */
const USUAL = { drawKey: drawCell, deletes: 0.2, onlyReads: 0.2, dawdles: 0 }
/** Two keys that only transactions write, so that they come and go all the time. */
const CHURNING = {
  drawKey: (chance: Chance) => CELLS + chance.pick(['a', 'b']),
  deletes: 0.6,
  onlyReads: 0.5,
  dawdles: 0.7,
}

/** Makes one randomly chosen write call. */
export async function writeOnce(program: Program, chance: Chance, lock?: HeldLock | HeldLocks): Promise<void> {
  // The lock itself may be passed as the options, which also fences the write.
  const options =
    lock !== undefined && chance.happens(0.3) ? lock : { ...program.limits(chance), ...(lock && { lock }) }
  const writes = [plain, plain, plain, update, update, updates, atomically, atomically, atomically, bulk]
  await chance.pick(writes)(program, chance, options, lock)
}

const plain: Write = (program, chance, options, lock) => {
  const { citizen } = program
  const what = chance.pick(['put', 'put with a TTL', 'cas', 'transact'] as const)
  return program.call<unknown>(what, (call) => {
    program.mustSettle(call)
    call.settlesEarlier = true
    const { tag } = call
    const key = what !== 'cas' && chance.happens(0.5) ? drawCell(chance) : ORDERS + tag
    const attempt = new Attempt(tag, lock)
    attempt.writes.set(key, tag)
    attempt.mayPass = true
    program.check(call, (replay) => objectionToAttempts(replay, call, [attempt]))
    if (what === 'put') return citizen.put(key, tag, options)
    if (what === 'cas') return citizen.cas(key, { ifAbsent: true, to: tag }, options)
    if (what === 'transact') return citizen.transact({ then: [{ put: key, value: tag }] }, options)
    return citizen.put(key, tag, { ...options, ttlMs: chance.integer(1, 2_000) })
  })
}

const update: Write = (program, chance, options, lock) => updateOf(drawCell(chance), program, chance, options, lock)

/**
 * Starts many updates of one key almost together, so that the library pipelines them. Each may be aborted separately.
 */
const updates: Write = (program, chance, options, lock) => {
  const key = drawCell(chance)
  const count = Math.round(chance.logBetween(2, BURST_MAX))
  const one = async () => {
    if (chance.happens(0.2)) await program.wait(chance.logBetween(0.1, 100))
    const own = chance.happens(0.5) ? options : { ...program.limits(chance), ...(lock && { lock }) }
    if (!program.isEnding) await updateOf(key, program, chance, own, lock)
  }
  return Promise.all(Array.from({ length: count }, one))
}

function updateOf(key: string, program: Program, chance: Chance, options: WriteOptions, lock: Lock | undefined) {
  const does = chance.happens(0.2) ? chance.pick(['deletes', 'changes nothing'] as const) : 'writes'
  const attempts: Attempt[] = []
  return program.call<Updated>(`update ${key}`, (call) => {
    program.mustSettle(call)
    program.reaches('an update sees a value that is never committed', (replay) =>
      attempts.some(
        ({ reads }) => typeof reads.get(key) === 'string' && replay.writesOf(key, reads.get(key) ?? null).length === 0,
      ),
    )
    program.check(call, (replay) => {
      const [last, { result, error }] = [attempts.at(-1), call]
      const seen = last?.reads.get(key)
      const isUnchanged = does === 'changes nothing' || (does === 'deletes' && seen === null)
      if (error instanceof OwnError || (result !== undefined && isUnchanged)) {
        if (!last?.wereTrueTogether(replay, call.after))
          return `it rests on ${seen}, which the key never had during the call`
        if (result !== undefined && result.value !== seen) return `its function has seen ${seen}`
      } else if (result !== undefined && does === 'deletes') return last?.objection(replay, [result.decree]) ?? null
      return objectionToAttempts(replay, call, attempts)
    })
    const change = async (old: string | null) => {
      const attempt = new Attempt(`${call.tag}-${attempts.length}`, lock)
      const to = does === 'writes' ? attempt.value : does === 'deletes' ? null : old
      attempts.push(attempt)
      attempt.reads.set(key, old)
      if (does !== 'changes nothing') attempt.writes.set(key, to)
      await program.stumble(chance, options.signal)
      attempt.mayPass = true
      return to
    }
    return program.citizen.update(key, change, options)
  })
}

function atomically(program: Program, chance: Chance, options: WriteOptions, lock: Lock | undefined, style = USUAL) {
  const reads = Array.from({ length: chance.integer(1, 3) }, () => style.drawKey(chance))
  const [put, deleted] = [style.drawKey(chance), chance.happens(style.deletes) ? style.drawKey(chance) : null]
  const onlyReads = chance.happens(style.onlyReads)
  const dawdles = style.dawdles > 0 && chance.happens(style.dawdles)
  // The last of these exceeds a transaction's limit on reads and writes.
  const orders =
    program.draws('writes too much', chance) && chance.happens(0.1)
      ? chance.pick([130, 130, 2_050])
      : chance.integer(0, 4)
  const catches = program.draws('catches everything', chance)
  const attempts: Attempt[] = []
  return program.call<string>('atomically', (call) => {
    program.mustSettle(call)
    program.reaches('atomically runs its function again', () => attempts.length > 1)
    if (!onlyReads)
      program.reaches(
        'a fence refuses atomically',
        () => call.error instanceof ParliamentError && call.error.code === 'LEASE_ENDED',
      )
    program.check(call, (replay) => {
      const last = attempts.at(-1)
      if (call.outcome === 'done' && call.result !== last?.value) return 'that is not what its last run returned'
      const hasSeen = call.outcome === 'done' || call.error instanceof OwnError
      if (hasSeen && !last?.wereTrueTogether(replay, call.after)) return 'its reads were never true together'
      return objectionToAttempts(replay, call, attempts)
    })
    return program.citizen.atomically(async (tx) => {
      const attempt = new Attempt(`${call.tag}-${attempts.length}`, lock)
      attempts.push(attempt)
      for (const key of reads) {
        if (dawdles && onlyReads && attempt.reads.size > 0) await program.wait(chance.waitMs(3 * program.scene.writeMs))
        await tolerating(catches, () => attempt.get(tx, key))
      }
      if (!onlyReads) {
        if (deleted !== null) await tolerating(catches, () => attempt.delete(tx, deleted))
        await tolerating(catches, () => attempt.put(tx, put))
        for (let i = 0; i < orders; i++) await tolerating(catches, () => attempt.put(tx, `${ORDERS}${call.tag}/${i}`))
      }
      await program.stumble(chance, options.signal)
      attempt.mayPass = true
      return attempt.value
    }, options)
  })
}

/** Runs `step`. If `catches` is set, swallows its errors as a careless callback would. */
export async function tolerating(catches: boolean, step: () => unknown): Promise<void> {
  try {
    await step()
  } catch (error) {
    if (!catches) throw error
  }
}

/**
 * Writes keys under a new prefix, and usually deletes the oldest earlier prefix. Clients that mirror the keys have had
 * time to see those, and so must notice the deletion.
 */
const bulk: Write = async (program, chance, options, lock) => {
  const size = Math.round(chance.logBetween(1, 30))
  const prefixOf = ({ tag }: Call) => `${ORDERS}${tag}/`
  const written = await program.call<{ readonly decree: number; readonly written: number }>('putAll', (call) => {
    const keys = Array.from({ length: size }, (_, i) => prefixOf(call) + i)
    program.check(call, (replay) => {
      const each = keys.map((key) => replay.writesOf(key, call.tag))
      const decrees = each.flat()
      if (each.some(({ length }) => length > 1)) return 'a key was written twice'
      if (call.outcome === 'none' && decrees.length > 0) return `decree ${decrees[0]} has one of its keys`
      const { decree, written } = call.result ?? {}
      if (call.outcome === 'done' && (written !== size || decrees.length !== size || decree !== Math.max(...decrees)))
        return `its ${size} keys were written by the decrees ${decrees}`
      return decrees.map((each) => fenceObjection(replay, each, lock)).find((why) => why !== null) ?? null
    })
    return program.citizen.putAll(
      keys.map((key) => [key, call.tag]),
      options,
    )
  })
  const { prefixes } = program.scene
  const prefix = chance.happens(0.2) || program.isEnding ? undefined : prefixes.shift()
  prefixes.push(prefixOf(written))
  if (prefix === undefined) return
  await program.call<{ readonly decree: number; readonly deleted: number }>(`deletePrefix ${prefix}`, (call) => {
    program.check(call, (replay) => {
      const deletions = replay.changesOf({ prefix }).filter(({ value }) => value === null)
      const { decree = deletions[0]?.version, deleted = deletions.length } = call.result ?? {}
      if (decree === undefined) return null
      if (call.outcome === 'none') return `it has passed as decree ${decree}`
      if (deleted !== deletions.length) return `${deletions.length} keys were deleted`
      if (replay.stateAfter(decree, { prefix }).size > 0) return `keys are left after decree ${decree}`
      return fenceObjection(replay, decree, lock)
    })
    return program.citizen.deletePrefix(prefix, options)
  })
}
