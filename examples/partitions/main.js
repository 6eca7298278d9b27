import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { Citizen } from 'paxon/client'
import { share } from './share.js'

const count = 12
/** Who works on each partition. */
const owners = new Map()

async function startWorker(at, me) {
  const citizen = await Citizen.connect({ at })
  const leaving = new AbortController()
  async function work(partition, { signal }) {
    owners.set(partition, me)
    await once(signal, 'abort')
    owners.delete(partition)
  }
  const done = share(citizen, { me, count, work, signal: leaving.signal, ttlMs: 3_000 })
  void done.finally(() => citizen.close())
  return { leave: () => leaving.abort(), die: () => citizen.close() }
}

async function showWhenEven(...names) {
  const countOf = (name) => [...owners.values()].filter((owner) => owner === name).length
  while (names.some((name) => countOf(name) !== count / names.length)) await pause(20)
  console.log(names.map((name) => `${name} has ${countOf(name)}`).join(', '))
}

async function main(at) {
  const ada = await startWorker(at, 'ada')
  await showWhenEven('ada')
  const [bob, eve] = await Promise.all([startWorker(at, 'bob'), startWorker(at, 'eve')])
  await showWhenEven('ada', 'bob', 'eve')
  ada.die()
  await showWhenEven('bob', 'eve')
  bob.leave()
  await showWhenEven('eve')
  eve.leave()
}

const [, , ...at] = process.argv
await main(at.length > 0 ? at : ['ws://127.0.0.1:4701'])
