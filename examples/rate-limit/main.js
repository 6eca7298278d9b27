import express from 'express'
import { rateLimit } from 'express-rate-limit'
import { Citizen } from 'paxon/client'
import { PaxonStore } from 'paxon/express-rate-limit'

const citizen = new Citizen(process.argv[2] ?? 'ws://127.0.0.1:4701')
const app = express()
app.use(rateLimit({ windowMs: 60_000, limit: 3, store: new PaxonStore(citizen, { prefix: 'rate/' }) }))
app.get('/', (_, response) => response.send('welcome\n'))
app.listen(process.env.PORT ?? 3000, '127.0.0.1')

// Cap the prefix's size: each new address adds a key, and strangers must not fill the store. This comes last and waits
// up to an hour, so that the server can start while the parliament is unreachable.
await citizen.limitPrefix('rate/', 16 * 1024 * 1024, { deadlineMs: 3_600_000 })
