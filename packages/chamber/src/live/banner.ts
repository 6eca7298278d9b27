import { type HealthReport, majorityOf, type Note, runbookAt, SAMPLE_MS } from '@paxon/wire'
import { asSentence } from '../scene/explain.ts'
import { limitsText, type TeamUse } from './account-use.ts'
import type { Life } from './hour.ts'
import { isBlind, isDown, isRefused, type LivePriest, seatedOf } from './live-scene.ts'
import { countText } from './value-texts.ts'

// The health banner above every tab. Priests that the page merely cannot reach are not reported as an outage.

export interface Banner {
  readonly health: HealthReport['health'] | 'unknown'
  /** The short status, also used as the browser tab's title. */
  readonly word: string
  readonly summary: string
  readonly runbook?: string | null
  readonly items: readonly (Note & { readonly problem?: string })[]
}

export const unknown = (word: string, summary: string, ...advice: string[]): Banner => ({
  health: 'unknown',
  word,
  summary,
  items: advice.map((text) => ({ text, runbook: null })),
})

export const NO_CONSOLE = unknown(
  'No console',
  'the console does not answer this link, so nothing is known of the parliament',
  'Run "parliament console", and open the whole link that it prints. Check your tunnel if you use one',
)

const REFUSED = unknown(
  'Access refused',
  'the secret of this console is not accepted any more, which says nothing about the health of the parliament',
  'A URL ends when its secret is replaced or its account is removed',
  'Start "parliament console" again with the present URL or charter. An operator gets the URL of a team from "parliament account url NAME"',
)

const UNSEEN = unknown(
  'No answer',
  'no priest answers this page. Either all are down, or they cannot be reached from here',
  'Run "parliament health" on the machine of a priest to tell which. The tab Priests has the errors',
)

/** @param warnings the page's own findings, in addition to `verdict` */
export function bannerOf(
  priests: readonly LivePriest[],
  verdict: HealthReport | null,
  warnings: readonly Note[] = [],
): Banner {
  if (verdict === null) return unknown('Connecting', 'the priests are being asked')
  if (isRefused(priests)) return REFUSED
  if (isBlind(priests)) return { ...UNSEEN, runbook: runbookAt('no-majority') }
  const summary = `${verdict.summary}${hasNoSpare(priests, verdict) ? '. If one more legislator fails, all writes stop' : ''}`
  const { health, runbook, problems, notes, code } = verdict
  const items = [...problems, ...notes, ...warnings]
  const but = health === 'healthy' && items.length > 0 ? ', with warnings' : ''
  const word = code === 'NO_MAJORITY' ? 'No majority' : `${asSentence(health)}${but}`
  return { health, word, summary, runbook: items.some((item) => item.runbook === runbook) ? null : runbook, items }
}

/**
 * Whether one more failure would lose the majority. False if a silent priest is not known to be down, since it may
 * still vote.
 */
function hasNoSpare(priests: readonly LivePriest[], { code, present, seats }: HealthReport): boolean {
  const areAllKnown = seatedOf(priests).every((priest) => priest.silence === null || isDown(priest))
  return code === null && areAllKnown && present < seats && present === majorityOf(seats)
}

/**
 * A disk counts as slow if its fsyncs reach `SLOW_SYNC_MS` (the threshold of the slow-disk alert) in `SLOW_SAMPLES`
 * consecutive samples. Requiring several filters out snapshots and brief spikes.
 */
const SLOW_SYNC_MS = 100
const SLOW_SAMPLES = 3

/** @param end the end time of the charts' last step */
export const slowDisks = (lives: readonly Life[], end: number): Note[] =>
  lives.flatMap(({ priest, samples }) => {
    const last = samples.filter(({ to }) => to <= end).slice(-SLOW_SAMPLES)
    const ms = Math.floor(Math.min(...last.map(({ syncUs }) => syncUs)) / 1_000)
    if (last.length < SLOW_SAMPLES || ms < SLOW_SYNC_MS || (samples.at(-1)?.to ?? 0) < end - SAMPLE_MS) return []
    const text = `${priest} keeps waiting ${countText(ms)} ms or more for its disk`
    return { text, runbook: runbookAt('a-slow-or-hung-disk') }
  })

export const slowedTeams = (teams: readonly TeamUse[]): Note[] =>
  teams
    .filter(({ isSlowed }) => isSlowed)
    .map(({ account }) => ({
      text: `the account ${account.name} is being slowed by its limit of ${limitsText(account)}`,
      runbook: runbookAt('a-team-is-limited'),
    }))
