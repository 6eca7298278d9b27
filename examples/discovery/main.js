import { Citizen } from 'paxon/client'

async function main(at) {
  const [client, ada, bob] = await Promise.all([1, 2, 3].map(() => Citizen.connect({ at })))
  const leaving = new AbortController()
  const nodes = client.json('nodes/').mirror()
  const steps = [
    () => ada.json('nodes/').register('ada', 'http://10.0.0.1', { ttlMs: 2_000 }),
    () => bob.json('nodes/').register('bob', 'http://10.0.0.2', { signal: leaving.signal }),
    // Ada crashes without deregistering. Her lease expires two seconds later.
    () => ada.close(),
    // Bob deregisters cleanly.
    () => leaving.abort(),
    () => nodes.close(),
  ]
  nodes.onChange(() => {
    console.log('services:', [...nodes.keys()].join(' and ') || 'none')
    steps.shift()?.()
  })
  await nodes.ready
  await nodes.done
  for (const citizen of [client, bob]) citizen.close()
}

const [, , ...at] = process.argv
await main(at.length > 0 ? at : ['ws://127.0.0.1:4701'])
