import { NodeDisk } from '@paxon/ledger'
import type { Connection } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import { CITIZEN_FRAME_BYTES_MAX, encodeReplies } from '@paxon/wire'
import { legislator } from '../../../../testing/wire/status.ts'
import { hasPriest } from '../../src/island/folders.ts'
import { requireNoCopyRunning, requireOneParliament, requireSameSecret } from '../../src/island/priest-checks.ts'
import { ALPHA, BETA, settled, World } from '../world.ts'

const OURS = 'a'.repeat(32)
const THEIRS = 'b'.repeat(32)
const DELTA = nameOf('delta')

let world: World
beforeEach(() => {
  world = new World()
})

function listen(port: number, onConnection: (connection: Connection) => void): void {
  const citizen = { maxFrameBytes: CITIZEN_FRAME_BYTES_MAX, maxConnections: 8, onConnection }
  world.network('here').listen({ host: 'here', port, doors: { citizen }, onGet: () => null }, () => {})
}

/** Runs a priest that answers with its parliament as it is when it is asked. */
function run(port: number, parliament: () => string | null): void {
  listen(port, (connection) => {
    connection.onFrame = () =>
      connection.send(
        encodeReplies([
          { type: 'welcome', version: 5, parliament: parliament(), name: ALPHA, president: null, priests: {} },
          { type: 'status', id: 1, status: legislator(ALPHA, { state: 'catching up' }) },
        ]),
      )
  })
}

const access = () => ({ network: world.network(), clock: world.clock, randomHex: world.randomHex })

describe('before priests are started that listened on ports 4701 and 4702', () => {
  const check = (runningHere: readonly string[] = []) => {
    const urls = ['ws://here:4701', 'ws://here:4702']
    const isRunningHere = (name: string) => runningHere.includes(name)
    return settled(world, requireNoCopyRunning({ dir: 'd', parliament: OURS, urls, isRunningHere }, access()))
  }
  const refusedFor = (url: string) => ({
    code: 'USAGE',
    message: expect.stringContaining(`are running at ${url} from another`),
  })

  test('the same priests must not run from another folder: the error says where they do', async () => {
    run(4702, () => OURS)
    expect((await check()).error).toMatchObject(refusedFor('ws://here:4702'))
    expect((await check([BETA, DELTA])).error).toMatchObject(refusedFor('ws://here:4702'))
  })

  test('a priest that is still opening its ledger is asked again', async () => {
    let parliament: string | null = null
    run(4701, () => parliament)
    world.clock.after(3_000, () => {
      parliament = OURS
    })
    expect((await check()).error).toMatchObject(refusedFor('ws://here:4701'))
  })

  test('nobody, another parliament, or a priest of this folder may be there; where nobody is it takes no time', async () => {
    const { ms, error } = await check()
    expect(error).toBeNull()
    expect(ms).toBeLessThan(50)
    run(4701, () => THEIRS)
    expect((await check()).error).toBeNull()
    run(4702, () => OURS)
    expect((await check([ALPHA])).error).toBeNull()
  })
})

test('a running priest that does not answer is asked for its secret for a second, and then taken to have it', async () => {
  listen(4701, () => {})
  const { ms, error } = await settled(world, requireSameSecret(ALPHA, 'ws://here:4701', access()))
  expect(error).toBeNull()
  expect(ms).toBeGreaterThanOrEqual(1_000)
  expect(ms).toBeLessThan(3_000)
})

test("a priest's folder that cannot be read is an error only for what needs it", () => {
  // As the folder of another user is to everybody but root.
  const denied = () => {
    throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' })
  }
  const disk = Object.assign(new NodeDisk(), { list: denied })
  expect(() => hasPriest(disk, 'd/alpha')).toThrow(
    expect.objectContaining({ code: 'USAGE', message: expect.stringMatching(/d\/alpha \(EACCES/) }),
  )
  const priests = [{ name: ALPHA, url: null, pid: null }]
  expect(() => requireOneParliament(disk, 'd', { parliament: OURS, god: 'ws://h:1', pid: null, priests })).not.toThrow()
})
