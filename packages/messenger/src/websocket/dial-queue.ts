import type { Connection, DialFailure } from '../network.ts'

/** The maximum number of concurrent client dials in this process. Further ones are queued. */
export const DIALS_AT_ONCE = 32

type Done = (connection: Connection | null, failure: DialFailure | null) => void

interface WaitingDial {
  readonly url: string
  readonly begin: () => void
  readonly fail: (failure: DialFailure) => void
}

const underWay = new Set<WaitingDial>()
/** The queued dials, oldest first. */
const waiting = new Set<WaitingDial>()

/**
 * Starts a dial as soon as fewer than {@link DIALS_AT_ONCE} others are in flight. If a process with a thousand clients
 * started all handshakes together, all would time out and start over.
 *
 * Two rules limit the harm of an unresponsive host:
 *
 * - When a dial fails, those queued for the same URL fail too. All clients thus move on after a single timeout.
 * - A URL with no dial in flight may always start one, even if dials to that host fill every slot.
 *
 * @param dial calls back once, asynchronously; returns a function that cancels the dial
 * @returns a function that cancels the dial, whether it has started or not
 */
export function queueDial(url: string, dial: (done: Done) => () => void, done: Done): () => void {
  let isSettled = false
  let cancelDial: (() => void) | null = null
  const queued: WaitingDial = { url, begin, fail: (failure) => settle() && done(null, failure) }
  if (underWay.size < DIALS_AT_ONCE || firstFor(url, underWay) === undefined) begin()
  else waiting.add(queued)
  return () => {
    if (!settle() || cancelDial === null) return
    cancelDial()
    endDial(queued)
  }

  function begin(): void {
    waiting.delete(queued)
    underWay.add(queued)
    cancelDial = dial((connection, failure) => {
      settle()
      const others = failure === null ? [] : takeWaitingFor(url)
      endDial(queued)
      done(connection, failure)
      if (failure !== null) for (const other of others) other.fail(failure)
    })
  }
  function settle(): boolean {
    if (isSettled) return false
    isSettled = true
    waiting.delete(queued)
    return true
  }
}

function takeWaitingFor(url: string): WaitingDial[] {
  const taken = [...waiting].filter((each) => each.url === url)
  for (const each of taken) waiting.delete(each)
  return taken
}

function firstFor(url: string, dials: Iterable<WaitingDial>): WaitingDial | undefined {
  for (const queued of dials) if (queued.url === url) return queued
  return undefined
}

function endDial(queued: WaitingDial): void {
  underWay.delete(queued)
  if (firstFor(queued.url, underWay) === undefined) firstFor(queued.url, waiting)?.begin()
  const [next] = waiting
  if (underWay.size < DIALS_AT_ONCE) next?.begin()
}
