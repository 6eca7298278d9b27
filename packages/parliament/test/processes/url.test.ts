import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { temporaryFolder } from '../../../../testing/folder.ts'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { PROGRAM, runShort } from '../../../../testing/processes/command-server.ts'
import { ownEnvironment, Process } from '../../../../testing/processes/process.js'

const cwd = temporaryFolder()
const write = (files: Readonly<Record<string, string>>) => {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text)
}
const parliament = (line: string, url = '') => runShort({ args: line.split(' '), cwd, env: { PARLIAMENT_URL: url } })

beforeAll(() =>
  write({
    secret: 'Sesame+of/the=parliament\n',
    billing: 'Sesame $of "billing" #1\n',
    'rights.json': JSON.stringify({ billing: { secretFiles: ['billing'], write: ['billing/'] } }),
  }),
)

test('commands and programs need only the URL, have its rights, and write it into no log', async () => {
  const words = 'up --port 0 --priests 1 --secret-file secret --rights rights.json --log-level debug'.split(' ')
  const env = { ...ownEnvironment(), PARLIAMENT_URL: 'paxon://citizen:Sesame0123456789@127.0.0.1:1/END' }
  const up = new Process([process.execPath, PROGRAM, ...words], { cwd, env })
  const printed: string[] = []
  try {
    await up.says(() => true)
    const { stdout: all } = await parliament('url --secret-file secret')
    const { stdout: billing } = await parliament('url --secret-file secret --rights rights.json --for billing')
    const citizen = await Citizen.connect(billing)
    await citizen.put('billing/plan', 'gold').finally(() => citizen.close())
    for (const [line, url, code] of [
      ['get billing/plan', billing, 0],
      ['put colour blue', billing, 1],
      ['put colour blue', all, 0],
      ['health', all, 0],
      ['token', all, 0],
      ['lock printer -- true', all, 0],
      [`lock printer --url ${all.trim()} -- ./no-such-program --url ${all.trim()}`, '', 127],
      ['down', all, 0],
    ] as const) {
      const { stdout, stderr, ...end } = await parliament(line, url)
      expect({ line, stderr, ...end }).toMatchObject({ line, code })
      printed.push(stdout, stderr)
    }
  } finally {
    up.kill('SIGTERM')
    await up.end()
  }
  const files = readdirSync(join(cwd, 'island'), { recursive: true }).map((path) => join(cwd, 'island', String(path)))
  const stored = files.filter((path) => statSync(path).isFile()).map((path) => readFileSync(path, 'latin1'))
  expect([up.stdout, up.stderr, ...printed, ...stored].join('')).not.toContain('Sesame')
})

test('a priest is trusted only if its certificate is from an authority of the URL', async () => {
  const authority = new Authority()
  const { cert, key } = authority.issue()
  write({ cert, key, ours: authority.cert, theirs: new Authority().cert })
  const files = Object.entries({
    'tls-cert': 'cert',
    'tls-key': 'key',
    'tls-ca': 'ours',
    'secret-file': 'secret',
    dir: 'data',
  })
  const flags = files.flatMap(([name, file]) => [`--${name}`, join(cwd, file)])
  const priest = new Process([
    process.execPath,
    PROGRAM,
    'priest',
    '--name',
    'alpha',
    '--listen',
    '127.0.0.1:0',
    '--god',
    'wss://127.0.0.1:1',
    ...flags,
    '--json',
  ])
  try {
    const { peer: at } = await priest.says('listening')
    const urlWith = async (ca: string) =>
      (await parliament(`url --at ${at} --secret-file secret --tls-ca ${ca}`)).stdout
    const [ours, theirs] = [await urlWith('ours'), await urlWith('theirs')]
    const citizen = new Citizen(ours)
    expect(await citizen.status().finally(() => citizen.close())).toMatchObject({ name: 'alpha' })
    expect((await parliament('status', ours)).stdout).toContain('alpha')
    await expect(Citizen.connect(theirs, { deadlineMs: 2_000 })).rejects.toMatchObject({ code: 'UNREACHABLE' })
    expect((await parliament('status', theirs)).stderr).toMatch(/certificate/)
  } finally {
    priest.kill('SIGKILL')
    await priest.end()
  }
})
