import { askClients, Citizen, type KeyChange, ParliamentError, type RollStatus } from '@paxon/citizen'
import { type Network, systemClock } from '@paxon/messenger'
import { type ClientList, type ClientsQuestion, type HealthReport, judgeHealth, untoldClients } from '@paxon/wire'
import type { Absence, Line } from '../scene/scene.js'
import { PageHistory } from './history.js'
import {
  areAllAsked,
  isDown,
  isMissedByAll,
  isMissedByPresident,
  type LivePriest,
  parliamentOfMost,
  passedOf,
  sightingOf,
  wholeParliament,
} from './live-scene.js'
import { readsAll, type Team, teamOf } from './team.js'
import { oneLine } from './value-texts.js'

/** How often each priest is asked for its status, and how long it may take to answer. */
const ASK_MS = 250
const ANSWER_MS = 1_000
/** The first question waits for the connections too, which a browser makes one after another. */
const FIRST_ANSWER_MS = 3_000
/** A priest under load may take so long to list its clients or its samples. */
const LISTS_MS_MAX = 4_000
/** Answers that come within this time are shown together, so that the numbers on the screen are of one moment. */
const ROUND_MS = 150
/** A priest lags if it lacks a decree for so long. */
const LAG_MS = 4_000
/** How often the president is asked for the roll. */
const ROLL_MS = 1_000
/** The pause before a watch that has failed, or a secret that was refused, is tried again. */
const RETRY_MS = 1_000
/** So many decrees are kept until the priests have told that they have them. */
const DECREES_MAX = 2_048
/** From so many decrees before the last one on, changes are asked for. Priests keep some for those who watch. */
const EARLIER = 40
/** The lines of a ledger that are shown. */
const LINES_MAX = 8
/** A value may have a mebibyte. So much of a decree's text is kept. */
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
  /** What the list of clients calls the page. */
  readonly name?: string | undefined
  /** By default the browser's own. */
  readonly network?: Network | undefined
  readonly founders?: readonly string[] | undefined
  /** Priests before 0.7 do not tell it themselves. */
  readonly parliament?: string | null | undefined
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
  /** As of the last round of questions. */
  priests: readonly LivePriest[]
  /** Null until each priest was asked. */
  verdict: HealthReport | null = null
  /** What the president has said last; null while it does not answer. */
  roll: RollStatus | null = null
  /** What god says of the processes. */
  troubles: Readonly<Record<string, Absence>> = {}
  /** Most priests belong to another parliament than they did at first, as after a restore or a new founding. */
  isReplaced = false
  readonly history = new PageHistory()
  private readonly options: FollowerOptions
  private readonly known: Map<string, LivePriest>
  /** By the name of the one priest that each reaches. */
  private readonly citizens: ReadonlyMap<string, Citizen>
  /** The priests whose last answer came while the president already missed them. They run, but are cut off. */
  private readonly cutOff = new Set<string>()
  /** What the watch has told. */
  private decrees: Passed[] = []
  /** How far a majority was in the last rounds. */
  private marks: { readonly at: number; readonly passed: number }[] = []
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
    return this.options.parliament ?? this.priests.find(({ status }) => status?.parliament)?.status?.parliament ?? null
  }

  /** Null with the main secret, and until a priest has answered. */
  get team(): Team | null {
    return teamOf(this.priests)
  }

  /** Whether the priests ask for one, as far as they have told. Those before 0.8 may not tell. */
  get hasSecret(): boolean {
    return this.priests.some(({ status }) => status?.entry !== undefined || status?.onOtherSecrets !== undefined)
  }

  /** Where the page reaches a priest, or tries to. */
  urlOf(name: string): string | undefined {
    return this.options.priests.find((priest) => priest.name === name)?.url
  }

  /** The last decrees, the latest one first. */
  latest(most: number): Passed[] {
    if (this.isWatching) return this.decrees.slice(-most).reverse()
    const ledgers = this.priests.map(({ ledger }) => ledger.map(({ number, decree }) => ({ number, text: decree })))
    const [furthest = []] = ledgers.sort((a, b) => (b.at(-1)?.number ?? 0) - (a.at(-1)?.number ?? 0))
    return furthest.slice(-most).reverse()
  }

  /** It waits for no priest that is known to be down. */
  async askClients(question: ClientsQuestion): Promise<ClientList> {
    const { priests, citizens } = this
    const missing = priests.filter((priest) => !citizens.has(priest.name) || isDown(priest)).map(({ name }) => name)
    const asked = new Map([...citizens].filter(([name]) => !missing.includes(name)))
    const list = await askClients(asked, { ...question, deadlineMs: LISTS_MS_MAX })
    return { ...list, untold: [...list.untold, ...missing.map((name) => untoldClients(name, 'no answer'))] }
  }

  /** @returns undefined if the priest tells none @throws ParliamentError */
  async askSamples(name: string): Promise<Uint8Array | undefined> {
    const citizen = this.citizens.get(name)
    return citizen && (await Citizen.glance(citizen, { deadlineMs: LISTS_MS_MAX }, 'samples')).samples
  }

  close(): void {
    this.end.abort()
    this.citizen.close()
  }

  private get isOver(): boolean {
    return this.end.signal.aborted
  }

  private citizenOf(at: readonly string[]): Citizen {
    const { secret, network, name } = this.options
    return new Citizen({ at, network, name, learn: false, ...(secret === null ? {} : { secret }) })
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

  /** @param open the questions that have no answer yet, by priest */
  private endRound(open: ReadonlyMap<string, Question>): void {
    const known = [...this.known.values()]
    const asked = known.map((priest) => {
      const trouble = this.troubles[priest.name]
      // A question fails only at its deadline. Until then a killed president would be shown beside its successor.
      const askedAt = open.get(priest.name)?.askedAt
      if (askedAt === undefined || priest.silence !== null) return { ...priest, trouble }
      if (trouble !== undefined) return { ...priest, trouble, askedAt, silence: `Its process is ${trouble}.` }
      // The first question has a longer deadline, but there is no need to wait for a priest that all others miss.
      // Later, a priest counts as silent at once if it has not answered since the president began to miss it.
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
    this.history.add(systemClock.now(), this.priests)
    if (areAllAsked(this.priests)) this.judge(systemClock.now())
    this.options.onChange()
  }

  /** The page tries no decree, so it measures a lag by those of others. */
  private judge(now: number): void {
    const { founders } = this.options
    this.marks = [...this.marks.filter(({ at }) => now - at < 2 * LAG_MS), { at: now, passed: passedOf(this.priests) }]
    const due = this.marks.findLast(({ at }) => now - at >= LAG_MS)?.passed ?? 0
    const all = this.priests.map((priest) => sightingOf(priest, this.urlOf(priest.name)))
    this.verdict = judgeHealth(all, { founders, due })
  }

  /** The president answers this like a linearizable read, so it writes nothing. */
  private async askRoll(): Promise<void> {
    this.nextRollAt = Number.POSITIVE_INFINITY
    const begin = systemClock.now()
    this.roll = await this.citizen.roll({ deadlineMs: 2 * ANSWER_MS }).catch(() => null)
    this.nextRollAt = begin + ROLL_MS
  }

  /** The last lines of a ledger that goes up to this decree. A priest that is far behind keeps the lines it had. */
  private ledgerTo(passed: number, before: readonly Line[]): readonly Line[] {
    const { decrees } = this
    let end = decrees.length
    while (end > 0 && (decrees[end - 1]?.number ?? 0) > passed) end -= 1
    if (end === 0) return before
    const lines = decrees.slice(Math.max(0, end - LINES_MAX), end)
    return lines.map(({ number, text }) => lineOf([number, text]))
  }

  /**
   * Watches all keys, where priests do not tell their last decrees: older ones, and any if rights are limited.
   * What they had long before is not asked for, since it may be much.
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
export function whyOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return error.cause instanceof ParliamentError ? error.cause.message : error.message
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
