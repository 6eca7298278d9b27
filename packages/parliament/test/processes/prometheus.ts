import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

/** Where the alert rules, the dashboard and the configuration are. */
export const MONITORING = join(__dirname, '../../../../deploy/monitoring')

const isInstalled = ['prometheus', 'promtool'].every((program) => spawnSync(program, ['--version']).status === 0)

/** Tests that need Prometheus. Without it they are left out, with a warning. */
export function withPrometheus(name: string, tests: () => void): void {
  if (isInstalled) describe(name, tests)
  else console.warn(`Left out for want of prometheus and promtool (apt-get install prometheus): ${name}`)
}

/** Expects that promtool finds nothing wrong. */
export function promtool(words: readonly string[], input = ''): void {
  const { status, stdout, stderr } = spawnSync('promtool', words, { input, encoding: 'utf8' })
  expect(status === 0 ? '' : `exit code ${status}: ${stdout}${stderr}`).toBe('')
}
