import { atLoad } from './real-time.js'

/** Keeps a chain of promises that settle at once from starving timers and sockets. */
export interface EventLoop {
  /** Gives a pause to await if the event loop may have had no turn for a while; otherwise undefined. */
  pause(): Promise<void> | undefined
}

const SLICE_MS = 50
/** A timer that is due fires within two turns of the event loop, and those of `systemClock` call back one later. */
const TURNS = 3

/** Fake clocks stand still while the event loop is starved, and none fakes the time of an event. */
const now = (): number => atLoad?.performance.now() ?? new Event('now').timeStamp

let turnedAt = 0
let pausing: Promise<void> | undefined

export const eventLoop: EventLoop = {
  pause() {
    if (now() - turnedAt >= SLICE_MS) pausing ??= takeTurns()
    return pausing
  },
}

async function takeTurns(): Promise<void> {
  for (let turn = 0; turn < TURNS; turn++) await new Promise<void>(inNextTurn)
  pausing = undefined
  turnedAt = now()
}

/** A timeout is the last resort, since a hidden page gets one a second at most. */
function inNextTurn(call: () => void): void {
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
