import type { ParliamentUrl, ShellFlags } from '@paxon/wire'
import { RANK, type Resolved, rankOf, type Settings, type Sources } from '../input/settings.ts'

const REPEATED = ['config', 'charter', 'at', 'dir', 'secret-file', 'tls-ca', 'round-trip']

/**
 * Returns the flags that a suggested command needs to reach the same parliament. None contains a secret.
 * @param flags as they were typed
 * @param options `hasVariables` assumes that the suggested command has the same environment variables
 */
export function reachingFlags(
  flags: Sources['flags'],
  { values, origins }: Resolved<Settings>,
  { hasVariables = false } = {},
): ShellFlags {
  const textsOf = (given: unknown) => [given ?? []].flat().map(String)
  const isVariable = (name: string) => !hasVariables && rankOf(origins[name]) === RANK.VARIABLE && values[name] !== null
  const reaching: Record<string, ShellFlags[string]> = {}
  // Turn environment variables into flags. The user may have set one for this command only, so that the suggested
  // command would not see it.
  for (const name of REPEATED) reaching[name] = textsOf(flags[name] ?? (isVariable(name) ? values[name] : null))
  // This command used the addresses in `at`, and ignored the variable for `dir`. Do not turn that into `--dir`, which
  // would override those addresses.
  if (flags.dir === undefined && values.at != null) reaching.dir = null
  const url = values.url as ParliamentUrl | null | undefined
  // Suggested commands have no `--god`. Add a placeholder address, or they would default to the local cluster.
  if (flags.god !== undefined && values.charter == null && url == null)
    return { ...reaching, at: 'ADDRESS_OF_A_PRIEST', dir: null }
  if (url == null || rankOf(origins.url) === RANK.CONFIG) return reaching
  if (hasVariables && origins.url !== '--url') return reaching
  // Hide a URL with credentials behind a placeholder. Unless the user fills it in, the command fails instead of
  // reaching another parliament.
  if (origins.url === '--url' && (url.secret ?? url.ca) !== undefined)
    return { ...reaching, at: textsOf(flags.at), url: 'URL' }
  return { ...reaching, at: textsOf(values.at), dir: values.at == null ? (reaching.dir ?? null) : null }
}
