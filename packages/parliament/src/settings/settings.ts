import { parseArgs } from 'node:util'
import { cleanText, definedOf, hideCredentials, listOf, ParliamentError } from '@paxon/wire'

/**
 * A setting of a command. Its value comes from the flag, else from the environment variable, else from the config file,
 * else it is the default.
 */
export interface Setting<T> {
  /**
   * `value` takes one value. `list` may be given several times, and splits at commas. `switch` takes none.
   * `optional value` takes one value or none, which reads as the empty text.
   */
  readonly kind: 'value' | 'list' | 'switch' | 'optional value'
  readonly describe: string
  readonly env?: `PARLIAMENT_${string}`
  readonly default: T
  /** For a time that waits for the network: its default with this value of `--round-trip`. */
  readonly defaultFor?: (roundTripMs: number) => T
  /** How `--help` shows the default. */
  readonly defaultText?: string
  /** All values that are allowed, where these are a few words. */
  readonly choices?: readonly string[]
  /** In a config file it must be a text: a number there would be a mistake, and not the name of a folder. */
  readonly isPath?: boolean
  /** No message shows its value. In a config file it must be a text, since a long number would be rounded. */
  readonly isSecret?: boolean
  /**
   * A config file does not set it: there the name may be meant for another command, and would do harm in this one. The
   * command warns of such a key, except with `silently`, which is for those that the manual lets commands share.
   */
  readonly isFlagOnly?: true | 'silently'
  /** @throws RangeError which says what to write instead */
  readonly read: (texts: readonly string[]) => T
  /** The text that `read` takes for a value, where that is not the value itself: `300ms` for 300. */
  write?(value: T): string
  /**
   * Compares its value with the other settings, before `supply`. It is not called for null.
   * @returns warnings. @throws ParliamentError USAGE
   */
  check?(value: NonNullable<T>, resolved: Resolved<Settings>): Promise<readonly string[]>
  /** For a setting that stands for several others: the values that replace theirs. It is not called for null. */
  supply?(value: NonNullable<T>, resolved: Resolved<Settings>): Promise<Readonly<Record<string, unknown>>>
}

export type Settings = Readonly<Record<string, Setting<unknown>>>
export type Values<S extends Settings> = { readonly [K in keyof S]: S[K] extends Setting<infer T> ? T : never }

/** Where a value came from, as users know it: `--listen`, `PARLIAMENT_LISTEN`, `listen in FILE` or `default`. */
export type Origin = string

export const RANK = { DEFAULT: 0, CONFIG: 1, VARIABLE: 2, FLAG: 3 } as const

/** A flag counts more than a variable, and that more than a config file. */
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

/** Reads one value. Its fields become those of the setting. @throws RangeError which says what to write instead */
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

/** A setting that is null unless it is given. `defaultText` says in the help what holds then. */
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

/** A value as a user would write it: one text for each time that the flag is given. */
export const textsFor = (setting: Setting<unknown>, of: unknown): string[] =>
  of === null ? [] : [setting.write?.(of) ?? of].flat().map(String)

/** @throws ParliamentError USAGE which names the place of the wrong value */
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

/** @throws ParliamentError USAGE which names the place of the wrong value */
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

/** What a word says about a switch; null if it says nothing. */
export function switchWord(text: string): boolean | null {
  const word = cleanText(text).toLowerCase()
  return ['true', 'yes', 'on', '1'].includes(word) ? true : ['false', 'no', 'off', '0'].includes(word) ? false : null
}

export function yesOrNo(text: string): boolean {
  const isOn = switchWord(text)
  if (isOn === null) throw new RangeError('write true or false')
  return isOn
}
