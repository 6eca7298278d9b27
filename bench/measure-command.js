import { spawn } from 'node:child_process'
import { builtProgram } from '../scripts/build-stamp.cjs'

const PROGRAM = builtProgram()

/** Runs before a command, and has it say at its end what it took. */
const REPORT = `process.on('exit', () => {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage()
  process.stderr.write('\\n' + JSON.stringify({ cpu: (userCPUTime + systemCPUTime) / 1e6, MB: maxRSS >> 10 }))
})`

/** Seconds until the first line, seconds of CPU time in all, and the most memory that the process had. */
export const measureCommand = (...words) => measureCommandUnder([], words)

/** As {@link measureCommand}, with flags for Node. A process that crashes has no figures. */
export function measureCommandUnder(nodeFlags, words) {
  const begun = performance.now()
  const report = `data:text/javascript,${encodeURIComponent(REPORT)}`
  const child = spawn(process.execPath, [...nodeFlags, '--import', report, PROGRAM, ...words])
  let firstLine = Number.NaN
  let errors = ''
  child.stdout.once('data', () => {
    firstLine = (performance.now() - begun) / 1_000
  })
  child.stdout.resume()
  child.stderr.on('data', (bytes) => {
    errors += bytes
  })
  return new Promise((done) => {
    child.on('close', (exit) => done({ exit, firstLine, ...JSON.parse(errors.split('\n').at(-1) || '{}') }))
  })
}
