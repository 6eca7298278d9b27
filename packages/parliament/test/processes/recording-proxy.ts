import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

/** Passes connections on to a port of 127.0.0.1, and keeps all that is sent either way, as anybody on the way could. */
export class RecordingProxy {
  /** The port that it leads to. Its own stays when the process behind it starts again at another one. */
  target: number | null = null
  private readonly sockets = new Set<Socket>()
  /** For each direction of each connection. */
  private streams = new Map<Socket, Buffer[]>()
  private readonly server = createServer((near) => {
    if (this.target === null) return void near.destroy()
    const far = connect(this.target, '127.0.0.1')
    this.pass(near, far)
    this.pass(far, near)
  })

  async open(): Promise<void> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening')
  }

  /** `127.0.0.1:PORT` */
  get at(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`
  }

  /** What has passed since the last call. */
  takeCapture(): Buffer {
    const { streams } = this
    this.streams = new Map()
    return Buffer.concat([...streams.values()].flat())
  }

  /** Ends all connections, so that everybody has to connect again. */
  cut(): void {
    for (const socket of this.sockets) socket.destroy()
  }

  close(): void {
    this.server.close()
    this.cut()
  }

  private pass(from: Socket, to: Socket): void {
    this.sockets.add(from)
    from.on('data', (bytes: Buffer) => {
      const stream = this.streams.get(from) ?? []
      this.streams.set(from, stream)
      stream.push(bytes)
    })
    from.on('error', () => to.destroy()).on('close', () => this.sockets.delete(from))
    from.setNoDelay().pipe(to)
  }
}
