import {
  askClients,
  Citizen,
  type CitizenOptions,
  internals,
  type KeyChange,
  ParliamentError,
  type RollStatus,
} from '@paxon/citizen'
import { type Network, systemClock } from '@paxon/messenger'
import { type ClientList, type ClientsQuestion, type HealthReport, judgeHealth, untoldClients } from '@paxon/wire'
import type { Absence, Line } from '../scene/scene.ts'
import { PageHistory } from './history.ts'
import {
  areAllAsked,
  isDown,
  isMissedByAll,
  isMissedByPresident,
  isRefused,
  type LivePriest,
  parliamentOfMost,
  passedOf,
  sightingOf,
  wholeParliament,
} from './live-scene.ts'
import { readsAll, type Team, teamOf } from './team.ts'
import { abridged, oneLine } from './value-texts.ts'

/** The interval and timeout of status requests to each priest. */
const ASK_MS = 250
const ANSWER_MS = 1_000
/** The first request also waits for the connections, which browsers open one at a time. */
const FIRST_ANSWER_MS = 3_000
/** The timeout for listing clients or samples, which is slow under load. */
const LISTS_MS_MAX = 4_000
/**
 * The longest wait for all priests' statuses before the page updates. Showing them together keeps the figures
 * consistent.
 */
const ROUND_MS = 150
/** A priest counts as lagging if it misses a passed decree for this long. */
const LAG_MS = 4_000
const ROLL_MS = 1_000
/** The delay before retrying a failed watch or a refused secret. */
const RETRY_MS = 1_000
/**
 * How many decrees from the watch are buffered. A priest's ledger is drawn from this buffer, up to the last decree that
 * the priest reports.
 */
const DECREES_MAX = 2_048
/** The watch starts this many decrees back. Priests retain recent changes for watchers. */
const EARLIER = 40
/** How many ledger lines are shown. */
const LINES_MAX = 8
/** How many characters of a decree's text are kept. A value can be 1 MiB. */
const LETTERS_MAX = 160

const LIMITED = 'The rights of a team do not reach all decrees. The tab Keys shows what it may read.'

export interface Passed {
  readonly number: number
  readonly text: string
}

interface Question {
  readonly askedAt: number
  readonly ended: Promise<unknown>
}

export interface FollowerOptions {
  readonly priests: readonly { readonly name: string; readonly url: string }[]
  readonly secret: string | null
  /** The page's name in the list of clients. */
  readonly name?: string | undefined
  /** Defaults to the browser's WebSockets. */
  readonly network?: Network | undefined
  readonly founders?: readonly string[] | undefined
  /** The parliament's id. */
  readonly parliament?: string | null | undefined
  /** Resolves when the page is visible. Status polling pauses until then. */
  readonly whenSeen: () => Promise<void>
  /** Called on every change, so possibly very often. */
  readonly onChange: () => void
  /** Called when a priest refuses `secret`, or requires one. */
  readonly onWrongSecret: () => void
}

/**
 * Monitors a running parliament as an ordinary client of each priest (it is not a Paxos follower). It keeps only what
 * the page shows, so its memory is bounded.
 */
export class Follower {
  /** The client for the user's own requests. */
  readonly citizen: Citizen
  /** Why the decrees cannot be shown; null if they can. */
  unread: string | null = null
  /** The priests as of the last polling round. */
  priests: readonly LivePriest[]
  /** Null until every priest has answered or timed out. */
  verdict: HealthReport | null = null
  /** The roll as last reported by the president; null while it does not answer. */
  roll: RollStatus | null = null
  /** The process states that god (the supervisor) reports, by priest. */
  troubles: Readonly<Record<string, Absence>> = {}
  /** Whether most priests report a different parliament id than at first, as after a restore or a new founding. */
  isReplaced = false
  readonly history = new PageHistory()
  private readonly options: FollowerOptions
  private readonly known: Map<string, LivePriest>
  /** One client per priest, by priest name. */
  private readonly citizens: ReadonlyMap<string, Citizen>
  /** The priests that answered while the president reported them absent: running, but partitioned. */
  private readonly cutOff = new Set<string>()
  /** The decrees received from the watch. */
  private decrees: Passed[] = []
  /** The majority's commit index in recent polling rounds. */
  private marks: { readonly at: number; readonly passed: number }[] = []
  private openWriter: Citizen | null = null
  private firstParliament: string | null = null
  private isWatching = false
  private nextRollAt = 0
  private readonly end = new AbortController()

  constructor(options: FollowerOptions) {
    this.options = options
    const { priests } = options
    this.known = new Map(priests.map(({ name }) => [name, { name, status: null, silence: null, ledger: [] }]))
    this.citizen = this.citizenOf(priests.map(({ url }) => url))
    this.priests = wholeParliament([...this.known.values()])
    this.citizens = new Map(priests.map(({ name, url }) => [name, this.citizenOf([url])]))
    void this.askAll()
  }

  get parliament(): string | null {
    return this.options.parliament ?? this.reportedParliament
  }

  /**
   * The client for writes, whose calls outlast an outage. It accepts only the parliament that the page has shown, since
   * in another one the same version or token belongs to something that the user has not seen.
   */
  get writer(): Citizen {
    this.openWriter ??= this.citizenOf(
      this.options.priests.map(({ url }) => url),
      {
        deadlineMs: internals.DEADLINE_MS_MAX,
        parliament: this.firstParliament ?? this.reportedParliament ?? undefined,
      },
    )
    return this.openWriter
  }

  /**
   * The team (account or rights-file entry) whose secret the page uses. Null for the main secret, or until a priest
   * answers.
   */
  get team(): Team | null {
    return teamOf(this.priests)
  }

  /** Whether the priests report that they require a secret. */
  get hasSecret(): boolean {
    return this.priests.some(({ status }) => status?.entry !== undefined || status?.onOtherSecrets !== undefined)
  }

  urlOf(name: string): string | undefined {
    return this.options.priests.find((priest) => priest.name === name)?.url
  }

  /** Returns up to `most` recent decrees, newest first. */
  latest(most: number): Passed[] {
    if (this.isWatching) return this.decrees.slice(-most).reverse()
    const ledgers = this.priests.map(({ ledger }) => ledger.map(({ number, decree }) => ({ number, text: decree })))
    const [furthest = []] = ledgers.sort((a, b) => (b.at(-1)?.number ?? 0) - (a.at(-1)?.number ?? 0))
    return furthest.slice(-most).reverse()
  }

  /** Lists the clients of all priests, skipping priests known to be down. */
  async askClients(question: ClientsQuestion): Promise<ClientList> {
    const { priests, citizens } = this
    const missing = priests.filter((priest) => !citizens.has(priest.name) || isDown(priest)).map(({ name }) => name)
    const asked = new Map([...citizens].filter(([name]) => !missing.includes(name)))
    const list = await askClients(asked, { ...question, deadlineMs: LISTS_MS_MAX })
    return { ...list, untold: [...list.untold, ...missing.map(untoldClients)] }
  }

  /** Fetches a priest's encoded metrics; undefined if it reports none. @throws ParliamentError */
  async askSamples(name: string): Promise<Uint8Array | undefined> {
    const citizen = this.citizens.get(name)
    return citizen && (await Citizen.glance(citizen, { deadlineMs: LISTS_MS_MAX }, 'samples')).samples
  }

  close(): void {
    this.end.abort()
    this.citizen.close()
    this.giveUpWrites()
  }

  private giveUpWrites(): void {
    this.openWriter?.close()
    this.openWriter = null
  }

  private get reportedParliament(): string | null {
    return this.priests.find(({ status }) => status?.parliament)?.status?.parliament ?? null
  }

  private get isOver(): boolean {
    return this.end.signal.aborted
  }

  private citizenOf(at: readonly string[], more: Pick<CitizenOptions, 'deadlineMs' | 'parliament'> = {}): Citizen {
    const { secret, network, name } = this.options
    return new Citizen({ at, network, name, ...more, learn: false, ...(secret === null ? {} : { secret }) })
  }

  private async askAll(): Promise<void> {
    const { citizens } = this
    const open = new Map<string, Question>()
    while (!this.isOver) {
      for (const [name, citizen] of citizens) {
        if (open.has(name)) continue
        const askedAt = systemClock.now()
        open.set(name, { askedAt, ended: this.ask(name, citizen, askedAt).then(() => open.delete(name)) })
      }
      if (systemClock.now() >= this.nextRollAt) void this.askRoll()
      await Promise.race([Promise.all([...open.values()].map(({ ended }) => ended)), pause(ROUND_MS)])
      if (this.isOver) break
      this.endRound(open)
      await pause(ASK_MS)
      await this.options.whenSeen()
    }
    for (const citizen of citizens.values()) citizen.close()
  }

  private async ask(name: string, citizen: Citizen, askedAt: number): Promise<void> {
    const { status: before = null, silence = null, ledger = [] } = this.known.get(name) ?? {}
    const deadlineMs = before === null && silence === null ? FIRST_ANSWER_MS : ANSWER_MS
    try {
      const { status, decrees } = await Citizen.glance(citizen, { deadlineMs })
      if (status.rights !== undefined && !readsAll(status.rights)) this.unread = LIMITED
      else if (decrees === undefined && !this.isWatching) void this.watch()
      const lines = decrees?.map(lineOf) ?? this.ledgerTo(status.passed, ledger)
      this.known.set(name, { name, status, silence: null, ledger: lines })
      if (isMissedByPresident(name, [...this.known.values()])) this.cutOff.add(name)
      else this.cutOff.delete(name)
    } catch (error) {
      if (this.isOver) return
      const refusesSecret = error instanceof ParliamentError && error.code === 'WRONG_SECRET'
      this.known.set(name, { name, status: before, silence: whyOf(error), refusesSecret, askedAt, ledger })
      if (!refusesSecret) return
      this.options.onWrongSecret()
      await pause(RETRY_MS)
    }
  }

  /** @param open the unanswered status requests, by priest */
  private endRound(open: ReadonlyMap<string, Question>): void {
    const known = [...this.known.values()]
    const asked = known.map((priest) => {
      const trouble = this.troubles[priest.name]
      // A status request fails only at its deadline, so a killed president would be shown beside its successor until
      // then. Mark a priest as silent earlier if god or other priests report it gone.
      const askedAt = open.get(priest.name)?.askedAt
      if (askedAt === undefined || priest.silence !== null) return { ...priest, trouble }
      if (trouble !== undefined) return { ...priest, trouble, askedAt, silence: `Its process is ${trouble}.` }
      // Decide from the other priests' reports whether this one is silent:
      // - If it has never answered, all others must report it absent, and `ANSWER_MS` must have elapsed.
      // - Otherwise the president's report suffices, unless the priest has answered despite such a report (`cutOff`).
      const isMissed =
        priest.status === null
          ? systemClock.now() - askedAt > ANSWER_MS && isMissedByAll(priest.name, this.priests)
          : !this.cutOff.has(priest.name) && isMissedByPresident(priest.name, known)
      return isMissed ? { ...priest, askedAt, silence: 'It has not answered yet.' } : priest
    })
    this.priests = wholeParliament(asked)
    const parliament = parliamentOfMost(asked)
    this.firstParliament ??= parliament
    this.isReplaced ||= parliament !== null && parliament !== this.firstParliament
    // These writes would wait for an hour in vain.
    if (this.isReplaced || isRefused(this.priests)) this.giveUpWrites()
    this.history.add(systemClock.now(), this.priests, systemClock.wallNow?.())
    if (areAllAsked(this.priests)) this.judge(systemClock.now())
    this.options.onChange()
  }

  /**
   * Updates the health `verdict`. The page makes no trial write to measure lag. Instead, each priest must have the
   * decrees that a majority had `LAG_MS` ago.
   */
  private judge(now: number): void {
    const { founders } = this.options
    this.marks = [...this.marks.filter(({ at }) => now - at < 2 * LAG_MS), { at: now, passed: passedOf(this.priests) }]
    const due = this.marks.findLast(({ at }) => now - at >= LAG_MS)?.passed ?? 0
    const all = this.priests.map((priest) => sightingOf(priest, this.urlOf(priest.name)))
    this.verdict = judgeHealth(all, { founders, due })
  }

  /** Fetches the roll from the president. This is a linearizable read, and writes nothing. */
  private async askRoll(): Promise<void> {
    this.nextRollAt = Number.POSITIVE_INFINITY
    const begin = systemClock.now()
    this.roll = await this.citizen.roll({ deadlineMs: 2 * ANSWER_MS }).catch(() => null)
    this.nextRollAt = begin + ROLL_MS
  }

  /**
   * Returns the last buffered decrees up to `passed`, as a priest's ledger lines. If the buffer has none that old,
   * returns the previous lines, `before`.
   */
  private ledgerTo(passed: number, before: readonly Line[]): readonly Line[] {
    const { decrees } = this
    let end = decrees.length
    while (end > 0 && (decrees[end - 1]?.number ?? 0) > passed) end -= 1
    if (end === 0) return before
    const lines = decrees.slice(Math.max(0, end - LINES_MAX), end)
    return lines.map(({ number, text }) => lineOf([number, text]))
  }

  /**
   * Watches all keys to learn the decrees. This is the fallback when a priest's status omits its last decrees, as it
   * does if the page's rights are limited. The watch starts near the latest decree, since the full
   * history may be large.
   */
  private async watch(): Promise<void> {
    this.isWatching = true
    const { signal } = this.end
    let after: number | undefined
    while (!this.isOver) {
      try {
        after ??= Math.max(0, (await this.citizen.get('-')).decree - EARLIER)
        for await (const event of this.citizen.watch({ prefix: '' }, { after, signal })) {
          after = event.decree
          this.unread = null
          if (event.kind === 'change') this.heardOf(event.decree, event.changes)
          // The priest no longer has the changes since `after`, so it sends all keys instead. The page does not need
          // them, so restart the watch from here.
          if (event.kind === 'state' && event.more) break
        }
      } catch (error) {
        const isForbidden = error instanceof ParliamentError && error.code === 'FORBIDDEN'
        this.unread = isForbidden ? LIMITED : whyOf(error)
        this.options.onChange()
        // Do not retry: each attempt would log a refusal on a priest.
        if (isForbidden) return
        await pause(RETRY_MS)
      }
    }
  }

  private heardOf(number: number, changes: readonly KeyChange[]): void {
    this.decrees.push({ number, text: oneLine(changesText(changes)) })
    if (this.decrees.length > 2 * DECREES_MAX) this.decrees = this.decrees.slice(-DECREES_MAX)
    this.options.onChange()
  }
}

const lineOf = ([number, decree]: [number, string]): Line => ({
  number,
  decree: oneLine(decree),
  ballot: null,
  hasPassed: true,
})

/** Formats changes as `colour = blue` or `colour deleted`. */
export function changesText(changes: readonly KeyChange[]): string {
  let text = ''
  for (const { key, value } of changes) {
    const change = value === null ? `${key} deleted` : `${key} = ${value.slice(0, LETTERS_MAX)}`
    text += text === '' ? change : `, ${change}`
    if (text.length > LETTERS_MAX) return abridged(text, LETTERS_MAX - 1)
  }
  return text
}

/**
 * Returns an error's message, preferring its cause: the last attempt's failure is more informative than the timeout.
 */
export function whyOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return error.cause instanceof ParliamentError ? error.cause.message : error.message
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
