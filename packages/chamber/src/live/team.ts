import type { Citizen, PriestStatus } from '@paxon/citizen'
import type { LivePriest } from './live-scene.js'

type Rights = NonNullable<PriestStatus['rights']>

/** The account or the entry of the rights file whose secret the page has. */
export interface Team {
  readonly name: string
  /** Priests up to 0.8 do not tell them. */
  readonly rights: Rights | null
}

/** An account can change, so the priest counts whose law has got furthest. */
export function teamOf(priests: readonly LivePriest[]): Team | null {
  const told = priests.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied)
  const { entry, rights = null } = told.find((status) => status.rights !== undefined) ?? told[0] ?? {}
  return entry === undefined ? null : { name: entry, rights }
}

/** Who looks at the page. */
export interface Viewer {
  readonly citizen: Citizen
  readonly team: Team | null
}

/** It is true also where the rights are not known. */
export const mayWrite = ({ team }: Pick<Viewer, 'team'>, key: string): boolean =>
  team?.rights?.write.some((prefix) => key.startsWith(prefix)) ?? true

export const readsAll = ({ read }: Rights): boolean => read.includes('')

/**
 * The outermost prefixes of a team that begin with this one.
 * @returns null where nothing is known against listing all that begins with it
 */
export function topFolders(team: Team | null, prefix: string): string[] | null {
  const read = team?.rights?.read
  if (read === undefined || read.some((allowed) => prefix.startsWith(allowed))) return null
  const within = read.filter((allowed) => allowed.startsWith(prefix))
  return within.filter((one) => !within.some((other) => other !== one && one.startsWith(other))).sort()
}
