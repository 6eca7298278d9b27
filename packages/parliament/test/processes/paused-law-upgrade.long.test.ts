import { join } from 'node:path'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { LAST, THIS_BUILD } from '../../../../testing/processes/releases.js'
import { releasedService } from './released.ts'
import { restart } from './upgrading.ts'

const OLD = LAST.release
const cluster = new Cluster({ hosts: [{ release: OLD }, {}, { release: OLD }] })

beforeAll(() => cluster.start('--law', join(THIS_BUILD, 'testing/releases/accounts-law.js')))
afterAll(() => cluster.remove())

test.each([
  ['an older follower to a newer president', 'alpha', 'beta'],
  ['a newer follower to an older president', 'beta', 'alpha'],
])('clients of both releases pause and resume a law through %s', async (_, follower, president) => {
  await cluster.citizen().preside(president)
  const options = { ...cluster.access, at: cluster.urlOf(follower), learn: false }
  const [older, newer] = [releasedService(cluster, OLD, options), releasedService(cluster, THIS_BUILD, options)]
  const allAre = (isPaused: boolean) =>
    cluster.all(isPaused ? 'are paused' : 'run', ({ ownLaw }) => ownLaw?.isPaused === isPaused)

  for (const [pausing, resuming] of [
    [older, newer],
    [newer, older],
  ] as const) {
    expect(await pausing('pauseLaw')).toEqual({})
    await allAre(true)
    // The handshakes of restarted priests name the pause.
    if (pausing === older) {
      await restart(cluster, 'beta', THIS_BUILD)
      for (const name of ['alpha', 'gamma']) await restart(cluster, name, OLD)
      await cluster.citizen().preside(president)
    }
    expect(await resuming('resumeLaw')).toEqual({})
    await allAre(false)
  }

  // Calls that meet are out of turn. A newer president must answer each in a form that its client understands.
  const calls = await Promise.all([older, newer, older, newer].map((call) => call('pauseLaw')))
  expect(calls).toEqual([{}, {}, {}, {}])
  await allAre(true)
  expect(await Promise.all([older, newer].map((call) => call('resumeLaw')))).toEqual([{}, {}])
  expect(await cluster.json('call', 'add', president, '5')).toEqual({ result: 5 })
})
