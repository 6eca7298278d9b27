import { relative } from 'node:path'
import { withTls } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { flag, orNull, type Resolved, type Setting, type Settings, value } from '../input/settings.ts'
import { keyTtl, secretPath } from '../input/value-parsers.ts'
import { mayMix } from './shared-flags.ts'

/** The basic `--charter`, without checks, as for `init`, where the charter does not exist yet. */
export const charterPath = value<string | null>('the folder that "parliament init" has written', secretPath, {
  env: 'PARLIAMENT_CHARTER',
  default: null,
  isSecret: true,
})

/** `--charter` of commands that read its files themselves. */
export const charterDir: Setting<string | null> = {
  ...charterPath,
  check: async (dir, resolved) => (mayMix(resolved) ? (await mixing()).besideCharter(dir, resolved, false) : []),
}

const mixing = () => import('./mixing.ts')

/** Whether the flag `--dir` overrides a charter that came from a variable or a config file. */
const givesWay = ({ origins }: Resolved<Settings>) => origins.dir === '--dir' && origins.charter !== '--charter'

/** `--charter` of every command that connects. It supplies the addresses, the secret and the CA. */
export const charter: Setting<string | null> = {
  ...charterDir,
  describe: 'the folder that "parliament init" has written, for addresses, secret and authority',
  check: async (dir, resolved) =>
    mayMix(resolved) && !givesWay(resolved) ? (await mixing()).besideCharter(dir, resolved, true) : [],
  async supply(dir, { values, origins }) {
    if (givesWay({ values, origins })) return { charter: null }
    const { files, founders } = (await import('../charter/charter.ts')).readCharter(dir)
    // With a charter, always use TLS, however the address is written.
    const urls = ((values.at ?? values.god) as readonly string[] | null)?.map(withTls) ?? founders.map(({ url }) => url)
    return {
      ['at' in values ? 'at' : 'god']: urls,
      'secret-file': values['secret-file'] ?? files.secret,
      'tls-ca': values['tls-ca'] ?? files.ca,
    }
  },
}

/** Returns the names of the charter's founders, or [] if the command has no charter. */
export async function founderNames({ charter }: { readonly charter: string | null }): Promise<string[]> {
  if (charter === null) return []
  return (await import('../charter/charter.ts')).readCharter(charter).founders.map(({ name }) => name)
}

/** `--compose` of commands that print the next steps. deploy/compose/compose.yml sets its variable. */
export const compose: Setting<boolean> = {
  ...flag('print the next steps for Docker Compose'),
  env: 'PARLIAMENT_COMPOSE',
}

export const restoredCharter = { ...charterDir, describe: 'a charter, whose founders are its priests' }

/** Certificates are checked for renewal every 2 s, so a shorter-lived one could expire first. */
const LIFETIME_MS_MIN = 6_000

function lifetimeFrom(text: string): number {
  const ms = keyTtl(text)
  if (ms < LIFETIME_MS_MIN) throw new RangeError(`write at least ${LIFETIME_MS_MIN / 1_000}s`)
  return ms
}

export const certificateLifetime = orNull(
  'how long its own certificates last; it issues the next after a third of that',
  Object.assign(lifetimeFrom, { write: (ms: number) => `${ms}ms` }),
  '90d',
  'PARLIAMENT_CERTIFICATE_LIFETIME',
)

/** @throws ParliamentError USAGE */
export function requiredCharter({ charter }: { readonly charter: string | null }): string {
  if (charter !== null) return charter
  throw new ParliamentError('USAGE', 'no charter is named: write one with "parliament init", and give it as --charter')
}

/**
 * Returns a path that the user can paste into a shell. Under Docker Compose it must be relative, since the user's
 * folder has another absolute path inside the container.
 */
export const pastablePath = (dir: string, isForCompose: boolean): string =>
  isForCompose ? relative('.', dir) || '.' : dir
