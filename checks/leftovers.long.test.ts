import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Process } from '../testing/processes/process.js'

const ROOT = join(__dirname, '..')
const isLinux = process.platform === 'linux'
const folder = mkdtempSync(join(tmpdir(), 'leftovers-'))
afterAll(() => rmSync(folder, { recursive: true }))

jest.setTimeout(120_000)

test('a test file fails if it leaves a child or an orphan running, and passes if they end', async () => {
  const testOf = (lines: string) => `const { spawn, spawnSync } = require('node:child_process')
    test('starts processes', () => { ${lines} })`
  const files = {
    'ends.test.js': testOf("spawn('sleep', ['0.2'])"),
    'leaves.test.js': testOf(`spawn('/bin/sleep', ['61'], { env: {} }).unref()
      spawnSync('sh', ['-c', 'sleep 62 &'], { stdio: 'ignore' })
      spawnSync('sh', ['-c', 'sleep 63 &'], { stdio: 'ignore', env: process.env })`),
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const config = { rootDir: folder, testEnvironment: join(ROOT, 'testing/jest-environment.cjs'), transform: {} }
  const words = [join(ROOT, 'node_modules/jest/bin/jest.js'), '-i', '--config', JSON.stringify(config)]
  const { stderr } = await new Process([process.execPath, ...words]).ended
  expect(stderr).toMatch(/PASS.*ends.test.js/)
  const left = new Set(stderr.match(/(?<=outlived its test: .*sleep )\d+/g))
  expect(left).toEqual(new Set(isLinux ? ['61', '62', '63'] : []))
  expect(/FAIL.*leaves.test.js/.test(stderr)).toBe(isLinux)
})

test('a script of .ci/run counts as failed if it leaves a process running', async () => {
  const [value, output] = [`${process.pid}`, join(folder, 'output')]
  writeFileSync(output, 'all is well\n')
  spawnSync('sh', ['-c', 'sleep 60 &'], { stdio: 'ignore', env: { ...process.env, MARK_OF_THIS_TEST: value } })
  const words = [join(ROOT, '.ci/count.js'), '0', output, `MARK_OF_THIS_TEST=${value}`]
  const { stdout } = await new Process([process.execPath, ...words]).ended
  expect(stdout).toMatch(isLinux ? /^1 1\n.*outlived its test: sleep 60\n$/ : /^1 0\n$/)
})
