import { ParliamentError } from '@paxon/wire'

// Chooses where the decree numbers of a restored parliament begin. Key versions and fencing tokens come from decree
// numbers, and must never repeat. Continuing from the old state's last number could repeat those that the old
// parliament assigned later. So the numbers begin at the Unix time in seconds, times a factor.

const NUMBERS_PER_SECOND = 2 ** 21

/** The highest value of the option `above`. It leaves 35 trillion decrees below the largest safe integer. */
export const ABOVE_MAX = 2 ** 53 - 2 ** 45

/**
 * Returns a number to suggest for the option `above`. It leaves room for ten billion decrees that the old parliament
 * may have passed after `lastNumber`, and the clock catches up with those in 80 minutes.
 */
export const safelyAbove = (lastNumber: number): number => lastNumber + 1e10

/**
 * Returns the number after which the new parliament's decrees begin.
 * @param lastNumber the highest number that the old parliament is known to have assigned
 * @param above the user's word that the old parliament has assigned no higher number
 * @throws ParliamentError USAGE if neither the clock nor `above` shows which numbers are unused
 */
export function firstNumber(lastNumber: number, unixMs: number, above = 0): number {
  const [second, oldSecond] = [Math.floor(unixMs / 1_000), Math.floor(lastNumber / NUMBERS_PER_SECOND)]
  if (oldSecond <= second) return Math.max(above, Math.max(second, oldSecond + 1) * NUMBERS_PER_SECOND)
  if (above > lastNumber) return above
  const [then, now] = [oldSecond, second].map((each) => new Date(each * 1_000).toISOString())
  throw new ParliamentError(
    'USAGE',
    `the old state's decree numbers, up to ${lastNumber}, stand for the time ${then}, but this clock shows ${now}. Versions and fencing tokens could repeat, so nothing was written. If this clock is wrong, correct it. Otherwise give the option \`above\` a number that is higher than all that the old parliament has given out, such as ${safelyAbove(lastNumber)}`,
  )
}
