import type { Connection, DialFailure } from '../network.js'

/** How many clients of this process connect at once. Further ones wait for their turn. */
export const DIALS_AT_ONCE = 32

type Done = (connection: Connection | null, failure: DialFailure | null) => void

interface Turn {
  readonly url: string
  readonly begin: () => void
  readonly fail: (failure: DialFailure) => void
}

const underWay = new Set<Turn>()
/** In the order in which they begin. */
const waiting = new Set<Turn>()

/**
 * Begins a dial as soon as fewer than {@link DIALS_AT_ONCE} others are under way. If a process with a thousand clients
 * began all handshakes together, each would take longer than its timeout, and all would begin again.
 *
 * When a dial fails, those that wait for the same URL fail too, since they would find the same. So if a host does not
 * answer, all clients go on to the next one after a single timeout. Until then that host may have all turns, so one
 * dial to each URL is always allowed.
 *
 * @param dial calls back once, and not before it has returned; the function that it returns cancels the dial
 * @returns cancels the dial, whether it has begun or not
 */
export function dialInTurn(url: string, dial: (done: Done) => () => void, done: Done): () => void {
  let isSettled = false
  let cancelDial: (() => void) | null = null
  const turn: Turn = { url, begin, fail: (failure) => settle() && done(null, failure) }
  if (underWay.size < DIALS_AT_ONCE || firstFor(url, underWay) === undefined) begin()
  else waiting.add(turn)
  return () => {
    if (!settle() || cancelDial === null) return
    cancelDial()
    endTurn(turn)
  }

  function begin(): void {
    waiting.delete(turn)
    underWay.add(turn)
    cancelDial = dial((connection, failure) => {
      settle()
      const others = failure === null ? [] : takeWaitingFor(url)
      endTurn(turn)
      done(connection, failure)
      if (failure !== null) for (const other of others) other.fail(failure)
    })
  }
  function settle(): boolean {
    if (isSettled) return false
    isSettled = true
    waiting.delete(turn)
    return true
  }
}

function takeWaitingFor(url: string): Turn[] {
  const taken = [...waiting].filter((each) => each.url === url)
  for (const each of taken) waiting.delete(each)
  return taken
}

function firstFor(url: string, turns: Iterable<Turn>): Turn | undefined {
  for (const turn of turns) if (turn.url === url) return turn
  return undefined
}

function endTurn(turn: Turn): void {
  underWay.delete(turn)
  if (firstFor(turn.url, underWay) === undefined) firstFor(turn.url, waiting)?.begin()
  const [next] = waiting
  if (underWay.size < DIALS_AT_ONCE) next?.begin()
}
