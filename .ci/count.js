import { readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { killLeftovers } from '../testing/leftovers.cjs'

/**
 * `node .ci/count.js STATUS FILE MARK` judges one command of `.ci/run` by its exit status and by what it left in the
 * file: the JSON of jest, or else its output. It prints how many tests passed and failed, then jest's slowest files,
 * and then what failed. A test file that could not be loaded counts as one failed test, and so does any other failure
 * of the command, and each process with the mark in its environment that is still running.
 */
const SHOWN_FAILURES = 8
const SHOWN_FILES = 5
const SHOWN_LINES = 6
const LINE_LENGTH_MAX = 200

const [status, path, mark] = process.argv.slice(2)
const text = readFileSync(path, 'utf8')
const isFailed = status !== '0'

const linesOf = (output) => output.split('\n').filter((line) => line.trim() !== '')

function ofJest({ numPassedTests, testResults }) {
  const failures = testResults.flatMap(({ name, status: end, message, assertionResults }) => {
    const tests = assertionResults.filter((test) => test.status === 'failed')
    const failed = end === 'failed' && tests.length === 0 ? [{ fullName: '', failureMessages: [message] }] : tests
    return failed.map(({ fullName, failureMessages }) => [
      `${relative('.', name)}: ${fullName}`,
      ...linesOf(failureMessages.join('\n')).slice(0, SHOWN_LINES),
    ])
  })
  if (isFailed && failures.length === 0) failures.push(['no test failed, but jest did: see above'])
  const slowest = testResults
    .map(({ name, startTime, endTime }) => ({ name, seconds: Math.round((endTime - startTime) / 1000) }))
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, SHOWN_FILES)
    .map(({ name, seconds }) => `${String(seconds).padStart(12)} s  ${relative('.', name)}`)
  return { passed: numPassedTests, failures, slowest }
}

function ofScript() {
  // Compose says a great deal after a failure, while it removes what it had made.
  const said = linesOf(text).filter((line) => !/^ *(Container|Volume|Network) /.test(line))
  return isFailed ? { passed: 0, failures: [said.slice(-SHOWN_LINES)] } : { passed: 1, failures: [] }
}

const { passed, failures, slowest = [] } = text.startsWith('{"num') ? ofJest(JSON.parse(text)) : ofScript()
failures.push(...(await killLeftovers(mark)).map((sentence) => [sentence]))
console.log(passed, failures.length)
for (const line of [...slowest, ...failures.slice(0, SHOWN_FAILURES).flat()])
  console.log(`           ${line.slice(0, LINE_LENGTH_MAX)}`)
