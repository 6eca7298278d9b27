import { atLoad } from './real-time.ts'

/** Keeps a chain of immediately settling promises from starving timers and sockets. */
export interface EventLoop {
  /** Returns a promise to await if the event loop may not have run for a while; otherwise undefined. */
  pause(): Promise<void> | undefined
}

const SLICE_MS = 50
/**
 * How many event loop iterations `pause` waits, so that due timers can run. Such a timer fires within two iterations,
 * and `systemClock` defers its callback by one more.
 */
const ITERATIONS = 3

/**
 * Returns the real time in ms, even under a test's fake timers. If `performance` was faked before this file loaded, it
 * reads a new event's `timeStamp`, which is never faked.
 */
const now = (): number => atLoad?.performance.now() ?? new Event('now').timeStamp

let turnedAt = 0
let pausing: Promise<void> | undefined

export const eventLoop: EventLoop = {
  pause() {
    if (now() - turnedAt >= SLICE_MS) pausing ??= runIterations()
    return pausing
  },
}

async function runIterations(): Promise<void> {
  for (let iteration = 0; iteration < ITERATIONS; iteration++) await new Promise<void>(inNextIteration)
  pausing = undefined
  turnedAt = now()
}

/**
 * Runs `call` in the next event loop iteration. `setTimeout` is the last resort: hidden pages get one per second at
 * most.
 */
function inNextIteration(call: () => void): void {
  if (atLoad?.setImmediate) return void atLoad.setImmediate(call)
  if (typeof MessageChannel !== 'function') return atLoad === null ? call() : void atLoad.setTimeout(call)
  const { port1, port2 } = new MessageChannel()
  port1.addEventListener('message', () => {
    port1.close()
    call()
  })
  port1.start()
  port2.postMessage(null)
}
