import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { runTrials } from '../testing/gray/run-trials.js'
import { table } from '../testing/gray/table.js'
import { SLOW_MS } from '../testing/gray/writer.js'

/**
 * Runs some faults of testing/gray, two at a time, and checks that writes go on and that none is lost. The bounds are
 * at least twice the times that Paxon aims at, so that only a stall fails. `--clone DIR` tests another built clone.
 */
const pausesAtMost = (seconds) => ({
  demand: `writes must not pause for more than ${seconds} s`,
  holds: ({ pauseMs, isStalled }) => !isStalled && pauseMs <= 1000 * seconds,
})

const BOUNDS = {
  // TCP alone would try again 11 s after the network is back.
  'outage=15': pausesAtMost(6),
  // The value is on its way for 4 s. Its writer begins at the follower, from where it would cross the link twice.
  'large-value-of-two=2': {
    demand: 'the value must cross the link once, the lock must survive, and writes must not pause for more than 12 s',
    holds: (result) => result.bytes < 2e6 && !result.isLockLost && pausesAtMost(12).holds(result),
  },
  'disk-slow=500': { demand: `puts must come to take less than ${SLOW_MS} ms`, holds: ({ putMs }) => putMs < SLOW_MS },
  'disk-hangs-one-slow=400': pausesAtMost(6),
  'marked-hub': pausesAtMost(10),
  'no-dial-out': {
    demand: 'a priest that is ready must take puts',
    holds: ({ probe }) => probe.writes || !probe.isReady,
  },
}

const { clone } = parseArgs({ options: { clone: { type: 'string' } } }).values
const keep = mkdtempSync(join(tmpdir(), 'parliament-gray-logs-'))
const trials = Object.keys(BOUNDS).map((fault) => ({ fault, side: 'Paxon', limit: 20, clone: clone && resolve(clone) }))
const results = await runTrials(trials, { parallel: 2, keep })
console.log(table(results))
const failed = results.filter((result) => result.error !== undefined || !BOUNDS[result.fault].holds(result))
for (const { fault, error } of failed) console.error(`${fault}: ${error ?? BOUNDS[fault].demand}`)
if (failed.length === 0) rmSync(keep, { recursive: true })
else console.error(`The priests' logs are in ${keep}.`)
process.exitCode = failed.length === 0 ? 0 : 1
