import { join } from 'node:path'
import { Cluster } from '../testing/processes/cluster.js'
import { programOf } from '../testing/processes/releases.js'

jest.setTimeout(120_000)

/** The script takes the flags of `up`, without that word. */
const START = ['bash', '-c', 'shift; exec "$0" "$@"', join(__dirname, '../scripts/start')]

test('the parliament of ./scripts/start takes a put through the kill of its president', async () => {
  // This fails if the build is out of date, where the script would build again beside other tests.
  programOf()
  const cluster = new Cluster({ mode: 'up', command: START })
  try {
    const { priests } = await cluster.start()
    expect(priests).toHaveLength(3)
    const president = await cluster.president()
    const citizen = cluster.citizen(undefined, { deadlineMs: 30_000 })
    const before = await citizen.put('before', 'the kill')
    const ballot = (await cluster.becomes(president, 'answers', () => true)).ballot

    await cluster.signal(president, 'SIGKILL')
    const after = await citizen.put('after', 'the kill')

    expect(await citizen.get('before')).toMatchObject({ value: 'the kill', version: before.version })
    expect(await citizen.get('after')).toMatchObject({ value: 'the kill', version: after.version })
    for (const status of await cluster.settled(after.decree)) expect(status.ballot).not.toEqual(ballot)
    expect(await cluster.stop('SIGINT')).toBe(0)
  } finally {
    await cluster.remove()
  }
})
