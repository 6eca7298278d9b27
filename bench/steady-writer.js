import { Agent, request } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { httpToken } from '@paxon/messenger'
import { Citizen } from 'paxon/client'

// A team whose writes follow the requests of its own users, and so do not slow down when they are refused.
// As a program, `node steady-writer.js TEAM PER_SECOND SECONDS` writes for that time. TEAM is a `Writer` as JSON.

/** @typedef {{ way: string, name: string, at: string, secret: string, ca: string, localAddress?: string }} Writer */

const VALUE = 'x'.repeat(100)

/** @param {Writer} writer `way` is `http` or `library` @returns {{ put: () => Promise<unknown>, close: () => void }} */
export function writerOf({ way, name, at, secret, ca, localAddress }) {
  if (way === 'library') {
    const citizen = new Citizen({ at, secret, tls: { ca }, learn: false })
    return { put: () => citizen.put(`${name}/key`, VALUE), close: () => citizen.close() }
  }
  const agent = new Agent({ secureContext: createSecureContext({ ca }), keepAlive: true })
  const options = { method: 'PUT', agent, localAddress, headers: { authorization: `Bearer ${httpToken(secret)}` } }
  const put = () =>
    new Promise((done, fail) => {
      request(`${at.replace('wss:', 'https:')}/v1/keys/${name}/key`, options, (answer) =>
        answer.resume().on('close', answer.statusCode === 200 ? () => done(null) : fail),
      )
        .on('error', fail)
        .end(VALUE)
    })
  return { put, close: () => agent.destroy() }
}

/**
 * Calls at a steady pace, whether or not earlier calls have ended.
 * @param {number} perSecond @param {number} seconds @param {() => void} call
 */
export async function steadily(perSecond, seconds, call) {
  const begin = performance.now()
  for (let n = 0; n < perSecond * seconds; n++) {
    const earlyMs = begin + (1_000 * n) / perSecond - performance.now()
    if (earlyMs > 0) await sleep(earlyMs)
    call()
  }
}

export const STEADY_WRITER = import.meta.filename

if (process.argv[1] === STEADY_WRITER) {
  const [writer = '', perSecond, seconds] = process.argv.slice(2)
  const { put } = writerOf(JSON.parse(writer))
  await put()
  console.log(JSON.stringify({ event: 'writing' }))
  await steadily(Number(perSecond), Number(seconds), () => void put().catch(() => {}))
  process.exit()
}
