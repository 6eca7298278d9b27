import type { KeyBounds } from '@paxon/law'
import { asyncStorage } from '@paxon/messenger'
import { badRequest, ParliamentError, quoted } from '@paxon/wire'
import type { Era, Eras } from '../premises.ts'
import { isInRange } from './ranges.ts'

// The function of `atomically` or `consume` may read a key with the citizen's `get`, `list` or `page` instead of `tx`.
// Writing the key based on such a "plain read" could overwrite a concurrent write. This file uses async context to find
// the transaction that a plain read belongs to, so that the commit validates that read too.

/** What a commit needs to know of a read in order to validate it. */
export interface Seen {
  readonly decree: number
  readonly version: number | null
}

/** The part of `Attempt` that this file needs. */
interface Attempt {
  readonly reads: ReadonlyMap<string, Seen>
  readonly writes: ReadonlyMap<string, unknown>
  readonly torn: Set<string>
  adopt(key: string, seen: Seen): void
}

/** Stands for a citizen: all its parts share one `calls`. */
interface Reader {
  readonly calls: { eras(): Eras; lastDecree(): number }
}

/** The answer to a plain get, or one page of a plain list. Values are not kept, since a function may scan the store. */
interface Read {
  readonly run: Run
  /** Whether the function itself has made the read. Without async context, it may be of other code. */
  readonly isOwn: boolean
  /** How many of the run's `writes` had begun before the read. */
  readonly writesBefore: number
  /** The parliament that has answered, and as of which decree. */
  readonly parliament: Era
  readonly decree: number
  /** Returns the key's version, or null if it was missing; undefined if the read says nothing about the key. */
  readonly versionOf: (key: string) => number | null | undefined
}

/** The reads of one function: gets by their key, and pages by their request. */
type Reads = Readonly<Record<'gets' | 'pages', Map<string, Read[]>>>

/** One run of a function. */
interface Run {
  readonly number: number
  readonly citizen: Reader
  /** The newest decree that the citizen knew of when the run began. */
  readonly decree: number
  readonly reads: Reads
  /** What the function has written outside of `tx`. */
  readonly writes: { readonly name: string; readonly kind: 'key' | 'prefix' }[]
}

/** Whether a read is a later page of a list that began before its run. Another run would get the same old state. */
const isOfEarlierList = ({ decree, run }: Read): boolean => decree < run.decree

const isWrittenBy = (writes: Run['writes'], key: string): boolean =>
  writes.some(({ name, kind }) => (kind === 'key' ? key === name : key.startsWith(name)))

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

/**
 * Holds the plain reads of one call of `atomically`, or of one batch of `consume`, until that has ended. A read of an
 * earlier run goes on counting until a later run repeats it, since a cache may have handed its value on.
 */
export class PlainReads {
  readonly #name: string
  #run: Run
  /** The reads that the last attempt validates, by key. */
  #adopted = new Map<string, Read[]>()

  /** @param name the public call, for errors */
  constructor(citizen: Reader, name: string) {
    this.#name = name
    this.#run = { number: 0, citizen, decree: 0, reads: { gets: new Map(), pages: new Map() }, writes: [] }
  }

  /** Starts a run of the function. `endRun` must follow, also if the function hangs. */
  beginRun<T>(start: () => T): T {
    const { number, citizen } = this.#run
    this.#run = { ...this.#run, number: number + 1, decree: citizen.calls.lastDecree(), writes: [] }
    this.#adopted = new Map()
    running.add(this.#run)
    return within([...enclosingRuns(), this.#run], start)
  }

  endRun(): void {
    running.delete(this.#run)
  }

  /**
   * Adds to `attempt` the plain reads of the keys that it writes. A program may page through keys with one transaction
   * for each page, and read them again through `tx`. Such a page does not count, since no run could agree with it.
   * @returns `ending`, or an error if the transaction has no room for the reads
   */
  addTo<Ending extends object>(attempt: Attempt, ending: Ending): Ending | { readonly error: unknown } {
    if ('error' in ending) return ending
    const { gets, pages } = this.#run.reads
    const listed = [...pages.values()].flat()
    for (const key of attempt.writes.keys()) {
      const counts = (page: Read) =>
        page.versionOf(key) !== undefined && !(isOfEarlierList(page) && attempt.reads.has(key))
      const all = [...(gets.get(key) ?? []), ...listed.filter(counts)]
      const valid = all.filter(({ run, isOwn }) => isOwn || run === this.#run)
      const newest = valid.reduce((number, { run }) => Math.max(number, run.number), 0)
      if (valid.length > 0)
        this.#adopted.set(
          key,
          valid.filter(({ run }) => run.number === newest),
        )
    }
    try {
      for (const [key, reads] of this.#adopted)
        for (const { decree, parliament, versionOf } of reads) {
          attempt.adopt(key, { decree, version: versionOf(key) ?? null })
          // In a newly founded parliament, the same version can stand for another value.
          if (parliament.isOver) attempt.torn.add(key)
        }
      return ending
    } catch (error) {
      return { error }
    }
  }

  /**
   * Records that a part of a divided batch has committed. Its writes replace the reads that it has validated, or the
   * next part would conflict with them.
   */
  committed({ writes }: Attempt, decree: number): void {
    const run = { ...this.#run, number: this.#run.number + 1 }
    for (const [key, [read]] of this.#adopted) {
      const version = writes.get(key) === null ? null : decree
      if (read?.isOwn) run.reads.gets.set(key, [{ ...read, run, decree, versionOf: () => version }])
    }
    this.#run = run
  }

  /**
   * Whether the last attempt may have been too large only because of other code's reads. The function then runs again,
   * since the call must not be refused for a guess.
   */
  excuses(attempt: Attempt, error: unknown): error is ParliamentError {
    const isOfSize =
      error instanceof ParliamentError && (error.code === 'TOO_LARGE' || error.reason === 'too-many-steps')
    const isGuess = ([key, reads]: [string, Read[]]) => !attempt.reads.has(key) && !reads.some(({ isOwn }) => isOwn)
    return isOfSize && error.outcome === 'none' && [...this.#adopted].some(isGuess)
  }

  /**
   * Leaves out the keys that the last run has written, or tried to write, outside of `tx`. If a queue or turn held them
   * for the next run, its own write would wait for that.
   */
  withoutWritten(keys: readonly string[]): string[] {
    return keys.filter((key) => !isWrittenBy(this.#run.writes, key))
  }

  /**
   * Returns the error that ends the call if another run cannot resolve the last attempt's conflict; otherwise null.
   * @param changed the keys that have changed since that attempt read them
   */
  refusal(changed: readonly string[]): ParliamentError | null {
    for (const key of changed) {
      const read = this.#adopted.get(key)?.find(({ isOwn }) => isOwn)
      const why = read === undefined ? null : this.#whyHopeless(key, read)
      if (why === null) continue
      return badRequest(
        `The function of ${this.#name} has read ${quoted(key)} with the citizen's get, list or page, and ${why}. The transaction was not committed: read and write the key only through tx.`,
      )
    }
    return null
  }

  #whyHopeless(key: string, read: Read): string | null {
    if (read.run !== this.#run)
      return 'has not read it again after it had changed, as if it took the value from a cache'
    if (isOfEarlierList(read)) return 'has got an outdated state, since that list began before the function did'
    return isWrittenBy(read.run.writes.slice(read.writesBefore), key)
      ? 'has then written it both outside of tx and through tx, so that it conflicts with itself'
      : null
  }
}

/** Records a plain get. */
export const noteGet = <Got extends Seen>(citizen: Reader, key: string, getting: Promise<Got>): Promise<Got> =>
  note(
    citizen,
    'gets',
    key,
    getting,
    ({ version }) =>
      () =>
        version,
  )

interface Page {
  readonly decree: number
  readonly entries: readonly { readonly key: string; readonly version: number }[]
  readonly next: string | null
}

/** Records a page of a plain list. It also shows that the other keys of its part of the range are missing. */
export function notePage<P extends Page>(
  citizen: Reader,
  range: KeyBounds,
  limit: number | undefined,
  paging: Promise<P>,
): Promise<P> {
  const { prefix, from, to } = range
  return note(citizen, 'pages', JSON.stringify([prefix, from, to, limit]), paging, ({ entries, next }) => {
    const versions = new Map(entries.map(({ key, version }) => [key, version]))
    const part = { prefix, from, to: next === null ? to : `${entries.at(-1)?.key}\0` }
    return (key) => versions.get(key) ?? (isInRange(part, key) ? null : undefined)
  })
}

/**
 * Records a read for the enclosing functions of the same citizen. Without async context any running function may have
 * made it, so it is recorded for all.
 */
function note<Answer extends { readonly decree: number }>(
  { calls }: Reader,
  kind: keyof Reads,
  name: string,
  reading: Promise<Answer>,
  versionsIn: (answer: Answer) => Read['versionOf'],
): Promise<Answer> {
  if (running.size === 0) return reading
  const enclosing = enclosingRuns()
  const runs = (storage === null ? [...running] : enclosing).filter((run) => run.citizen.calls === calls)
  if (runs.length === 0) return reading
  const begun = runs.map((run) => ({ run, isOwn: enclosing.includes(run), writesBefore: run.writes.length }))
  return reading.then((answer) => {
    const found = { decree: answer.decree, parliament: calls.eras().parliament, versionOf: versionsIn(answer) }
    for (const { run, isOwn, writesBefore } of begun) {
      const reads = run.reads[kind]
      const kept = (reads.get(name) ?? []).filter((old) => old.run.number >= run.number || (old.isOwn && !isOwn))
      // Of a key that a run polls, the first read and one with another version are enough to find every conflict.
      const others = kept.filter((old) => old.run === run && old.isOwn === isOwn)
      const isNew =
        others.length === 0 ||
        kind === 'pages' ||
        (others.length < 2 && others[0]?.versionOf(name) !== found.versionOf(name))
      if (isNew) reads.set(name, [...kept, { run, isOwn, writesBefore, ...found }])
    }
    return answer
  })
}

/** Records that the enclosing functions write a key, or the keys with a prefix, outside of `tx`. */
export function noteWrite(name: string, kind: 'key' | 'prefix' = 'key'): void {
  if (running.size === 0) return
  for (const { writes } of enclosingRuns()) writes.push({ name, kind })
}

/** Calls `start` outside the async context of any transaction's function, so that its reads are not added there. */
export const outsideRuns = <T>(start: () => T): T => (running.size === 0 ? start() : within([], start))
