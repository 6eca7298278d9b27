import { Citizen } from 'paxon/client'
import { workOff } from './work-off.js'

const citizen = await Citizen.connect(process.argv[2] ?? 'ws://127.0.0.1:4701')

// Each sale is stored together with the item that asks for its shipment, or neither is.
for (const [number, article] of ['lamp', 'chair', 'desk'].entries())
  await citizen.atomically((tx) => {
    // Workers take the keys in alphabetical order, in which 10 would come before 7.
    const id = String(number).padStart(10, '0')
    tx.put(`sales/${id}`, article)
    tx.put(`to-ship/${id}`, article)
  })

// A service would abort this on SIGTERM. The example stops when no item is left.
const stopping = new AbortController()
const ship = ({ value }) => console.log(`shipped the ${value}`)
const working = workOff(citizen, 'to-ship/', ship, { signal: stopping.signal })
await citizen.waitFor({ prefix: 'to-ship/' }, (items) => items.size === 0)
stopping.abort()
await working
citizen.close()
