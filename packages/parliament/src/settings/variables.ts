import { cleanText, nearestName, showInvisible } from '@paxon/wire'
import { undeclared } from '../command-list.ts'
import type { Settings, Sources } from '../input/settings.ts'

// Finds variables of the environment that look like settings, and that no command reads.

const PREFIX = 'PARLIAMENT_'

/** The variables that `lock` and `watch` set for their child command, which may itself call `parliament`. */
const FOR_COMMANDS: readonly string[] = ['PARLIAMENT_LOCK', 'PARLIAMENT_TOKEN', 'PARLIAMENT_DECREE']

/** Other programs' names for our variables, for "did you mean" hints. */
const OTHER_NAMES: Readonly<Record<string, readonly string[]>> = {
  URL: ['URI', 'DSN'],
  AT: ['URLS', 'ADDR', 'ADDRESS', 'ADDRESSES', 'ENDPOINT', 'ENDPOINTS', 'HOST', 'HOSTS', 'SERVER', 'SERVERS'],
  DIR: ['DATA', 'DATA_DIR', 'FOLDER', 'HOME', 'ISLAND'],
  SECRET_FILE: ['PASSWORD', 'PASSWORD_FILE', 'KEY', 'KEY_FILE'],
}

/**
 * A warning for each `PARLIAMENT_…` that no command reads. None shows a value, which may be a secret.
 * @param own the settings of the command that runs
 */
export async function variableWarnings(env: Sources['env'], own: Settings): Promise<readonly string[]> {
  const names = Object.entries(env).flatMap(([name, value = '']) => (looksLikeSetting(name, value) ? [name] : []))
  const { unknown, known } = await undeclared(names, own, variablesOf)
  return unknown.map((name) => `${showInvisible(name)} is not a setting, and is ignored: ${advice(name, own, known)}`)
}

const variablesOf = (settings: Settings): readonly string[] => Object.values(settings).flatMap(({ env }) => env ?? [])

const looksLikeSetting = (name: string, value: string): boolean =>
  name.toUpperCase().startsWith(PREFIX) &&
  cleanText(value) !== '' &&
  !FOR_COMMANDS.includes(name) &&
  !isOfService(name, value)

/** Kubernetes sets these in every pod, for each service whose name begins with `parliament`. */
const isOfService = (name: string, value: string): boolean =>
  /_SERVICE_(?:HOST|PORT(?:_\w{1,63})?)$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?$/.test(name) ||
  (name.endsWith('_PORT') && /^(?:tcp|udp|sctp):\/\//.test(value))

function advice(name: string, own: Settings, known: readonly string[]): string {
  const word = name.slice(PREFIX.length).trim().toUpperCase()
  const flag = word.toLowerCase().replaceAll('_', '-')
  const isFlagOnly = Object.hasOwn(own, flag) ? own[flag]?.env === undefined : ['json', 'config'].includes(flag)
  if (isFlagOnly) return `give the flag --${flag}`
  const words = known.map((each) => each.slice(PREFIX.length))
  const meant = Object.keys(OTHER_NAMES).find((each) => OTHER_NAMES[each]?.includes(word)) ?? nearestName(word, words)
  return meant === null ? '--help names the variables of a command' : `did you mean ${PREFIX}${meant}?`
}
