import { asyncStorage, systemClock, warn } from '@paxon/messenger'
import { quoted } from '@paxon/wire'
import { storedIn } from '../calls/law-calls.js'
import { type InquiryOptions, levelFrom } from '../options.js'
import type { KeyState } from './turns.js'

// Inside `atomically`, a program may read a key with `citizen.get` by mistake, instead of `tx.get`. Writing the key
// based on such a "plain get" could overwrite a concurrent write. This file uses async context to find the transaction
// that a plain get belongs to, so that the commit can validate that read too.

/**
 * The maximum characters of values that are remembered from the `citizen.get` calls of one `atomically` function.
 * Without a limit, a function that scans the store would keep it all in memory.
 */
const KEPT_CHARS_MAX = 16 * 1024 * 1024

/**
 * The minimum time between warnings about a `citizen.get` that `atomically` could not validate. The warning repeats,
 * because each such read may have lost an update.
 */
const WARNING_PAUSE_MS = 60_000

/** Reasons why a transaction cannot validate a read made with `citizen.get`, as worded in the warning. */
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
  /**
   * For each key read with `citizen.get`: the first answer, or why it cannot be validated. Null once the function has
   * ended.
   */
  gets: Map<string, KeyState | Unchecked> | null
  chars: number
}

const storage = asyncStorage<Run | undefined>()
/**
 * The `atomically` function that is running synchronously right now. Used on platforms without `AsyncLocalStorage`,
 * where a function cannot be tracked past its first `await`.
 */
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
  /**
   * The run of the enclosing `atomically`, if this call is nested. `close` clears it, to avoid a memory leak when each
   * call starts the next from inside its function.
   */
  outer = currentRun()
  /**
   * The keys and prefixes that the function has written outside of `tx`. Kept across retries, since a write that was
   * not awaited may be sent during the next run.
   */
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

  /** Whether the transaction validates a `citizen.get` of this key, made by the function's last run. */
  hasAdopted(key: string): boolean {
    return this.#adopted.includes(key)
  }

  beginRun<T>(start: () => T): T {
    this.#run = { call: this, gets: new Map(), chars: 0 }
    this.#adopted = []
    return within(this.#run, start)
  }

  /**
   * Ends a run of the function. If it read a key with `citizen.get` and writes it through `tx`, that read is added to
   * the transaction, so that the commit validates it.
   * @param attempt null if it will not commit
   * @param isLate whether the call has no time left to retry after a conflict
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

  /**
   * Shrinks a transaction that is too large, by removing one of the `citizen.get` reads that were added to it.
   * @returns false if there is none
   */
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

/**
 * Records a `citizen.get` that is made inside an `atomically` function of the same citizen. If calls are nested, the
 * innermost gets the record.
 */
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
 * Records a write that an `atomically` function makes outside of `tx`. The commit then does not validate a
 * `citizen.get` of that key. If it did, the function's own write would cause a conflict on every retry.
 *
 * Without `AsyncLocalStorage` the writer is unknown, so the write is recorded for all running functions.
 */
export function noteWrite(name: string, kind: 'key' | 'prefix' = 'key'): void {
  if (openCalls.size === 0) return
  if (storage === null) for (const call of openCalls) if (call.isRunning) call.written[kind].add(name)
  for (let run = currentRun(); run !== undefined; run = run.call.outer)
    if (openCalls.has(run.call)) run.call.written[kind].add(name)
}

/**
 * Calls `start` outside the async context of any `atomically` function, so that its reads are not added to that
 * transaction.
 */
export const outsideRuns = <T>(start: () => T): T => (openCalls.size === 0 ? start() : within(undefined, start))

/**
 * Warns once that `citizen.get` was used inside `atomically`, even though the read was validated this time. Under load
 * the validation may be skipped, so the program should be fixed.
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
