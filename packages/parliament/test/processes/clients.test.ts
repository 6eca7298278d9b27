import { mkdirSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { type ClientList, RELEASE } from '@paxon/wire'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { clientPrograms } from './client-programs.ts'
import { Terminal } from './terminal.ts'

const terminal = Terminal.forEachTest()
const cluster = new Cluster({ count: 2 })
const { programOf, start } = clientPrograms(cluster)

beforeAll(() => cluster.start())
afterAll(() => cluster.remove())

const listed = async () => (await cluster.json('clients')) as unknown as ClientList

test("each of Paxon's own clients has a name, and the table has ended commands only with --all", async () => {
  await cluster.json('put', 'colour', 'green')
  const names = (await listed()).clients.map(({ name }) => name)
  expect(names).toEqual(expect.arrayContaining(['parliament found', 'parliament put']))
  const table = async (...flags: string[]) => (await terminal.run(['clients', ...cluster.target, ...flags])).stdout
  expect(await table()).not.toMatch(/parliament put|has left/)
  expect(await table('--all')).toContain('parliament put')
})

test('a program says its package and script, never its arguments, and nothing if it is told so', async () => {
  const script = join(cluster.folder, 'worker.js')
  writeFileSync(join(cluster.folder, 'package.json'), '\uFEFF{ "name": "billing" }')
  writeFileSync(script, programOf("await citizen.get('script')"))
  const [ofScript, ofText] = await Promise.all([
    start(script, '--password', 'hunter2'),
    start('-e', programOf("await citizen.get('text')"), '/hunter2'),
    start('-e', programOf("await citizen.get('silent')", { name: false })),
  ])
  const { clients, untold } = await listed()
  const [address, host] = [expect.stringMatching(/^127\.0\.0\.1:\d+$/), hostname()]
  const unnamed = { name: null, host: null, pid: null, release: null, address }
  expect(Object.fromEntries(clients.map((client) => [client.lastKey, client]))).toMatchObject({
    script: { name: 'billing/worker.js', pid: ofScript, host, release: RELEASE, address },
    text: { name: 'node', pid: ofText },
    silent: unnamed,
  })
  expect(JSON.stringify(clients)).not.toContain('hunter2')
  expect(untold).toEqual([])
})

test('a program has its own name under pm2, and that of its package after "node ."', async () => {
  const folder = join(cluster.folder, 'app')
  const [script, container] = [join(folder, 'index.js'), join(cluster.folder, 'ProcessContainerFork.js')]
  mkdirSync(folder)
  writeFileSync(join(folder, 'package.json'), '{ "name": "shop" }')
  writeFileSync(script, programOf("await citizen.get('named')"))
  writeFileSync(container, `process.env.pm_exec_path = ${JSON.stringify(script)}; import(process.env.pm_exec_path)`)
  const pids = await Promise.all([start(container), start(folder)])
  const { clients } = await listed()
  expect(pids.map((pid) => clients.find((client) => client.pid === pid)?.name)).toEqual(['shop/index.js', 'shop/app'])
})

test('a lock names its holder and its waiters, also one at another priest', async () => {
  const holder = await start('-e', programOf("await citizen.acquire('job')", { name: 'hangs' }))
  const citizen = cluster.citizen('beta', { name: 'waits' })
  const waiters = (count: number) =>
    eventually('it waits', async () => (await citizen.lockStatus('job')).waitingCount === count || null)
  citizen.acquire('job', { value: 'mine' }).catch(() => {})
  await waiters(1)

  const access = ['--at', cluster.urlOf('alpha'), '--charter', cluster.charter]
  const command = cluster.spawn('lock', 'job', ...access, '--', 'true')
  await waiters(2)
  const holders = [{ value: '', client: { name: 'hangs', pid: holder } }]
  const waiting = [
    { value: 'mine', client: { name: 'waits' } },
    { client: { name: 'parliament lock', pid: command.child.pid } },
  ]
  expect(await cluster.json('locks')).toMatchObject({ name: 'job', holders, waiting })
  expect(await cluster.json('lock', 'job', '--show')).toMatchObject({
    holders,
    waiting: ['mine', `${hostname()}:${command.child.pid}`],
    waiters: waiting,
  })
})
