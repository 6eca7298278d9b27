/**
 * Floods a member of etcd as testing/processes/flooder.js floods a priest: node etcd-flooder.js KIND URL CA. It ends
 * at SIGTERM, or after a minute.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { BareEtcdClient } from './bare-etcd-client.js'

const [kind, url, ca] = process.argv.slice(2)
const client = new BareEtcdClient(url, { ca, servername: 'localhost' })
const value = 'x'.repeat(4_000)
const [count, call] = {
  writes: [2_000, (i) => client.put(`junk/${i}`, value)],
  lists: [1_000, () => client.get('items/', 'items0')],
  'failing transactions': [2_000, () => client.getUnless('items/0', 'other')],
}[kind]

let [done, isOver] = [0, false]
const end = () => {
  isOver = true
}
process.on('SIGTERM', end)
setTimeout(end, 60_000)
await client.get('plan')
const calls = Array.from({ length: count }, (_, i) => repeat(i))
setImmediate(() => console.log(JSON.stringify({ event: 'flooding' })))
// etcd would print a line for each call that is left open.
await Promise.all(calls)
process.stdout.write(`${JSON.stringify({ event: 'ended', done })}\n`, () => process.exit())

async function repeat(i) {
  while (!isOver)
    await call(i).then(
      () => isOver || done++,
      () => sleep(100),
    )
}
