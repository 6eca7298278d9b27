import express from 'express'
import { rateLimit } from 'express-rate-limit'
import { Citizen } from 'paxon/client'
import { PaxonStore } from 'paxon/express-rate-limit'

const citizen = await Citizen.connect(process.argv[2] ?? 'ws://127.0.0.1:4701')
// Each new address adds a key, and strangers must not fill the store.
await citizen.limitPrefix('rate/', 16 * 1024 * 1024)
const app = express()
app.use(rateLimit({ windowMs: 60_000, limit: 3, store: new PaxonStore(citizen, { prefix: 'rate/' }) }))
app.get('/', (_, response) => response.send('welcome\n'))
app.listen(process.env.PORT ?? 3000, '127.0.0.1')
