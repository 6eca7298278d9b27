import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { CHOSEN } from '../jest.config.ts'

/** A test that leaves the gate fails nothing by that, so these would go unnoticed. ci.long.test.ts runs the script. */

const ROOT = join(__dirname, '..')
const chosen = Object.values(CHOSEN).flat()

test('the files that jest.config.ts chooses for the gate exist', () => {
  expect(chosen.filter((name) => !existsSync(join(ROOT, `${name}.test.ts`)))).toEqual([])
})

test.each(['seeds/gate', 'seeds/damage', 'processes/stored-data', 'processes/upgrade', 'browser/console'])(
  'the gate has the file %s',
  (name) => expect(chosen).toContainEqual(expect.stringMatching(`/${name}$`)),
)

test.each(['script kills', 'script power', 'script console', 'containers readme'])(
  'the gate has the outage of "%s"',
  (line) => {
    const [part] = /^part_outages\(\) \{$.*?^\}$/ms.exec(readFileSync(join(ROOT, '.ci/run'), 'utf8')) ?? []
    expect(part).toContain(` ${line}`)
  },
)
