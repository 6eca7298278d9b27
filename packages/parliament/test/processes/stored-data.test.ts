import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { ACCOUNTS_LEVEL, LATEST_LEVEL } from '@paxon/law'
import { NodeDisk, readLedger } from '@paxon/ledger'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { freePort } from '../../../../testing/processes/machine.js'
import { unpack } from '../../../../testing/processes/releases.js'
import { SINCE_BACKUPS, WITH_DATA } from './released.ts'

/** What releases have stored opens whole: ledgers of the formats from 2 on, snapshots, backups, and a charter. */

interface Stored {
  readonly keys: Readonly<Record<string, { readonly value: string | null; readonly version: number | null }>>
  /** Of the locks that are held. */
  readonly tokens: Readonly<Record<string, number>>
  readonly prefixes?: readonly { readonly prefix: string; readonly limitBytes: number }[]
  /** Increments over HTTP that had an `Idempotency-Key`. */
  readonly repeats?: readonly { readonly request: RequestInit; readonly answer: object }[]
}

const STORED = resolve(__dirname, '../../../../testing/releases')

let island: Cluster
let folder: string
/** A test whose island has a secret puts it here. */
let access: { secret?: string }
beforeEach(() => {
  access = {}
  island = new Cluster({ mode: 'up', access })
  folder = island.folder
})
afterEach(() => island.remove())

const expected = (name: string) => JSON.parse(readFileSync(join(folder, 'expected.json'), 'utf8'))[name]

/** Starts the island. Each priest must have all that was stored, and versions must go on rising. */
async function expectWhole(name: string, ...flags: string[]): Promise<void> {
  const { keys, tokens, prefixes = [], repeats = [] }: Stored = expected(name)
  const { priests } = await island.start(...flags)
  for (const { name: priest, url } of priests) {
    await island.becomes(priest, 'has the latest level', ({ level }) => level === LATEST_LEVEL)
    for (const { request, answer } of repeats)
      expect(await (await fetch(`${url.replace('ws', 'http')}/v1/increment`, request)).json()).toEqual(answer)
    const citizen = island.citizen(priest)
    try {
      const { version } = await citizen.put('written', priest)
      expect(version).toBeGreaterThan(Math.max(...Object.values(keys).map((entry) => entry.version ?? 0)))
      for (const [key, entry] of Object.entries(keys))
        expect(await citizen.get(key, { level: 'at-least', atLeast: version })).toMatchObject({ ...entry, by: priest })
      for (const [lock, token] of Object.entries(tokens))
        expect((await citizen.lockStatus(lock)).holders).toMatchObject([{ token, value: 'ada' }])
      const limits = (await citizen.status()).store?.prefixes ?? []
      expect(limits).toEqual(
        prefixes.length === 0 ? [] : expect.arrayContaining(prefixes.map((limit) => expect.objectContaining(limit))),
      )
    } finally {
      citizen.close()
    }
  }
}

test.each([{ release: '1718b970', level: 2 }, ...SINCE_BACKUPS])(
  'an island of level $level that $release has stored is audited, and goes on',
  async ({ release, level }) => {
    unpack(`${release}-data.tar.gz`, folder)
    renameSync(join(folder, `level-${level}`), island.dir)
    const ledger = readLedger(new NodeDisk(), join(island.dir, 'alpha'))
    const isCut = (ledger?.keptFrom ?? 1) > 1 && ledger?.snapshots.length !== 0
    expect([ledger?.durableState.founding?.format, isCut]).toEqual([level, level >= 3])
    expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
    await expectWhole(`level-${level}`)
  },
)

test.each(SINCE_BACKUPS)('a backup of $release is restored', async ({ release, level }) => {
  const [file, holders] = [`level-${level}.backup`, level === 3 ? 1 : 2]
  unpack(`${release}-data.tar.gz`, folder)
  expect(
    await run('restore', join(folder, file), '--dir', island.dir, '--priests', 'alpha', '--no-secret'),
  ).toMatchObject({
    code: 0,
    said: [{ leases: { count: { holders, keys: 1 } } }],
  })
  await expectWhole(file)
})

interface StoredAccounts {
  readonly accounts: readonly { readonly name: string; readonly secrets: readonly string[] }[]
  /** The secrets of accounts that were removed. */
  readonly removed: readonly string[]
}

// `test.each` refuses an empty list.
for (const { release } of WITH_DATA.filter(({ level }) => level >= ACCOUNTS_LEVEL))
  test.each(['accounts', 'accounts.backup'])(`%s of ${release} has its limits, secrets and updates`, async (stored) => {
    unpack(`${release}-data.tar.gz`, folder)
    const secretFile = join(folder, 'accounts.secret')
    access.secret = readFileSync(secretFile, 'utf8')
    if (stored === 'accounts') renameSync(join(folder, stored), island.dir)
    else {
      const flags = ['--dir', island.dir, '--priests', 'alpha', '--keep-secrets']
      expect(await run('restore', join(folder, stored), ...flags)).toMatchObject({ code: 0 })
    }
    await expectWhole(stored, '--secret-file', secretFile)
    const { accounts, removed }: StoredAccounts = expected(stored)
    const listed = (await island.citizen().accounts.list()).accounts
    expect(listed).toHaveLength(accounts.length)
    for (const { secrets, ...account } of accounts) {
      expect(listed).toContainEqual(expect.objectContaining({ ...account, isRotating: true }))
      for (const service of secrets.map((secret) => island.citizen(undefined, { secret }))) {
        await service.put(`${account.name}/written`, '1')
        await expect(service.put('cfg/a', '1')).rejects.toMatchObject({ code: 'FORBIDDEN' })
      }
    }
    for (const secret of removed)
      await expect(island.citizen(undefined, { secret }).get('a')).rejects.toMatchObject({ code: 'WRONG_SECRET' })
  })

const SINCE_LEVEL_5 = WITH_DATA.map(({ release }) => release)
const lawIn = (file: string) => ['--law', join(STORED, file)]

test.each(SINCE_LEVEL_5)('an island of %s with a law of defineLaw has its state', async (release) => {
  unpack(`${release}-data.tar.gz`, folder)
  renameSync(join(folder, 'defined-law'), island.dir)
  await island.start(...lawIn('accounts-law.js'))
  expect((await run('ask', 'balances', '--dir', island.dir)).said).toEqual([{ result: expected('defined-law') }])
  expect((await run('call', 'add', 'in-ledger', '1', '--dir', island.dir)).said).toEqual([{ result: 9 }])
})

/** Starts a stored island or backup with this law. */
async function expectBalances(release: string, name: string, law: string): Promise<void> {
  unpack(`${release}-data.tar.gz`, folder)
  if (!name.endsWith('.backup')) renameSync(join(folder, name), island.dir)
  else
    expect(
      await run('restore', join(folder, name), '--dir', island.dir, '--priests', 'alpha', '--no-secret'),
    ).toMatchObject({
      code: 0,
    })
  await island.start(...lawIn(law))
  expect((await run('ask', 'balances', '--dir', island.dir)).said).toEqual([{ result: expected(name) }])
}

test.each(['changed-law', 'changed-law.backup'])('%s of 0.5.0 keeps the results of both its laws', async (name) => {
  await expectBalances('0.5.0', name, 'edited-accounts-law.js')
  expect((await run('call', 'add', 'before', '3', '--dir', island.dir)).said).toEqual([{ result: 9 }])
  for (const priest of island.priests)
    await island.becomes(
      priest.name,
      'has both commands in force',
      ({ ownLaw }) => ownLaw?.halted === null && ownLaw.inForce?.join() === 'add,open',
    )
})

test.each(['migrated-law', 'migrated-law.backup'])('%s of 0.6.0 is not migrated again', async (name) => {
  await expectBalances('0.6.0', name, 'migrated-accounts-law.js')
  expect((await run('call', 'add', 'before', '3', '--dir', island.dir)).said).toEqual([{ result: 1_000 }])
})

test.each(SINCE_LEVEL_5)('a charter of %s is served from its folder, with a new CA and port', async (release) => {
  unpack(`${release}-data.tar.gz`, folder)
  const [charter, other, host] = [join(folder, 'charter'), join(folder, 'other'), `127.0.0.1:${await freePort()}`]
  expect(await run('init', host, '--charter', other)).toMatchObject({ code: 0 })
  for (const file of ['ca.crt', 'ca.key']) renameSync(join(other, file), join(charter, file))
  const config = join(charter, 'config.json')
  writeFileSync(config, readFileSync(config, 'utf8').replace(/127\.0\.0\.1:\d+/, host))
  island.spawn('serve', '--charter', charter, '--host', host, '--dir', join(folder, 'served'))
  const { parliament, keys }: Stored & { parliament: string } = expected('served')
  const flags = ['--charter', charter, '--deadline', '25s']
  const entries = Object.entries(keys).flatMap(([key, entry]) => (entry.value === null ? [] : [{ key, ...entry }]))
  expect(await run('list', 'served/', ...flags)).toMatchObject({ code: 0, said: entries })
  expect(await run('status', ...flags)).toMatchObject({ said: [{ parliament, role: 'legislator' }] })
})
