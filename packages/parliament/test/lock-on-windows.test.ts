import { freePort } from '../../../testing/processes/machine.js'
import { parliament, workInTemporaryFolder } from './in-process.ts'

workInTemporaryFolder()
const { platform } = process
afterEach(() => void Object.defineProperty(process, 'platform', { value: platform }))

test.each([
  ['win32', '-- job', true],
  ['win32', '--json --quiet -- job', true],
  ['win32', '--show', false],
  ['darwin', '-- job', false],
])('on %s, "lock report %s" begins with a warning that names WSL: %p', async (value, words, warns) => {
  const at = `ws://127.0.0.1:${await freePort()}`
  Object.defineProperty(process, 'platform', { value })
  const { stdout, stderr } = await parliament(`lock report --at ${at} --deadline 20ms ${words}`)
  expect(/^parliament: warning: .*WSL/.test(stderr)).toBe(warns)
  // It goes on to ask for the lock.
  expect(stdout + stderr).toContain(at)
})
