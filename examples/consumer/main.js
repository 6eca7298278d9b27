import { Citizen } from 'paxon/client'

/** Its writes pass together with the cursor, so each change is recorded once. */
async function record(changes, tx) {
  const { value: trail } = await tx.get('trail/text')
  const steps = changes.map(({ value }) => value ?? 'deleted')
  tx.put('trail/text', [trail ?? [], steps].flat().join(', '))
}

/** Runs one instance of the service until the key has a value that is accepted. */
async function serveUntil(at, key, isDone) {
  const citizen = await Citizen.connect({ at })
  const stop = new AbortController()
  const consuming = citizen.consume('trail/cursor', { prefix: 'parcels/' }, record, {
    onGap: ({ decree }) => console.log(`changes up to decree ${decree} are lost`),
    signal: stop.signal,
  })
  for await (const { entries, changes } of citizen.watch({ key }))
    if ((entries ?? changes)?.some(({ value }) => isDone(value))) break
  stop.abort()
  await consuming
  citizen.close()
}

async function main(at) {
  const shop = await Citizen.connect({ at })
  await shop.deletePrefix('trail/')
  await serveUntil(at, 'trail/cursor', () => true)
  await shop.put('parcels/7', 'paid')
  await shop.put('parcels/7', 'shipped')
  await shop.delete('parcels/7')
  console.log('a parcel came and went while the service was off')
  await Promise.all([1, 2].map(() => serveUntil(at, 'trail/text', (text) => text.endsWith('deleted'))))
  console.log(`two instances have recorded: ${(await shop.get('trail/text')).value}`)
  shop.close()
}

const [, , ...at] = process.argv
await main(at.length > 0 ? at : ['ws://127.0.0.1:4701'])
