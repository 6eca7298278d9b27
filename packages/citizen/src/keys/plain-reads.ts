import { asyncStorage } from '@paxon/messenger'
import { badRequest, ParliamentError, quoted } from '@paxon/wire'

// The function of `atomically` or `consume` may read a key with `citizen.get` instead of `tx.get`. Writing the key
// based on such a "plain get" could overwrite a concurrent write. This file uses async context to find the transaction
// that a plain get belongs to, so that the commit validates that read too.

/** What a commit needs to know of a read in order to validate it. */
export interface Seen {
  readonly decree: number
  readonly version: number | null
  readonly ttlMs?: number | undefined
}

/** The part of `Attempt` that this file needs. */
interface Attempt {
  readonly reads: ReadonlyMap<string, Seen>
  readonly writes: ReadonlyMap<string, unknown>
  adopt(key: string, seen: Seen): void
}

/** The plain gets of one key in one run of a function. */
interface Gets {
  /** The first answer, and another one if it had a different version. */
  readonly answers: Seen[]
  /** Whether the function itself has made one. Without async context, they may all be of other code. */
  isOwn: boolean
  /** Whether the function has afterwards written the key outside of `tx`. */
  isWritten: boolean
}

interface Run {
  readonly citizen: object
  readonly gets: Map<string, Gets>
  /** The answers to the function's own gets, of all its runs. A later run's answer replaces an earlier one's. */
  readonly latest: Map<string, Seen>
}

/** Holds the runs that enclose the current code: more than one if calls are nested. */
const storage = asyncStorage<readonly Run[]>()
/** Replaces `storage` in browsers, where a function can be tracked only up to its first `await`. */
let beginning: readonly Run[] = []
const running = new Set<Run>()

const enclosingRuns = (): Run[] => (storage?.getStore() ?? beginning).filter((run) => running.has(run))

function within<T>(runs: readonly Run[], start: () => T): T {
  if (storage !== null) return storage.run(runs, start)
  const before = beginning
  beginning = runs
  try {
    return start()
  } finally {
    beginning = before
  }
}

/** Tracks the plain gets of one function, through all its runs for one transaction. */
export class PlainReads {
  readonly #name: string
  #run: Run
  /** Whether the last attempt validates a get that may have been made by other code. */
  #hasGuessed = false
  /** The keys for which the last attempt validates a get of an earlier run. */
  #inherited = new Set<string>()

  /**
   * @param citizen the `Parts` of the citizen whose gets are tracked
   * @param name the public call, for errors
   */
  constructor(citizen: object, name: string) {
    this.#name = name
    this.#run = { citizen, gets: new Map(), latest: new Map() }
  }

  /** Starts a run of the function. `endRun` must follow, also if the function hangs. */
  beginRun<T>(start: () => T): T {
    this.#run = { ...this.#run, gets: new Map() }
    this.#hasGuessed = false
    this.#inherited = new Set()
    running.add(this.#run)
    return within([...enclosingRuns(), this.#run], start)
  }

  endRun(): void {
    running.delete(this.#run)
  }

  /**
   * Adds to `attempt` the plain gets of the keys that it writes. If this run has not repeated a get of an earlier run,
   * that one counts, since a cache may have handed its value on.
   * @returns `ending`, or an error if the transaction has no room for the gets
   */
  addTo<Ending extends object>(attempt: Attempt, ending: Ending): Ending | { readonly error: unknown } {
    if ('error' in ending) return ending
    const { gets, latest } = this.#run
    const keys = [...attempt.writes.keys()]
    const answersOf = (key: string) => gets.get(key)?.answers ?? []
    this.#inherited = new Set(keys.filter((key) => answersOf(key).length === 0 && latest.has(key)))
    this.#hasGuessed = keys.some((key) => gets.get(key)?.isOwn === false && !attempt.reads.has(key))
    try {
      for (const key of keys)
        for (const seen of this.#inherited.has(key) ? [latest.get(key)] : answersOf(key))
          if (seen !== undefined) attempt.adopt(key, seen)
      return ending
    } catch (error) {
      return { error }
    }
  }

  /**
   * Whether the last attempt may have been too large only because of other code's gets. The function then runs again,
   * since the call must not be refused for a guess.
   */
  excuses(error: unknown): error is ParliamentError {
    const isOfSize =
      error instanceof ParliamentError && (error.code === 'TOO_LARGE' || error.reason === 'too-many-steps')
    return this.#hasGuessed && isOfSize && error.outcome === 'none'
  }

  /**
   * Returns the error that ends the call if another run cannot resolve its conflict; otherwise null.
   * @param changed the keys that have changed since the last attempt read them
   */
  refusal(attempt: Attempt, changed: readonly string[]): ParliamentError | null {
    for (const key of changed) {
      const why = this.#inherited.has(key)
        ? 'has not read it again after it had changed, as if it took the value from a cache'
        : attempt.writes.has(key) && this.#run.gets.get(key)?.isWritten
          ? 'has then written it both outside of tx and through tx, so that it conflicts with itself'
          : null
      if (why !== null)
        return badRequest(
          `The function of ${this.#name} has read ${quoted(key)} with citizen.get, and ${why}. The transaction was not committed: read and write the key only through tx.`,
        )
    }
    return null
  }
}

/**
 * Records a `citizen.get` for the enclosing functions of the same citizen. Without async context any running function
 * may have made the get, so it is recorded for all.
 */
export function noteGet<Got extends Seen>(citizen: object, key: string, getting: Promise<Got>): Promise<Got> {
  if (running.size === 0) return getting
  const enclosing = enclosingRuns()
  const runs = (storage === null ? [...running] : enclosing).filter((run) => run.citizen === citizen)
  if (runs.length === 0) return getting
  const records = runs.map((run) => {
    const gets = run.gets.get(key) ?? { answers: [], isOwn: false, isWritten: false }
    const isOwn = enclosing.includes(run)
    gets.isOwn ||= isOwn
    run.gets.set(key, gets)
    return { answers: gets.answers, latest: isOwn ? run.latest : null }
  })
  return getting.then((got) => {
    // The value is not kept, or a function that scans the store would hold all of it in memory.
    const seen = { decree: got.decree, version: got.version, ttlMs: got.ttlMs }
    for (const { answers, latest } of records) {
      if (answers.length === 0) latest?.set(key, seen)
      if (answers.length < 2 && answers[0]?.version !== seen.version) answers.push(seen)
    }
    return got
  })
}

/** Records that the enclosing functions write a key, or the keys with a prefix, outside of `tx`. */
export function noteWrite(name: string, kind: 'key' | 'prefix' = 'key'): void {
  if (running.size === 0) return
  for (const { gets } of enclosingRuns())
    for (const key of kind === 'key' ? [name] : gets.keys()) {
      const written = key.startsWith(name) ? gets.get(key) : undefined
      if (written?.isOwn) written.isWritten = true
    }
}

/** Calls `start` outside the async context of any transaction's function, so that its reads are not added there. */
export const outsideRuns = <T>(start: () => T): T => (running.size === 0 ? start() : within([], start))
