import { parseArgs } from 'node:util'
import { EditedCopy } from './edited-copy.js'
import { PLANTED_BUGS } from './planted-bugs.js'

/**
 * Shows how fast the search finds bugs: ./scripts/test-system planted-bugs [--seed 1] [--minutes 5] [NAME…]
 *
 * In a copy of the checkout, each bug of planted-bugs.js is planted in turn. One worker of `npm run search` must then
 * fail within so many minutes of processor time. The flag `--no-step-checks` is passed on to it.
 */
const { values, positionals: names } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    minutes: { type: 'string', default: '5' },
    'no-step-checks': { type: 'boolean' },
  },
  allowPositionals: true,
})
const known = PLANTED_BUGS.map(({ name }) => name)
if (names.some((name) => !known.includes(name))) {
  console.error(
    `Usage: ./scripts/test-system planted-bugs [--seed N] [--minutes N] [NAME…], where the names are: ${known.join(' ')}`,
  )
  process.exit(2)
}

const copy = new EditedCopy()
const rows = PLANTED_BUGS.filter(({ name }) => names.length === 0 || names.includes(name)).map((bug) => {
  const result = copy.withFault(bug, search)
  const row = { bug: bug.name, ...(typeof result === 'string' ? { result: 'not run', why: result } : result) }
  const { why, ...figures } = row
  console.log(`${bug.name}: ${why}`)
  return figures
})
console.table(rows)
const missed = rows.filter(({ result }) => result !== 'found').map(({ bug }) => bug)
console.log(missed.length > 0 ? `Not found: ${missed.join(', ')}` : `Found: ${rows.length} bugs`)
process.exitCode = missed.length > 0 ? 1 : 0

function search() {
  const flags = ['--workers', '1', '--seed', values.seed, '--minutes', values.minutes]
  if (values['no-step-checks']) flags.push('--no-step-checks')
  const { status, output } = copy.run('npm', 'run', '--silent', 'search', '--', ...flags)
  const [why, runs, seconds] = /^Seed \S+ failed after (\d+) runs and (\S+) s: .*/m.exec(output) ?? []
  if (why === undefined) return { result: status === 0 ? 'missed' : 'not run', why: output.trim() }
  const [, acts] = /^To replay these (\d+) acts/m.exec(output)
  return { result: 'found', runs: Number(runs), seconds: Number(seconds), 'acts after shrinking': Number(acts), why }
}
