import type { DoorName, Network } from '../../packages/messenger/src/index.ts'
import type { HostileFrames } from '../wire/hostile-frames.ts'

/** So many frames show whether memory grows. Whatever is only allocated once has been after WARM_UP frames. */
export const FRAMES = 50_000
export const WARM_UP = 10_000
export const GROWTH_MAX = 2 * 1024 * 1024
const FRAMES_EACH = 4
/** How many connections there are at once: fewer than may be open without a hello. */
const AT_ONCE = 25
/** At least so many connections are closed for what they send. */
export const CLOSED_MIN = FRAMES / FRAMES_EACH / 2
/** The close codes of docs/reference/ERRORS.md that say what was wrong with a frame or a hello. */
export const FAULTY: readonly number[] = [4001, 4002, 4003]

export interface Storm {
  readonly network: () => Network
  readonly url: string
  readonly door: DoorName
  readonly clock: { advance(ms: number): void }
  readonly frames: HostileFrames
  readonly next: (isGreeted: boolean) => Uint8Array
  /** A valid first frame, which half of all connections send. */
  readonly hello: () => Uint8Array
}

/**
 * Sends so many frames, over new connections all the time.
 * @returns how many connections were closed, by code. Those that the other side left open are terminated and not
 * counted
 */
export async function storm(
  { network, url, door, clock, frames, next, hello }: Storm,
  count: number,
): Promise<Map<number, number>> {
  const closed = new Map<number, number>()
  for (let sent = 0; sent < count; sent += AT_ONCE * FRAMES_EACH) {
    const terminations: (() => void)[] = []
    for (let each = 0; each < AT_ONCE; each++) {
      network().dial({ url, door, timeoutMs: 1_000, maxFrameBytes: 16 * 1024 * 1024 }, (connection) => {
        if (connection === null) throw new Error('the connection was rejected')
        let isOpen = true
        connection.onClose = ({ code }) => {
          if (isOpen) closed.set(code, (closed.get(code) ?? 0) + 1)
          isOpen = false
        }
        const isGreeted = frames.below(2) === 0
        if (isGreeted) connection.send([hello()])
        for (let frame = 0; frame < FRAMES_EACH; frame++) connection.send([next(isGreeted)])
        terminations.push(() => {
          if (isOpen) connection.terminate()
          isOpen = false
        })
      })
    }
    for (let ms = 0; ms < 3; ms++) {
      clock.advance(ms)
      await new Promise((resolve) => setImmediate(resolve))
    }
    expect(terminations).toHaveLength(AT_ONCE)
    for (const terminate of terminations) terminate()
    // Time passes, so that the limit on new connections from one host is not reached.
    clock.advance(4 * AT_ONCE)
  }
  return closed
}
