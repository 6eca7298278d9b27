import { Citizen, type KeyChange, ParliamentError, type PriestStatus } from '@paxon/citizen'
import type { Line } from '../scene/scene.js'
import type { LivePriest } from './scene.js'

/** How often each priest is asked for its status, and how long it may take to answer. */
const ASK_MS = 250
const ANSWER_MS = 1_000
/** The pause before a watch that has failed is begun again. */
const RETRY_MS = 1_000
/** So many decrees are kept until the priests have told that they have them. */
const DECREES_MAX = 2_048
/** From so many decrees before the last one on, changes are asked for. Priests keep some for those who watch. */
const EARLIER = 40
/** The lines of a ledger that are shown. */
const LINES_MAX = 8
/** A value may have a mebibyte. So much of a decree's text is kept. */
const LETTERS_MAX = 160

const LIMITED =
  'No keys are shown: the page follows all of them, and the rights of this secret do not allow it to read them all.'

export interface Passed {
  readonly number: number
  readonly text: string
}

export interface FollowerOptions {
  readonly priests: readonly { readonly name: string; readonly url: string }[]
  readonly secret: string | null
  /** Resolves as soon as somebody can see the page. Until then no priest is asked for its status. */
  readonly whenSeen: () => Promise<void>
  /** Something has changed. Called often. */
  readonly onChange: () => void
  /** The parliament has another secret, or has one at all. */
  readonly onWrongSecret: () => void
}

/**
 * Follows a living parliament as an ordinary citizen of each priest. It keeps as much as a page shows, however long it
 * follows and however many decrees pass.
 */
export class Follower {
  /** Writes what the user of the page wants to write. */
  readonly citizen: Citizen
  /** Why the decrees themselves cannot be shown; null where they can. */
  unread: string | null = null
  private readonly options: FollowerOptions
  private readonly known: Map<string, LivePriest>
  private decrees: Passed[] = []
  /** How many decrees have changed keys since the page was opened. */
  private count = 0
  private readonly end = new AbortController()

  constructor(options: FollowerOptions) {
    this.options = options
    const { priests } = options
    this.known = new Map(priests.map(({ name }) => [name, { name, status: null, silence: null, ledger: [] }]))
    this.citizen = this.citizenOf(priests.map(({ url }) => url))
    for (const { name, url } of priests) void this.ask(name, this.citizenOf([url]))
    void this.watch()
  }

  get priests(): readonly LivePriest[] {
    return [...this.known.values()]
  }

  /** The last decrees that have changed keys, the latest one first. */
  latest(most: number): Passed[] {
    return this.decrees.slice(-most).reverse()
  }

  get heard(): number {
    return this.count
  }

  close(): void {
    this.end.abort()
    this.citizen.close()
  }

  private get isOver(): boolean {
    return this.end.signal.aborted
  }

  private citizenOf(at: readonly string[]): Citizen {
    const { secret } = this.options
    return new Citizen({ at, learn: false, ...(secret === null ? {} : { secret }) })
  }

  private async ask(name: string, citizen: Citizen): Promise<void> {
    while (!this.isOver) {
      const answer = await citizen.status({ deadlineMs: ANSWER_MS }).catch((error: unknown) => error)
      if (this.isOver) break
      if (answer instanceof ParliamentError && answer.code === 'WRONG_SECRET') this.options.onWrongSecret()
      const before = this.known.get(name)
      const isAnswer = !(answer instanceof Error)
      const status = isAnswer ? (answer as PriestStatus) : (before?.status ?? null)
      const silence = isAnswer ? null : whyOf(answer)
      this.known.set(name, { name, status, silence, ledger: this.ledgerTo(status?.passed ?? 0, before?.ledger ?? []) })
      this.options.onChange()
      await pause(ASK_MS)
      await this.options.whenSeen()
    }
    citizen.close()
  }

  /** The last lines of a ledger that goes up to this decree. A priest that is far behind keeps the lines it had. */
  private ledgerTo(passed: number, before: readonly Line[]): readonly Line[] {
    const { decrees } = this
    let end = decrees.length
    while (end > 0 && (decrees[end - 1]?.number ?? 0) > passed) end -= 1
    if (end === 0) return before
    const lines = decrees.slice(Math.max(0, end - LINES_MAX), end)
    return lines.map(({ number, text }) => ({ number, decree: text, ballot: null, hasPassed: true }))
  }

  /** Watches all keys. What they had long before is not asked for, since it may be much. */
  private async watch(): Promise<void> {
    const { signal } = this.end
    let after: number | undefined
    while (!this.isOver) {
      try {
        after ??= Math.max(0, (await this.citizen.get('-')).decree - EARLIER)
        for await (const event of this.citizen.watch({ prefix: '' }, { after, signal })) {
          after = event.decree
          this.unread = null
          if (event.kind === 'change') this.heardOf(event.decree, event.changes)
          // The changes since then are not kept any more. The rest of the state is not needed.
          if (event.kind === 'state' && event.more) break
        }
      } catch (error) {
        const isForbidden = error instanceof ParliamentError && error.code === 'FORBIDDEN'
        this.unread = isForbidden ? LIMITED : whyOf(error)
        this.options.onChange()
        // Each further attempt would be a refusal in the log of a priest.
        if (isForbidden) return
        await pause(RETRY_MS)
      }
    }
  }

  private heardOf(number: number, changes: readonly KeyChange[]): void {
    this.count += 1
    this.decrees.push({ number, text: changesText(changes) })
    if (this.decrees.length > 2 * DECREES_MAX) this.decrees = this.decrees.slice(-DECREES_MAX)
    this.options.onChange()
  }
}

/** `colour = blue`, and `colour deleted`. */
export function changesText(changes: readonly KeyChange[]): string {
  let text = ''
  for (const { key, value } of changes) {
    const change = value === null ? `${key} deleted` : `${key} = ${value.slice(0, LETTERS_MAX)}`
    text += text === '' ? change : `, ${change}`
    if (text.length > LETTERS_MAX) return `${text.slice(0, LETTERS_MAX - 1)}…`
  }
  return text
}

/** What the last attempt has met with says more than that there was no answer in time. */
function whyOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return error.cause instanceof ParliamentError ? error.cause.message : error.message
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
