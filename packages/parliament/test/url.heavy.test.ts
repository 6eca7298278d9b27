import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'
import { TestParliament } from '@paxon/simulator'
import { type ParliamentUrl, readUrl } from '@paxon/wire'
import { parse } from 'yaml'
import { Authority } from '../../../testing/messenger/authority.ts'
import { COMMANDS } from '../src/command-list.ts'
import type { Command } from '../src/define-command.ts'
import { runCommand } from '../src/run-command.ts'
import { godSettings } from '../src/settings/god.ts'
import { citizenSettings } from '../src/settings/priests.ts'
import { parliament, type Variables, withVariables, workInTemporaryFolder } from './in-process.ts'

// `parliament url`, and how commands take a URL. No command here reaches a priest.

const read = (path: string) => readFileSync(join('charter', path), 'utf8')
const FOUNDERS = ['wss://127.0.0.1:1', 'wss://[::1]:2']
const BILLING = 'Sesame of billing, the new one'
const other = new Authority()

const writeRights = (...secretFiles: string[]) =>
  writeFileSync('charter/rights.json', JSON.stringify({ billing: { secretFiles, write: ['billing/'] } }))

/** It is asked for the accounts, and hangs up. */
const noPriest = createServer((socket) => socket.destroy())
const askingNoPriest = () => `--at ws://127.0.0.1:${(noPriest.address() as AddressInfo).port} --deadline 50ms`

workInTemporaryFolder()
afterAll(() => noPriest.close())
beforeAll(async () => {
  await new Promise<void>((listens) => noPriest.listen(0, '127.0.0.1', listens))
  await parliament('init 127.0.0.1:1 [::1]:2')
  appendFileSync('charter/ca.crt', other.cert)
  writeFileSync('charter/old', 'Sesame of billing, the old one')
  writeFileSync('charter/new', `${BILLING}\r\n`)
  writeFileSync('charter/accepted-old', 'Sesame of the parliament, the old one')
})

describe('parliament url', () => {
  test("in god's container prints the host's addresses without asking a priest, unless the user names others", async () => {
    const file = readFileSync(join(__dirname, '../../../docker-compose.yml'), 'utf8')
    const { PARLIAMENT_AT, PARLIAMENT_PUBLISHED_AT } = parse(file, { merge: true }).services.god.environment
    const addressesOf = async (line: string, at = PARLIAMENT_AT) =>
      readUrl((await parliament(line, { PARLIAMENT_AT: at, PARLIAMENT_PUBLISHED_AT })).stdout.trim()).at
    expect(await addressesOf('url')).toEqual([1, 2, 3, 4, 5].map((place) => `ws://127.0.0.1:470${place}`))
    // An override file that publishes other ports sets this variable.
    expect(await addressesOf('url', 'ws://127.0.0.1:5')).toEqual(['ws://127.0.0.1:5'])
    expect(await addressesOf('url --at ws://alpha:4701')).toEqual(['ws://alpha:4701'])
    expect(await addressesOf('url --at ws://a:5 --published-at ws://a:5=ws://b:6')).toEqual(['ws://b:6'])
    expect((await parliament('url --at ws://a:5 --published-at ws://b:6')).stderr).toContain('write pairs')
  })

  test('has the founders, the secret and every certificate of a charter, and no key that is among them', async () => {
    const ca = read('ca.crt')
    writeFileSync('with-key.pem', read('ca.key') + ca)
    for (const flags of ['', ' --tls-ca with-key.pem']) {
      const { stdout } = await parliament(`url --charter charter${flags}`)
      expect(readUrl(stdout)).toEqual({ at: FOUNDERS, secret: read('secret').trim(), ca })
    }
  })

  test('gives an entry its last secret', async () => {
    writeRights('old', 'new')
    const { stdout } = await parliament('url --charter charter --for billing')
    expect(readUrl(stdout).secret).toBe(BILLING)
    expect(stdout).not.toContain(read('secret').trim())
  })

  test.each([
    ['--charter charter --for billing', ['secret'], /billing/],
    ['--charter charter --for billing', ['accepted-old'], /billing/],
    ['--charter charter --for billing', [], /has no secret/],
    ['--charter charter --for biling AT', ['new'], /did you mean billing/],
    ['--charter charter --for constructor AT', ['new'], /has no entry/],
    ['--charter charter --for=', ['new'], /has no entry ""/],
    ['AT --secret-file charter/secret --for billing', ['new'], /give --charter, or --rights/],
    ['--secret-file charter/secret', [], /there is no parliament/],
  ])("%s, with the files %j, prints no URL rather than one with the parliament's secret", async (flags, files, why) => {
    writeRights(...files)
    expect(await parliament(`url ${flags.replace('AT', askingNoPriest())}`)).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringMatching(why),
    })
  })
})

test('parliament token gives an entry the token of its last secret, and never that of the parliament', async () => {
  writeRights('old', 'new')
  expect((await parliament('token --charter charter --for billing')).stdout).toBe(`${httpToken(BILLING)}\n`)
  for (const flags of [
    `--charter charter --for biling ${askingNoPriest()}`,
    '--secret-file charter/secret --for billing',
  ])
    expect(await parliament(`token ${flags}`)).toMatchObject({ code: 2, stdout: '' })
})

const WHOLE = 'paxon://citizen:Sesame0123456789@127.0.0.1:1/END'

test.each([
  'get a --at URL',
  'get a --dir URL',
  'get a --charter URL',
  'get a --secret-file URL',
  'get a --config URL',
  'get a --deadline URL',
  'get a --url URL.',
  'get a --url URL --url URL',
  'get a --urk=URL',
  'get a URL',
  'get a --json --dir URL',
  'down --god URL',
  'audit URL',
  'URL',
  'get --help',
  'priest --print-config',
])('"parliament %s" does not show the secret of a URL, nor of one that is cut off', async (line) => {
  for (const url of [WHOLE, WHOLE.slice(0, WHOLE.indexOf('@'))]) {
    const variables = /help|print/.test(line) ? { PARLIAMENT_URL: url } : {}
    const { stdout, stderr } = await parliament(line.replaceAll('URL', url), variables)
    expect(stdout + stderr).not.toBe('')
    expect(stdout + stderr).not.toContain('Sesame')
  }
})

test('every command that takes a charter to connect takes a URL before it', async () => {
  const commands = (await Promise.all(COMMANDS.map(({ load }) => load()))).flat()
  const without = commands.filter(({ settings }) => {
    const names = Object.keys(settings)
    return settings.charter?.supply !== undefined && !names.slice(0, names.indexOf('charter')).includes('url')
  })
  expect(without.map(({ usage }) => usage)).toEqual(['url'])
})

describe('beside a URL', () => {
  async function valuesOf(settings: Command['settings'], flags: Variables, variables: Variables) {
    let found: unknown
    const note: Command['run'] = async ({ values }) => {
      found = values
      return 0
    }
    await withVariables(variables, () =>
      runCommand({ usage: 'try', describe: '', examples: [], settings, run: note }, flags),
    )
    return found
  }
  const url: ParliamentUrl = { at: ['wss://127.0.0.1:1'], secret: 'Sesame0123456789' }
  const set = { PARLIAMENT_URL: WHOLE }

  test.each<[Variables, Variables, object]>([
    [{}, { PARLIAMENT_URL: `"${WHOLE}"\r` }, { url, at: url.at }],
    [{ at: 'ws://near:2' }, set, { url, at: ['wss://near:2'] }],
    [{ 'secret-file': 'mine' }, set, { 'secret-file': 'mine' }],
    [{ dir: 'island' }, set, { url: null, at: null }],
    [{ charter: 'charter' }, set, { url: null, at: FOUNDERS }],
    [{ url: WHOLE }, { PARLIAMENT_AT: 'ws://b:2', PARLIAMENT_SECRET_FILE: 'all' }, { at: url.at, 'secret-file': null }],
    [{ url: WHOLE }, { PARLIAMENT_CHARTER: 'charter' }, { at: url.at, 'secret-file': null, 'tls-ca': null }],
  ])('a flag counts more than a variable: %j with %j', async (flags, variables, values) => {
    expect(await valuesOf(citizenSettings, flags, variables)).toMatchObject(values)
  })

  test('a charter from the same place is refused, since it may be of another parliament', async () => {
    const both = valuesOf(citizenSettings, {}, { ...set, PARLIAMENT_CHARTER: 'charter' })
    await expect(both).rejects.toThrow('PARLIAMENT_URL and PARLIAMENT_CHARTER both name a parliament')
  })

  test('the god of an island that is there gets the commands to god, unless the URL is a flag', async () => {
    expect(await valuesOf(godSettings, {}, set)).toMatchObject({ god: url.at })
    writeFileSync('island.json', '{}')
    expect(await valuesOf(godSettings, {}, { ...set, PARLIAMENT_DIR: '.' })).toMatchObject({ god: null, url })
    expect(await valuesOf(godSettings, { url: WHOLE }, { PARLIAMENT_DIR: '.' })).toMatchObject({ god: url.at })
  })
})

test('a TestParliament has a URL', async () => {
  const tested = await TestParliament.start({ priests: 1 })
  const citizen = new Citizen(tested.url)
  try {
    expect(await citizen.status()).toMatchObject({ name: 'alpha' })
  } finally {
    citizen.close()
    await tested.stop()
  }
})
