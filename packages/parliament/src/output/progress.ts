import { printNote, progressLine, takesEscapeCodes } from './print-and-exit-codes.js'

/** Without a terminal, a line is printed so often, ms. */
const LINE_EVERY_MS = 10_000
/** A terminal is redrawn no more often, unless a step begins or is complete, ms. */
const REDRAW_MS = 100
const BAR_CHARS = 20

/**
 * Shows on stderr how far long work has got: on a terminal as a bar, otherwise as a line now and then, and with
 * `--json` not at all.
 */
export class Progress {
  private readonly isShown: boolean
  private readonly redraw: (text: string) => void
  private step: { readonly what: string; readonly done: number | null; readonly of: number | null } | null = null
  private shownAt = performance.now()
  /** Repeats a step in which nothing happens. Work that blocks the event loop is shown by its own calls. */
  private timer: NodeJS.Timeout | undefined

  constructor(json: boolean) {
    this.isShown = !json
    this.redraw = progressLine(json)
  }

  /** @param done a count, or with `of` a share */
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
    // A line that wraps could not be replaced.
    this.redraw(`${bar}${text}`.slice(0, columns > 1 ? columns - 1 : undefined))
  }
}

/** Shows the progress of `work`, and removes it however that ends. */
export async function withProgress<T>(json: boolean, work: (progress: Progress) => Promise<T>): Promise<T> {
  const progress = new Progress(json)
  try {
    return await work(progress)
  } finally {
    progress.clear()
  }
}
