import type { Citizen } from '@paxon/citizen'
import { majorityOf, ParliamentError } from '@paxon/wire'

/** How long a failed command waits for the count of reachable priests. */
const ASK_MS = 1_000

/**
 * Whether a missing majority could explain this error. If so, some priest has answered and can be asked who is present.
 */
export const mayLackMajority = (error: unknown): error is ParliamentError =>
  error instanceof ParliamentError &&
  ['NO_PRESIDENT', 'NO_MAJORITY', 'OUTCOME_UNKNOWN'].includes(error.code) &&
  !(error.cause instanceof ParliamentError && error.cause.code === 'UNREACHABLE')

/**
 * Asks one priest how many members are present, and phrases the answer as its log does.
 * @returns null if no priest answers, or if the count does not explain the error
 */
export async function attendanceAfter(
  { code }: ParliamentError,
  citizen: Pick<Citizen, 'status'>,
  signal: AbortSignal,
): Promise<string | null> {
  const status = await citizen.status({ deadlineMs: ASK_MS, signal }).catch(() => null)
  if (!status?.seats?.length) return null
  const { name, seats } = status
  const present = seats.filter((seat) => seat.present).length
  const majority = majorityOf(seats.length)
  if (code === 'OUTCOME_UNKNOWN' && present >= majority) return null
  return `Priest ${name} counts ${present} of ${seats.length} present, a majority needs ${majority}.`
}
