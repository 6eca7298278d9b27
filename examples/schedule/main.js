import { Citizen } from 'paxon/client'
import { keepSchedule } from './run-due.js'

const citizen = new Citizen(process.argv[2] ?? 'ws://127.0.0.1:4701')
const report = (due) => console.log(`writing the report that was due at ${due.toISOString()}`)

await keepSchedule(citizen, { name: 'report', everyMs: 5_000 }, report, { checkMs: 1_000 })
