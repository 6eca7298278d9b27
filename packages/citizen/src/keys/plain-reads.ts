import { asyncStorage, systemClock, warn } from '@paxon/messenger'
import { quoted } from '@paxon/wire'
import { storedIn } from '../calls/law-calls.js'
import { type InquiryOptions, levelFrom } from '../options.js'
import type { KeyState } from './turns.js'

// A function of `atomically` that calls `citizen.get` in place of `tx.get` would overwrite what others have written
// since. The async context tells which run has made a get, so that it can become a read of that transaction.

/** A run keeps so many characters of the values that it has got, since it may go through the whole store. */
const KEPT_CHARS_MAX = 16 * 1024 * 1024

/** Each unchecked get may have lost an update, so that warning comes again after this time. */
const WARNING_PAUSE_MS = 60_000

/** Why a get cannot be a read of the transaction. */
const UNCHECKED = {
  stale: 'its level may give a stale value',
  written: 'the function also writes that key outside of tx',
  full: 'the transaction has no room for it',
  replaced: 'a later tx.get has seen a newer value',
  late: 'another run of the function could miss the deadline',
} as const
type Unchecked = keyof typeof UNCHECKED

/** What is needed of the transaction of a run. */
interface Attempt {
  readonly reads: Map<string, KeyState>
  readonly writes: ReadonlyMap<string, unknown>
  adopt(key: string, state: KeyState): boolean
}

/** One run of a function. */
interface Run {
  readonly call: PlainReads
  /** The first answer for each key; null once the function has ended. */
  gets: Map<string, KeyState | Unchecked> | null
  chars: number
}

const storage = asyncStorage<Run | undefined>()
/** Without a storage, a run is only known until its first `await`. */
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

/** What the function of one call of `atomically` reads and writes outside of `tx`. */
export class PlainReads {
  /** What this process has warned of. */
  static warned = { ofChecked: false, ofUncheckedAt: Number.NEGATIVE_INFINITY }
  readonly citizen: object
  /** The run that has made this call. It is forgotten at the end, or a job that starts itself would keep all runs. */
  outer = currentRun()
  /** Those of all runs, since a write that one has not awaited may leave during the next. */
  readonly written = { key: new Set<string>(), prefix: new Set<string>() }
  #run: Run | undefined
  #adopted: string[] = []

  /** Begins a call, which must be closed. @param citizen the parts of the citizen whose gets count */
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
   * @param attempt gets the reads of the keys that it writes; null if it is not going to write
   * @param isLate the call has no time to spare for a conflict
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

  /** Takes one of these reads back from a transaction that is too large. @returns false if it has none */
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
    // Before Node 24, each promise of the process is slower while a storage is on.
    if (openCalls.size === 0) storage?.disable()
  }

  #hasWritten(key: string): boolean {
    return this.written.key.has(key) || [...this.written.prefix].some((prefix) => key.startsWith(prefix))
  }
}

/** Tells the innermost run of this citizen, if any, of a get that the program has made. */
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
 * Tells the runs that make a write, through any citizen. With a condition on that key, each would conflict with itself
 * until its deadline. Without a storage, the write may be that of any function that runs.
 */
export function noteWrite(name: string, kind: 'key' | 'prefix' = 'key'): void {
  if (openCalls.size === 0) return
  if (storage === null) for (const call of openCalls) if (call.isRunning) call.written[kind].add(name)
  for (let run = currentRun(); run !== undefined; run = run.call.outer)
    if (openCalls.has(run.call)) run.call.written[kind].add(name)
}

/** Starts work whose gets are not those of the run that happens to start it. */
export const outsideRuns = <T>(start: () => T): T => (openCalls.size === 0 ? start() : within(undefined, start))

/** The check hides this mistake from the tests of a program, since it lapses only when a call is short of time. */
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
