import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs, stripVTControlCharacters } from 'node:util'
import { EditedCopy } from './edited-copy.js'
import { PAST_FAULTS } from './past-faults.js'
import { SAFETY_RULES } from './safety-rules/index.js'

/**
 * Shows what the tests catch: ./scripts/test-system past-faults [NAME…]
 *
 * In a copy of the checkout, the tests of past-faults.js must first pass. Then each fault is put back in turn, and its
 * test must fail. If the fault loses data or gives a wrong answer, that test must also belong to the gate.
 *
 * ./scripts/test-system safety-rules [NAME…] does the same for the rules of docs/internals/SAFETY.md: it takes out
 * each rule in turn, and a test of the gate must fail.
 */
const ROOT = join(import.meta.dirname, '..')
/** The parts of the gate. Each suite of jest runs in the part of its name. */
const GATE = /^gate='(.*)'$/m.exec(readFileSync(join(ROOT, '.ci/run'), 'utf8'))[1].split(' ')
/** These tests run the bundles. The others read the sources. */
const NEEDS_BUILD = /^packages\/(?:parliament|chamber)\/test\/(?:processes|browser)\//

const { values, positionals: names } = parseArgs({ options: { rules: { type: 'boolean' } }, allowPositionals: true })
const [script, table] = values.rules
  ? ['safety-rules', SAFETY_RULES.map((rule) => ({ harm: 'wrong answer', ...rule }))]
  : ['past-faults', PAST_FAULTS]
const known = table.map(({ name }) => name)
if (names.some((name) => !known.includes(name))) {
  console.error(`Usage: ./scripts/test-system ${script} [NAME…], where the names are: ${known.join(' ')}`)
  process.exit(2)
}
const faults = table.filter(({ name }) => names.length === 0 || names.includes(name))

const copy = new EditedCopy()
const node = (...args) => copy.run(process.execPath, ...args)
requirePassingTests()
const rows = faults.map((fault) => {
  const { suite, result, why } = tryFault(fault)
  console.log(`${fault.name}: ${result}\n${why.replace(/^/gm, '    ')}`)
  return { fault: fault.name, harm: fault.harm, test: fault.test[0].replace(/^packages\//, ''), suite, result }
})
console.table(rows)
const failed = rows.filter(({ result }) => result !== 'caught').map(({ fault }) => fault)
console.log(failed.length > 0 ? `Not caught as required: ${failed.join(', ')}` : `Caught: ${rows.length} faults`)
process.exitCode = failed.length > 0 ? 1 : 0

/** A test that fails anyway would seem to catch its fault. */
function requirePassingTests() {
  const { status, output } = runTests(faults)
  if (status === 0) return
  console.error(`${output}\nThe tests fail even without a fault.`)
  process.exit(1)
}

/** @param {import('./past-faults.js').PastFault} fault */
function tryFault(fault) {
  const run = copy.withFault(fault, () => runTests([fault]))
  if (typeof run === 'string') return { suite: '', result: 'not run', why: run }
  const { output, tests } = run
  const [, suite = ''] = /^ ?(?:PASS|FAIL) +(\S+)/m.exec(output) ?? []
  const [message] = tests.flatMap(({ failureMessages }) => failureMessages)
  if (tests.length === 0 || message?.includes('older than the sources'))
    return { suite, result: 'not run', why: output }
  if (message === undefined) return { suite, result: 'missed', why: `Its tests have passed: ${tests.length}` }
  const result = fault.harm === 'other' || GATE.includes(suite) ? 'caught' : 'caught outside the gate'
  const lines = stripVTControlCharacters(message).split('\n')
  const why = lines.filter((line) => !/^\s*(?:at |$)/.test(line)).slice(0, 8)
  return { suite, result, why: why.map((line) => line.slice(0, 160)).join('\n') }
}

/**
 * @param {readonly import('./past-faults.js').PastFault[]} selected
 * @returns the tests that have run: none if the build or the loading has failed
 */
function runTests(selected) {
  const files = selected.map(({ test }) => test[0])
  const build = files.some((file) => NEEDS_BUILD.test(file)) ? node('scripts/prepare.ts') : null
  if (build !== null && build.status !== 0) return { ...build, tests: [] }
  const report = join(copy.folder, 'report.json')
  writeFileSync(report, '{ "testResults": [] }')
  const pattern = selected.map(({ test }) => test[1]).join('|')
  const flags = [
    '-i',
    '--forceExit',
    '--json',
    `--outputFile=${report}`,
    `--cacheDirectory=${join(copy.folder, '.cache')}`,
  ]
  const run = node('node_modules/jest/bin/jest.js', ...flags, '-t', pattern, '--runTestsByPath', ...files)
  const tests = JSON.parse(readFileSync(report, 'utf8')).testResults.flatMap((file) => file.assertionResults)
  return { ...run, tests: tests.filter(({ status }) => status !== 'pending') }
}
