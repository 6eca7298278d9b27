// Measures the throughput of a client with limited rights against that of a client in a parliament without rights, and
// fails if it is under 0.9 of it.
// node bench/rights.js [ROUNDS] [SECONDS of each turn]
//
// Two parliaments of three processes each are loaded in turn, at their presidents and through another priest.
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Citizen } from '../packages/citizen/dist/index.js'
import { load, startCpuClock } from './measure.js'
import { startProduct } from './product.js'
import { median } from './report.js'

const IN_FLIGHT = [1, 64, 256]
const WARM_UP_SECONDS = 4
const RATIO_MIN = 0.9
/** The keys of the load begin with the last of them. */
const PREFIXES = ['billing/', 'cfg/', 'jobs/', 'key-']

const [rounds = 20, seconds = 0.5] = process.argv.slice(2).map(Number)
const dir = mkdtempSync(join(tmpdir(), 'parliament-rights-'))
const products = []
try {
  const [shared, billing] = ['shared', 'billing'].map((name) => {
    const secret = randomBytes(32).toString('hex')
    writeFileSync(join(dir, name), secret)
    return secret
  })
  const rights = join(dir, 'rights.json')
  writeFileSync(rights, JSON.stringify({ billing: { secretFiles: ['billing'], write: PREFIXES } }))
  const flags = ['--secret-file', join(dir, 'shared')]
  products.push({ secret: shared, ...(await startProduct(join(dir, 'without'), flags, undefined, shared)) })
  flags.push('--rights', rights)
  products.push({ secret: billing, ...(await startProduct(join(dir, 'with'), flags, undefined, billing)) })
  console.log(`medians of ${rounds} rounds of ${seconds} s; the ratios are with rights : without`)
  for (const isForwarded of [false, true]) {
    const sides = await Promise.all(products.map((product) => sideOf(product, isForwarded)))
    for (const { citizen } of sides) await load([citizen], 64, WARM_UP_SECONDS)
    console.log(isForwarded ? 'through another priest' : 'at the president')
    for (const inFlight of IN_FLIGHT) await compare(sides, inFlight)
    for (const { citizen } of sides) citizen.close()
  }
} finally {
  await Promise.all(products.map((product) => product.stop()))
  rmSync(dir, { recursive: true, force: true })
}

async function sideOf({ urls, pids, secret }, isForwarded) {
  const asking = new Citizen({ at: [...urls.values()], secret })
  const { by: president } = await asking.get('key-0').finally(() => asking.close())
  const name = isForwarded ? [...urls.keys()].find((each) => each !== president) : president
  return { citizen: new Citizen({ at: urls.get(name), secret, learn: false }), pids }
}

async function turn({ citizen, pids }, inFlight) {
  const cpuUs = startCpuClock(pids)
  const { perSecond, decrees } = await load([citizen], inFlight, seconds)
  return { perSecond, cpuUs: (cpuUs() ?? Number.NaN) / decrees }
}

async function compare(sides, inFlight) {
  const all = []
  for (let round = 0; round < rounds; round++) {
    // Each goes first as often as the other, so a machine that gets slower or faster favours neither.
    const turns = []
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) turns[side] = await turn(sides[side], inFlight)
    all.push(turns)
  }
  const perSecond = (side) => Math.round(median(all.map((turns) => turns[side].perSecond))).toLocaleString('en-US')
  const ratio = (figure) => median(all.map(([without, limited]) => limited[figure] / without[figure]))
  const isMissed = ratio('perSecond') < RATIO_MIN
  if (isMissed) process.exitCode = 1
  console.log(
    `${String(inFlight).padStart(5)} in flight: ${perSecond(1)} against ${perSecond(0)} writes a second, ` +
      `ratio ${ratio('perSecond').toFixed(2)}${isMissed ? `, under ${RATIO_MIN}` : ''}; ` +
      `CPU time a write ${ratio('cpuUs').toFixed(2)}`,
  )
}
