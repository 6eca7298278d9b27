// Measures the throughput of a client with limited rights against that of a client in a parliament without rights.
// node bench/rights.js [ROUNDS] [SECONDS of each turn]
//
// Two parliaments of three processes each are loaded in turn, at their presidents and through another priest.
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compareTwo, load, runBenchmark } from './measure.js'
import { startProduct } from './product.js'

const WARM_UP_SECONDS = 4
/** The keys of the load begin with the last of them. */
const PREFIXES = ['billing/', 'cfg/', 'jobs/', 'key-']

const [rounds = 20, seconds = 0.5] = process.argv.slice(2).map(Number)
await runBenchmark(async (dir, started) => {
  const [shared, billing] = ['shared', 'billing'].map((name) => {
    const secret = randomBytes(32).toString('hex')
    writeFileSync(join(dir, name), secret)
    return secret
  })
  const rights = join(dir, 'rights.json')
  writeFileSync(rights, JSON.stringify({ billing: { secretFiles: ['billing'], write: PREFIXES } }))
  const flags = ['--secret-file', join(dir, 'shared')]
  const products = [
    await started(startProduct(join(dir, 'without'), flags, undefined, shared)),
    await started(startProduct(join(dir, 'with'), [...flags, '--rights', rights], undefined, billing)),
  ]
  console.log(`medians of ${rounds} rounds of ${seconds} s; the ratios are with rights : without`)
  for (const isForwarded of [false, true]) {
    const sides = await Promise.all(products.map((product) => sideOf(product, isForwarded)))
    for (const { citizen } of sides) await load([citizen], 64, WARM_UP_SECONDS)
    console.log(isForwarded ? 'through another priest' : 'at the president')
    await compareTwo(sides, { rounds, seconds })
    for (const { citizen } of sides) citizen.close()
  }
})

async function sideOf({ urls, pids, connect }, isForwarded) {
  const asking = await connect()
  const { by: president } = await asking.get('key-0').finally(() => asking.close())
  const name = isForwarded ? [...urls.keys()].find((each) => each !== president) : president
  return { citizen: await connect({ at: urls.get(name), learn: false }), pids }
}
