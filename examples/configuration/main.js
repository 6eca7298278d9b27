import { Citizen } from 'paxon/client'

/** What an operator does while the service runs. Each change is made when the service has the last one. */
const CHANGES = [
  (citizen) => citizen.put('config/log', 'debug'),
  // The service never sees one of these without the other.
  (citizen) =>
    citizen.transact({
      then: [
        { put: 'config/host', value: 'db-2' },
        { put: 'config/port', value: '5433' },
      ],
    }),
]

async function main(at) {
  const citizen = await Citizen.connect({ at })
  await citizen.transact({ then: [{ deletePrefix: 'config/' }, { put: 'config/log', value: 'info' }] })
  const config = citizen.mirror({ prefix: 'config/' })
  const writes = []
  config.onChange(() => {
    console.log('the service uses', JSON.stringify(Object.fromEntries(config)))
    const change = CHANGES.shift()
    if (change === undefined) config.close()
    else writes.push(change(citizen))
  })
  await config.ready
  // The service goes on with the values that it has, and says that they may be stale.
  config.onTouch((inTouch) => console.warn(inTouch ? 'the configuration is current' : 'the configuration may be stale'))
  await config.done
  // A change can be seen before its write is answered, and `close` fails calls that are still open.
  await Promise.all(writes)
  citizen.close()
}

const [, , ...at] = process.argv
await main(at.length > 0 ? at : ['ws://127.0.0.1:4701'])
