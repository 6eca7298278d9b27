import type { WebSocketConnection } from './connection.ts'

/**
 * Caps the memory of partially received frames at one endpoint, which would otherwise grow with the number of
 * connections.
 */
export class ArrivingFrames {
  private readonly bytesMax: number
  /** The size of each connection's partial frame, oldest frame first. */
  private readonly bytesOf = new Map<WebSocketConnection, number>()
  private bytes = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /** Called after each read from the socket of a connection. */
  count(connection: WebSocketConnection): void {
    const bytes = connection.arrivingBytes
    if (bytes === 0) return this.forget(connection)
    this.bytes += bytes - (this.bytesOf.get(connection) ?? 0)
    this.bytesOf.set(connection, bytes)
    for (const oldest of this.bytesOf.keys()) {
      if (this.bytes <= this.bytesMax) return
      this.forget(oldest)
      oldest.terminate()
    }
  }

  forget(connection: WebSocketConnection): void {
    this.bytes -= this.bytesOf.get(connection) ?? 0
    this.bytesOf.delete(connection)
  }
}
