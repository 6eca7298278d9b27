import { request } from 'node:https'
import { json as readJson } from 'node:stream/consumers'
import { ParliamentError } from 'paxon/client'

/**
 * A client that has nothing but HTTPS, and follows docs/reference/HTTP.md. It has the calls of a `Citizen` that a
 * load uses. Each call is one request. After a failure the next one goes to another priest.
 */
export class HttpClient {
  #urls
  #access
  #deadlineMs
  #seen = 0

  /**
   * @param {{ ca: string, bearer: string }} access
   * @param {{ at: string | readonly string[], deadlineMs?: number }} options
   */
  constructor({ ca, bearer }, { at, deadlineMs }) {
    this.#access = { ca, headers: { authorization: `Bearer ${bearer}` } }
    this.#urls = [at].flat().map((url) => url.replace(/^ws/, 'http'))
    this.#deadlineMs = deadlineMs
  }

  put(key, value) {
    return this.#send('PUT', `keys/${key}?deadlineMs=${this.#deadlineMs ?? 10_000}`, value)
  }

  get(key, { level }) {
    // Another priest knows nothing of what this client has seen.
    return this.call('get', level === 'local' ? { key, level, atLeast: this.#seen } : { key, level })
  }

  delete(key) {
    return this.call('delete', { key })
  }

  cas(key, change) {
    return this.call('cas', { key, ...change })
  }

  close() {}

  /** @throws ParliamentError with the outcome that the status stands for */
  call(route, given) {
    return this.#send('POST', route, JSON.stringify({ deadlineMs: this.#deadlineMs, ...given }))
  }

  async #send(method, path, body) {
    const [url] = this.#urls
    const failure = (code, message, outcome) => {
      if (this.#urls[0] === url) this.#urls.push(this.#urls.shift())
      return new ParliamentError(code, message, outcome)
    }
    // `fetch` cannot be given an authority.
    const answered = new Promise((resolve, reject) =>
      request(`${url}/v1/${path}`, { method, ...this.#access }, resolve)
        .on('error', reject)
        .end(body),
    )
    const { status, json } = await answered
      .then(async (answer) => ({ status: answer.statusCode, json: await readJson(answer) }))
      .catch(({ message, code }) => {
        throw failure('UNREACHABLE', message, code === 'ECONNREFUSED' ? 'none' : 'unknown')
      })
    if (![200, 409, 410, 503, 504].includes(status)) throw new Error(`${path}: ${status} ${JSON.stringify(json)}`)
    if (status !== 200) throw failure(json.error.code, json.error.message, status === 504 ? 'unknown' : 'none')
    this.#seen = Math.max(this.#seen, json.decree ?? 0)
    return json
  }
}
