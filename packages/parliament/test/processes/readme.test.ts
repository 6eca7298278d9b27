import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { Terminal } from './terminal.ts'

const README = readFileSync(resolve(__dirname, '../../../../README.md'), 'utf8')

/** The commands under "Try it". ./scripts/test-system containers runs those for containers. */
const lines = (/^## Try it\n[\s\S]*?^```sh\n([\s\S]*?)^```$/m.exec(README)?.[1] ?? '').trimEnd().split('\n')

let terminal: Terminal
beforeEach(() => {
  terminal = new Terminal()
})
afterEach(() => terminal.clear())

test('the commands under "Try it" in the README do what they say, one after another', async () => {
  expect(lines.length).toBeGreaterThan(6)
  const up = terminal.start(['up', '--port', '0', '--json'])
  const first = JSON.parse(await up.line('ready')) as { priests: { pid: number }[] }
  // What npx would find in a clone.
  mkdirSync(terminal.path('bin'))
  writeFileSync(terminal.path('bin', 'npx'), `#!/bin/sh\nshift 2\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`)
  chmodSync(terminal.path('bin', 'npx'), 0o755)
  const env = { PATH: `${terminal.path('bin')}:${process.env.PATH}` }
  for (const command of lines) {
    const { code, stdout, stderr } = await terminal.run([], { env, shell: command })
    expect({ command, code, stderr }).toEqual({ command, code: 0, stderr: '' })
    if (command.includes(' get ')) expect(stdout).toBe('blue')
  }
  const now = JSON.parse(readFileSync(terminal.path('island', 'island.json'), 'utf8')) as typeof first
  expect(now.priests.map(({ pid }) => pid)).not.toEqual(first.priests.map(({ pid }) => pid))
  expect(await terminal.run(['status', '--pid', 'omega'])).toMatchObject({ code: 1, stdout: '' })
  expect(lines.some((command) => command.startsWith('kill -9 '))).toBe(true)
})
