import type { Citizen, PriestStatus } from '@paxon/citizen'
import type { LivePriest } from './live-scene.ts'

type Rights = NonNullable<PriestStatus['rights']>

/** The account or rights-file entry whose secret the page uses. */
export interface Team {
  readonly name: string
  /** Null if the priests do not report the rights, as when they are too long. */
  readonly rights: Rights | null
}

/** Returns the page's team according to the most up-to-date priest, since accounts can change. */
export function teamOf(priests: readonly LivePriest[]): Team | null {
  const told = priests.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied)
  const { entry, rights = null } = told.find((status) => status.rights !== undefined) ?? told[0] ?? {}
  return entry === undefined ? null : { name: entry, rights }
}

/** Whether the page may see and limit all teams: with the main secret, or with the right `operate`. */
export const operates = (team: Team | null): boolean => team === null || team.rights?.operate === true

/** The page's user. */
export interface Viewer {
  readonly citizen: Citizen
  /** The client for writes. Its calls outlast an outage, since a write that gives up has an unknown outcome. */
  readonly writer: Citizen
  readonly team: Team | null
}

/** Whether the team may write `key`. True if its rights are unknown. */
export const mayWrite = ({ team }: Pick<Viewer, 'team'>, key: string): boolean =>
  team?.rights?.write.some((prefix) => key.startsWith(prefix)) ?? true

export const readsAll = ({ read }: Rights): boolean => read.includes('')

/**
 * Returns the team's outermost readable prefixes under `prefix`.
 * @returns null if the team may read all of `prefix`, or its rights are unknown
 */
export function topFolders(team: Team | null, prefix: string): string[] | null {
  const read = team?.rights?.read
  if (read === undefined || read.some((allowed) => prefix.startsWith(allowed))) return null
  const within = read.filter((allowed) => allowed.startsWith(prefix))
  return within.filter((one) => !within.some((other) => other !== one && one.startsWith(other))).sort()
}
