import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The tables of past faults, planted bugs and safety rules in mutations/ must follow the code and the tests that they name.
 * The rows of docs/internals/SAFETY.md must follow the safety rules.
 */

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
  const print = `import('./mutations/${file}').then(({ ${table} }) => console.log(JSON.stringify(${table})))`
  return JSON.parse(execFileSync(process.execPath, ['-e', print], { cwd: ROOT, encoding: 'utf8' }))
}

const FAULTS = rowsOf<PastFault>('past-faults.js', 'PAST_FAULTS')
const BUGS = rowsOf<PlantedBug>('planted-bugs.js', 'PLANTED_BUGS')
const RULES = rowsOf<PastFault>('safety-rules/index.js', 'SAFETY_RULES')

const adviceFor = (script: string, name: string) =>
  `Correct the entry in mutations/${script}, and run "./scripts/test-system ${script} ${name}".`

const misfitsOf = ({ edit, also = [] }: PlantedBug, advice: string) =>
  [edit, ...also]
    .filter(([file, text]) => read(file).split(text).length !== 2)
    .map(([file, text]) => `${file} must have "${text}" exactly once. ${advice}`)

test.each([
  ...FAULTS.map((fault) => ({ ...fault, script: 'past-faults' })),
  ...RULES.map((rule) => ({ ...rule, script: 'safety-rules' })),
])('the edit $name of $script fits, and its test exists', (fault) => {
  const advice = adviceFor(fault.script, fault.name)
  const [file, pattern] = fault.test
  const lacking = new RegExp(pattern).test(read(file)) ? [] : [`${file} has no test "${pattern}". ${advice}`]
  expect([...misfitsOf(fault, advice), ...lacking]).toEqual([])
})

test.each(BUGS)('the bug $name can be planted', (bug) => {
  expect(misfitsOf(bug, adviceFor('planted-bugs', bug.name))).toEqual([])
})

test('no table has a name twice', () => {
  for (const table of [FAULTS, BUGS, RULES]) {
    const names = table.map(({ name }) => name)
    expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([])
  }
})

describe('SAFETY.md', () => {
  const linksIn = (cell = '') =>
    [...cell.matchAll(/\[`?([^\]`]+)`?\]\(\.\.\/\.\.\/([^)]+)\)/g)].map(([, name = '', file = '']) => ({ name, file }))
  const rows = read('docs/internals/SAFETY.md')
    .split('| rule | without it | enforced by | test |\n|---|---|---|---|\n')
    .slice(1)
    .flatMap((below) => below.split('\n\n')[0]?.split('\n') ?? [])
    .map((line) => line.split(' | '))
    .map(([rule, , functions, test]) => ({ rule, functions: linksIn(functions), test: linksIn(test)[0] }))

  /** The sources of the functions, methods and getters with this name. Each ends where its indentation does. */
  const definitionsOf = ({ name, file }: { name: string; file: string }): string[] => {
    const head = `^( {0,2})(?:(?:export|private|readonly|async|get|const|function\\*?) )*\\*?${name}(?:[(<]| =|: ).*`
    return read(file).match(new RegExp(`${head}(?:\\n(?:\\1[ )}].*)?$)*`, 'gm')) ?? []
  }

  test('has a row for each entry of mutations/safety-rules, in their order, and links to its test', () => {
    expect(rows.flatMap(({ test }) => test ?? [])).toEqual(RULES.map(({ name, test }) => ({ name, file: test[0] })))
  })

  test.each(rows)('names functions that exist, and the entry edits one of them: $rule', ({ functions, test }) => {
    expect(functions).not.toEqual([])
    expect(functions.filter((one) => definitionsOf(one).length === 0)).toEqual([])
    const entry = RULES.find(({ name }) => name === test?.name)
    if (entry === undefined) return
    const isNamed = ([file, text]: Edit) =>
      functions.some((one) => one.file === file && definitionsOf(one).some((source) => source.includes(text.trim())))
    expect([entry.edit, ...(entry.also ?? [])].filter(isNamed)).not.toEqual([])
  })
})
