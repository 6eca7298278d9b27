import { randomUUID } from 'node:crypto'
import { Citizen } from 'paxon/client'
import { order } from './order.js'

async function main(at) {
  const shops = await Promise.all([Citizen.connect({ at }), Citizen.connect({ at })])
  await shops[0].put('stock/lamp', '15')
  // Two shops sell the same lamps at the same time, to ten buyers each.
  const buyers = shops.flatMap((shop) => Array.from({ length: 10 }, () => order(shop, 'lamp', randomUUID())))
  const sold = (await Promise.all(buyers)).filter((isSold) => isSold).length
  const { value } = await shops[1].get('stock/lamp')
  console.log(`${sold} lamps are sold, ${value} are left, and ${buyers.length - sold} buyers came too late`)
  for (const shop of shops) shop.close()
}

const [, , ...at] = process.argv
await main(at.length > 0 ? at : ['ws://127.0.0.1:4701'])
