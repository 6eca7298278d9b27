import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parse } from 'yaml'

/** Runs the entrypoint of god in docker-compose.yml with a stand-in for `parliament`. chaos/ runs it in containers. */

const { god } = parse(readFileSync(join(__dirname, '../docker-compose.yml'), 'utf8'), { merge: true }).services
const HEALTHY = 'healthy: writes pass, 5 of 5 seats present, delta presides'

function start(health: string, code: number, settings: object = {}) {
  const bin = mkdtempSync(join(tmpdir(), 'first-minute-'))
  writeFileSync(join(bin, 'parliament'), `#!/bin/sh\necho '${health}'; exit ${code}`, { mode: 0o755 })
  const [shell = '', ...words] = [...god.entrypoint, ...god.command].map((word: string) =>
    word.replaceAll('$$', '$').replace('node /app/bin/paxon.js', 'echo'),
  )
  const env = { PATH: `${bin}:${process.env.PATH}`, PARLIAMENT_LOG_FORMAT: 'json', PARLIAMENT_LOG_LEVEL: 'info' }
  const { stdout, stderr } = spawnSync(shell, words, { env: { ...env, ...settings }, encoding: 'utf8' })
  rmSync(bin, { recursive: true })
  return { stdout, stderr }
}

test('once the parliament is healthy, one record says how to write, what to kill, and how to get the tour', () => {
  const { stdout, stderr } = start(HEALTHY, 0)
  expect(stdout).toBe('god\n')
  const msg = expect.stringMatching(/parliament put .*compose kill delta.*cp tour\.env \.env/)
  expect(JSON.parse(stderr)).toEqual({ level: 30, time: expect.any(Number), event: 'works', president: 'delta', msg })
})

test.each([
  ['no write passes', 'unavailable: no write can pass', 1, {}],
  ['a priest is absent', 'degraded: writes pass, 4 of 5 seats present, delta presides', 7, {}],
  ['the logs are those of the tour', HEALTHY, 0, { PARLIAMENT_LOG_FORMAT: 'brief' }],
  ['only warnings are logged', HEALTHY, 0, { PARLIAMENT_LOG_LEVEL: 'warn' }],
])('god starts without that record if %s', (_, health, code, settings) => {
  expect(start(health, code, settings)).toEqual({ stdout: 'god\n', stderr: '' })
})
