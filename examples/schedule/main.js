import { Citizen } from 'paxon/client'
import { runDue } from './run-due.js'

const citizen = new Citizen(process.argv[2] ?? 'ws://127.0.0.1:4701')
const report = (due) => console.log(`writing the report that was due at ${due.toISOString()}`)

// A check that fails is only logged, because the next one finds the same runs due.
setInterval(() => runDue(citizen, { name: 'report', everyMs: 5_000 }, report).catch(console.error), 1_000)
