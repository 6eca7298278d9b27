import { setTimeout as pause } from 'node:timers/promises'
import { Citizen } from 'paxon/client'

/** An instance that leads, registers and consumes. Its leader ignores the signal, so only the fence can stop it. */
const [me, options] = process.argv.slice(2)
const citizen = new Citizen(JSON.parse(options))
const lasting = { ttlMs: 3_000 }

setInterval(() => console.log(JSON.stringify({ event: 'tick', at: Date.now() })), 100)

async function write(lock) {
  for (;;) {
    try {
      await citizen.put('term', `${lock.token}`, { lock })
      await pause(20)
    } catch ({ code }) {
      // With failFast this is a loop of refusals, for as long as the outage lasts.
      if (code === 'LEASE_ENDED') return console.log(JSON.stringify({ event: 'fenced' }))
    }
  }
}

const count = async (changes, tx) => tx.put('count', `${Number((await tx.get('count')).value) + changes.length}`)

await Promise.all([
  citizen.lead('leader', write, { ...lasting, value: me }),
  citizen.register(`services/${me}`, `${process.pid}`, lasting),
  citizen.consume('counter', { prefix: 'orders/' }, count, lasting),
])
