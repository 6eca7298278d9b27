import { printNote, progressLine, takesEscapeCodes } from './print-and-exit-codes.ts'

/** The interval between progress lines when stderr is not a terminal. */
const LINE_EVERY_MS = 10_000
/** The minimum interval between redraws on a terminal, unless a step begins or completes. */
const REDRAW_MS = 100
const BAR_CHARS = 20

/**
 * Shows the progress of long work on stderr: as a bar on a terminal, otherwise as periodic lines, and not at all with
 * `--json`.
 */
export class Progress {
  private readonly isShown: boolean
  private readonly redraw: (text: string) => void
  private step: { readonly what: string; readonly done: number | null; readonly of: number | null } | null = null
  private shownAt = performance.now()
  /** Reprints a step that makes no progress. Work that blocks the event loop must call `show` itself. */
  private timer: NodeJS.Timeout | undefined

  constructor(json: boolean) {
    this.isShown = !json
    this.redraw = progressLine(json)
  }

  /** Updates the progress. @param done a count; shown as a percentage if `of` is given */
  show(what: string, done: number | null = null, of: number | null = null): void {
    if (!this.isShown) return
    const isNews = what !== this.step?.what || (of !== null && done === of)
    this.step = { what, done, of }
    this.timer ??= setInterval(() => this.print(false), REDRAW_MS).unref()
    this.print(isNews)
  }

  /** Removes the bar, until the next {@link show}. Call it before anything else is printed. */
  clear(): void {
    clearInterval(this.timer)
    this.timer = undefined
    this.step = null
    this.redraw('')
  }

  private print(isNews: boolean): void {
    const { columns } = process.stderr
    const redraws = takesEscapeCodes(process.stderr)
    const sinceMs = performance.now() - this.shownAt
    if (this.step === null || !(redraws ? isNews || sinceMs >= REDRAW_MS : sinceMs >= LINE_EVERY_MS)) return
    this.shownAt += sinceMs
    const { what, done, of } = this.step
    const share = done === null || of === null ? null : of > 0 ? Math.min(1, done / of) : 1
    const amount = share === null ? done : `${Math.floor(100 * share)} %`
    const text = amount === null ? what : `${what}: ${amount}`
    if (!redraws) return printNote(text)
    const bar = share === null ? '' : `[${'#'.repeat(Math.floor(BAR_CHARS * share)).padEnd(BAR_CHARS, '.')}] `
    // Truncate to the terminal's width, since a wrapped line could not be redrawn.
    this.redraw(`${bar}${text}`.slice(0, columns > 1 ? columns - 1 : undefined))
  }
}

/** Shows the progress of `work`, and clears it afterwards, even on failure. */
export async function withProgress<T>(json: boolean, work: (progress: Progress) => Promise<T>): Promise<T> {
  const progress = new Progress(json)
  try {
    return await work(progress)
  } finally {
    progress.clear()
  }
}
