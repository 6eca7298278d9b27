import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { votersIn } from '../../../../testing/processes/ballots.js'
import { Terminal } from '../processes/terminal.ts'

jest.setTimeout(120_000)

const ROOT = join(__dirname, '../../../..')
const terminal = Terminal.forEachTest()

// Alpha must keep the presidency until the freeze, and get carl's write within one election time after it.
test('in the recipe for B3 under `up`, only a minority has voted in the old ballot, and the write passes', async () => {
  const page = readFileSync(join(ROOT, 'docs/operations/CONTAINERS.md'), 'utf8')
  const [, recipe = ''] = /### The same without Docker.*?```bash\n(.*?)```/s.exec(page) ?? []
  const up = terminal.start(['up', '--priests', '5', '--port', '0', '--json'])
  const { priests } = JSON.parse(await up.line('ready'))
  symlinkSync(join(ROOT, 'bin'), terminal.path('bin'))
  writeFileSync(terminal.path('recipe'), recipe.replaceAll('ws://127.0.0.1:4702', priests[1].url))

  const { code, stdout } = await terminal.start([], { shell: 'exec bash -e recipe' }).ended
  expect(code).toBe(0)
  expect(stdout).toMatch(/voted for in \d+:alpha, not known to have passed/)
  expect(votersIn(stdout)).toEqual([
    ['alpha', 'beta'],
    ['beta', 'gamma', 'delta'],
  ])
  const [, decree] = /Decree (\d+), .*not known to have passed: put citizens\/carl/.exec(stdout) ?? []
  expect(stdout).toContain(`Decree ${decree}, passed: put citizens/carl`)
})
