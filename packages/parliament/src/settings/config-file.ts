import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { cleanText, nearestName, ParliamentError, quoted } from '@paxon/wire'
import { undeclared } from '../command-list.ts'
import { BACKSLASHES, inputJson } from '../input/json-input.ts'
import { RANK, type Resolved, rankOf, readOrRefuse, type Settings, type Sources } from '../input/settings.ts'
import { fileBytes, path as pathFrom } from '../input/value-parsers.ts'

/** A larger file is assumed to be the wrong file. */
const CONFIG_BYTES_MAX = 65_536

/**
 * Reads the file of `--config`. Several commands may share it, so it may have the settings of any command.
 * @param own the settings of the command that runs
 * @throws ParliamentError USAGE
 */
export async function readConfig(given: string, own: Settings): Promise<Sources['config']> {
  const path = readOrRefuse({ read: () => pathFrom(given) }, '--config', [given])
  const json = objectIn(path)
  const { unknown, known } = await undeclared(Object.keys(json), own, Object.keys)
  const [key] = unknown
  if (key !== undefined) {
    const meant = nearestName(key.replace(/^-+/, '').toLowerCase(), known)
    const advice = meant === null ? `those of this one are ${Object.keys(own).join(', ')}` : `write "${meant}"`
    throw usage(`${quoted(key)} in ${path} is not a setting of any command: ${advice}`)
  }
  for (const [name, { isPath }] of Object.entries(own))
    if (isPath && [json[name]].flat().some(hasControl))
      throw usage(`${name} in ${path} is a path with a control character, such as \\t or \\n: ${BACKSLASHES}`)
  return { path, json }
}

/** Warns if a variable overrides the parliament named in the config file, since it may be left over in the shell. */
export function overrideWarnings({ values, origins }: Resolved<Settings>, { config, env }: Sources): string[] {
  const used = ['url', 'charter'].find((name) => values[name] != null && rankOf(origins[name]) === RANK.VARIABLE)
  if (used === undefined || config === null) return []
  const variable = String(origins[used])
  const plain = (text: unknown) => resolve(cleanText(String(text)))
  // Find the keys of the config file that the variable overrides. PARLIAMENT_URL also overrides `at`, whereas
  // PARLIAMENT_CHARTER does not.
  return ['url', 'charter', ...(used === 'url' ? ['at'] : [])]
    .filter((name) => name in values && config.json[name] != null && rankOf(origins[name]) < RANK.FLAG)
    .filter((name) => plain(config.json[name]) !== plain(env[variable]))
    .map((name) => `${variable} is used in place of ${name} in ${config.path}: unset it if it is of another parliament`)
}

/**
 * Warns about config keys that this command accepts only as flags, and would otherwise silently ignore.
 * @throws ParliamentError USAGE if such a key asks for a condition
 */
export function flagOnlyWarnings(own: Settings, { origins }: Resolved<Settings>, { config }: Sources): string[] {
  const ignored = Object.keys(own).filter((name) => origins[name] === 'default' && config?.json[name] != null)
  const condition = ignored.find((name) => own[name]?.isFlagOnly === 'strictly' && config?.json[name] !== false)
  if (condition !== undefined)
    throw usage(
      `nothing was written, since this command does not take "${condition}" from ${config?.path}: give the flag --${condition}, or remove it there`,
    )
  return ignored
    .filter((name) => own[name]?.isFlagOnly === true)
    .map((name) => `"${name}" in ${config?.path} has no effect, since this command takes it only as the flag --${name}`)
}

function objectIn(path: string): Readonly<Record<string, unknown>> {
  let json: unknown
  try {
    json = inputJson(fileBytes(path, CONFIG_BYTES_MAX))
  } catch (error) {
    const why = error instanceof RangeError ? error.message : 'cannot be read: name another with --config'
    throw usage(`the config file ${path} ${why}`)
  }
  if (typeof json !== 'object' || json === null || Array.isArray(json))
    throw usage(`the config file ${path} is not a JSON object: write one such as {"listen":"127.0.0.1:4701"}`)
  return json as Readonly<Record<string, unknown>>
}

/** Whether a nonexistent path has a control character. A trailing newline does not count, since values are trimmed. */
const hasControl = (path: unknown): boolean =>
  typeof path === 'string' && /\p{Cc}/u.test(path.trimEnd()) && !existsSync(path)

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
