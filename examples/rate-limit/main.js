import { Citizen } from 'paxon/client'

const PER_MINUTE = 3

/** The first request of a user begins a minute. When that is over, the key is deleted, and counting begins again. */
async function admit(citizen, user) {
  const { value, ttlMs } = await citizen.increment(`rate/${user}`, { ttlMs: 60_000 })
  return value <= PER_MINUTE ? { status: 200 } : { status: 429, retryAfterSeconds: Math.ceil(ttlMs / 1_000) }
}

const [, , ...at] = process.argv
const citizen = await Citizen.connect({ at: at.length > 0 ? at : 'ws://127.0.0.1:4701' })
await citizen.transact({ then: [{ deletePrefix: 'rate/' }] })
for (const user of ['ada', 'ada', 'ada', 'ada', 'bob']) console.log(user, (await admit(citizen, user)).status)
citizen.close()
