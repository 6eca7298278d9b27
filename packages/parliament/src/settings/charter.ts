import { orNull, value } from './settings.js'
import { keyTtl, secretPath } from './value-parsers.js'

/** `--charter` where a command does nothing else with it than to read the path. */
export const charterDir = value<string | null>('the folder that "parliament init" has written', secretPath, {
  env: 'PARLIAMENT_CHARTER',
  default: null,
  isSecret: true,
})

/** Files are read again every 2 s, so a shorter certificate could end before the next is issued. */
const LIFETIME_MS_MIN = 6_000

function lifetimeFrom(text: string): number {
  const ms = keyTtl(text)
  if (ms < LIFETIME_MS_MIN) throw new RangeError(`write at least ${LIFETIME_MS_MIN / 1_000}s`)
  return ms
}

/** `--certificate-lifetime` of `serve`. */
export const certificateLifetime = orNull(
  'how long its own certificates last; it issues the next after a third of that',
  Object.assign(lifetimeFrom, { write: (ms: number) => `${ms}ms` }),
  '90d',
  'PARLIAMENT_CERTIFICATE_LIFETIME',
)
