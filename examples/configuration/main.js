import { Citizen } from 'paxon/client'

/** Simulated operator changes. Each is made once the service has seen the previous one. */
const CHANGES = [
  (settings) => settings.put('log', 'debug'),
  (settings) => settings.put('database', { host: 'db-2', port: 5433 }),
]

async function main(at) {
  const citizen = await Citizen.connect({ at })
  // With a schema as the second argument, a wrong value never reaches the service. It goes on with the last valid one.
  const settings = citizen.json('config/', undefined, { onInvalid: (error) => console.error(error.message) })
  await citizen.deletePrefix('config/')
  await settings.put('log', 'info')
  // If the priests have no majority when the service starts, the mirror waits for them up to an hour.
  const config = settings.mirror({ prefix: '' }, { deadlineMs: 3_600_000 })
  const writes = []
  config.onChange(() => {
    console.log('the service uses', JSON.stringify(Object.fromEntries(config)))
    const change = CHANGES.shift()
    if (change === undefined) config.close()
    else writes.push(change(settings))
  })
  await config.ready
  // While disconnected, the service keeps its last values and warns that they may be stale.
  config.onTouch((inTouch) => console.warn(inTouch ? 'the configuration is current' : 'the configuration may be stale'))
  await config.done
  // A change can be seen before its write is answered, and `close` fails calls that are still open.
  await Promise.all(writes)
  citizen.close()
}

const [, , ...at] = process.argv
await main(at.length > 0 ? at : ['ws://127.0.0.1:4701'])
