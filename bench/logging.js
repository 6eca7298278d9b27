// Measures what it costs that priests log at `info` what the parliament does. The goal is under 1 %.
// node bench/logging.js [SECONDS of each load]
//
// Each turn without the story ends a summary, so more lines are logged than under steady load.
import { readFileSync } from 'node:fs'
import { Attendance } from '../packages/priest/dist/attendance.js'
import { Story } from '../packages/priest/dist/logging/story.js'
import { measureSwitched } from './switched.js'

const METHODS = [
  [Story, 'stepped'],
  [Attendance, 'heard'],
]

await measureSwitched('the story', METHODS, (_priests, logFile) => {
  // A president that was elected while the story was off logs no decrees, and would seem to cost nothing.
  const lines = readFileSync(logFile, 'utf8').trimEnd().split('\n')
  const last = JSON.parse(lines.findLast((line) => /"event":"decrees? passed"/.test(line)))
  if (Date.now() - last.time > 2_000) throw new Error('The president has changed. Try again on a quieter machine.')
})
