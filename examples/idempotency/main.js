import { randomUUID } from 'node:crypto'
import { Citizen } from 'paxon/client'

const citizen = await Citizen.connect(process.argv[2] ?? 'ws://127.0.0.1:4701')
let receipts = 0
const charge = () => ({ receipt: ++receipts })

const [first, second] = [randomUUID(), randomUUID()]
for (const id of [first, first, second]) {
  const { ran, result } = await citizen.runOnce(`payments/${id}`, charge, { rememberMs: 86_400_000 })
  console.log(ran ? 'charged:' : 'seen before:', 'receipt', result.receipt)
}
citizen.close()
