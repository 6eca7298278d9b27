import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Citizen } from 'paxon/client'
import { load, runBenchmark, startCpuClock } from './measure.js'
import { startEtcd } from './peers/etcd.js'
import { startProduct } from './product.js'
import { median } from './report.js'

/**
 * PUT and GET over HTTP on 64 connections that are kept, at the president of three priests, in turn with the JSON
 * gateway at the leader of three members of etcd. Reads are linearizable on both sides.
 *
 *   node bench/http.js [--etcd PROGRAM] [--rounds 5] [--seconds 2] [--warm-up 5]
 */
const CONNECTIONS = 64

const text = (fallback) => ({ type: 'string', default: fallback })
const { values } = parseArgs({
  options: { etcd: { type: 'string' }, rounds: text('5'), seconds: text('2'), 'warm-up': text('5') },
})
const [rounds, seconds, warmUp] = [values.rounds, values.seconds, values['warm-up']].map(Number)
if (![rounds, seconds, warmUp].every((number) => number > 0) || (values.etcd && !existsSync(values.etcd))) {
  console.error('--etcd is the path of the program etcd; --rounds, --seconds and --warm-up are numbers above 0.')
  process.exit(2)
}

const base64 = (given) => Buffer.from(given).toString('base64')
const request = (line, body = '') =>
  `${line} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`

/** For each side and method, the request, and a text that the right answer has. */
const REQUESTS = {
  product: {
    PUT: (key, value) => [request(`PUT /v1/keys/${key}`, value), '"version"'],
    GET: (key, value) => [request(`GET /v1/keys/${key}`), value],
  },
  etcd: {
    PUT: (key, value) => [
      request('POST /v3/kv/put', `{"key":"${base64(key)}","value":"${base64(value)}"}`),
      '"revision"',
    ],
    GET: (key, value) => [request('POST /v3/kv/range', `{"key":"${base64(key)}"}`), base64(value)],
  },
}

/** It does less than any library would, so that the benchmark measures the servers and not their client. */
class Connection {
  #socket
  #received = ''
  #waiting = null

  constructor(url) {
    this.#socket = connect({ host: '127.0.0.1', port: Number(new URL(url).port), noDelay: true })
    this.#socket.setEncoding('latin1').on('data', (part) => this.#read(part))
    this.#socket.on('error', () => {}).on('close', () => this.#waiting?.reject(new Error(`${url} has hung up`)))
    this.opened = once(this.#socket, 'connect')
  }

  ask([sent, expected]) {
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject, expected }
      this.#socket.write(sent, 'latin1')
    })
  }

  close() {
    this.#socket.destroy()
  }

  #read(part) {
    const all = this.#received + part
    const bodyAt = all.indexOf('\r\n\r\n') + 4
    const isWhole = bodyAt >= 4 && all.length >= bodyAt + Number(/content-length: (\d+)/i.exec(all)?.[1] ?? 0)
    this.#received = isWhole ? '' : all
    if (!isWhole) return
    const { resolve, reject, expected } = this.#waiting
    if (all.startsWith('HTTP/1.1 200') && all.includes(expected, bodyAt)) resolve()
    else reject(new Error(`A wrong answer: ${all}`))
  }
}

/** @returns {Promise<{ perSecond: number, cpuUs: number, count: number }>} */
async function measure({ name, url, pids }, method, time) {
  const connections = Array.from({ length: CONNECTIONS }, () => new Connection(url))
  try {
    await Promise.all(connections.map(({ opened }) => opened))
    const clients = connections.map((each) => ({ put: (key, value) => each.ask(REQUESTS[name][method](key, value)) }))
    const usedUs = startCpuClock(pids)
    const { perSecond, decrees } = await load(clients, 1, time)
    return { perSecond, cpuUs: (usedUs() ?? Number.NaN) / decrees, count: decrees }
  } finally {
    for (const connection of connections) connection.close()
  }
}

async function presidentUrl({ urls }) {
  const citizen = await Citizen.connect({ at: [...urls.values()] })
  const { by } = await citizen.get('anything').finally(() => citizen.close())
  return urls.get(by)
}

await runBenchmark(async (folder, started) => {
  const product = await started(startProduct(join(folder, 'product')))
  const sides = [{ ...product, name: 'product', url: await presidentUrl(product) }]
  if (values.etcd !== undefined)
    sides.push({ ...(await started(startEtcd(values.etcd, join(folder, 'etcd')))), name: 'etcd' })
  for (const side of sides) {
    // The reads need all of the thousand keys.
    while ((await measure(side, 'PUT', warmUp)).count < 1_000) console.error(`${side.name} warms up once more`)
    await measure(side, 'GET', warmUp)
  }
  for (const method of ['PUT', 'GET']) {
    const results = new Map(sides.map((side) => [side, []]))
    for (let round = 0; round < rounds; round++)
      for (const side of round % 2 === 0 ? sides : sides.toReversed())
        results.get(side).push(await measure(side, method, seconds))
    for (const [{ name }, all] of results) {
      const [perSecond, cpuUs] = ['perSecond', 'cpuUs'].map((figure) => Math.round(median(all.map((at) => at[figure]))))
      console.log(`${method} ${name.padEnd(8)}${perSecond} a second, ${cpuUs} µs of CPU time each`)
    }
    const [ours, theirs] = results.values()
    if (theirs === undefined) continue
    const ratio = median(ours.map(({ perSecond }, round) => perSecond / theirs[round].perSecond))
    console.log(`${method} ratio   ${ratio.toFixed(2)}`)
  }
})
