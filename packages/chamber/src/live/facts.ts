import type { Absence } from '../scene/scene.js'
import { type LivePriest, seatedOf } from './live-scene.js'

/** What god or `parliament console` tells at `/parliament.json`. */
export interface Facts {
  readonly priests: readonly { readonly name: string; readonly url: string }[]
  readonly hasSecret: boolean
  readonly changes: readonly string[]
  readonly troubles?: Readonly<Record<string, Absence>>
  /** Where the page has to be opened: priests refuse browsers that show it from elsewhere. */
  readonly origin?: string
  readonly parliament?: string | null
  readonly founders?: readonly string[]
  /** The first page shows values and housekeeping only on request. */
  readonly isDiscreet?: boolean
  /** The server is `parliament console`, through which the page reaches the priests. */
  readonly isRelayed?: boolean
}

/**
 * Whether the page must load again, which costs all that it has seen. It may talk only to the addresses that were known
 * when it was loaded. A god that has just started lacks the priests that have not connected yet, so a priest has left
 * only if it also has no seat and does not answer.
 */
export function isOutdated(loaded: Facts, told: Facts, priests: readonly LivePriest[]): boolean {
  const isKnown = ({ name, url }: Facts['priests'][number]) =>
    loaded.priests.some((old) => old.name === name && old.url === url)
  const staying = [...told.priests, ...seatedOf(priests)].map(({ name }) => name)
  const hasLeft = ({ name, silence }: LivePriest) => silence !== null && !staying.includes(name)
  const isSame = told.parliament === loaded.parliament && told.hasSecret === loaded.hasSecret
  return !isSame || !told.priests.every(isKnown) || priests.some(hasLeft)
}
