// A service of an account with the client library of a release, see shop.ts: node released-tally.js MODULE NAME URL
// It holds a lock, and counts the orders with a consumer. A line on stdin makes it write under that lock, and end.
import { once } from 'node:events'

const [module, name, url] = process.argv.slice(2)
const { Citizen } = await import(module)
const citizen = new Citizen(url, { deadlineMs: 60_000 })
const lock = await citizen.acquire(`shop/till/${name}`, { ttlMs: 120_000 })
const key = `shop/tally/${name}`
const count = async (changes, tx) => tx.put(key, `${Number((await tx.get(key)).value) + changes.length}`)
// Without onGap, a missing change rejects the call, which ends the process with 1.
const consuming = citizen.consume(`shop/${name}`, { prefix: 'shop/orders/' }, count, { onError() {} })
await consuming.ready
console.log('ready')
await Promise.race([consuming, once(process.stdin, 'data')])
await citizen.put(`shop/closed/${name}`, 'yes', { lock })
process.exit(0)
