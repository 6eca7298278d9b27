import { withoutControls } from '@paxon/law'

/**
 * Matches each place where a spreadsheet could begin a cell with a formula. One that splits at semicolons or tabs
 * ignores our quotation marks, since they are not at the start of its cell, so it also splits at line breaks.
 */
const BEFORE_FORMULA = /(?<=^|[;\t\r\n])(?=(?:"|[^\S\t\r\n])*[=+\-@＝＋－＠])/g

/**
 * Writes a CSV field. An apostrophe is inserted before anything but a number that could become a formula, since any
 * client can choose the text. The field is quoted as in RFC 4180 if it contains a comma, a quote or a line break.
 */
export function csvField(field: string): string {
  const text = /^-\d+$/.test(field) ? field : field.replace(BEFORE_FORMULA, "'")
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}

/** Longer strings are cut to this many characters for display. */
const SHOWN_MAX = 120

/**
 * Makes a decree's text safe to display: one line, without control characters, and shortened. Any client can choose its
 * contents. JSON and CSV output keep the full text.
 */
export function onOneLine(text: string): string {
  const shown = withoutControls(startOf(text, SHOWN_MAX))
  return text.length > SHOWN_MAX ? `${shown}… (${text.length} characters)` : shown
}

/** Returns the start of a text, of at most `max` code units, without cutting an emoji or an accented letter in half. */
export function startOf(text: string, max: number): string {
  if (text.length <= max) return text
  graphemes ??= new Intl.Segmenter()
  return text.slice(0, graphemes.segment(text.slice(0, max + 2)).containing(max)?.index)
}

/** Created at its first use, since that takes some milliseconds. */
let graphemes: Intl.Segmenter | undefined
