import { createHook, executionAsyncResource } from 'node:async_hooks'
import { isOfFinishedCall, runningCall } from '@paxon/law'

/** Asynchronous work that a command or a question of `defineLaw` has begun. */
export interface Leftover {
  readonly call: string
  /** The line of the stack that has begun it. */
  readonly where: string
}

/**
 * Finds the timers, promises and I/O that calls leave behind. Its hook makes each promise of the process slower, so it
 * is for processes that belong to a priest, and for tests.
 * @internal
 */
export class Leftovers {
  private readonly origins = new WeakMap<object, Leftover>()
  private hasFound = false
  /** Set while a microtask of a call runs, since Node does not tell which one has thrown. */
  private lastMicrotask: Leftover | undefined
  /** Jobs of `crypto` begin alike. One that runs in the background gets its callback only afterwards. */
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
   * Call it in a handler of `uncaughtException`, or of `unhandledRejection` with the promise.
   * @returns null if the error does not come from what a call has left behind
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
    // This one is queued just before the call's own, and the next one behind all that wait by then.
    queueMicrotask(() => {
      this.lastMicrotask = origin
      queueMicrotask(() => {
        this.lastMicrotask = undefined
      })
    })
  }
}

/** The console writes later, and functions such as `gunzipSync` only use the means of asynchronous work. */
const OF_NODE = /node:internal\/console|Sync \(node:|\bsyncBufferWrapper /
/** It is no mistake of the law that loggers write later, or that we handle its promises. */
const OF_OTHERS = new RegExp(`${OF_NODE.source}|node_modules|^at isPromise |^$`)

/** The first line of the stack below the hook that is not Node's own, or that shows the work to be harmless. */
function placeOfCaller(): string {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 24
  const frames = String(new Error().stack).split('\n').slice(3)
  Error.stackTraceLimit = stackTraceLimit
  return frames.find((frame) => OF_NODE.test(frame) || !/[( ]node:|\(<anonymous>\)/.test(frame))?.trim() ?? ''
}
