import type { Entry, Got, HistoryReach, KeyChange, Mirror, WatchEvent } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import { shown as asRead, byName, difference } from '../checkers/store-model.ts'
import type { Chance } from '../world/chance.ts'
import { KEYS } from './keys.ts'
import { type Call, type Goal, OwnError, type Program } from './program.ts'
import { isWithin, type Keys } from './replay.ts'
import { lockStatus, POOLS } from './sharing.ts'
import { CELLS, drawCell, ORDERS } from './writing.ts'

const LOADING_MS_MAX = 20_000

/**
 * Starts the job that keeps a mirror (a live local copy of keys). The copy must always equal the true state after the
 * decree that it reports, and must catch up in the end.
 */
export function mirror(program: Program, chance: Chance): Goal {
  const keys = { prefix: chance.happens(0.25) ? CELLS : ORDERS }
  let latest: Mirror | null = null
  let { deadlineMs } = program.plan
  const follow = async (call: Call) => {
    const map = program.citizen.mirror(keys, { deadlineMs, ...program.limits(chance) })
    latest = map
    // Follow the error's advice: with small drawn pages, a few hundred keys take seconds to load.
    map.ready.catch(({ code }) => {
      if (code === 'NO_MAJORITY') deadlineMs = Math.min(2 * deadlineMs, LOADING_MS_MAX)
    })
    const byChanges = new Map<string, string>()
    let before = 0
    map.onChange((changes) => {
      const [{ decree }, shown] = [map, new Map(map)]
      program.note(`${call.tag} shows ${shown.size} keys as of decree ${decree}`)
      if (decree < before) program.wrong(call, `it shows decree ${decree}, after it has shown decree ${before}`)
      const [from, hasDeletion] = [before, changes.some(({ value }) => value === null)]
      // Detect that the mirror has reloaded all its keys: only then does one event span several decrees that changed
      // them.
      if (hasDeletion)
        program.reaches('a mirror starts over after a deletion', (replay) =>
          replay.changesOf(keys).some(({ version }) => version > from && version < decree),
        )
      before = decree
      for (const { key, value, previous } of changes) {
        if ((byChanges.get(key) ?? null) !== previous) program.wrong(call, `${key} was not ${previous} before`)
        if (value === null) byChanges.delete(key)
        else byChanges.set(key, value)
      }
      if (byChanges.size !== shown.size || [...shown].some(([key, value]) => byChanges.get(key) !== value))
        program.wrong(call, `its listener was not told of all changes up to decree ${decree}`)
      program.check(call, (replay) => {
        if (!replay.hadState(decree, keys, shown)) return `it showed a state that decree ${decree} did not leave`
        const isFresh = replay.hadState(Math.max(decree, call.after), keys, shown)
        return isFresh ? null : `it was ready as of decree ${decree}, although decree ${call.after} had passed`
      })
      if (program.draws('throws', chance) && chance.happens(0.1)) throw new OwnError('a planned failure')
    })
    await Promise.all([map.ready, map.done])
  }
  void program.repeat(chance, () => program.call(`mirror ${keys.prefix}`, follow, { lasts: true }), { lasts: true })
  return async ({ tag }) => (latest?.get(`${keys.prefix}last`) === tag ? null : 'its mirror is behind')
}

/**
 * Starts the job that watches a key or a prefix for a while, and often resumes from the last cursor after a pause. Its
 * watches share one connection with each other and with the program's calls.
 */
export function watchBriefly(program: Program, chance: Chance): void {
  const { citizen, scene } = program
  const { histories } = scene.world
  // Slow readers stay longer, so that their watches run out of credit and have to catch up.
  const [stalls, lifeMs] = scene.habit('reads slowly', 0.6) ? [0.5, 400] : [0.1, 5]
  const watch = (task: Chance) => async (call: Call) => {
    // No other key begins with one of these keys, so the checker can take it for a prefix.
    const keys = task.pick<Keys>([
      ...['', '', '', CELLS, KEYS].map((prefix) => ({ prefix })),
      { key: drawCell(task) },
      { key: `${KEYS}a` },
    ])
    const events: WatchEvent[] = []
    const [lostTo, unreadableTo] = [new Map<WatchEvent, number>(), new Map<WatchEvent, number>()]
    const prefix = 'key' in keys ? keys.key : keys.prefix
    scene.watches.push({ name: call.tag, prefix, events, lostTo, unreadableTo, correctedFrom: null, warned: null })
    program.check(call, (replay) => {
      const [first] = events
      if (first?.kind !== 'state' || first.unconfirmed) return null
      const missed = replay.changesOf(keys).find(({ version }) => version > first.decree && version <= call.after)
      return missed ? `its first state lacks decree ${missed.version}, which had passed before it began` : null
    })
    do {
      const stop = new AbortController()
      program.process.clock.after(task.logBetween(lifeMs, 1_000 + lifeMs), () => stop.abort())
      for await (const event of citizen.watch(keys, { after: events.at(-1)?.cursor, signal: stop.signal })) {
        events.push(event)
        lostTo.set(event, histories.look())
        unreadableTo.set(event, histories.unreadableTo)
        if (task.happens(stalls)) await program.wait(task.logBetween(1, 300), stop.signal)
      }
      await program.wait(task.logBetween(1, 300))
    } while (!program.isEnding && !scene.isCalm && task.happens(0.7))
  }
  for (const task of [1, 2, 3].map((each) => chance.split(each)))
    void program.repeat(task, () => program.call('watch', watch(task)))
}

/** Starts the job that calls `history`, which must return each change in its range once and in order. */
export function history(program: Program, chance: Chance): void {
  const read = async (call: Call<HistoryReach | null>) => {
    const keys: Keys = chance.pick([{ prefix: CELLS }, { prefix: ORDERS }, { key: drawCell(chance) }])
    const after = chance.happens(0.7) ? chance.integer(Math.floor(0.7 * call.after), call.after) : undefined
    const most = chance.happens(0.2) ? chance.integer(1, 20) : Number.POSITIVE_INFINITY
    const stumblesAt = chance.integer(1, 10)
    const { signal } = program.limits(chance)
    const got: string[] = []
    program.check(call, (replay) => {
      const { from = 0, to = replay.last } = call.result ?? {}
      if (to < call.after) return `it does not reach decree ${call.after}, which had passed`
      const all = replay
        .changesOf(keys)
        .filter(({ version }) => version > (after ?? from - 1) && version <= to)
        .map(({ version, key, value }) => `${version} ${key} ${value}`)
      // Without `after`, only the call's result says where the history began. If the call did not finish, compare from
      // the first change that it yielded.
      const begin = after === undefined && !call.result ? all.indexOf(got[0] ?? '') : 0
      const expected = call.result ? all : all.slice(begin, begin + got.length)
      return expected.join() === got.join() ? null : `it gave [${got}] instead of [${expected}]`
    })
    const changes = program.citizen.history(keys, { after, signal })
    for await (const { decree, key, value } of changes) {
      got.push(`${decree} ${key} ${value}`)
      if (got.length === most) return null
      if (got.length === stumblesAt) await program.stumble(chance, signal)
    }
    program.note(`${call.tag} has read ${got.length} changes`)
    return await changes.reach()
  }
  void program.repeat(chance, async () => checkGone(program, await program.call('history', read)))
}

/**
 * Starts the job that calls `past`, which lists keys as they were before a given decree. It must yield all those keys
 * in order, or only the first ones and then an error.
 */
export function past(program: Program, chance: Chance): void {
  const read = async (call: Call<number>) => {
    const keys: Keys = chance.pick([{ prefix: '' }, { prefix: CELLS }, { prefix: ORDERS }, { key: drawCell(chance) }])
    const before = 1 + chance.integer(Math.floor(chance.pick([0, 0.7, 1]) * call.after), call.after)
    const stumblesAt = chance.integer(1, 10)
    const { signal } = program.limits(chance)
    const got: string[] = []
    const unsure = new Set<string>()
    program.check(call, (replay) => {
      // Expect each key's exact `lifetime` (lease, TTL or permanent). `past` can work it out unless a transaction has
      // two branches or deletes a prefix, as those of drills do outside of the cells and orders.
      const lifetimeOf = (write: KeyChange) => (unsure.has(write.key) ? 'unknown' : replay.lifetimeOf(write))
      const all = [...replay.stateAfter(before - 1, keys).values()]
        .sort((a, b) => (a.key < b.key ? -1 : 1))
        .map((write) => `${write.key} ${write.value} ${write.version} ${lifetimeOf(write)}`)
      const expected = call.outcome === 'done' ? all : all.slice(0, got.length)
      return expected.join() === got.join() ? null : `before decree ${before} it gave [${got}] instead of [${expected}]`
    })
    for await (const { key, value, version, lifetime } of program.citizen.past(keys, { before, signal })) {
      got.push(`${key} ${value} ${version} ${lifetime}`)
      const mayBeUnsure = program.scene.isDrill && !key.startsWith(CELLS) && !key.startsWith(ORDERS)
      if (lifetime === 'unknown' && mayBeUnsure) unsure.add(key)
      if (got.length === stumblesAt) await program.stumble(chance, signal)
    }
    return got.length
  }
  void program.repeat(chance, async () => checkGone(program, await program.call('past', read)))
}

/** Checks that a call fails with STATE_GONE only if some priest may have dropped history. */
export function checkGone(program: Program, call: Call): void {
  const isGone = call.error instanceof ParliamentError && call.error.code === 'STATE_GONE'
  if (isGone && program.scene.hasWholeHistory) program.wrong(call, 'each history has all changes')
}

/** Starts the job that reads keys, lists and locks at every level. Each answer must show the state that it names. */
export function read(program: Program, chance: Chance): void {
  const { citizen } = program
  /** The highest decree in an answer to this job. */
  let seen = 0
  const get = (call: Call<Got>) => {
    const key = chance.pick([drawCell(chance), `${KEYS}a`, `${KEYS}n1`])
    const level = chance.pick(['linearizable', 'decree', 'at-least', 'local'] as const)
    const least = Math.max(seen, level === 'local' ? 0 : call.after)
    call.settlesEarlier = level === 'linearizable' || level === 'decree'
    program.mustSettle(call)
    program.check(call, (_, store) => {
      if (call.result === undefined) return null
      const { decree, by: _by, ...got } = call.result
      const entry = store.keys.after(decree, key)
      if (decree < least) return `a ${level} read must include decree ${least}`
      return difference(got, { ...asRead(entry), lease: entry?.lease ?? undefined })
    })
    return citizen.get(key, {
      ...program.limits(chance),
      level,
      atLeast: level === 'at-least' ? call.after : undefined,
    })
  }
  const pages = async (call: Call<{ readonly decree: number }>) => {
    const range = { prefix: chance.pick(['', CELLS, ORDERS, KEYS]) }
    const got: Entry[] = []
    let limit = chance.integer(1, 4)
    let page = await citizen.page(range, { ...program.limits(chance), limit })
    const { decree } = page
    for (got.push(...page.entries); page.next !== null; got.push(...page.entries)) {
      await program.wait(chance.logBetween(0.1, 100))
      limit *= 3
      page = await citizen.page(range, { ...program.limits(chance), limit, after: page.next })
    }
    program.check(call, (_, store) => {
      const all = store.keys.allAfter(decree).filter(([key]) => isWithin(range, key))
      const right = all.sort(byName).map(([key, { value, version }]) => ({ key, value, version }))
      return decree < call.after ? `decree ${call.after} had passed before it began` : difference(got, right)
    })
    return { decree }
  }
  void program.repeat(chance, async () => {
    const { result } = await chance.pick([
      () => program.call('get', get),
      () => program.call('get', get),
      () => program.call('page', pages),
      () => lockStatus(program, chance, `${POOLS}1`),
    ])()
    seen = Math.max(seen, result?.decree ?? 0)
  })
}
