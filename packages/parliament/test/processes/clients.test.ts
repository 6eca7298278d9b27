import { writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type ClientList, RELEASE } from '@paxon/wire'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'

const OLD = '0.7.0'
const cluster = new Cluster({ hosts: [{}, { release: OLD }] })

beforeAll(() => cluster.start())
afterAll(() => cluster.remove())

const listed = async () => (await cluster.json('clients')) as unknown as ClientList

/** The text of a program that stays with alpha, and says `done` after this work. */
function programOf(work: string, { release = cluster.release, name = undefined as unknown } = {}) {
  const options = { at: cluster.urlOf('alpha'), learn: false, ...cluster.access, name }
  return `import(${JSON.stringify(pathToFileURL(clientFileOf(release)))}).then(async ({ Citizen }) => {
    const citizen = new Citizen(${JSON.stringify(options)}); ${work}; console.log('done') })`
}

async function start(...words: string[]) {
  const started = cluster.launch([process.execPath, ...words])
  await started.line('done')
  return started.child.pid
}

test('a program says its package and script, never its arguments, and nothing if it is told so', async () => {
  const script = join(cluster.folder, 'worker.js')
  writeFileSync(join(cluster.folder, 'package.json'), '\uFEFF{ "name": "billing" }')
  writeFileSync(script, programOf("await citizen.get('script')"))
  const [ofScript, ofText] = await Promise.all([
    start(script, '--password', 'hunter2'),
    start('-e', programOf("await citizen.get('text')"), '/hunter2'),
    start('-e', programOf("await citizen.get('silent')", { name: false })),
    start('-e', programOf("await citizen.get('old')", { release: OLD })),
  ])
  const { clients, untold } = await listed()
  const [address, host] = [expect.stringMatching(/^127\.0\.0\.1:\d+$/), hostname()]
  const unnamed = { name: null, host: null, pid: null, release: null, address }
  expect(Object.fromEntries(clients.map((client) => [client.lastKey, client]))).toMatchObject({
    script: { name: 'billing/worker.js', pid: ofScript, host, release: RELEASE, address },
    text: { name: 'node', pid: ofText },
    silent: unnamed,
    old: unnamed,
  })
  expect(JSON.stringify(clients)).not.toContain('hunter2')
  expect(untold).toMatchObject([{ priest: 'beta', why: 'too old' }])
})

test('a lock names its holder and its waiters, and one at an older priest is not known', async () => {
  const holder = await start('-e', programOf("await citizen.acquire('job')", { name: 'hangs' }))
  const citizen = cluster.citizen('beta')
  const waiters = (count: number) =>
    eventually('it waits', async () => (await citizen.lockStatus('job')).waitingCount === count || null)
  citizen.acquire('job', { value: 'mine' }).catch(() => {})
  await waiters(1)

  const access = ['--at', cluster.urlOf('alpha'), '--charter', cluster.charter]
  const command = cluster.spawn('lock', 'job', ...access, '--', 'true')
  await waiters(2)
  const holders = [{ value: '', client: { name: 'hangs', pid: holder } }]
  const waiting = [{ value: 'mine', client: null }, { client: { name: 'parliament lock', pid: command.child.pid } }]
  expect(await cluster.json('locks')).toMatchObject({ name: 'job', holders, waiting })
  expect(await cluster.json('lock', 'job', '--show')).toMatchObject({
    holders,
    waiting: ['mine', `${hostname()}:${command.child.pid}`],
    waiters: waiting,
  })
})
