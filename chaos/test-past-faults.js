import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { repositoryFiles } from '../testing/repository-files.js'
import { PAST_FAULTS } from './past-faults.js'

/**
 * Shows what the tests catch: ./scripts/test-system past-faults [NAME…]
 *
 * In a copy of the checkout, the tests of past-faults.js must first pass. Then each fault is put back in turn, and its
 * test must fail. If the fault loses data or gives a wrong answer, that test must also belong to the gate.
 */
const ROOT = fileURLToPath(new URL('..', import.meta.url))
/** The parts of the gate. Each suite of jest runs in the part of its name. */
const GATE = /^gate='(.*)'$/m.exec(readFileSync(join(ROOT, '.ci/run'), 'utf8'))[1].split(' ')
/** These tests run the bundles. The others read the sources. */
const NEEDS_BUILD = /^packages\/(?:parliament|chamber)\/test\/(?:processes|browser|upgrades)\//

const names = process.argv.slice(2)
const known = PAST_FAULTS.map(({ name }) => name)
if (names.some((name) => !known.includes(name))) {
  console.error(`Usage: ./scripts/test-system past-faults [NAME…], where the names are: ${known.join(' ')}`)
  process.exit(2)
}
const faults = PAST_FAULTS.filter(({ name }) => names.length === 0 || names.includes(name))

const copy = mkdtempSync(join(tmpdir(), 'past-faults-'))
process.on('exit', () => rmSync(copy, { recursive: true, force: true }))
// Ctrl-C also ends the program that is running, and `node` below then exits in order.
process.on('SIGINT', () => {})
copyCheckout()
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

/** `cp -a` keeps the relative links to the packages in node_modules, and the times by which a build is up to date. */
function copyCheckout() {
  const entries = new Set([...repositoryFiles(ROOT).map((file) => file.split('/')[0]), 'node_modules', 'dist'])
  const present = [...entries].filter((entry) => existsSync(join(ROOT, entry)))
  execFileSync('cp', ['-a', ...present, copy], { cwd: ROOT })
}

/** A test that fails anyway would seem to catch its fault. */
function requirePassingTests() {
  const { status, output } = runTests(faults)
  if (status === 0) return
  console.error(`${output}\nThe tests fail even without a fault.`)
  process.exit(1)
}

/** @param {import('./past-faults.js').PastFault} fault */
function tryFault(fault) {
  const edits = [fault.edit, ...(fault.also ?? [])]
  const sources = new Map(edits.map(([file]) => [file, readFileSync(join(copy, file), 'utf8')]))
  const edited = new Map(sources)
  for (const [file, text, replacement] of edits) {
    const parts = edited.get(file).split(text)
    if (parts.length !== 2) return { suite: '', result: 'not run', why: `${file} must have this text once: ${text}` }
    edited.set(file, parts.join(replacement))
  }
  for (const [file, source] of edited) writeFileSync(join(copy, file), source)
  const { output, tests } = runTests([fault])
  for (const [file, source] of sources) writeFileSync(join(copy, file), source)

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
  const build = files.some((file) => NEEDS_BUILD.test(file)) ? node('scripts/prepare.js') : null
  if (build !== null && build.status !== 0) return { ...build, tests: [] }
  const report = join(copy, 'report.json')
  writeFileSync(report, '{ "testResults": [] }')
  const pattern = selected.map(({ test }) => test[1]).join('|')
  const flags = ['-i', '--forceExit', '--json', `--outputFile=${report}`, `--cacheDirectory=${join(copy, '.cache')}`]
  const run = node('node_modules/jest/bin/jest.js', ...flags, '-t', pattern, '--runTestsByPath', ...files)
  const tests = JSON.parse(readFileSync(report, 'utf8')).testResults.flatMap((file) => file.assertionResults)
  return { ...run, tests: tests.filter(({ status }) => status !== 'pending') }
}

/** @param {string[]} args */
function node(...args) {
  const options = { cwd: copy, stdio: ['ignore', 'pipe', 'pipe'], encoding: 'utf8', maxBuffer: 2 ** 28 }
  const { status, signal, stdout, stderr } = spawnSync(process.execPath, args, options)
  if (signal === 'SIGINT' || status === 130) process.exit(130)
  return { status, output: stripVTControlCharacters(stdout + stderr) }
}
