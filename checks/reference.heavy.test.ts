import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

test('the pages in docs/reference are those that the built code gives', () => {
  const script = join(__dirname, '../scripts/write-reference.ts')
  const { stderr, status } = spawnSync(process.execPath, [script, '--check'], { encoding: 'utf8' })
  expect({ stderr, status }).toEqual({ stderr: '', status: 0 })
})
