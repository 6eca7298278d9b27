import cron from 'node-cron'
import { Citizen } from 'paxon/client'

// If the parliament cannot be reached at three o'clock, the job waits for it up to an hour.
const citizen = new Citizen(process.argv[2] ?? 'ws://127.0.0.1:4701', { deadlineMs: 3_600_000 })
const report = () => console.log('the report is written here')

// Start this program on each machine. The name of a run comes from its planned time, so it is the same on all.
const run = ({ date }) => citizen.runOnce(`report/${date.toISOString()}`, report, { rememberMs: 7 * 86_400_000 })
cron.schedule('0 3 * * *', run, { timezone: 'UTC' })
