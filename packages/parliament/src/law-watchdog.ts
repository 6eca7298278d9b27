import { appendFileSync, writeSync } from 'node:fs'
import { workerData } from 'node:worker_threads'
import type { WatchdogData } from './stuck-calls.ts'

// The watchdog thread that stuck-calls.ts starts. It writes to the log directly, since the main thread may be stuck
// forever.

const LOOK_MS = 1_000
/**
 * A call counts as stuck after this many polls. Counting polls instead of time avoids false alarms after a process
 * pause.
 */
const LOOKS = 3
const STDOUT = 1

const { running, names, priest, file, isPretty } = workerData as WatchdogData
let seen = { serial: 0, looks: 0 }

setInterval(() => {
  const [serial = 0, name = 0, decree] = running
  seen = { serial, looks: serial === seen.serial ? seen.looks + 1 : 0 }
  if (serial !== 0 && seen.looks === LOOKS) report(names[name], decree)
}, LOOK_MS)

function report(call: string | undefined, decree: number | undefined): void {
  const what = `has been running ${call} of the law for over ${(LOOKS * LOOK_MS) / 1_000} s, at decree ${decree}`
  const msg = `${what}, and does nothing else meanwhile; see docs/operations/RUNBOOK.md, "A command never ends"`
  const fields = { level: 50, time: Date.now(), priest, event: 'call stuck', call, decree, msg }
  const line = `${isPretty ? `${priest} ${msg}` : JSON.stringify(fields)}\n`
  try {
    if (file === null) writeSync(STDOUT, line)
    else appendFileSync(file, line, { mode: 0o600 })
  } catch {
    // The disk or the pipe is full, so the line is lost like any other.
  }
}
