import { randomUUID } from 'node:crypto'
import { Citizen } from 'paxon/client'

const DAY_MS = 86_400_000

/** Pays in once, however often a request with this id arrives within a day. The id and the money change together. */
async function payIn(citizen, id, account, amount) {
  const { ok } = await citizen.transact({
    if: [{ key: `requests/${id}`, is: null }],
    then: [
      { put: `requests/${id}`, value: '', ttlMs: DAY_MS },
      { increment: `accounts/${account}`, by: amount },
    ],
  })
  return ok ? 'paid in' : 'seen before'
}

const [, , ...at] = process.argv
const citizen = await Citizen.connect({ at: at.length > 0 ? at : 'ws://127.0.0.1:4701' })
await citizen.delete('accounts/ada')
const [first, second] = [randomUUID(), randomUUID()]
for (const id of [first, first, second]) console.log(await payIn(citizen, id, 'ada', 30))
console.log('ada has', (await citizen.get('accounts/ada')).value)
citizen.close()
