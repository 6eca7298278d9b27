import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'
import { readUrl } from '@paxon/wire'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { freePorts } from '../../../../testing/processes/machine.js'
import { LAST } from '../../../../testing/processes/releases.js'
import { outcomesOf, tried } from './limited-rights.ts'
import { RecordingProxy } from './recording-proxy.ts'
import { releasedService } from './released.ts'
import { Terminal } from './terminal.ts'

jest.setTimeout(TEST_MS)

const RELEASE = LAST.release
const BILLING = ['billing', '--write', 'billing/', '--read', 'cfg/']
const FAILED = { code: expect.any(String), message: expect.any(String) }
const SOON = { deadlineMs: 1_000 }

let terminal: Terminal
let cluster: Cluster
let proxy: RecordingProxy
beforeEach(() => {
  terminal = new Terminal()
  proxy = new RecordingProxy()
})
afterEach(async () => {
  proxy.close()
  await Promise.all([cluster.remove(), terminal.clear()])
})

const parliament = (...words: string[]) => terminal.run([...words, ...cluster.target])
const account = (...words: string[]) => parliament('account', ...words)
const secretIn = (url: string) => readUrl(url).secret ?? ''

async function urlFrom(...words: string[]): Promise<string> {
  const printed = await parliament(...words)
  expect(printed).toMatchObject({ code: 0, stdout: expect.stringMatching(/^paxon\S+\n$/) })
  return printed.stdout.trim()
}

const service = (options: object) => releasedService(cluster, RELEASE, options)

const filesIn = (folder: string) =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((file) => join(folder, file))
    .filter((file) => statSync(file).isFile())

test('the life of an account with a released client leaves its secrets in no file', async () => {
  cluster = new Cluster()
  await cluster.start('--log-level', 'debug')
  const first = await urlFrom('account', 'add', ...BILLING)
  expect(await urlFrom('url', '--for', 'billing')).toBe(first)
  expect((await parliament('token', '--for', 'billing')).stdout).toBe(`${httpToken(secretIn(first))}\n`)
  expect(await parliament('url', '--for', 'biling')).toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringMatching(/mean billing/),
  })
  expect(await terminal.run(['account', 'remove', 'billing', '--url', first])).toMatchObject({ code: 1 })
  const old = service({ url: first, name: 'old worker' })
  expect(await old('put', 'billing/a', '1')).toEqual({})
  expect(await old('put', 'cfg/a', '1')).toMatchObject({ code: 'FORBIDDEN' })

  const second = await urlFrom('account', 'rotate', 'billing')
  expect(await account('rotate', 'billing')).toMatchObject({
    stdout: `${second}\n`,
    stderr: expect.stringContaining('not new'),
  })
  const fresh = service({ url: second })
  expect([await old('get', 'billing/a'), await fresh('get', 'billing/a')]).toEqual([{ value: '1' }, { value: '1' }])
  const listed = (await account()).stdout
  expect(listed).toMatch(/^billing may write "billing\/" and read "cfg\/".*older secret: old worker/s)
  expect(await account('rotate', 'billing', '--finish')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('old worker'),
  })
  await old.program.stop()
  const [, advised = ''] = /until "parliament (.*)"/.exec(listed) ?? []
  await eventually('the end of the rotation', async () => (await terminal.run(advised.split(' '))).code === 0)
  expect((await terminal.run(advised.split(' '))).stderr).toContain('no rotation to finish')
  expect(await service({ url: first })('get', 'billing/a')).toMatchObject({ code: 'WRONG_SECRET' })

  expect((await account('set', 'billing', '--bandwidth', '1KiB')).stdout).toContain('at most 1 KiB a second')
  expect(await fresh('put', 'billing/a', 'x'.repeat(500_000))).toEqual({})
  const limited = await fresh('put', 'billing/a', '2', SOON)
  expect(limited).toEqual({ code: 'OVERLOADED', message: expect.stringContaining('1024 bytes') })
  expect((await account('set', 'billing', '--bandwidth', 'none', '--read', 'cfg/,job')).stderr).toContain('"job-old/a"')
  expect(await fresh('put', 'billing/a', '3')).toEqual({})

  const backup = join(cluster.folder, 'the.backup')
  await cluster.json('backup', '--to', backup)
  expect(await account('remove', 'billing')).toMatchObject({ code: 0, stderr: '' })
  expect(await fresh('get', 'billing/a', SOON)).toEqual(FAILED)
  const restored = await parliament('restore', backup, '--dir', join(cluster.folder, 'restored'), '--new-secrets')
  expect(restored.stdout).toContain('with the rights that they had then: billing')

  await cluster.stop()
  const secrets = [first, second].map(secretIn)
  const forms = secrets.flatMap((secret) => {
    const bytes = Buffer.from(secret, 'hex')
    return [secret, httpToken(secret), bytes, bytes.toString('base64url')]
  })
  const having = (form: string | Buffer) => filesIn(cluster.folder).filter((file) => readFileSync(file).includes(form))
  expect(forms.flatMap(having)).toEqual([])
  // The search does look into logs, ledgers and backups.
  expect(having('cfg/').join()).toMatch(/(?=.*alpha\.log)(?=.*disk-of-beta)(?=.*the\.backup)(?=.*restored)/)
})

test('a rotation beside a released priest names the job that has left', async () => {
  cluster = new Cluster({ hosts: [{}, {}, { release: RELEASE }] })
  await cluster.start()
  const first = await urlFrom('account', 'add', ...BILLING)
  await cluster.json('decree', 'limit', '1MiB', '--prefix', 'billing/')
  await urlFrom('account', 'rotate', 'billing')
  const job = releasedService(cluster, RELEASE, {
    ...cluster.access,
    secret: secretIn(first),
    at: cluster.urlOf('alpha'),
    name: 'cron',
  })
  expect(await job('put', 'billing/a', '1')).toEqual({})
  await job.program.stop()
  await eventually('the job has left', async () => (await account()).stdout.includes('no client is connected'))
  expect((await account()).stdout).toMatch(
    /quota of "billing\/" is 0% full.*older secret, \d+ s ago: cron .* at alpha/s,
  )
  expect(await account('rotate', 'billing', '--finish')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('cron'),
  })
  expect((await account('set', 'billing', '--read', 'jobs/')).stdout).toMatch(/lost .*read "cfg\/"/)
})

test('--rate and --bandwidth set the limits of an account, and none lifts only its own limit', async () => {
  cluster = new Cluster({ count: 1 })
  await cluster.start()
  const accountAfter = async (...words: string[]) => JSON.parse((await account(...words, '--json')).stdout).account
  const limits = ['--rate', '100', '--bandwidth', '20KiB']
  expect(await accountAfter('add', ...BILLING, ...limits)).toMatchObject({ rate: 100, bandwidth: 20_480 })
  expect(await accountAfter('set', 'billing', '--rate', '10')).toMatchObject({ rate: 10, bandwidth: 20_480 })
  expect(await accountAfter('set', 'billing', '--rate', 'none')).toMatchObject({ rate: null, bandwidth: 20_480 })
  expect(await account('set', 'billing', '--rate', '0')).toMatchObject({ code: 2 })
})

test('a released client has the rights of an account as those of an entry', async () => {
  cluster = new Cluster({ mode: 'up', count: 1, access: { secret: 'open-sesame-for-all' } })
  writeFileSync(terminal.path('secret'), 'open-sesame-for-all')
  writeFileSync(terminal.path('entry'), 'open-sesame-for-billing')
  writeFileSync(terminal.path('rights.json'), JSON.stringify({ billing: { secretFiles: ['entry'], read: [''] } }))
  await cluster.start('--secret-file', terminal.path('secret'), '--rights', terminal.path('rights.json'))
  expect(await account('add', ...BILLING)).toMatchObject({ code: 2, stdout: '' })
  const { stdout, stderr } = await account('add', ...BILLING, '--secret-file', 'secret')
  expect(stderr).toContain('the rights file of alpha has an entry billing too')
  expect(await parliament('clients', '--secret-file', 'entry')).toMatchObject({ code: 1, stdout: '' })
  const own = await terminal.run(['clients', '--url', stdout.trim()])
  expect(own).toMatchObject({ code: 0, stdout: expect.stringContaining('account billing') })
  expect(await tried(RELEASE, secretIn(stdout), cluster.urlOf('alpha'))).toEqual(outcomesOf('FORBIDDEN', 'FORBIDDEN'))
})

test('a removal holds at a priest that is frozen or cut off', async () => {
  // The others reach gamma through the proxy, and its own client reaches it directly.
  await proxy.open()
  cluster = new Cluster({ hosts: [{}, {}, { address: proxy.at }] })
  await cluster.init()
  const [port = 0] = await freePorts(1)
  proxy.target = port
  for (const name of ['alpha', 'beta']) cluster.startPriest(name)
  cluster.startPriest('gamma', { flags: ['--listen', `127.0.0.1:${port}`] })
  await cluster.found()
  await removeBehindGamma('frozen', port)
  await removeBehindGamma('cut off', port)
})

/** @param port at which gamma listens, behind the proxy */
async function removeBehindGamma(how: 'frozen' | 'cut off', port: number): Promise<void> {
  const gamma = cluster.processOf('gamma')
  await cluster.citizen().preside('alpha')
  const secret = secretIn(await urlFrom('account', 'add', ...BILLING))
  const atGamma = { ...cluster.access, at: `wss://127.0.0.1:${port}`, learn: false }
  const billing = service({ ...atGamma, secret })
  expect(await billing('put', 'billing/a', 'before')).toEqual({})
  expect(await billing('get', 'billing/a', { level: 'local' })).toEqual({ value: 'before' })

  cluster.lagging = ['gamma']
  if (how === 'frozen') gamma.kill('SIGSTOP')
  else {
    proxy.target = null
    proxy.cut()
  }
  expect(await account('remove', 'billing')).toMatchObject({ code: 0, stderr: expect.stringMatching(/gamma did not/) })
  const admin = cluster.citizen('alpha')
  await admin.put('billing/a', 'later')
  const calls = (options: object) =>
    Promise.all([billing('put', 'billing/a', 'stolen', options), billing('get', 'billing/a', options)])
  if (how === 'cut off') {
    expect(await calls(SOON)).toEqual([FAILED, FAILED])
    // It does not know of the removal, and shows what it had.
    expect(await billing('get', 'billing/a', { level: 'local' })).toEqual({ value: 'before' })
  }
  const waiting = calls({ deadlineMs: 3_000 })
  proxy.target = port
  gamma.kill('SIGCONT')
  cluster.lagging = []
  await cluster.inStep()
  await gamma.line('"event":"account removed"')
  expect(await waiting).toEqual([FAILED, FAILED])
  expect(await service({ ...atGamma, secret })('get', 'billing/a')).toMatchObject({ code: 'WRONG_SECRET' })
  expect((await admin.get('billing/a')).value).toBe('later')
}

test('a released client logs in with the 64 oldest accounts, and is told to upgrade for the others', async () => {
  cluster = new Cluster({ hosts: [{}] })
  await cluster.start()
  const { accounts } = cluster.citizen()
  const urls: string[] = []
  // Each new name sorts before the earlier ones.
  const add = async () => urls.push((await accounts.add(`team${199 - urls.length}`, { write: [''] })).url)
  while (urls.length < 64) await add()
  const admin = service({ url: await urlFrom('url') })
  expect(await admin('accounts.set', 'team136', { rate: 50 })).toEqual({})
  await add()
  expect(await admin('accounts.list')).toEqual({ code: 'BAD_REQUEST', message: expect.stringContaining('upgrade') })
  expect(await service({ url: urls[63] })('put', 'a', '1')).toEqual({})
  const refused = { code: 'WRONG_SECRET', message: expect.stringContaining('upgraded') }
  expect(await service({ url: urls[64] })('put', 'a', '2')).toEqual(refused)
  expect(await terminal.run(['put', 'a', '3', '--url', urls[64]])).toMatchObject({ code: 0 })
  await accounts.remove('team199')
  expect(await service({ url: urls[64] })('get', 'a')).toEqual({ value: '3' })
})

test('a backup host and a person on call work without the main secret, and a released client keeps their rights', async () => {
  cluster = new Cluster()
  await cluster.start()
  const billing = await urlFrom('account', 'add', ...BILLING)
  const [backups, ada] = [
    await urlFrom('account', 'add', 'backups', '--backup'),
    await urlFrom('account', 'add', 'ada', '--operate'),
  ]
  const admin = service({ url: await urlFrom('url') })
  for (const name of ['backups', 'ada']) expect(await admin('accounts.set', name, { rate: 500 })).toEqual({})
  const as = (url: string, ...words: string[]) => terminal.run([...words, '--url', url])
  const works = async (url: string, words: string[], shown = '') =>
    expect({ words, ...(await as(url, ...words)) }).toMatchObject({ code: 0, stdout: expect.stringContaining(shown) })
  const { token } = await cluster.citizen(undefined, { secret: secretIn(billing) }).acquire('billing/job')

  await works(backups, ['backup', '--to', 'backups', '--keep', '2', '--if-older', '1d'])
  expect(readdirSync(terminal.path('backups')).filter((file) => file.includes('backup'))).toHaveLength(1)
  const { president } = await cluster.citizen().status()
  await eventually('the ledger has the date of the backup', async () => {
    const { decrees = [] } = await Citizen.glance(cluster.citizen(), {})
    return decrees.some(([, text]) => text === 'a backup was stored')
  })

  await works(ada, ['health'])
  await works(ada, ['status'], 'operate')
  await works(ada, ['clients'], 'account billing')
  await works(ada, ['locks'], 'billing/job')
  await works(ada, ['decree', 'limit', '2MiB', '--prefix', 'billing/'])
  await works(ada, ['account', 'set', 'billing', '--rate', '10'], '10 writes')
  await works(ada, ['account', 'list'], 'backups may make backups')
  await works(ada, ['unlock', 'billing/job', '--token', `${token}`])
  await works(ada, ['preside', `${cluster.names.find((name) => name !== president)}`])
  const forbidden = { stdout: expect.stringContaining('FORBIDDEN') }
  expect(await as(ada, 'account', 'url', 'billing', '--json')).toMatchObject(forbidden)
  expect((await account('set', 'ada', '--no-operate')).stdout).toContain('has lost its right to operate')
  expect(await as(ada, 'account', 'list', '--json')).toMatchObject(forbidden)
})
