import type { Absence } from '../scene/scene.ts'
import { type LivePriest, seatedOf } from './live-scene.ts'

/** What god (the supervisor) or `parliament console` serves at `/parliament.json`. */
export interface Facts {
  readonly priests: readonly { readonly name: string; readonly url: string }[]
  readonly hasSecret: boolean
  readonly changes: readonly string[]
  readonly troubles?: Readonly<Record<string, Absence>>
  /** The origin at which the page must be opened. Priests refuse other origins. */
  readonly origin?: string
  readonly parliament?: string | null
  readonly founders?: readonly string[]
  /** Whether the overview hides values and housekeeping decrees by default. */
  readonly isDiscreet?: boolean
  /** Whether the page reaches the priests through `parliament console`. */
  readonly isRelayed?: boolean
}

/**
 * Whether the page must reload, which loses everything it has observed. Compares the facts from load time (`loaded`)
 * with the current ones (`told`). A reload is needed if:
 * - the parliament's id has changed, or whether it has a secret
 * - there is a new address, since the page may connect only to those known at load time
 * - a priest has left
 *
 * A freshly started god (supervisor) omits priests that have not connected yet. So a priest missing from `told` has
 * left only if it is also silent and not on the roll.
 */
export function isOutdated(loaded: Facts, told: Facts, priests: readonly LivePriest[]): boolean {
  const isKnown = ({ name, url }: Facts['priests'][number]) =>
    loaded.priests.some((old) => old.name === name && old.url === url)
  const staying = [...told.priests, ...seatedOf(priests)].map(({ name }) => name)
  const hasLeft = ({ name, silence }: LivePriest) => silence !== null && !staying.includes(name)
  const isSame = told.parliament === loaded.parliament && told.hasSecret === loaded.hasSecret
  return !isSame || !told.priests.every(isKnown) || priests.some(hasLeft)
}
