import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The rows of chaos/past-faults.js and chaos/planted-bugs.js must follow the code and the tests that they name. */

type Edit = readonly [file: string, text: string, replacement: string]

interface PlantedBug {
  readonly name: string
  readonly edit: Edit
  readonly also?: readonly Edit[]
}

interface PastFault extends PlantedBug {
  readonly test: readonly [file: string, pattern: string]
}

const ROOT = join(__dirname, '..')
const read = (path: string) => (existsSync(join(ROOT, path)) ? readFileSync(join(ROOT, path), 'utf8') : '')

/** The tables are ES modules, which jest does not load. */
function rowsOf<Row>(file: string, table: string): Row[] {
  const print = `import('./chaos/${file}').then(({ ${table} }) => console.log(JSON.stringify(${table})))`
  return JSON.parse(execFileSync(process.execPath, ['-e', print], { cwd: ROOT, encoding: 'utf8' }))
}

const adviceFor = (script: string, name: string) =>
  `Correct the row in chaos/${script}.js, and run "./scripts/test-system ${script} ${name}".`

const misfitsOf = ({ edit, also = [] }: PlantedBug, advice: string) =>
  [edit, ...also]
    .filter(([file, text]) => read(file).split(text).length !== 2)
    .map(([file, text]) => `${file} must have "${text}" exactly once. ${advice}`)

test.each(rowsOf<PastFault>('past-faults.js', 'PAST_FAULTS'))(
  'the past fault $name can be put back, and its test exists',
  (fault) => {
    const advice = adviceFor('past-faults', fault.name)
    const [file, pattern] = fault.test
    const lacking = new RegExp(pattern).test(read(file)) ? [] : [`${file} has no test "${pattern}". ${advice}`]
    expect([...misfitsOf(fault, advice), ...lacking]).toEqual([])
  },
)

test.each(rowsOf<PlantedBug>('planted-bugs.js', 'PLANTED_BUGS'))('the bug $name can be planted', (bug) => {
  expect(misfitsOf(bug, adviceFor('planted-bugs', bug.name))).toEqual([])
})
