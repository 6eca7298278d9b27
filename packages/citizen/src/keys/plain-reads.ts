import { asyncStorage, systemClock, warn } from '@paxon/messenger'
import { quoted } from '@paxon/wire'
import { storedIn } from '../calls/law-calls.js'
import { type InquiryOptions, levelFrom } from '../options.js'
import type { KeyState } from './turns.js'

// A "plain get" is a `citizen.get` in place of `tx.get` inside `atomically`. Unchecked, it would let the function
// overwrite concurrent writes. Async context identifies the run that made the get, so that its transaction can check
// it.

/** The maximum characters of values that a run remembers, since it may scan the whole store. */
const KEPT_CHARS_MAX = 16 * 1024 * 1024

/** The interval between warnings about unchecked gets. They repeat because each may have lost an update. */
const WARNING_PAUSE_MS = 60_000

/** Reasons why the transaction cannot check a plain get. */
const UNCHECKED = {
  stale: 'its level may give a stale value',
  written: 'the function also writes that key outside of tx',
  full: 'the transaction has no room for it',
  replaced: 'a later tx.get has seen a newer value',
  late: 'another run of the function could miss the deadline',
} as const
type Unchecked = keyof typeof UNCHECKED

/** The part of `Attempt` that this file needs. */
interface Attempt {
  readonly reads: Map<string, KeyState>
  readonly writes: ReadonlyMap<string, unknown>
  adopt(key: string, state: KeyState): boolean
}

/** One run of the function of `atomically`. */
interface Run {
  readonly call: PlainReads
  /** The first answer for each key; null once the function has ended. */
  gets: Map<string, KeyState | Unchecked> | null
  chars: number
}

const storage = asyncStorage<Run | undefined>()
/** The current run where async storage is unavailable; known only until its first `await`. */
let beginning: Run | undefined
const openCalls = new Set<PlainReads>()

const currentRun = (): Run | undefined => (storage === null ? beginning : storage.getStore())

function within<T>(run: Run | undefined, start: () => T): T {
  if (storage !== null) return storage.run(run, start)
  const before = beginning
  beginning = run
  try {
    return start()
  } finally {
    beginning = before
  }
}

/** Tracks what the function of one `atomically` call reads and writes outside of `tx`. */
export class PlainReads {
  /** The warnings that this process has issued. */
  static warned = { ofChecked: false, ofUncheckedAt: Number.NEGATIVE_INFINITY }
  readonly citizen: object
  /** The enclosing run, if nested. `close` clears it, or a job that restarts itself would leak every run. */
  outer = currentRun()
  /** Writes made outside of `tx` by all runs, since one that was not awaited may be sent during the next run. */
  readonly written = { key: new Set<string>(), prefix: new Set<string>() }
  #run: Run | undefined
  #adopted: string[] = []

  /** The instance must be closed. @param citizen the `Parts` of the citizen whose gets are tracked */
  constructor(citizen: object) {
    this.citizen = citizen
    openCalls.add(this)
  }

  get isRunning(): boolean {
    return Boolean(this.#run?.gets)
  }

  /** Whether the last run has added a get of this key to its transaction. */
  hasAdopted(key: string): boolean {
    return this.#adopted.includes(key)
  }

  beginRun<T>(start: () => T): T {
    this.#run = { call: this, gets: new Map(), chars: 0 }
    this.#adopted = []
    return within(this.#run, start)
  }

  /**
   * Ends the run, and adds its plain gets of keys that `attempt` writes to the transaction's reads.
   * @param attempt null if it will not commit
   * @param isLate whether the call has no time left for a conflict
   */
  endRun(attempt: Attempt | null, isLate = false): void {
    const gets = this.#run?.gets ?? []
    if (this.#run !== undefined) this.#run.gets = null
    for (const [key, state] of gets) {
      if (!attempt?.writes.has(key)) continue
      const read = attempt.reads.get(key)
      if (read !== undefined) {
        if (typeof state !== 'string' && state.decree < read.decree && state.version !== read.version)
          warnOfUnchecked(key, 'replaced')
      } else if (typeof state === 'string') warnOfUnchecked(key, state)
      else if (this.#hasWritten(key)) warnOfUnchecked(key, 'written')
      else if (isLate) warnOfUnchecked(key, 'late')
      else if (attempt.adopt(key, state)) {
        this.#adopted.push(key)
        warnOfChecked(key)
      } else warnOfUnchecked(key, 'full')
    }
  }

  /** Removes one adopted get from a transaction that is too large. @returns false if there is none */
  withdrawOne(attempt: Attempt): boolean {
    const key = this.#adopted.pop()
    if (key === undefined) return false
    warnOfUnchecked(key, 'full')
    return attempt.reads.delete(key)
  }

  close(): void {
    this.endRun(null)
    this.outer = undefined
    openCalls.delete(this)
    // Before Node 24, an enabled `AsyncLocalStorage` slows every promise in the process.
    if (openCalls.size === 0) storage?.disable()
  }

  #hasWritten(key: string): boolean {
    return this.written.key.has(key) || [...this.written.prefix].some((prefix) => key.startsWith(prefix))
  }
}

/** Records a plain get in the innermost `atomically` run of `citizen`, if any. */
export function noteGet<Got extends KeyState>(
  citizen: object,
  key: string,
  options: InquiryOptions | undefined,
  getting: Promise<Got>,
): Promise<Got> {
  if (openCalls.size === 0) return getting
  let run = currentRun()
  while (run !== undefined && run.call.citizen !== citizen) run = run.call.outer
  if (!run?.gets) return getting
  const own = run
  return getting.then((got) => {
    if (own.gets === null || own.gets.has(key)) return got
    own.chars += got.value?.length ?? 0
    const level = levelFrom(options)
    if (level === 'local' || level === 'at-least') own.gets.set(key, 'stale')
    else own.gets.set(key, own.chars > KEPT_CHARS_MAX ? 'full' : { decree: got.decree, ...storedIn(got) })
    return got
  })
}

/**
 * Records a write, through any citizen, in the enclosing `atomically` runs. A run that checked a plain get of that key
 * would conflict with itself until its deadline. Without async storage, every running function may be the writer.
 */
export function noteWrite(name: string, kind: 'key' | 'prefix' = 'key'): void {
  if (openCalls.size === 0) return
  if (storage === null) for (const call of openCalls) if (call.isRunning) call.written[kind].add(name)
  for (let run = currentRun(); run !== undefined; run = run.call.outer)
    if (openCalls.has(run.call)) run.call.written[kind].add(name)
}

/** Calls `start` outside the current run, so that its gets are not attributed to that run. */
export const outsideRuns = <T>(start: () => T): T => (openCalls.size === 0 ? start() : within(undefined, start))

/**
 * Warns once of a plain get that was checked. Tests would miss the mistake, since the check lapses only when a call is
 * short of time.
 */
function warnOfChecked(key: string): void {
  if (PlainReads.warned.ofChecked) return
  PlainReads.warned.ofChecked = true
  warn(
    'PAXON_PLAIN_READ',
    `The function of atomically reads ${quoted(key)} with citizen.get and writes it. That read is checked this time, but it can lose updates when the call is slow or the value comes from a cache. Read the key with tx.get, or before the call if the write does not depend on it.`,
  )
}

function warnOfUnchecked(key: string, why: Unchecked): void {
  const now = systemClock.now()
  if (now - PlainReads.warned.ofUncheckedAt < WARNING_PAUSE_MS) return
  PlainReads.warned.ofUncheckedAt = now
  warn(
    'PAXON_UNCHECKED_READ',
    `An update of ${quoted(key)} may have been lost. The function of atomically reads that key with citizen.get and writes it, and the read is not checked, because ${UNCHECKED[why]}. Read and write the key only through tx.`,
  )
}
