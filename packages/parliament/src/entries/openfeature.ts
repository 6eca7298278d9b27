/** What programs import as `paxon/openfeature`. */

import type { CallOptions, Citizen, Mirror } from '@paxon/citizen'
import { checkAdapter } from '../adapter-checks.js'

type Handler = (details?: unknown) => unknown

/** What OpenFeature needs of an emitter. Its own class would make it a dependency. */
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
}

/** For how long a provider whose start has failed goes on waiting for the parliament: the longest deadline. */
const LATE_START_MS = 3_600_000

/**
 * A provider for OpenFeature's server SDK that reads flags from a mirror, so an evaluation costs no request. A string
 * flag is the value of its key, and any other is JSON. While the mirror is out of touch, flags keep their last values,
 * and the provider's status and each `reason` are `STALE`.
 */
export class PaxonProvider {
  readonly metadata = { name: 'paxon' }
  readonly runsOn = 'server'
  readonly events = new FlagEvents()
  readonly #citizen: Citizen
  readonly #prefix: string
  #mirror: Mirror | null = null
  #isReady = false

  /** @param options `prefix` begins the key of each flag. Default `flags/`. */
  constructor(citizen: Citizen, options: { readonly prefix?: string | undefined } = {}) {
    checkAdapter('a PaxonProvider', citizen, options)
    this.#citizen = citizen
    this.#prefix = options.prefix ?? 'flags/'
  }

  /** If the parliament cannot be reached, this rejects, and the provider becomes ready when it can within an hour. */
  async initialize(): Promise<void> {
    const first = this.#follow()
    await first.ready.catch((error) => {
      if (this.#mirror === first) this.#follow({ deadlineMs: LATE_START_MS }).ready.then(this.#tellReady, () => {})
      throw error
    })
  }

  async onClose(): Promise<void> {
    this.#mirror?.close()
    this.#mirror = null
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

  readonly #tellReady = () => this.events.emit('PROVIDER_READY')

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
    mirror.ready
      .then(() => {
        this.#isReady = true
        return mirror.done
      })
      .then(
        () => tell('PROVIDER_STALE'),
        ({ message }: Error) => tell('PROVIDER_ERROR', { message }),
      )
    return mirror
  }

  /** OpenFeature takes the `code` of what this throws, and answers with the default value. */
  #resolve<T>(flag: string, type: 'boolean' | 'string' | 'number' | 'object'): Resolved<T> {
    const key = this.#prefix + flag
    const failure = (code: string, why: string) => Object.assign(new Error(`The key "${key}" ${why}.`), { code })
    if (this.#mirror === null || !this.#isReady) throw failure('PROVIDER_NOT_READY', 'has not been read yet')
    const text = this.#mirror.get(key)
    if (text === undefined) throw failure('FLAG_NOT_FOUND', 'does not exist')
    let value: unknown
    try {
      value = type === 'string' ? text : JSON.parse(text.trim())
    } catch {
      throw failure('PARSE_ERROR', `holds no JSON, which a flag of the type ${type} needs`)
    }
    if (typeof value !== type || value === null) throw failure('TYPE_MISMATCH', `holds no ${type}`)
    return { value: value as T, reason: this.#mirror.inTouch ? 'STATIC' : 'STALE' }
  }
}
