import { Citizen } from 'paxon/client'

/**
 * Writes to `tx` commit atomically with the cursor, so each change is recorded once. Each step gets its own key, since
 * one value could not hold a long trail.
 */
async function record(changes, tx) {
  let length = Number((await tx.get('trail/length')).value)
  for (const { value } of changes) tx.put(`trail/steps/${String(++length).padStart(12, '0')}`, value ?? 'deleted')
  tx.put('trail/length', String(length))
}

/** Starts one instance of the service. @returns a function that stops it */
async function serve(at) {
  const citizen = await Citizen.connect({ at })
  const consuming = citizen.consume('trail/cursor', { prefix: 'parcels/' }, record, {
    onGap: ({ decree }) => console.log(`changes up to decree ${decree} are lost`),
  })
  await consuming.ready
  return async () => {
    await consuming.end()
    citizen.close()
  }
}

async function main(at) {
  const shop = await Citizen.connect({ at })
  await shop.deletePrefix('trail/')
  const stopFirst = await serve(at)
  await stopFirst()
  await shop.put('parcels/7', 'paid')
  await shop.put('parcels/7', 'shipped')
  await shop.delete('parcels/7')
  console.log('a parcel came and went while the service was off')
  const stops = await Promise.all([serve(at), serve(at)])
  for await (const { entries, changes } of shop.watch({ key: 'trail/length' }))
    if ((entries ?? changes)?.some(({ value }) => value === '3')) break
  for (const stop of stops) await stop()
  const { entries } = await shop.page({ prefix: 'trail/steps/' })
  console.log(`two instances have recorded: ${entries.map(({ value }) => value).join(', ')}`)
  shop.close()
}

const [, , ...at] = process.argv
await main(at.length > 0 ? at : ['ws://127.0.0.1:4701'])
