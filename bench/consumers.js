/**
 * Compares puts, locks, watches and `consume` with those of another version under `serve`:
 * node bench/consumers.js DIR [ROUNDS] [BACKLOG]
 * DIR is a built clone of 0.7.0 or later.
 */
import { join, resolve } from 'node:path'
import { keyOf, load, runBenchmark } from './measure.js'
import { startServed } from './product.js'
import { machine, median, whole } from './report.js'
import { VALUE } from './values.js'

const [clone = '', rounds = '7', backlog = '3000'] = process.argv.slice(2)
const count = Number(backlog)
const prefix = 'orders/'

const rateOf = (operationOf) => async (citizen) => (await load([citizen], 64, 1, operationOf)).perSecond

/** Writes a backlog, and gives the changes a second at which `read` gets through it. */
const behind = (read) => async (citizen) => {
  const events = citizen.watch({ key: 'cursor' })
  const { cursor } = (await events.next()).value
  await events.return()
  await citizen.putAll([
    ['cursor', cursor],
    ['count', '0'],
    ...Array.from({ length: count }, (_, i) => [prefix + i, VALUE]),
  ])
  const begin = performance.now()
  await read(citizen, cursor)
  return (1000 * count) / (performance.now() - begin)
}

async function catchUp(citizen, after) {
  let left = count
  for await (const { kind } of citizen.watch({ prefix }, { after })) if (kind === 'change' && --left === 0) break
}

async function countAll(citizen) {
  const stop = new AbortController()
  const { signal } = stop
  const add = async ({ length }, tx) => tx.put('count', `${Number((await tx.get('count')).value) + length}`)
  const consuming = citizen.consume('cursor', { prefix }, add, { signal })
  for await (const { entries, changes } of citizen.watch({ key: 'count' }))
    if ((entries ?? changes)?.[0].value === backlog) break
  stop.abort()
  await consuming
}

const LOADS = {
  'puts, 64 in flight': rateOf((citizen) => (n) => citizen.put(keyOf(n), VALUE)),
  'free locks, 64 in flight': rateOf((citizen) => (n) => citizen.lock(keyOf(n), () => {})),
  'catching up': behind(catchUp),
  'counting a backlog': behind(countAll),
}

await runBenchmark(async (folder, started) => {
  console.log(machine())
  const citizens = []
  for (const dir of [undefined, resolve(clone)])
    citizens.push(await (await started(startServed(join(folder, `${citizens.length}`), [], dir))).connect())
  for (const [title, measure] of Object.entries(LOADS)) {
    const rates = [[], []]
    for (let round = -2; round < Number(rounds); round++)
      for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const rate = await measure(citizens[side])
        if (round >= 0) rates[side].push(rate)
      }
    const ratio = median(rates[0].map((rate, round) => rate / rates[1][round]))
    console.log(`${title}: ${whole(median(rates[0]))}/s, ${ratio.toFixed(2)} times the other version`)
  }
})
