import type { ParliamentUrl, ShellFlags } from '@paxon/wire'
import { RANK, type Resolved, rankOf, type Settings, type Sources } from './settings.js'

const REPEATED = ['config', 'charter', 'at', 'dir', 'secret-file', 'tls-ca', 'round-trip']

/**
 * The flags with which another command reaches the parliament of this one. None of them has a secret.
 * @param flags as they were typed
 * @param options with `hasVariables`, the other command is taken to have the variables of this one
 */
export function reachingFlags(
  flags: Sources['flags'],
  { values, origins }: Resolved<Settings>,
  { hasVariables = false } = {},
): ShellFlags {
  const textsOf = (given: unknown) => [given ?? []].flat().map(String)
  const isVariable = (name: string) => !hasVariables && rankOf(origins[name]) === RANK.VARIABLE && values[name] !== null
  const reaching: Record<string, ShellFlags[string]> = {}
  // A variable may have been set for this one command, so it becomes a flag.
  for (const name of REPEATED) reaching[name] = textsOf(flags[name] ?? (isVariable(name) ? values[name] : null))
  // As a flag, the folder would win over the addresses that were used.
  if (flags.dir === undefined && values.at != null) reaching.dir = null
  const url = values.url as ParliamentUrl | null | undefined
  // The advised commands ask priests and have no --god. Without an address they would go to the folder's island.
  if (flags.god !== undefined && values.charter == null && url == null)
    return { ...reaching, at: 'ADDRESS_OF_A_PRIEST', dir: null }
  if (url == null || rankOf(origins.url) === RANK.CONFIG) return reaching
  if (hasVariables && origins.url !== '--url') return reaching
  // The user puts the URL back in. If it is left out, the line fails instead of going to another parliament.
  if (origins.url === '--url' && (url.secret ?? url.ca) !== undefined)
    return { ...reaching, at: textsOf(flags.at), url: 'URL' }
  return { ...reaching, at: textsOf(values.at), dir: values.at == null ? (reaching.dir ?? null) : null }
}
