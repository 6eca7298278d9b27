import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type Resolved, rankOf, type Settings } from '../input/settings.ts'

/** The file of the main secret that `restore` and `refound` draw into the folder of an island. */
export const ISLAND_SECRET = 'island.secret'

/** The default data folder of a local cluster (an "island"). */
export const ISLAND = './island'

/** Returns the secret file of the island that a command is for; null if it has none, or if other priests are named. */
export function islandSecretFile({ values, origins }: Resolved<Settings>): string | null {
  if (!('dir' in values) || values.url != null || values.charter != null) return null
  if (['at', 'god'].some((name) => values[name] != null && rankOf(origins[name]) > rankOf(origins.dir))) return null
  return secretFileIn(String(values.dir ?? ISLAND))
}

/** Returns the secret file of the island in `dir`; null if it has none. */
export function secretFileIn(dir: string): string | null {
  const file = join(dir, ISLAND_SECRET)
  return existsSync(file) ? file : null
}
