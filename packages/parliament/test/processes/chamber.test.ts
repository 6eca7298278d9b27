import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PROGRAM } from '../../../../testing/processes/command.js'

jest.setTimeout(60_000)

const SECRET = 'f0'.repeat(16)
const HERE = 'http://127.0.0.1:4700'
const folder = mkdtempSync(join(tmpdir(), 'parliament-chamber-'))
const withSecret = ['--secret-file', join(folder, 'secret')]

beforeAll(() => writeFileSync(join(folder, 'secret'), SECRET))
afterAll(() => rmSync(folder, { recursive: true }))

test.each([
  ['has a page', { origin: HERE, hasSecret: true }, withSecret, 0, `${HERE}/#secret=${SECRET}`],
  ['has no secret', { origin: HERE, hasSecret: false }, withSecret, 0, `${HERE}/\n`],
  ['has a secret that is not given', { origin: HERE, hasSecret: true }, [], 2, '--secret-file'],
  ['has no page', null, withSecret, 2, '--chamber'],
  ['names another machine without TLS', { origin: 'https://a.example', hasSecret: true }, withSecret, 2, 'wss://'],
])('chamber, with a god that %s', async (_, facts, flags, code, text) => {
  const god = createServer((_request, response) => response.end(facts ? JSON.stringify(facts) : 'not found'))
  await once(god.listen(0, '127.0.0.1'), 'listening')
  const words = [PROGRAM, 'chamber', '--god', `ws://127.0.0.1:${(god.address() as AddressInfo).port}`, ...flags]
  const ended = await new Promise<{ code: unknown; output: string }>((resolve) =>
    execFile(process.execPath, words, (error, out, err) => resolve({ code: error?.code ?? 0, output: out + err })),
  )
  god.close()
  expect(ended).toEqual({ code, output: expect.stringContaining(text) })
  expect(ended.output.includes(SECRET)).toBe(text.includes(SECRET))
})
