import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { writeUrl } from '@paxon/wire'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { PROGRAM, runShort } from '../../../../testing/processes/command-server.ts'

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
  const args = ['chamber', '--god', `ws://127.0.0.1:${(god.address() as AddressInfo).port}`, ...flags]
  const { stdout, stderr, ...end } = await runShort({ args, cwd: folder })
  const ended = { ...end, output: stdout + stderr }
  god.close()
  expect(ended).toEqual({ code, output: expect.stringContaining(text) })
  expect(ended.output.includes(SECRET)).toBe(text.includes(SECRET))
})

test('chamber gives the secret of a URL to a server of its CA, and to no other even if Node would accept any', async () => {
  const authority = new Authority()
  const facts = JSON.stringify({ origin: HERE, hasSecret: true })
  const god = createSecureServer(authority.issue(), (_request, response) => response.end(facts))
  await once(god.listen(0, '127.0.0.1'), 'listening')
  const at = [`wss://127.0.0.1:${(god.address() as AddressInfo).port}`]
  const chamber = (ca: string) => {
    const env = { PARLIAMENT_URL: writeUrl({ at, secret: SECRET, ca }), NODE_TLS_REJECT_UNAUTHORIZED: '0' }
    return promisify(execFile)(process.execPath, [PROGRAM, 'chamber'], { cwd: folder, env })
  }
  try {
    expect((await chamber(authority.cert)).stdout).toBe(`${HERE}/#secret=${SECRET}\n`)
    await expect(chamber(new Authority().cert)).rejects.toMatchObject({ code: 1, stdout: '' })
  } finally {
    god.close()
  }
})
