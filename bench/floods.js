/**
 * How long the `get` of a quiet client takes beside each flood, and plain reads, beside another version under `serve`:
 * node bench/floods.js DIR [SECONDS] [FLOOD...]
 * DIR is a built clone of 0.7.0 or later, or - for none. The flood `none` measures only the plain reads.
 */
import { Agent, get } from 'node:https'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { httpToken } from '@paxon/messenger'
import { FLOODS, flood, stock } from '../testing/processes/floods.js'
import { load, runBenchmark } from './measure.js'
import { startServed } from './product.js'
import { machine, median, whole } from './report.js'

const [clone = '-', seconds = '5', ...named] = process.argv.slice(2)
const PLAIN = {
  'gets, 1 in flight': [1, (citizen) => citizen.get('plan')],
  'gets, 64 in flight': [64, (citizen) => citizen.get('plan')],
  'lists, 16 in flight': [16, (citizen) => citizen.page({ prefix: 'items/' }, { limit: 2_000 })],
}
const ROUNDS = 5
/** Of the quiet client over HTTP, where each carries one request at a time. */
const CONNECTIONS = 64
const PLACES = ['president', 'follower']

/** Reads every 10 ms, whether or not the read before has ended. Otherwise a long wait would count only once. */
async function latenciesOf(read) {
  const all = []
  for (const end = performance.now() + 1000 * Number(seconds); performance.now() < end; await sleep(10)) {
    const begin = performance.now()
    const took = () => performance.now() - begin
    all.push(read().then(took, () => Number.POSITIVE_INFINITY))
  }
  return (await Promise.all(all)).sort((a, b) => a - b)
}

/** The quiet client shares the priest with the flooder, and beside a flood over HTTP also the door. */
async function beside(kind, { cluster, decree }, where) {
  const president = await cluster.president()
  const priest = where === 'president' ? president : cluster.names.find((name) => name !== president)
  const quiet = cluster.citizen(priest)
  const read = kind.includes('HTTP') ? readerOverHttp(cluster, priest) : () => quiet.get('plan')
  await Promise.all(Array.from({ length: CONNECTIONS }, read))
  const flooder = await flood(cluster, kind, [priest], decree)
  const begin = performance.now()
  const ms = await latenciesOf(read)
  const { done, failed } = await flooder.stop()
  const perSecond = (1000 * done) / (performance.now() - begin)
  quiet.close()
  const p99 = ms[Math.ceil(0.99 * ms.length) - 1]
  return `median ${whole(median(ms))} ms, p99 ${whole(p99)} ms (flooder: ${whole(perSecond)}/s, ${failed} failed)`
}

function readerOverHttp(cluster, priest) {
  const { secret, tls } = cluster.access
  const agent = new Agent({ ca: tls.ca, keepAlive: true, maxSockets: CONNECTIONS })
  const options = { agent, headers: { authorization: `Bearer ${httpToken(secret)}` } }
  const url = `${cluster.urlOf(priest).replace('wss:', 'https:')}/v1/keys/plan`
  return () =>
    new Promise((done, fail) => {
      get(url, options, (answer) => answer.resume().on('end', answer.statusCode === 200 ? done : fail)).on(
        'error',
        fail,
      )
    })
}

async function plainReads(sides, where, [inFlight, read]) {
  const citizens = []
  for (const { cluster, connect } of sides) {
    const president = await cluster.president()
    const priest = where === 'president' ? president : cluster.names.find((name) => name !== president)
    citizens.push(await connect({ at: cluster.urlOf(priest), learn: false }))
  }
  const rates = sides.map(() => [])
  for (let round = -2; round < ROUNDS; round++)
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
      const { perSecond } = await load([citizens[side]], inFlight, 0.5, (citizen) => () => read(citizen))
      if (round >= 0) rates[side].push(perSecond)
    }
  for (const citizen of citizens) citizen.close()
  const ratio = median(rates[0].map((rate, round) => rate / rates[1][round]))
  return `${whole(median(rates[0]))}/s, ${ratio.toFixed(2)} times the other version`
}

await runBenchmark(async (folder, started) => {
  console.log(machine())
  const sides = []
  for (const dir of clone === '-' ? [undefined] : [undefined, resolve(clone)]) {
    const side = await started(startServed(join(folder, `${sides.length}`), [], dir))
    sides.push({ ...side, decree: await stock(side.cluster), title: dir ? 'the other version' : 'this version' })
  }
  for (const where of sides.length > 1 && (named.length === 0 || named.includes('none')) ? PLACES : [])
    for (const [title, reads] of Object.entries(PLAIN))
      console.log(`${title}, at the ${where}: ${await plainReads(sides, where, reads)}`)
  for (const kind of FLOODS.filter((kind) => named.length === 0 || named.includes(kind)))
    for (const where of PLACES)
      for (const side of sides) {
        const result = await beside(kind, side, where).catch(({ message }) => message.split('\n')[0])
        console.log(`beside ${kind} at the ${where}, ${side.title}: ${result}`)
      }
})
