/** The entry point `paxon/openfeature`. */

import type { CallOptions, Citizen, Mirror, ParliamentError } from '@paxon/citizen'
import { mayHeal } from '@paxon/wire'
import { checkAdapter } from '../adapter-checks.ts'

type Handler = (details?: unknown) => unknown

/** A minimal event emitter for OpenFeature. Using OpenFeature's own class would make it a dependency. */
class FlagEvents {
  readonly #handlers = new Map<string, readonly Handler[]>()
  #logger: { error(...what: unknown[]): void } = console

  emit(type: string, details?: object): void {
    for (const handler of this.getHandlers(type))
      new Promise((resolve) => resolve(handler(details))).catch((error) => this.#logger.error(error))
  }

  addHandler(type: string, handler: (details: never) => unknown): void {
    this.#handlers.set(type, [...this.getHandlers(type), handler as Handler])
  }

  removeHandler(type: string, handler: (details: never) => unknown): void {
    const others = this.getHandlers(type).filter((each) => each !== handler)
    this.#handlers.set(type, others)
  }

  removeAllHandlers(type?: string): void {
    if (type === undefined) this.#handlers.clear()
    else this.#handlers.delete(type)
  }

  getHandlers(type: string): Handler[] {
    return [...(this.#handlers.get(type) ?? [])]
  }

  setLogger(logger: { error(...what: unknown[]): void }): this {
    this.#logger = logger
    return this
  }
}

interface Resolved<T> {
  value: T
  reason: 'STATIC' | 'STALE'
  /** The value as a string, if it is short. Stored values have no variant names. */
  variant?: string
  flagMetadata: { key: string }
}

const VARIANT_LENGTH_MAX = 64

const isFatal = (error: ParliamentError): boolean => !mayHeal(error) && error.code !== 'CLOSED'

/** How long a provider keeps waiting for the parliament after a failed start. This is the longest allowed deadline. */
const LATE_START_MS = 3_600_000

/**
 * A provider for OpenFeature's server SDK. It reads flags from a local mirror of the keys, so an evaluation needs no
 * request. A string flag is the plain value of its key; other types are stored as JSON. While the mirror has lost
 * contact with the parliament, flags keep their last values, and the provider's status and each `reason` are `STALE`.
 */
export class PaxonProvider {
  readonly metadata = { name: 'paxon' }
  readonly runsOn = 'server'
  readonly events = new FlagEvents()
  readonly #citizen: Citizen
  readonly #prefix: string
  readonly #isJson: boolean
  #mirror: Mirror | null = null
  #isReady = false

  /**
   * @param options `prefix` is put before each flag's key. Default `flags/`. With `json`, strings are JSON too, as
   * `citizen.json(prefix)` writes them, so that `true` and `"true"` have different types.
   */
  constructor(
    citizen: Citizen,
    options: { readonly prefix?: string | undefined; readonly json?: boolean | undefined } = {},
  ) {
    checkAdapter('a PaxonProvider', citizen, options, { prefix: true, json: true })
    this.#isJson = options.json ?? false
    this.#citizen = citizen
    this.#prefix = options.prefix ?? 'flags/'
  }

  /**
   * Loads the flags. Rejects if the parliament is unreachable, but the provider still becomes ready if it is back
   * within an hour.
   */
  async initialize(): Promise<void> {
    await this.#follow().ready.catch((cause: ParliamentError) => {
      throw isFatal(cause) ? Object.assign(new Error(cause.message, { cause }), { code: 'PROVIDER_FATAL' }) : cause
    })
  }

  async onClose(): Promise<void> {
    this.#mirror?.close()
    this.#mirror = null
  }

  /** Calls `onClose` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.onClose()
  }

  async resolveBooleanEvaluation(flag: string): Promise<Resolved<boolean>> {
    return this.#resolve(flag, 'boolean')
  }

  async resolveStringEvaluation(flag: string): Promise<Resolved<string>> {
    return this.#resolve(flag, 'string')
  }

  async resolveNumberEvaluation(flag: string): Promise<Resolved<number>> {
    return this.#resolve(flag, 'number')
  }

  async resolveObjectEvaluation<T>(flag: string): Promise<Resolved<T>> {
    return this.#resolve(flag, 'object')
  }

  #follow(options?: CallOptions): Mirror {
    this.#mirror?.close()
    const mirror = this.#citizen.mirror({ prefix: this.#prefix }, options)
    this.#mirror = mirror
    this.#isReady = false
    const tell = (type: string, details?: object) => {
      if (this.#mirror === mirror && this.#isReady) this.events.emit(type, details)
    }
    mirror.onChange((changes) => {
      const flagsChanged = changes.map(({ key }) => key.slice(this.#prefix.length))
      tell('PROVIDER_CONFIGURATION_CHANGED', { flagsChanged })
    })
    mirror.onTouch((inTouch) => tell(inTouch ? 'PROVIDER_READY' : 'PROVIDER_STALE'))
    const failed = (error: ParliamentError) => {
      if (this.#mirror !== mirror) return
      // Start a new mirror only if the first one missed its initial deadline. Other failures are final.
      if (mayHeal(error) && options === undefined && !this.#isReady) this.#follow({ deadlineMs: LATE_START_MS })
      this.events.emit('PROVIDER_ERROR', {
        message: error.message,
        errorCode: isFatal(error) ? 'PROVIDER_FATAL' : 'GENERAL',
      })
    }
    mirror.ready.then(() => {
      if (this.#mirror === mirror) this.#isReady = true
      tell('PROVIDER_READY')
      mirror.done.then(() => tell('PROVIDER_STALE'), failed)
    }, failed)
    return mirror
  }

  /** Evaluates a flag. If this throws, OpenFeature reports the error's `code` and returns the default value. */
  #resolve<T>(flag: string, type: 'boolean' | 'string' | 'number' | 'object'): Resolved<T> {
    const key = this.#prefix + flag
    const failure = (code: string, why: string) => Object.assign(new Error(`The key "${key}" ${why}.`), { code })
    if (this.#mirror === null || !this.#isReady) throw failure('PROVIDER_NOT_READY', 'has not been read yet')
    const text = this.#mirror.get(key)
    if (text === undefined) throw failure('FLAG_NOT_FOUND', 'does not exist')
    let value: unknown
    try {
      value = type === 'string' && !this.#isJson ? text : JSON.parse(text.trim())
    } catch {
      throw failure('PARSE_ERROR', `holds no JSON, which a flag of the type ${type} needs`)
    }
    if (typeof value !== type || value === null) throw failure('TYPE_MISMATCH', `holds no ${type}`)
    const variant = type === 'object' ? text.trim() : String(value)
    return {
      value: value as T,
      reason: this.#mirror.inTouch ? 'STATIC' : 'STALE',
      ...(variant.length <= VARIANT_LENGTH_MAX && { variant }),
      flagMetadata: { key },
    }
  }
}
