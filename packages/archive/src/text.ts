import { withoutControls } from '@paxon/law'

/** Quotes a CSV field as in RFC 4180, if it contains a comma, a quote or a line break. */
export const csvField = (field: string): string => (/[",\r\n]/.test(field) ? `"${field.replaceAll('"', '""')}"` : field)

/** Longer strings are cut to this many characters for display. */
const SHOWN_MAX = 120

/**
 * Makes a decree's text safe to display: one line, without control characters, and shortened. Any client can choose its
 * contents. JSON and CSV output keep the full text.
 */
export function onOneLine(text: string): string {
  const shown = withoutControls(text.slice(0, SHOWN_MAX))
  return text.length > SHOWN_MAX ? `${shown}… (${text.length} characters)` : shown
}
