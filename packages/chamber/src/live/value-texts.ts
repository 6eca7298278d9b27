import { startOf } from '@paxon/archive'
import { withoutControls } from '@paxon/law'

/**
 * Sanitizes user-supplied text for inline display. A line break could fake a separate row, and a bidi control could
 * reverse the following words.
 */
export const oneLine = (text: string): string => withoutControls(text.replaceAll(/\r\n|[\r\n\u2028\u2029]/g, '↵'), '\t')

/** Shortens a text to `max` code units and an ellipsis. */
export const abridged = (text: string, max: number): string => (text.length > max ? `${startOf(text, max)}…` : text)

export const countText = (count: number): string =>
  count.toLocaleString('en', { maximumFractionDigits: count < 10 ? 1 : 0 })

export const countOf = (count: number, one: string, many = `${one}s`): string =>
  `${countText(count)} ${count === 1 ? one : many}`

/** Formats a date in UTC, like the logs and commands. */
export const dateText = (iso: string | null): string =>
  iso === null ? 'no date' : `${iso.slice(0, 19).replace('T', ' ')}\u00a0UTC`

/** Names a write's author. `who` is null for the main secret. */
export const authorText = (who: string | null): string => (who === null ? 'the main secret' : oneLine(who))

/** The time of day in UTC, as `08:15:05`. */
export const clockText = (unixMs: number): string =>
  [(unixMs / 3_600_000) % 24, (unixMs / 60_000) % 60, (unixMs / 1_000) % 60]
    .map((part) => `${Math.floor(part)}`.padStart(2, '0'))
    .join(':')
