import { once } from 'node:events'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Citizen } from '@paxon/citizen'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { runShort } from '../../../../testing/processes/command-server.ts'
import type { CharterReport } from '../../src/charter-check/report.ts'
import { copyCharter, recipes, runLines } from './charter-steps.ts'

// Three seats and a learner change their secret and their CA under load, by the lines that `charter` prints.

const MACHINES = ['alpha', 'beta', 'gamma', 'delta']
const cluster = new Cluster()
const file = (...path: string[]) => join(cluster.dir, ...path)
const copyTo = (name: string) => copyCharter(cluster.charter, file(`charter-of-${name}`))
const typed = (line: string) => runShort({ args: line.split(' ').slice(1), cwd: file(), deadlineMs: TEST_MS })

async function printed(line: string): Promise<string> {
  const { code, stdout, stderr } = await typed(line)
  if (code !== 0) throw new Error(`${line} ended with ${code}: ${stdout}${stderr}`)
  return stdout.trim()
}
const operator = (words: string) => printed(`parliament ${words} --charter charter`)

/** Waits until exactly these priests are named. */
const reportWith = (named: Record<string, string>) =>
  eventually(
    `a report with ${JSON.stringify(named)}`,
    async () => {
      const { code, stdout } = await typed('parliament charter --charter charter --json')
      const report: CharterReport = JSON.parse(stdout)
      const states = Object.fromEntries(report.priests.map(({ name, state }) => [name, state]))
      const names = [...MACHINES, ...Object.keys(named), ...Object.keys(states)]
      return names.every((name) => states[name] === (named[name] ?? 'same')) ? { code, ...report } : null
    },
    TEST_MS,
  )

async function overHttp(token: string, ca: Buffer) {
  const agent = new Agent({ keepAlive: true, ca })
  const headers = { authorization: `Bearer ${token}`, 'user-agent': 'cron' }
  const put = async (key: string, value: string) => {
    const url = `${cluster.urlOf('beta').replace('wss:', 'https:')}/v1/keys/${key}?deadlineMs=60000`
    const [response] = await once(request(url, { method: 'PUT', agent, headers }).end(value), 'response')
    await once(response.resume(), 'end')
    if (response.statusCode !== 200) throw new Error(`HTTP ${response.statusCode}`)
  }
  return { put, close: () => agent.destroy() }
}

/** Writes all the time, with what it was last given. */
function service(name: string) {
  let connect: () => Promise<{ put(key: string, value: string): Promise<unknown>; close(): void }>
  let isRunning = false
  let ended = Promise.resolve()
  const stop = () => {
    isRunning = false
    return ended
  }
  const restart = async () => {
    await stop()
    const client = await connect()
    await client.put(`load/${name}`, 'first')
    isRunning = true
    const write = async () => {
      // The pause leaves the processor to the priests.
      for (; isRunning; await sleep(50)) await client.put(`load/${name}`, 'more')
    }
    ended = write()
      .catch((error) => void failures.push(`${name}: ${error}`))
      .finally(() => client.close())
  }
  const give = async (line: string) => {
    const [access, ca] = [await printed(line), readFileSync(file('charter/ca.crt'))]
    connect = () => (name === 'cron' ? overHttp(access, ca) : Citizen.connect(access, { name, deadlineMs: 60_000 }))
    await restart()
  }
  return { stop, restart, give }
}

const failures: string[] = []
const FIRST_LINES = {
  admin: 'url',
  shop: 'account url shop',
  mail: 'account url mail',
  billing: 'url --for billing',
  cron: 'token --for shop',
}
const services = new Map(Object.keys(FIRST_LINES).map((name) => [name, service(name)]))
const stopAll = () => Promise.all([...services.values()].map(({ stop }) => stop()))
const restartAll = () => Promise.all([...services.values()].map(({ restart }) => restart()))
const nameIn = (label: string) => label.split(' (')[0] ?? ''

beforeAll(async () => {
  await cluster.addHosts(...MACHINES.map((name) => ({ name, charter: file(`charter-of-${name}`) })))
  await operator(
    `init ${MACHINES.slice(0, 3)
      .map((name) => cluster.hostOf(name))
      .join(' ')}`,
  )
  writeFileSync(file('charter/billing.secret'), 'the secret of the entry billing')
  writeFileSync(file('charter/rights.json'), '{ "billing": { "secretFiles": ["billing.secret"], "write": ["load/"] } }')
  for (const name of MACHINES) {
    copyTo(name)
    cluster.startPriest(name, { flags: name === 'delta' ? ['--no-seat'] : [] })
  }
  await operator('found --deadline 60s')
  for (const name of ['shop', 'mail']) await operator(`account add ${name} --write load/`)
  await eventually('the learner', async () => (await operator('roll')).includes('delta'))
  for (const [name, words] of Object.entries(FIRST_LINES))
    await services.get(name)?.give(`parliament ${words} --charter charter`)
})
afterAll(async () => {
  await stopAll()
  await cluster.remove()
})

/** One copy is forgotten at first. */
async function take(lines: string, forgotten: string) {
  await runLines(lines, file())
  for (const name of MACHINES) if (name !== forgotten) copyTo(name)
  expect(await reportWith({ [forgotten]: 'differs' })).toMatchObject({ code: 7, next: [] })
  await restartAll()
  copyTo(forgotten)
  const report = await reportWith({})
  await restartAll()
  return report
}

async function nextLines(): Promise<string> {
  const text = await operator('charter --wait 60s')
  expect(text).not.toMatch(/[\da-f]{32}|paxon:\/\//)
  return text.split('\n\n').find((paragraph) => paragraph.startsWith('#')) ?? ''
}

test(
  'no call fails while the secret and the CA change, and whatever was forgotten is named',
  async () => {
    expect(await reportWith({})).toMatchObject({ code: 0, next: [], config: null })
    expect(await take(recipes().secret + recipes().authority, 'alpha')).toMatchObject({ code: 0, oldSecretUsers: [] })

    expect(await take(await nextLines(), 'delta')).toMatchObject({ code: 7, next: [] })
    await services.get('mail')?.stop()
    const connectedIn = ({ oldSecretUsers }: CharterReport) =>
      oldSecretUsers.flatMap(({ label, isConnected }) => (isConnected ? nameIn(label) : [])).sort()
    const { oldSecretUsers, mustTrust } = await eventually('three clients', async () => {
      const report = await reportWith({})
      return String(connectedIn(report)) === 'admin,cron,shop' ? report : null
    })
    expect(oldSecretUsers.find(({ account }) => account === 'mail')).toMatchObject({
      isConnected: false,
      hasMoved: false,
    })
    expect(oldSecretUsers.map(({ label }) => nameIn(label))).not.toContain('parliament charter')
    expect(mustTrust?.http.map(nameIn)).toEqual(['cron'])
    for (const command of ['status', 'health --wait 60s'])
      await eventually(command, async () => (await operator(command)).includes('3 connected clients have the old'))
    for (const { label, line } of oldSecretUsers) await services.get(nameIn(label))?.give(line)
    for (const { name, line } of mustTrust?.entries ?? []) await services.get(name)?.give(line)

    const ending = await nextLines()
    const moved = (await reportWith({})).oldSecretUsers.filter(({ label }) => services.has(nameIn(label)))
    expect(moved.map(({ hasMoved }) => hasMoved)).toEqual([true, true, true, true])
    expect(await take(ending, 'beta')).toMatchObject({ code: 0, secret: 'settled', oldSecretUsers: [] })
    expect(await take(await nextLines(), 'gamma')).toMatchObject({ code: 0, authority: 'settled', next: [] })
    await stopAll()
    expect(failures).toEqual([])
  },
  4 * TEST_MS,
)

test('after a theft during a change, a copy that leaves the stolen secrets behind is noticed', async () => {
  await runLines(recipes().secret, file())
  MACHINES.forEach(copyTo)
  await runLines(recipes().theft, file())
  cpSync(cluster.charter, file('charter-of-alpha'), { recursive: true })
  MACHINES.slice(1).forEach(copyTo)
  await eventually('two secrets too many', async () => {
    const [alpha] = (await reportWith({ alpha: 'differs' })).priests
    return /2 secrets/.test(String(alpha?.reasons))
  })
  copyTo('alpha')
  expect(await nextLines()).toBe('')
})
