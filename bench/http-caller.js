import { Agent, request } from 'node:https'
import { text } from 'node:stream/consumers'
import { createSecureContext } from 'node:tls'

/**
 * Sends JSON by POST, on connections that it keeps.
 * @param {string} url @param {string} ca @param {Record<string, string>} headers of each request
 */
export function httpCaller(url, ca, headers) {
  const agent = new Agent({ secureContext: createSecureContext({ ca }), servername: 'localhost', keepAlive: true })
  return {
    /** @param {string} path @param {object} body @param {Record<string, string>} [more] headers */
    async post(path, body, more) {
      const options = { method: 'POST', agent, headers: { ...headers, ...more } }
      /** @type {import('node:http').IncomingMessage} */
      const answer = await new Promise((done, fail) =>
        request(`${url}/${path}`, options, done).on('error', fail).end(JSON.stringify(body)),
      )
      const json = await text(answer)
      if (answer.statusCode !== 200) throw new Error(`${path} has got ${answer.statusCode}: ${json}`)
      return JSON.parse(json)
    },
    stop: () => agent.destroy(),
  }
}
