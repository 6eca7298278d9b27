import { parseArgs } from 'node:util'
import { cleanText, definedOf, hideCredentials, listOf, ParliamentError } from '@paxon/wire'

/**
 * A setting of a command. Its value comes from the flag, else from the environment variable, else from the config file,
 * else it is the default.
 */
export interface Setting<T> {
  /**
   * `value` takes one value. `list` is repeatable, and splits at commas. `switch` takes none. `optional value` takes
   * one or none, which reads as ''.
   */
  readonly kind: 'value' | 'list' | 'switch' | 'optional value'
  readonly describe: string
  readonly env?: `PARLIAMENT_${string}`
  readonly default: T
  /** For a network timeout: computes the default from `--round-trip`. */
  readonly defaultFor?: (roundTripMs: number) => T
  /** How `--help` shows the default. */
  readonly defaultText?: string
  /** All values that are allowed, where these are a few words. */
  readonly choices?: readonly string[]
  /** Whether the value is a path. In a config file it must then be a string, since a number would be a mistake. */
  readonly isPath?: boolean
  /**
   * Whether to hide the value in messages. In a config file it must then be a string, since a long number would be
   * rounded.
   */
  readonly isSecret?: boolean
  /**
   * Ignore this setting in config files. Commands share a config file, so the same key may be meant for another command
   * and do harm here. With `true`, a warning says that the key is ignored. Use `silently` for keys that the manual
   * documents as shared, and `strictly` for a condition, whose loss would overwrite data: such a file is refused.
   */
  readonly isFlagOnly?: true | 'silently' | 'strictly'
  /** Parses the value. @throws RangeError which says what to write instead */
  readonly read: (texts: readonly string[]) => T
  /** The inverse of `read`, where plain conversion is not enough: `300ms` for 300. */
  write?(value: T): string
  /**
   * Compares its value with the other settings, before `supply`. It is not called for null.
   * @returns warnings. @throws ParliamentError USAGE
   */
  check?(value: NonNullable<T>, resolved: Resolved<Settings>): Promise<readonly string[]>
  /** For a setting that implies others, such as `--charter`: returns their new values. It is not called for null. */
  supply?(value: NonNullable<T>, resolved: Resolved<Settings>): Promise<Readonly<Record<string, unknown>>>
  /** Finds a value for a setting that is still null after all others have supplied theirs. */
  otherwise?(resolved: Resolved<Settings>): T
}

export type Settings = Readonly<Record<string, Setting<unknown>>>
export type Values<S extends Settings> = { readonly [K in keyof S]: S[K] extends Setting<infer T> ? T : never }

/** Where a value came from, as users know it: `--listen`, `PARLIAMENT_LISTEN`, `listen in FILE` or `default`. */
export type Origin = string

export const RANK = { DEFAULT: 0, CONFIG: 1, VARIABLE: 2, FLAG: 3 } as const

/** Returns an origin's priority: flag over variable over config file over default. */
export function rankOf(origin: Origin = 'default'): number {
  if (origin === 'default') return RANK.DEFAULT
  return origin.startsWith('--') ? RANK.FLAG : origin.startsWith('PARLIAMENT_') ? RANK.VARIABLE : RANK.CONFIG
}

export interface Resolved<S extends Settings> {
  readonly values: Values<S>
  readonly origins: { readonly [K in keyof S]: Origin }
}

export interface Sources {
  /** By name. A flag that was not given is undefined. */
  readonly flags: Readonly<Record<string, unknown>>
  readonly env: Readonly<Record<string, string | undefined>>
  readonly config: { readonly path: string; readonly json: Readonly<Record<string, unknown>> } | null
}

type Options<T> = Pick<Setting<T>, 'env' | 'default' | 'defaultFor' | 'defaultText' | 'isSecret' | 'isFlagOnly'>

/** Parses one value. Its properties are copied to the setting. @throws RangeError which says what to write instead */
export type Reader<T> = ((text: string) => T) & Pick<Setting<T>, 'choices' | 'isPath' | 'write'>

export const value = <T>(describe: string, read: Reader<T>, options: Options<T>): Setting<T> => ({
  kind: 'value',
  describe,
  ...read,
  ...options,
  read: (texts) => {
    const [text, second] = texts
    if (text === undefined || second !== undefined) throw new RangeError('give it once')
    return read(text)
  },
})

/** Defines a setting that defaults to null. `defaultText` describes the default behaviour in the help. */
export const orNull = <T>(describe: string, read: Reader<T>, defaultText: string, env?: `PARLIAMENT_${string}`) =>
  value<T | null>(describe, read, { ...definedOf({ env }), defaultText, default: null })

export const list = <T>(describe: string, read: (texts: readonly string[]) => T, options: Options<T>): Setting<T> => ({
  kind: 'list',
  describe,
  ...options,
  read: (texts) => {
    const parts = texts.flatMap(listOf)
    if (parts.length === 0 && texts.length > 0) throw new RangeError('it must not be empty')
    return read(parts)
  },
})

export const flag = (describe: string): Setting<boolean> => ({
  ...value(describe, yesOrNo, { default: false }),
  kind: 'switch',
})

/** Formats a value as a user would write it, one string per occurrence of the flag. */
export const textsFor = (setting: Setting<unknown>, of: unknown): string[] =>
  of === null ? [] : [setting.write?.(of) ?? of].flat().map(String)

/** Resolves each setting's value and origin. @throws ParliamentError USAGE naming the origin of an invalid value */
export function resolveSettings<S extends Settings>(settings: S, sources: Sources): Resolved<S> {
  const values: Record<string, unknown> = {}
  const origins: Record<string, Origin> = {}
  for (const [name, setting] of Object.entries(settings)) {
    const { origin, texts } = find(name, setting, sources)
    origins[name] = origin
    values[name] = texts === null ? setting.default : readOrRefuse(setting, origin, texts)
  }
  const roundTripMs = values['round-trip']
  for (const [name, { defaultFor }] of Object.entries(settings))
    if (origins[name] === 'default' && defaultFor !== undefined && typeof roundTripMs === 'number')
      values[name] = defaultFor(roundTripMs)
  return { values: values as Values<S>, origins: origins as Resolved<S>['origins'] }
}

/**
 * Reads flags and arguments without yargs. Loading yargs takes a fifth of the time that a command needs to start.
 * @param aliases flags of one letter, and the names that they stand for
 * @returns null for `--help` and for every mistake: yargs reads the command line then, and says what is wrong
 */
export function readPlainly(
  settings: Settings,
  argv: readonly string[],
  aliases: Readonly<Record<string, string>> = {},
): { readonly flags: Readonly<Record<string, unknown>>; readonly args: readonly string[] } | null {
  const letterOf = new Map(Object.entries(aliases).map(([letter, name]) => [name, { short: letter }]))
  const own = Object.entries(settings).map(
    ([name, { kind }]) => [name, { ...(kind === 'switch' ? SWITCH : VALUE), ...letterOf.get(name) }] as const,
  )
  try {
    const options = { ...Object.fromEntries(own), json: SWITCH, config: VALUE }
    const { values, positionals } = parseArgs({ args: [...argv], options, strict: true, allowPositionals: true })
    return { flags: { ...values }, args: positionals }
  } catch {
    return null
  }
}

const SWITCH = { type: 'boolean' } as const
const VALUE = { type: 'string', multiple: true } as const

function find(name: string, setting: Setting<unknown>, { flags, env, config }: Sources) {
  const given = textsOf(flags[name])
  if (given !== null) return { origin: `--${name}`, texts: given }
  const variable = setting.env === undefined ? undefined : env[setting.env]
  if (setting.env !== undefined && variable !== undefined && cleanText(variable) !== '')
    return { origin: setting.env, texts: [variable] }
  const configured = setting.isFlagOnly ? null : textsOf(config?.json[name])
  const origin = `${name} in ${config?.path}`
  const isNoText = configured?.length === 1 && typeof [config?.json[name]].flat()[0] !== 'string'
  if (isNoText && setting.isSecret) throw usage(`${origin} is not a string: write it in quotation marks`)
  if (isNoText && setting.isPath)
    throw usage(`${origin} is ${configured[0]}, which is not a path: write it in quotation marks`)
  if (configured !== null) return { origin, texts: configured }
  return { origin: 'default', texts: null }
}

const textsOf = (given: unknown): readonly string[] | null =>
  given === undefined || given === null ? null : (Array.isArray(given) ? given : [given]).map(textOf)

const textOf = (given: unknown): string => (typeof given === 'object' ? JSON.stringify(given) : String(given))

/** Parses a value. @throws ParliamentError USAGE naming `origin` if it is invalid */
export function readOrRefuse<T>(
  setting: Pick<Setting<T>, 'read' | 'isSecret'>,
  origin: Origin,
  texts: readonly string[],
): T {
  try {
    return setting.read(texts)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    const shown = setting.isSecret ? 'not valid' : `"${texts.map(hideCredentials).join(',')}"`
    throw usage(`${origin} is ${shown}: ${error.message}`)
  }
}

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)

/** Parses a boolean word such as `yes` or `off`. Returns null for any other. */
export function switchWord(text: string): boolean | null {
  const word = cleanText(text).toLowerCase()
  return ['true', 'yes', 'on', '1'].includes(word) ? true : ['false', 'no', 'off', '0'].includes(word) ? false : null
}

export function yesOrNo(text: string): boolean {
  const isOn = switchWord(text)
  if (isOn === null) throw new RangeError('write true or false')
  return isOn
}
