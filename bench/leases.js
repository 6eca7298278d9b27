import { setTimeout } from 'node:timers/promises'
import { leaseBody, readLeaseAnswer, readRenewAnswer, renewQuestion } from '../packages/law/dist/index.js'
import { startCpuClock } from './measure.js'
import { runOnProduct } from './product.js'

const TTL_MS = 10_000
/** Each lease is renewed so many times in its TTL. */
const RENEWALS = 4

const [clients = 100, all = 10_000, seconds = 20] = process.argv.slice(2).map(Number)
let isOver = false
let renewed = 0
let lost = 0

async function keepLeases(citizen) {
  const begun = await Promise.all(
    Array.from({ length: all / clients }, () => citizen.propose(leaseBody(TTL_MS), { deadlineMs: 60_000 })),
  )
  const question = renewQuestion(begun.map(({ answer }) => readLeaseAnswer(answer).lease))
  const renew = async () => {
    const { leases } = readRenewAnswer((await citizen.inquire(question, { deadlineMs: 60_000 })).answer)
    renewed += leases.length
    lost += leases.filter((lease) => lease === null).length
  }
  await renew()
  return async () => {
    // Clients renew at different times.
    await setTimeout((Math.random() * TTL_MS) / RENEWALS)
    for (; !isOver; await setTimeout(TTL_MS / RENEWALS)) await renew()
  }
}

await runOnProduct(async (product) => {
  const citizens = await Promise.all(Array.from({ length: clients }, () => product.connect()))
  const loops = (await Promise.all(citizens.map(keepLeases))).map((loop) => loop())
  await setTimeout(TTL_MS / RENEWALS)
  renewed = 0
  const begin = performance.now()
  const own = process.cpuUsage()
  const clocks = product.pids.map((pid) => startCpuClock([pid]))
  await setTimeout(seconds * 1_000)
  const ms = performance.now() - begin
  const { user, system } = process.cpuUsage(own)
  const shares = clocks.map((clock) => `${(((clock() ?? Number.NaN) - user - system) / (10 * ms)).toFixed(1)} %`)
  const perSecond = Math.round((1_000 * renewed) / ms)
  console.log(`${perSecond} renewals a second, ${lost} leases lost; of a core, each priest takes ${shares.join(', ')}`)
  isOver = true
  await Promise.all(loops)
})
