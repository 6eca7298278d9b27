import { CLOSE } from '@paxon/wire'
import type { CloseReason, Connection, FrameParts } from '../network.js'
import type { AcceptedSecret } from './keyring.js'

/** The other side dials again, and learns then whether its secret still lets it in. */
export const SECRET_REPLACED: CloseReason = { code: CLOSE.GOING, reason: 'the secret of this connection was replaced' }

/**
 * A dialled connection that is closed when its secret is revoked. A network tells only the owner of a dialled
 * connection that it has ended, so this stands between the two.
 */
export class HeldConnection implements Connection {
  onFrame: (frame: Uint8Array) => void = () => {}
  onClose: (reason: CloseReason) => void = () => {}
  onDrain: () => void = () => {}
  onPong: () => void = () => {}
  readonly remote: string
  readonly nonce = null
  private readonly inner: Connection

  constructor(inner: Connection, secret: AcceptedSecret) {
    this.inner = inner
    this.remote = inner.remote
    const release = secret.hold(() => inner.close(SECRET_REPLACED.code, SECRET_REPLACED.reason))
    inner.onFrame = (frame) => this.onFrame(frame)
    inner.onDrain = () => this.onDrain()
    inner.onPong = () => this.onPong()
    inner.onClose = (reason) => {
      release()
      this.onClose(reason)
    }
  }

  get bufferedBytes(): number {
    return this.inner.bufferedBytes
  }

  get receivedBytes(): number | undefined {
    return this.inner.receivedBytes
  }

  send(parts: FrameParts): boolean {
    return this.inner.send(parts)
  }

  ping(): void {
    this.inner.ping()
  }

  close(code: number, reason: string): void {
    this.inner.close(code, reason)
  }

  terminate(): void {
    this.inner.terminate()
  }

  limitIncoming(bytes: number | null): void {
    this.inner.limitIncoming(bytes)
  }
}
