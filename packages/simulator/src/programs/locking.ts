import type { HeldLock, HeldLocks, Leader, RanOnce } from '@paxon/citizen'
import type { Chance } from '../world/chance.ts'
import { LibraryLock } from '../world/library-holders.ts'
import { type Call, type Goal, OwnError, type Program } from './program.ts'
import { writeOnce } from './writing.ts'

/** The lock that programs use for leader election. */
export const OFFICE = 'office'
export const NODES = 'nodes/'
/**
 * How many writes a careless callback makes after its lock is released: enough that each kind of write is soon tried
 * with a lost lock.
 */
const LATE_WRITES = 3
/** Longer than any run. */
const REMEMBER_MS = 3_600_000

/** The `lead` callbacks that are running, by the lock they hold. */
export type Terms = Map<HeldLock, Program>

/** Starts the job that campaigns for leadership with `lead`. Most elected callbacks run until they lose the lock. */
export function lead(program: Program, chance: Chance, terms: Terms): Goal | undefined {
  const term = async (call: Call, lock: HeldLock) => {
    terms.set(lock, program)
    const staysOn = program.scene.isCalm || chance.happens(0.7)
    await work(program, chance, call, lock, staysOn).finally(() => terms.delete(lock))
    return lock.token
  }
  const stand = async () => {
    const standing = (call: Call) =>
      program.citizen.lead(OFFICE, (lock) => term(call, lock), { ...program.lasting(call), value: program.plan.name })
    const call = await program.call('lead', standing, { lasts: true })
    const hasEndedByWork = call.result !== undefined || call.error instanceof OwnError
    if (!hasEndedByWork && (call.error !== undefined || !program.isEnding))
      program.wrong(call, 'it should have gone on')
  }
  void program.repeat(chance, stand, { lasts: true })
  return program.scene.isDrill ? followLeaders(program, chance.split('leaders')) : undefined
}

/** Follows the election with `leaders`, which must yield real terms in their order, and the present one in the end. */
function followLeaders(program: Program, chance: Chance): Goal {
  let latest: Leader | null = null
  const follow = async (call: Call) => {
    let before = 0
    for await (latest of program.citizen.leaders(OFFICE, program.limits(chance))) {
      if (latest === null) continue
      const { token, value } = latest
      if (token <= before) program.wrong(call, `it yields token ${token} after token ${before}`)
      before = token
      program.check(call, (_, store) => {
        const [holder] = store.lockAfter(token, OFFICE).holders
        return holder?.token === token && holder.value === value ? null : `decree ${token} has not elected ${value}`
      })
    }
  }
  void program.repeat(chance, () => program.call('leaders', follow, { lasts: true }), { lasts: true })
  return async ({ citizen }) =>
    (await citizen.lockStatus(OFFICE)).holders[0]?.token === latest?.token ? null : 'it follows a former leader'
}

/** Starts the job that takes several locks at a time, in random order. */
export function locks(program: Program, chance: Chance): void {
  const { scene, citizen } = program
  void program.repeat(chance, () => {
    const names = Array.from({ length: chance.integer(1, 3) }, () => `lock${chance.integer(1, 3)}`)
    const options = {
      ...program.limits(chance),
      ttlMs: scene.ttlMs,
      waitMs: chance.happens(0.5) ? chance.waitMs(scene.ttlMs) : undefined,
      holdMs: chance.happens(0.3) ? 1 + chance.waitMs(scene.ttlMs) : undefined,
    }
    return program.call(`lock ${names}`, (call) =>
      citizen.lock(names, (held) => work(program, chance, call, held), options),
    )
  })
}

/**
 * Writes while holding a lock, passing the lock so that a write must fail once it is lost. With the flaw 'ignores its
 * signal', it keeps writing long after that.
 */
async function work(
  program: Program,
  chance: Chance,
  call: Call,
  held: HeldLock | HeldLocks,
  staysOn = false,
): Promise<void> {
  const isDeaf = program.draws('ignores its signal', chance)
  const { signal } = held
  const write = async () => {
    if (isDeaf || !signal.aborted) await writeOnce(program, chance, held)
  }
  await holding(program, call, 'tokens' in held ? held.tokens : { [held.name]: held.token }, signal, async () => {
    await write()
    await program.stumble(chance, signal)
    if (staysOn) await program.wait(Number.POSITIVE_INFINITY, signal)
    if (isDeaf) await program.wait(chance.logBetween(1, 2_000))
    await write()
  })
  // Simulate unawaited writes, which may be sent after the release.
  for (let late = 0; isDeaf && late < LATE_WRITES; late++)
    void program.wait(chance.logBetween(1, 500)).then(() => (program.isEnding ? undefined : write()))
}

/** Runs `during`, and reports to the `LeaseChecker` that the program relies on these locks meanwhile. */
async function holding<T>(
  program: Program,
  call: Call,
  tokens: HeldLocks['tokens'],
  signal: AbortSignal,
  during: () => Promise<T>,
): Promise<T> {
  const owned = Object.entries(tokens).map(([name, token]) => {
    const own = new LibraryLock(program.plan.name, { name, token, signal }, program.process, undefined)
    program.note(`holds ${name} with token ${token}`)
    if (!signal.aborted) program.scene.world.leases.granted(own, name, token)
    return own
  })
  try {
    return await program.holding(call, tokens, signal, undefined, during)
  } finally {
    for (const own of owned) own.isReleased = true
  }
}

/**
 * Starts the job that calls `runOnce`, which stores the work's result under a key. All callers must get that result,
 * and the work must not begin again once it is stored.
 */
export function runOnce(program: Program, chance: Chance): void {
  const { scene, citizen } = program
  const once = (name: string) => (call: Call<RanOnce<string>>) => {
    let ranWith: number | null = null
    let hasReturned = false
    const more =
      scene.isDrill && chance.happens(0.5)
        ? { rememberMs: REMEMBER_MS, waitMs: chance.waitMs(500), value: call.tag }
        : null
    program.check(call, (replay, store) => {
      const notes = replay.changesOf({ key: `once/${name}` })
      const note = notes.find(({ value }) => value?.startsWith('done'))
      const isOwn = note?.value?.includes(`"${call.tag}"`) === true
      if (note !== undefined && (ranWith ?? 0) > note.version) return `it ran after decree ${note.version} had noted it`
      if (note !== undefined && note.value !== notes.at(-1)?.value) return 'its note was replaced'
      if (isOwn && !hasReturned) return 'work that has failed is noted as done'
      const keptMs = note && store.keys.after(note.version, note.key)?.ttl?.ms
      if (isOwn && keptMs !== more?.rememberMs) return `its note is kept for ${keptMs} ms`
      const { ran, result } = call.result ?? {}
      const fits = result === undefined || (ran === isOwn && note?.value?.includes(`"${result}"`))
      return fits ? null : `its note is ${note?.value}`
    })
    return citizen.runOnce(
      name,
      ({ token, signal }) =>
        holding(program, call, { [name]: token }, signal, async () => {
          if (ranWith !== null) program.wrong(call, 'one call has run the work twice')
          ranWith = token
          await program.stumble(chance, signal)
          hasReturned = true
          return call.tag
        }),
      { ...program.limits(chance), ttlMs: scene.ttlMs, ...more },
    )
  }
  void program.repeat(chance, () => {
    const name = `job${Math.floor(scene.world.scheduler.now / (scene.isDrill ? 500 : 2_000))}`
    const callers = chance.pick([1, 1, 2, 4])
    return Promise.all(Array.from({ length: callers }, () => program.call(`runOnce ${name}`, once(name))))
  })
}

/**
 * Starts the job that keeps a key registered. A restarted program takes the key over.
 *
 * @param service the name shared across restarts
 */
export function register(program: Program, chance: Chance, service: string): Goal {
  const key = NODES + service
  let latest = ''
  const keep = async (call: Call) => {
    latest = call.tag
    const registration = await program.citizen.register(key, latest, program.lasting(call))
    const set = (setting: Call) => {
      latest = setting.tag
      program.check(setting, (replay) =>
        setting.outcome !== 'done' || replay.writesOf(key, setting.tag).length > 0 ? null : 'no decree has its value',
      )
      return registration.set(latest)
    }
    program.check(call, (replay) => (replay.writesOf(key, call.tag).length > 0 ? null : 'no decree has its value'))
    void program.repeat(chance, () => program.call('set', set))
    await registration.done
  }
  void program.call(`register ${key}`, keep, { lasts: true }).then((call) => {
    if (!program.isEnding) program.wrong(call, 'it should have gone on')
  })
  return async ({ citizen }) => ((await citizen.get(key)).value === latest ? null : `${key} is not ${latest}`)
}
