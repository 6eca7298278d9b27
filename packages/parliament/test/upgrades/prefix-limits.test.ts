import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { LATEST_LEVEL } from '@paxon/law'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run, runShort } from '../../../../testing/processes/command-server.js'
import { haveEnded } from '../../../../testing/processes/machine.js'
import { clientFileOf, THIS_BUILD } from '../../../../testing/processes/releases.js'
import { CitizenProcess } from '../processes/released.js'

/** A parliament of the last release without limits of prefixes is upgraded under load, and then takes one. */

const NAMES = ['alpha', 'beta', 'gamma']
const LIMIT = ['limit', '1MiB', '--prefix', 'logins/']
const PREFIXES = [{ prefix: 'logins/', usedBytes: 1_000_208, limitBytes: 2 ** 20, usedPercent: 95 }]

const last = '86f9fde1'
const releases = ['2527c30', '1718b970', last]
const island = new Cluster({ mode: 'up' })
const others: Cluster[] = []
let citizens: readonly CitizenProcess[] = []
const work = () => Promise.all(citizens.map((each) => each.more(4)))
afterAll(() => Promise.all([island, ...others].map((each) => each.remove())))

async function upgrade(name: string): Promise<void> {
  const old = await island.signal(name, 'SIGTERM')
  await haveEnded([old])
  island.startPriest(name, { flags: ['--god', island.ready.god] })
  await island.catchesUp(name)
  await work()
}

/** Runs a function with a citizen of a release. @returns what it gives, or the code and outcome of its error */
async function asCitizenOf(release: string, call: string): Promise<unknown> {
  const script = `import { Citizen } from '${pathToFileURL(clientFileOf(release))}'
    const citizen = new Citizen({ at: '${island.urlOf('alpha')}' })
    console.log(JSON.stringify(await (${call})(citizen).catch(({ code, outcome }) => ({ code, outcome }))))
    citizen.close()`
  return JSON.parse((await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script])).stdout)
}

test('old and new priests refuse the limit while an old one is left, and limit nothing else', async () => {
  island.release = last
  await island.start('--no-restart')
  island.release = THIS_BUILD
  citizens = [last, THIS_BUILD].map((release, at) => new CitizenProcess(island, release, `of ${at}`))
  const citizen = island.citizen()
  await citizen.put('logins/1', 'x'.repeat(1_000_000)).finally(() => citizen.close())
  const refused = { error: { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringMatching(/level.*logins\//) } }
  expect(await island.run('decree', ...LIMIT)).toMatchObject({ code: 1, said: [refused] })
  for (const name of ['beta', 'gamma']) await upgrade(name)
  for (const name of ['alpha', 'gamma']) {
    expect(await run('decree', ...LIMIT, '--at', island.urlOf(name))).toMatchObject({ code: 1, said: [refused] })
    expect(await island.status(name)).toMatchObject({ level: 4, store: { limitBytes: 2 ** 27 } })
  }
})

test('after the last upgrade it counts the keys from before, and no call has failed', async () => {
  await upgrade('alpha')
  const result = { limit: 2 ** 20, previous: null, used: 1_000_208 }
  expect(await island.run('decree', ...LIMIT)).toMatchObject({ code: 0, said: [{ result }] })
  await work()
  const counted = (await Promise.all(citizens.map((each) => each.stop()))).reduce((sum, each) => sum + each)
  expect((await run('inquire', 'counter', '--dir', island.dir)).said[0]?.value).toBe(`${counted}`)
  const { stdout } = await runShort({ args: ['status', '--dir', island.dir], cwd: process.cwd() })
  expect(stdout).toMatch(/"logins\/" is 95% full .*1 MiB/)
})

test('citizens of all releases get a code that they know from a full prefix, and can read the status', async () => {
  const refused = { code: 'REFUSED_BY_LAW', outcome: 'none' }
  for (const release of releases)
    expect(await asCitizenOf(release, "(c) => c.put('logins/2', 'x'.repeat(100_000))")).toEqual(refused)
  expect(await asCitizenOf(last, '(c) => c.status()')).toMatchObject({
    level: LATEST_LEVEL,
    store: { limitBytes: 2 ** 27 },
  })
})

test('the audit accepts the limit, and a restored and a refounded parliament have it', async () => {
  const file = join(island.folder, 'limited.backup')
  expect(await run('backup', '--to', file, '--dir', island.dir)).toMatchObject({ code: 0 })
  expect(await run('down', '--dir', island.dir)).toMatchObject({ code: 0 })
  expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
  for (const words of [
    ['restore', file],
    ['refound', ...NAMES.map((name) => join(island.dir, name))],
  ]) {
    const other = new Cluster({ mode: 'up' })
    others.push(other)
    expect(await run(...words, '--dir', other.dir, '--priests', 'alpha')).toMatchObject({ code: 0 })
    await other.start()
    const { store } = await other.becomes('alpha', 'has a store', (status) => status.store !== undefined)
    expect(store?.prefixes).toEqual(PREFIXES)
    const removed = await other.run('decree', 'limit', 'none', '--prefix', 'logins/')
    expect(removed).toMatchObject({ code: 0, said: [{ result: { limit: null, previous: 2 ** 20 } }] })
  }
})
