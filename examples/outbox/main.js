import { randomUUID } from 'node:crypto'
import { createTransport } from 'nodemailer'
import { Citizen } from 'paxon/client'
import { runOutbox } from './outbox.js'

const citizen = await Citizen.connect(process.argv[2] ?? 'ws://127.0.0.1:4701')
const { SMTP_HOST = '127.0.0.1', SMTP_PORT = 1025 } = process.env
const transport = createTransport({ host: SMTP_HOST, port: Number(SMTP_PORT), socketTimeout: 60_000 })

// The order and its mail are stored together, or neither is.
const id = randomUUID()
const mail = {
  from: 'shop@example.org',
  to: 'ada@example.org',
  subject: 'Your lamp',
  text: `We have your order ${id}.`,
}
await citizen.atomically((tx) => {
  tx.put(`orders/${id}`, 'lamp')
  tx.put(`mail/unsent/${id}`, JSON.stringify(mail))
})

// A mail that is on its way is finished and deleted first, so a deploy repeats none.
const stopping = new AbortController()
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stopping.abort())
await runOutbox(citizen, { transport, signal: stopping.signal })
citizen.close()
