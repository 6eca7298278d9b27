/**
 * Tells which warnings and errors a reader of docs/operations/CONTAINERS.md should not have seen.
 *
 * @typedef {{ step: import('./walkthrough.js').Step, from: number, to: number }} Walked a step, and when it ran
 */
import { patternOf } from './walkthrough.js'

const ALARM = /\[(\d\d:\d\d:\d\d\.\d+)\] (WARN|ERROR|FATAL): /
/** These commands take a priest away by force. */
const FORCE = / (kill (?!god)|pause |disconnect )|^parliament absent /
/** A true report of a busy machine. What follows from it is like the loss of a priest. */
const STALL = / stalled: /
const LOSS =
  / (hears no president|finds \w+ (absent|present)|lost (a connection|\d+ more)|cannot take part: (?!it copies)|is told that|.*cut, it was never synced)/
/** For so long a loss may still be told: a silent connection ends after 5 s, and a client's lock after 10 s. */
const AFTERMATH_MS = 12_000
const DAY_MS = 86_400_000

/**
 * A warning is expected if the page shows it in that step, or if it tells of a loss that the step or the machine has
 * caused. No error is.
 * @param {string[]} output of the containers, whose clocks show UTC @param {Walked[]} walked
 */
export function unexpectedAlarms(output, walked) {
  const begin = walked[0].from
  const alarms = output.flatMap((line) => {
    const [, clock, level] = ALARM.exec(line) ?? []
    if (clock === undefined) return []
    const at = begin + ((Date.parse(`1970-01-02T${clock}Z`) - (begin % DAY_MS)) % DAY_MS)
    return [{ line, level, at }]
  })
  const stalls = alarms.filter(({ line }) => STALL.test(line))
  const isExpected = ({ line, at }) => {
    const steps = walked.filter(({ from, to }) => at >= from && at <= to + AFTERMATH_MS)
    const linesOf = (kind) =>
      steps.flatMap(({ step }) => step.blocks.filter((block) => block.kind === kind).flatMap(({ lines }) => lines))
    if (STALL.test(line)) return true
    if (linesOf('output').some((shown) => shown.startsWith('WARN: ') && patternOf(shown).test(line))) return true
    const isForced = linesOf('commands').some((command) => FORCE.test(command))
    return LOSS.test(line) && (isForced || stalls.some((stall) => Math.abs(stall.at - at) <= AFTERMATH_MS))
  }
  return alarms.filter((alarm) => alarm.level !== 'WARN' || !isExpected(alarm)).map(({ line }) => line)
}
