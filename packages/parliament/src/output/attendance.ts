import type { Citizen } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'

/** A command that has failed already waits only this long for the count. */
const ASK_MS = 1_000

/** Whether the lack of a majority can cause this error. A priest has then answered, so one may tell who is present. */
export const mayLackMajority = (error: unknown): error is ParliamentError =>
  error instanceof ParliamentError &&
  ['NO_PRESIDENT', 'NO_MAJORITY', 'OUTCOME_UNKNOWN'].includes(error.code) &&
  !(error.cause instanceof ParliamentError && error.cause.code === 'UNREACHABLE')

/**
 * Asks one priest who is present, and says it in the words of its log.
 * @returns null if no priest tells it, or if the count does not explain the error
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
  const majority = Math.floor(seats.length / 2) + 1
  if (code === 'OUTCOME_UNKNOWN' && present >= majority) return null
  return `Priest ${name} counts ${present} of ${seats.length} present, a majority needs ${majority}.`
}
