import type { Citizen, RollStatus } from '@paxon/citizen'
import type { Clock } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'

// How long to wait for added priests to start voting. A roll change completes with a majority of the new roll, which
// need not include them. Until they vote, the parliament tolerates fewer failures than its size suggests.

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
 * Waits until the president reports the `newcomers` as ready to vote. The roll change has already passed, so a timeout,
 * an abort or an outage ends the wait without an error.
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

/**
 * Returns those of `names` that are not ready. A member is ready only while it answers heartbeats, which it does only
 * if it may vote.
 */
export const unreadyOf = ({ unready }: RollStatus, names: readonly string[]): string[] =>
  unready.map(({ name }) => name).filter((name) => names.includes(name))
