import type { Citizen, RollStatus } from '@paxon/citizen'
import type { Clock } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'

// A change of the roll is settled by a majority of the new roll, which need not include the newcomers. Until they vote,
// the parliament survives fewer failures than its seats suggest.

const VOTE_WAIT_MS = 30_000
const ASK_AGAIN_MS = 100

interface Waiting {
  readonly clock: Clock
  readonly signal: AbortSignal
  /** What is left of the command's deadline. */
  readonly leftMs: number
  readonly onWait: (names: readonly string[]) => void
}

/**
 * Waits until the president counts on these priests. The change is made, so neither the end of the time, a signal nor
 * an outage is a failure.
 * @returns the settled roll, with the priests that were last known to be unready
 */
export async function awaitVotes(
  citizen: Citizen,
  settled: RollStatus,
  newcomers: readonly string[],
  { clock, signal, leftMs, onWait }: Waiting,
): Promise<RollStatus> {
  const endAt = clock.now() + Math.min(leftMs, VOTE_WAIT_MS)
  let roll = settled
  try {
    while (unreadyOf(roll, newcomers).length > 0 && clock.now() + ASK_AGAIN_MS < endAt) {
      onWait(unreadyOf(roll, newcomers))
      await new Promise<void>((resolve) => clock.after(ASK_AGAIN_MS, resolve))
      const { unready } = await citizen.roll({ signal, deadlineMs: Math.max(1, Math.floor(endAt - clock.now())) })
      roll = { ...settled, unready }
    }
  } catch (error) {
    if (!(error instanceof ParliamentError)) throw error
  }
  return roll
}

/** A priest with a seat is ready only while it answers heartbeats, and it answers them only if it may vote. */
export const unreadyOf = ({ unready }: RollStatus, names: readonly string[]): string[] =>
  unready.map(({ name }) => name).filter((name) => names.includes(name))
