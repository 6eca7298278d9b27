import { httpDoor } from '@paxon/http'
import type { HttpExchange } from '@paxon/messenger'
import type { HttpDoor, HttpHost } from '@paxon/priest'

export interface Reply {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly text: string
  /** Null if the text is none. */
  readonly json: ReturnType<typeof JSON.parse>
}

export interface Sent {
  readonly reply: Promise<Reply>
  /** Closes the caller's connection. */
  hangUp(): void
}

/** The HTTP doors of priests that run in virtual time. Give `http` to each priest as its option. */
export class MemoryDoors {
  private readonly doors = new Map<string, HttpDoor>()

  readonly http = (host: HttpHost): HttpDoor => {
    const door = httpDoor(host)
    this.doors.set(host.name, door)
    return door
  }

  /** Sends a request on a new connection. @param line such as `PUT /v1/keys/a` */
  send(at: string, line: string, body: string | object = '', more: Record<string, string> = {}): Sent {
    const [method, target] = line.split(' ')
    const bytes = Buffer.from(typeof body === 'string' ? body : JSON.stringify(body))
    const sent: Record<string, string> = { host: 'localhost', 'content-length': `${bytes.length}`, ...more }
    const connection = { remote: '127.0.0.1:1', bufferedBytes: 0, keep() {}, terminate() {}, onClose() {} }
    const reply = new Promise<Reply>((resolve) => {
      const head = { status: 0, headers: {} as Record<string, string> }
      const parts: Buffer[] = []
      const exchange = {
        ...{ connection, method, target, isOriginAllowed: true, hasChunks: true, onceDrained() {} },
        header: (name: string) => sent[name],
        read(onPart: (part: Uint8Array) => void, onEnd: () => void) {
          onPart(bytes)
          onEnd()
        },
        begin(status: number, pairs: readonly string[]) {
          head.status = status
          for (let i = 0; i < pairs.length; i += 2) head.headers[`${pairs[i]}`] = `${pairs[i + 1]}`
        },
        write: (part: string | Uint8Array) => parts.push(Buffer.from(part)) > 0,
        end(last: string | Uint8Array = '') {
          const text = Buffer.concat([...parts, Buffer.from(last)]).toString()
          resolve({
            ...head,
            text,
            json: head.headers['content-type'] === 'application/json' ? JSON.parse(text) : null,
          })
        },
      }
      this.doors.get(at)?.onExchange(exchange as unknown as HttpExchange)
    })
    return { reply, hangUp: () => connection.onClose() }
  }
}
