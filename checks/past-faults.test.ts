import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The rows of chaos/past-faults.js must follow the code and the tests that they name. */

type Edit = readonly [file: string, text: string, replacement: string]

interface PastFault {
  readonly name: string
  readonly edit: Edit
  readonly also?: readonly Edit[]
  readonly test: readonly [file: string, pattern: string]
}

const ROOT = join(__dirname, '..')
const read = (path: string) => (existsSync(join(ROOT, path)) ? readFileSync(join(ROOT, path), 'utf8') : '')

// The table is an ES module, which jest does not load.
const PRINT = "import('./chaos/past-faults.js').then((table) => console.log(JSON.stringify(table.PAST_FAULTS)))"
const faults: PastFault[] = JSON.parse(execFileSync(process.execPath, ['-e', PRINT], { cwd: ROOT, encoding: 'utf8' }))

test.each(faults)('the past fault $name can be put back, and its test exists', ({ name, edit, also = [], test }) => {
  const advice = `Correct the row in chaos/past-faults.js, and run "./scripts/test-system past-faults ${name}".`
  const problems = [
    ...[edit, ...also].map(
      ([file, text]) => read(file).split(text).length !== 2 && `${file} must have "${text}" exactly once. ${advice}`,
    ),
    !new RegExp(test[1]).test(read(test[0])) && `${test[0]} has no test "${test[1]}". ${advice}`,
  ]
  expect(problems.filter(Boolean)).toEqual([])
})
