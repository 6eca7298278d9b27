import { randomBytes } from 'node:crypto'
import { accountChangeText } from '@paxon/law'
import { AuthenticatedNetwork, nodeMac, systemClock, TlsNetwork, WebSocketNetwork } from '@paxon/messenger'
import { CITIZEN_VERSIONS, decodeReplies, encodeRequests } from '@paxon/wire'
import { Citizen } from 'paxon/client'

const AT_ONCE = 32
const DEADLINE_MS = 60_000

/**
 * Gives each name an account and a quota for the prefix `NAME/`, or removes both if `quotaBytes` is null. It sends the
 * decrees itself, since `accounts.add` would also connect to every priest for each account.
 * @param {import('./cluster.js').Cluster} cluster @param {string[]} names @param {number | null} quotaBytes
 */
export async function setTeams(cluster, names, quotaBytes) {
  const president = await cluster.president()
  // A client of the cluster would wait for all priests after each quota.
  const admin = new Citizen({ ...cluster.access, at: cluster.urlOf(president), deadlineMs: DEADLINE_MS })
  const after = (await admin.status()).applied
  const connection = await connect(cluster, president)
  try {
    for (let from = 0; from < names.length; from += AT_ONCE) {
      const some = names.slice(from, from + AT_ONCE)
      const requests = some.map((name, at) => {
        const rights = { read: [], write: [`${name}/`], rate: null, bandwidth: null }
        const terms = quotaBytes === null ? null : { ...rights, salts: [randomBytes(32).toString('hex')] }
        const change = accountChangeText({ kind: 'account', after, name, terms })
        return { type: 'accounts', id: 1 + from + at, left: DEADLINE_MS, change }
      })
      await Promise.all([pass(connection, requests), ...some.map((name) => admin.limitPrefix(`${name}/`, quotaBytes))])
    }
  } finally {
    connection.terminate()
    admin.close()
  }
  await cluster.inStep()
}

function connect(cluster, priest) {
  const { secret, tls } = cluster.access
  const randomHex = (bytes) => randomBytes(bytes).toString('hex')
  const secure = new TlsNetwork(new WebSocketNetwork(), tls, { clock: systemClock })
  const network = new AuthenticatedNetwork(secure, { secret, clock: systemClock, randomHex, mac: nodeMac })
  const dial = { url: cluster.urlOf(priest), door: 'citizen', timeoutMs: DEADLINE_MS, maxFrameBytes: 2 ** 20 }
  return new Promise((resolve, reject) =>
    network.dial(dial, (connection, failure) => {
      if (connection === null) return reject(new Error(failure?.message))
      connection.send(encodeRequests([{ type: 'hello', versions: CITIZEN_VERSIONS, parliament: null, seen: 0 }]))
      resolve(connection)
    }),
  )
}

function pass(connection, requests) {
  let left = requests.length
  return new Promise((resolve, reject) => {
    connection.onClose = ({ reason }) => reject(new Error(reason))
    connection.onFrame = (frame) => {
      for (const reply of decodeReplies(frame).filter(({ type }) => type !== 'welcome'))
        if (reply.type !== 'answer' || reply.body.length === 0) reject(new Error(JSON.stringify(reply)))
        else if (--left === 0) resolve(undefined)
    }
    connection.send(encodeRequests(requests))
  })
}
