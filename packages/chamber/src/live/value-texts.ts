import { withoutControls } from '@paxon/law'

/** Numbers and texts as the page shows them. */

/**
 * What a user has written, for a place among other text. A line end would let it pass for a row of its own, and a mark
 * of direction would turn the words after it around.
 */
export const oneLine = (text: string): string => withoutControls(text.replaceAll(/\r\n|[\r\n\u2028\u2029]/g, '↵'), '\t')

export const countText = (count: number): string =>
  count.toLocaleString('en', { maximumFractionDigits: count < 10 ? 1 : 0 })

export const countOf = (count: number, one: string, many = `${one}s`): string =>
  `${countText(count)} ${count === 1 ? one : many}`

export function timeText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000))
  if (seconds < 120) return `${seconds} s`
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.floor(seconds / 3_600)} h` : `${Math.floor(seconds / 86_400)} days`
}

/** In UTC, as logs and commands have it. */
export const dateText = (iso: string | null): string =>
  iso === null ? 'no date' : `${iso.slice(0, 19).replace('T', ' ')}\u00a0UTC`

/** Only an entry of the rights has a name. */
export const authorText = (who: string | null): string => (who === null ? 'the main secret' : oneLine(who))

/** The time of day in UTC, as `08:15:05`. */
export const clockText = (unixMs: number): string =>
  [(unixMs / 3_600_000) % 24, (unixMs / 60_000) % 60, (unixMs / 1_000) % 60]
    .map((part) => `${Math.floor(part)}`.padStart(2, '0'))
    .join(':')
