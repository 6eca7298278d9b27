import { createHook, executionAsyncResource } from 'node:async_hooks'
import { isOfFinishedCall, runningCall } from '@paxon/law'

/** Asynchronous work started by a command or a question of `defineLaw`. */
export interface Leftover {
  readonly call: string
  /** The stack frame that started the work. */
  readonly where: string
}

/**
 * Detects timers, promises and I/O that a law's calls leave behind. Its async hook slows every promise of the process,
 * so it is meant for dedicated priest processes and tests.
 * @internal
 */
export class Leftovers {
  private readonly origins = new WeakMap<object, Leftover>()
  private hasFound = false
  /** Set while a microtask queued by a law's call runs, since Node does not report which microtask threw. */
  private lastMicrotask: Leftover | undefined
  /**
   * `crypto` jobs that the law has started. Only asynchronous ones must be reported. They are recognized by their
   * `ondone` property, which Node sets after creation, so they are checked later.
   */
  private readonly jobs: [job: { ondone?: unknown }, origin: Leftover][] = []
  private readonly onFound: (leftover: Leftover) => void
  private readonly hook

  /** @param onFound is called within the call or soon after, at the latest by {@link stop}, and must not throw */
  constructor(onFound: (leftover: Leftover) => void = () => {}) {
    this.onFound = onFound
    let isReporting = false
    this.hook = createHook({
      init: (_id, type, _trigger, resource: object) => {
        const call = runningCall()
        if (isReporting || (call === null && !this.hasFound)) return
        const origin = call === null ? this.origins.get(executionAsyncResource()) : { call, where: placeOfCaller() }
        if (origin === undefined) return
        this.hasFound = true
        this.origins.set(resource, origin)
        isReporting = true
        if (type === 'Microtask') this.expectMicrotask(origin)
        if (call !== null && !OF_OTHERS.test(origin.where)) this.report(resource, origin)
        isReporting = false
      },
    }).enable()
  }

  /**
   * Returns which call's leftover work caused an error, or null if none did. Call it in a handler of
   * `uncaughtException`, or of `unhandledRejection` with the promise.
   */
  originOf(error: unknown, promise?: object): Partial<Leftover> | null {
    const origin = this.origins.get(promise ?? executionAsyncResource()) ?? (promise ? undefined : this.lastMicrotask)
    return origin ?? (isOfFinishedCall(error) ? {} : null)
  }

  stop(): void {
    this.hook.disable()
    this.reportJobs()
  }

  private report(resource: object, origin: Leftover): void {
    if (!resource.constructor?.name.endsWith('Job')) this.onFound(origin)
    else if (this.jobs.push([resource, origin]) === 1) queueMicrotask(() => this.reportJobs())
  }

  private reportJobs(): void {
    for (const [job, origin] of this.jobs.splice(0)) if (job.ondone !== undefined) this.onFound(origin)
  }

  private expectMicrotask(origin: Leftover): void {
    // Make `lastMicrotask` name the law's call while its microtask runs. The law's microtask is about to be queued, so
    // the order will be: our outer callback (sets the field), the law's microtask, our inner callback (clears the
    // field).
    queueMicrotask(() => {
      this.lastMicrotask = origin
      queueMicrotask(() => {
        this.lastMicrotask = undefined
      })
    })
  }
}

/**
 * Matches stack frames of Node that create async resources harmlessly: console output, and synchronous functions such
 * as `gunzipSync`.
 */
const OF_NODE = /node:internal\/console|Sync \(node:|\bsyncBufferWrapper /
/** Matches frames that are not the law's fault, such as asynchronous loggers and our own handling of its promises. */
const OF_OTHERS = new RegExp(`${OF_NODE.source}|node_modules|^at isPromise |^$`)

/**
 * Returns the stack frame that started the asynchronous work. Node's own frames are skipped, unless one shows that the
 * work is harmless (`OF_NODE`).
 */
function placeOfCaller(): string {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 24
  const frames = String(new Error().stack).split('\n').slice(3)
  Error.stackTraceLimit = stackTraceLimit
  return frames.find((frame) => OF_NODE.test(frame) || !/[( ]node:|\(<anonymous>\)/.test(frame))?.trim() ?? ''
}
