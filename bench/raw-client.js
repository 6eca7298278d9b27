import { once } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import { decodeReplies, encodeRequests, SUBPROTOCOL } from '@paxon/wire'
import WebSocket from 'ws'

const FRAME_REQUESTS = 256
/** Errors that pass. A president resigns, for example, while a garbage collection is forced. */
const PASSING = ['BEHIND', 'OVERLOADED', 'OUTCOME_UNKNOWN', 'NO_PRESIDENT', 'NO_MAJORITY']

/** Speaks to a priest without the library, which would acknowledge answers, read replies and keep to its own limits. */
export class RawClient {
  #socket
  #waiting = new Map()
  #lastId = 0
  #session = 0
  #seq = 0

  static async connect(url) {
    const client = new RawClient(new WebSocket(`${url}/citizen`, SUBPROTOCOL))
    await once(client.#socket, 'open')
    client.#send([{ type: 'hello', versions: [5, 5], parliament: null, seen: 0 }])
    return client
  }

  constructor(socket) {
    this.#socket = socket
    socket.on('error', () => {})
    socket.on('message', (frame) => {
      for (const reply of decodeReplies(frame)) {
        this.#waiting.get(reply.id)?.(reply)
        this.#waiting.delete(reply.id)
      }
    })
    socket.on('close', () => {
      for (const done of this.#waiting.values()) done({ type: 'closed' })
    })
  }

  /** @returns the first reply to each request */
  ask(requests) {
    if (this.#socket.readyState !== WebSocket.OPEN) return Promise.resolve(requests.map(() => ({ type: 'closed' })))
    const numbered = requests.map((request) => ({ ...request, id: ++this.#lastId }))
    for (let at = 0; at < numbered.length; at += FRAME_REQUESTS) this.#send(numbered.slice(at, at + FRAME_REQUESTS))
    return Promise.all(numbered.map(({ id }) => new Promise((done) => this.#waiting.set(id, done))))
  }

  /** Asks again as long as the priest says that it cannot answer yet. */
  async insist(request) {
    for (; ; await setTimeout(100)) {
      const [reply] = await this.ask([{ left: 60_000, ...request }])
      if (!PASSING.includes(reply.code)) return reply
    }
  }

  async newSession() {
    this.#session = (await this.insist({ type: 'session' })).decree
    this.#seq = 0
  }

  /** Passes up to 1,024 decrees, and acknowledges the answers to those before. */
  async pass(bodies) {
    if (this.#session === 0) await this.newSession()
    const head = { type: 'petition', session: this.#session, acked: this.#seq, left: 60_000 }
    const petitions = bodies.map((body) => ({ ...head, seq: ++this.#seq, body }))
    for (; ; await setTimeout(100)) {
      const replies = await this.ask(petitions)
      const failed = replies.find(({ type }) => type !== 'answer')
      if (failed === undefined) return replies
      if (!PASSING.includes(failed.code)) throw new Error(`a decree has failed: ${failed.message ?? failed.type}`)
    }
  }

  stopReading() {
    this.#socket.pause()
  }

  close() {
    this.#socket.terminate()
  }

  #send(requests) {
    this.#socket.send(Buffer.concat(encodeRequests(requests)))
  }
}
