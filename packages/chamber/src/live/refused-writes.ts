import type { PriestStatus } from '@paxon/citizen'
import { type ClientCounts, fullestPrefixes, type Note, runbookAt } from '@paxon/wire'
import { isTight, type Quota, type RatedClient, type TeamUse } from './account-use.ts'
import { oneLine } from './value-texts.ts'

// A team (account or rights-file entry) whose writes are being refused. Priests report the cause only if it is the rate
// limit, so `quota` is a guess.

export interface RefusedTeam {
  /** The account or rights-file entry; null for clients with neither. */
  readonly name: string | null
  readonly clients: readonly RatedClient[]
  /** A nearly full quota under which these clients write. */
  readonly quota: Quota | undefined
}

/**
 * Whether writes are refused other than by the rate limit (`limited`). `refusals` also counts reads, and `writes -
 * passed` also counts writes in flight, so the smaller of the two is used.
 */
const isRefused = ({ refusals, writes, passed, limited }: ClientCounts): boolean =>
  // Rates are fractions, so equal counts can differ by a rounding error.
  Math.min(refusals, writes - passed) - limited > 1e-6

/** The teams whose writes are refused for another reason than their rate limit. */
export function refusedTeams(
  all: readonly RatedClient[],
  teams: readonly TeamUse[],
  store: PriestStatus['store'],
): RefusedTeam[] {
  const refused = all.filter(({ rates }) => isRefused(rates))
  const tight = fullestPrefixes(store).filter(isTight)
  return [...new Set(refused.map(({ entry }) => entry))].flatMap((name) => {
    const clients = refused.filter(({ entry }) => entry === name)
    const quota =
      tight.find(({ prefix }) => clients.some(({ lastKey }) => lastKey?.startsWith(prefix))) ??
      teams.find(({ account }) => account.name === name)?.quotas.find(isTight)
    return name === null && quota === undefined ? [] : { name, clients, quota }
  })
}

export function refusalText({ name, quota }: RefusedTeam): string {
  const writes = name === null ? 'writes' : `writes of the team ${name}`
  return quota === undefined
    ? `${writes} were refused just now. After an election that is usual, and clients repeat them. Otherwise the errors in its programs tell why`
    : `${writes} are being refused, probably because they do not fit into the quota of "${oneLine(quota.prefix)}"`
}

/**
 * Returns banner warnings for quota refusals only. Every election causes other refusals, which clients retry
 * automatically.
 */
export const quotaRefusals = (refused: readonly RefusedTeam[]): Note[] =>
  refused.flatMap((team) => (team.quota ? { text: refusalText(team), runbook: runbookAt('a-full-prefix') } : []))
