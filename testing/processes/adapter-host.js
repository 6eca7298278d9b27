import express from 'express'
import { rateLimit } from 'express-rate-limit'
import cron from 'node-cron'
import { Citizen } from 'paxon/client'
import { PaxonStore } from 'paxon/express-rate-limit'
import { PaxonCoordinator } from 'paxon/node-cron'

// One instance of an application: a scheduler and a server. It tells its parent its port, and each tick that it runs.

const citizen = await Citizen.connect({ at: process.argv.slice(2), deadlineMs: 60_000 })
const tell = (kind, date) => void process.send({ kind, second: Math.floor(date / 1_000) })
const coordinator = new PaxonCoordinator(citizen)
const shared = { name: 'tick', distributed: true, runCoordinator: coordinator }
cron
  .schedule('* * * * * *', ({ date }) => tell('coordinator', date), shared)
  .on('execution:skipped', ({ date }) => tell('skipped', date))
cron.schedule('* * * * * *', ({ date }) =>
  citizen.runOnce(`tick/${date.toISOString()}`, () => tell('runOnce', date), { ttlMs: 60_000 }),
)

const app = express()
app.use(rateLimit({ windowMs: 600_000, limit: 500, store: new PaxonStore(citizen, { failFast: false }) }))
app.get('/', (_, response) => response.end())
const server = app.listen(0, '127.0.0.1', () => process.send({ port: server.address().port }))
process.on('disconnect', () => process.exit())
