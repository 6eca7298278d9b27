import { type Clock, type CloseReason, type Connection, type Network, Redialer } from '@paxon/messenger'
import type { FoundingMessage } from '@paxon/synod'
import {
  BadFrame,
  CLOSE,
  decodeGodMessage,
  encodeGodMessage,
  GOD_FRAME_BYTES_MAX,
  type GodHello,
  type GodMessage,
  stretch,
  tryDecode,
} from '@paxon/wire'

export interface GodLinkOptions {
  readonly network: Network
  readonly clock: Clock
  /** A random number in [0, 1). */
  readonly chance: () => number
  /** The god's addresses, `ws://host:port`, tried in turn. May be empty. */
  readonly urls: readonly string[]
  /** The longest round trip to expect, ms. */
  readonly roundTripMs?: number | undefined
  /** Builds this priest's handshake message; called for each connection. */
  readonly hello: () => GodHello
  readonly onMessage: (message: GodMessage) => void
  /** Called once connected to `url`, after the hello was sent. */
  readonly onUp: (url: string) => void
  /** Called when the connection has closed; the link reconnects. Not called after `close` or `setUrls`. */
  readonly onDown: (reason: CloseReason) => void
  /**
   * Called if god's secret differs, or only one side has a secret. Not called again until a connection has succeeded.
   */
  readonly onWrongSecret: (why: string) => void
}

const DIAL_MS = 1_000
const PAUSE_FIRST_MS = 20
const PAUSE_MAX_MS = 1_000
/**
 * The connection is terminated if more than this many bytes wait to be sent. A priest sends god very little, so such a
 * backlog means that god has stopped reading.
 */
const BUFFERED_BYTES_MAX = 4 * GOD_FRAME_BYTES_MAX

interface Connected {
  readonly connection: Connection
  readonly url: string
  readonly sinceMs: number
}

/**
 * A priest's connection to one god. It retries indefinitely and logs no failures, since priests that know each other's
 * addresses need no god.
 */
export class GodLink {
  private readonly options: GodLinkOptions
  private redialer: Redialer
  private knownUrls: readonly string[]
  private connected: Connected | null = null
  /** Whether god has shown a different secret since the last successful connection. */
  hasWrongSecret = false

  /** Starts connecting immediately. */
  constructor(options: GodLinkOptions) {
    this.options = options
    this.knownUrls = options.urls
    this.redialer = this.redialerFor(options.urls)
    this.redialer.redial()
  }

  get urls(): readonly string[] {
    return this.knownUrls
  }

  get isUp(): boolean {
    return this.connected !== null
  }

  /** Sends a message, or drops it while disconnected. Callers resend what god must know in `onUp`. */
  send(message: GodMessage | FoundingMessage): void {
    if (this.connected === null) return
    const { connection } = this.connected
    if (connection.bufferedBytes > BUFFERED_BYTES_MAX) connection.terminate()
    else connection.send(encodeGodMessage(message))
  }

  /** Replaces the addresses, and reconnects immediately unless connected to one of the new ones. */
  setUrls(urls: readonly string[]): void {
    const stays = this.connected !== null && urls.includes(this.connected.url)
    if (stays) this.redialer.stop()
    else this.close()
    this.knownUrls = urls
    this.redialer = this.redialerFor(urls)
    if (!stays) this.redialer.redial()
  }

  close(): void {
    this.redialer.stop()
    if (this.connected === null) return
    this.connected.connection.onClose = () => {}
    this.connected.connection.close(CLOSE.GOING, 'this priest leaves')
    this.connected = null
  }

  private redialerFor(urls: readonly string[]): Redialer {
    const { network, clock, chance, roundTripMs } = this.options
    return new Redialer({
      network,
      clock,
      chance,
      dial: { door: 'god', timeoutMs: stretch(DIAL_MS, roundTripMs), maxFrameBytes: GOD_FRAME_BYTES_MAX },
      pauseFirstMs: PAUSE_FIRST_MS,
      pauseMaxMs: PAUSE_MAX_MS,
      urls,
      onConnection: (connection, url) => this.sayHello(connection, url),
      onFailure: ({ kind, message }) => {
        if (kind === 'unproved') this.wrongSecret(message)
      },
    })
  }

  private sayHello(connection: Connection, url: string): void {
    const { clock, hello, onUp } = this.options
    this.connected = { connection, url, sinceMs: clock.now() }
    connection.onFrame = (frame) => this.receive(connection, frame)
    connection.onClose = (reason) => this.ended(reason)
    connection.send(encodeGodMessage(hello()))
    onUp(url)
  }

  private receive(connection: Connection, frame: Uint8Array): void {
    const message = tryDecode(decodeGodMessage, frame)
    if (message instanceof BadFrame) connection.close(CLOSE.BAD_FRAME, message.message)
    else {
      this.hasWrongSecret = false
      this.options.onMessage(message)
    }
  }

  private ended(reason: CloseReason): void {
    if (reason.code === CLOSE.UNPROVED) this.wrongSecret(`${this.connected?.url}: ${reason.reason}`)
    const lastedMs = this.connected === null ? 0 : this.options.clock.now() - this.connected.sinceMs
    this.connected = null
    this.redialer.redial(lastedMs)
    this.options.onDown(reason)
  }

  private wrongSecret(why: string): void {
    if (this.hasWrongSecret) return
    this.hasWrongSecret = true
    this.options.onWrongSecret(why)
  }
}
