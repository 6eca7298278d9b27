import cron from 'node-cron'
import { Citizen } from 'paxon/client'
import { runNightly } from './nightly.js'

const [, , ...at] = process.argv
// If the parliament cannot be reached at three o'clock, the job waits for it up to an hour.
const citizen = new Citizen({ at: at.length > 0 ? at : ['ws://127.0.0.1:4701'], deadlineMs: 3_600_000 })

async function report(signal) {
  console.log('the report is written here, and nowhere else')
  signal.throwIfAborted()
}

// Start this program on each machine. At three o'clock one of them runs the job.
cron.schedule('0 3 * * *', async () => {
  const night = new Date().toISOString().slice(0, 10)
  await runNightly(citizen, night, report).catch((error) => console.error(error.message))
})
