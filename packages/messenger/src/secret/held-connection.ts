import { CLOSE } from '@paxon/wire'
import type { CloseReason, Connection, FrameParts } from '../network.ts'
import type { AcceptedSecret } from './accepted-secret.ts'

/**
 * The close reason when a secret is revoked. The dialler reconnects, and then learns whether its secret is accepted.
 */
export const SECRET_REPLACED: CloseReason = { code: CLOSE.GOING, reason: 'the secret of this connection was replaced' }

/**
 * Wraps a dialled connection, and closes it when its secret is revoked. The connection must be unregistered from the
 * secret when it closes. That takes a wrapper, since `onClose` holds only one handler, which the connection's owner
 * sets.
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
