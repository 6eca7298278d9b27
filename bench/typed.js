import { z } from 'zod'
import { compareTwo } from './measure.js'
import { runOnProduct } from './product.js'
import { FILLER } from './values.js'

/** Measures typed puts beside plain ones of the same bytes, and what callers of `atomically` cost that collide. */

const CALLERS = 1_000
const [rounds = 15, seconds = 0.5] = process.argv.slice(2).map(Number)

async function puts(citizen, pids) {
  const value = { on: true, weight: 3, note: FILLER.slice(32) }
  const text = JSON.stringify(value)
  const flags = citizen.json('flags/', z.object({ on: z.boolean(), weight: z.number(), note: z.string() }))
  const writers = [(key) => citizen.put(`flags/${key}`, text), (key) => flags.put(key, value)]
  console.log('Typed puts against plain ones:')
  await compareTwo(
    writers.map((put) => ({ citizen: { put }, pids })),
    { rounds, seconds },
  )
}

async function collisions(citizen) {
  const accounts = citizen.json('accounts/')
  const before = await accounts.putAll(Object.entries({ ada: CALLERS, bob: 0 }))
  const move = async (tx) => {
    tx.put('ada', (await tx.get('ada')).value - 1)
    tx.put('bob', (await tx.get('bob')).value + 1)
  }
  const begin = performance.now()
  await Promise.all(Array.from({ length: CALLERS }, () => accounts.atomically(move, { deadlineMs: 60_000 })))
  const ms = Math.round(performance.now() - begin)
  const { value, decree } = await accounts.get('bob')
  const decrees = decree - before.decree
  console.log(`${CALLERS} calls of atomically at once have moved ${value}, in ${decrees} decrees and ${ms} ms.`)
  if (value !== CALLERS) process.exitCode = 1
}

await runOnProduct(async ({ connect, pids }) => {
  const citizen = await connect()
  await puts(citizen, pids)
  await collisions(citizen)
  citizen.close()
})
