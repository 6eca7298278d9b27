import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { Citizen } from '@paxon/citizen'
import { ParliamentError, readUrl } from '@paxon/wire'
import { parliament, workInTemporaryFolder } from './in-process.ts'

// Commands for staging, in a shell that has the variables of production. None gets as far as a connection.

const AT = { PARLIAMENT_AT: 'wss://127.0.0.1:2' }
const SECRET = { PARLIAMENT_SECRET_FILE: 'production/secret' }
const CA = { PARLIAMENT_TLS_CA: 'production/ca.crt' }
const ALL = { ...AT, ...SECRET, ...CA }

const ended = (code: number, said: RegExp) => ({ code, stderr: expect.stringMatching(said) })

workInTemporaryFolder()
beforeAll(async () => {
  await parliament('init 127.0.0.1:1 --charter staging')
  await parliament('init 127.0.0.1:2 --charter production')
  writeFileSync('billing', 'the secret of billing in staging')
  writeFileSync('staging/rights.json', '{ "billing": { "secretFiles": ["../billing"], "read": [""] } }')
  writeFileSync('copy', readFileSync('staging/secret'))
  writeFileSync('staging.json', '{ "charter": "staging" }')
  writeFileSync('production.json', '{ "secret-file": "production/secret" }')
})

test.each([
  ...['put k v', 'url', 'token', 'status', 'health', 'backup', 'chamber'].map(
    (line) => [`${line} --charter staging`, ALL] as const,
  ),
  ['url --charter staging', SECRET],
  ['put k v --charter staging', { ...AT, ...CA }],
  ['put k v', { ...ALL, PARLIAMENT_CHARTER: 'staging' }],
  ['put k v', { ...ALL, PARLIAMENT_URL: 'paxon://citizen:Sesame0123456789@127.0.0.1:1/END' }],
  ['put k v --config staging.json', ALL],
  ['put k v --charter staging --config production.json', {}],
] as const)('%s is refused with %j', async (line, variables) => {
  expect(await parliament(line, variables)).toEqual({ ...ended(2, /two parliaments/), stdout: '' })
})

test.each([
  ['url --charter staging', AT],
  ['url --charter staging', CA],
  ['url --charter staging', { PARLIAMENT_RIGHTS: 'production/rights.json' }],
  ['url --config staging.json', { PARLIAMENT_CHARTER: 'production' }],
  ['token --config staging.json', { PARLIAMENT_URL: 'paxon://citizen:Sesame0123456789@127.0.0.1:2/END' }],
  ['serve --charter staging --print-config', SECRET],
  ['init 127.0.0.1:3 --charter third', SECRET],
])('%s warns of %j', async (line, variables) => {
  expect(await parliament(line, variables)).toMatchObject(ended(0, new RegExp(`warning: .*${Object.keys(variables)}`)))
})

test.each([
  ['url --charter staging', { PARLIAMENT_AT: 'ws://127.0.0.1:1', PARLIAMENT_TLS_CA: 'staging/ca.crt' }],
  ['url --charter staging', { PARLIAMENT_SECRET_FILE: 'copy' }],
  ['url --charter staging', { PARLIAMENT_SECRET_FILE: 'billing' }],
  ['url --charter staging --secret-file production/secret', {}],
  ['url --config staging.json', { PARLIAMENT_CHARTER: './staging/' }],
  ['url --config staging.json --charter staging', { PARLIAMENT_CHARTER: 'production' }],
  ['init 127.0.0.1:4 --charter fourth --secret-file copy', {}],
])('%s says nothing of %j', async (line, variables) => {
  expect(await parliament(line, variables)).toMatchObject({ code: 0, stderr: '' })
})

test("a variable may say where the founders' successors are", async () => {
  const { stdout, stderr } = await parliament('url', { ...AT, PARLIAMENT_CHARTER: 'staging' })
  expect([readUrl(stdout).at, stderr]).toEqual([[AT.PARLIAMENT_AT], ''])
})

test('--dir wins over the addresses of a variable', async () => {
  expect(await parliament('url --dir island', AT)).toMatchObject(ended(2, /no parliament in island/))
})

describe('init', () => {
  test('warns of a host that other clients refuse', async () => {
    expect(await parliament('init my_host.test --charter fifth')).toMatchObject(ended(0, /Java/))
  })

  test.each([
    ['**/*', true],
    ['./ops/', true],
    ['dist/**', false],
  ])('with %s among the files of a package, warns: %s', async (pattern, warns) => {
    const project = mkdtempSync('package-')
    mkdirSync(`${project}/ops`)
    writeFileSync(`${project}/package.json`, JSON.stringify({ files: [pattern] }))
    const result = await parliament(`init 127.0.0.1:1 --charter ${project}/ops/charter`)
    expect(result).toMatchObject(ended(0, warns ? /yarn/ : /^(?!.*yarn)/s))
  })

  test('hides its own folder from git and npm, and never one with files of the user', async () => {
    mkdirSync('project')
    writeFileSync('project/package.json', '{ "name": "project", "version": "1.0.0" }')
    await parliament('init 127.0.0.1:1 --charter project/charter')
    const inProject = (line: string) => execFileSync('sh', ['-ec', line], { cwd: 'project', encoding: 'utf8' })
    expect(inProject('git init -q; git add --dry-run .')).toBe("add 'package.json'\n")
    const packed = inProject('npm pack --dry-run --json --offline --no-update-notifier')
    expect(packed.match(/(?<="path": ")[^"]+/g)).toEqual(['package.json'])
    expect(await parliament('init 127.0.0.1:1 --charter project')).toMatchObject(ended(0, /not hidden/))
    expect(existsSync('project/.gitignore')).toBe(false)
  })
})

test.each([
  ['backup --to late.backup', 'backup'],
  ['law pause', 'pauseLaw'],
] as const)('%s limits the saving of the state only by a --deadline that is given', async (line, method) => {
  const deadlines: unknown[] = []
  for (const flag of [' --deadline 3s', '']) {
    // Each command restores all mocks.
    jest.spyOn(Citizen.prototype, method).mockImplementation((options?: { deadlineMs?: number | undefined }) => {
      deadlines.push(options?.deadlineMs ?? 'none')
      throw new ParliamentError('NO_MAJORITY', 'scripted')
    })
    await parliament(`${line} --at ws://127.0.0.1:1${flag}`)
  }
  expect(deadlines).toEqual([3_000, 'none'])
})
