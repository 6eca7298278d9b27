import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { clientPrograms } from '../processes/client-programs.js'

/** The last release whose clients have no names, and whose priests list none. */
const OLD = '0.7.0'
const cluster = new Cluster({ hosts: [{}, { release: OLD }] })
const { programOf, start } = clientPrograms(cluster)

beforeAll(() => cluster.start())
afterAll(() => cluster.remove())

test('an older client is listed without a name, and an older priest is named as too old', async () => {
  await start('-e', programOf("await citizen.get('old')", { release: OLD }))
  const { clients, untold } = await cluster.json('clients')
  const unnamed = {
    name: null,
    host: null,
    pid: null,
    release: null,
    address: expect.stringMatching(/^127\.0\.0\.1:\d+$/),
  }
  expect(clients).toContainEqual(expect.objectContaining({ lastKey: 'old', ...unnamed }))
  expect(untold).toMatchObject([{ priest: 'beta', why: 'too old' }])
})

test('a lock names its holder, but no waiter at an older priest', async () => {
  const pid = await start('-e', programOf("await citizen.acquire('job')", { name: 'hangs' }))
  const citizen = cluster.citizen('beta')
  citizen.acquire('job', { value: 'mine' }).catch(() => {})
  await eventually('it waits', async () => (await citizen.lockStatus('job')).waitingCount === 1)
  const [holders, waiting] = [[{ client: { name: 'hangs', pid } }], [{ value: 'mine', client: null }]]
  expect(await cluster.json('locks')).toMatchObject({ name: 'job', holders, waiting })
  expect(await cluster.json('lock', 'job', '--show')).toMatchObject({ holders, waiters: waiting })
})
