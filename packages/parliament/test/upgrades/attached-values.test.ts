import { pathToFileURL } from 'node:url'
import { VALUE_BYTES_MAX } from '@paxon/law'
import { said } from '../../../../testing/citizen/citizen.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'
import { Terminal } from '../processes/terminal.js'

/** Values that travel beside their JSON meet the last release that knows only JSON. */

const BEFORE = '0.6.0'
const LARGEST = { control: '\u0001'.repeat(VALUE_BYTES_MAX), quotes: '"'.repeat(VALUE_BYTES_MAX) }
const DOCUMENT = '"é"\n'.repeat(1_000)
const terminal = Terminal.forEachTest()

test('priests of the release before get JSON, and nothing of what is too large for that', async () => {
  const cluster = new Cluster({ mode: 'up', count: 1, release: BEFORE })
  try {
    await cluster.start()
    const citizen = cluster.citizen()
    const tooLarge = said('TOO_LARGE', 'none')
    await expect(citizen.put('a', LARGEST.quotes)).rejects.toMatchObject(tooLarge)
    await expect(citizen.putAll(Object.entries({ a: '', ...LARGEST }))).rejects.toMatchObject(tooLarge)
    await citizen.put('b', DOCUMENT)
    const state = { entries: [{ key: 'b', value: DOCUMENT }] }
    expect([await citizen.page({}), (await citizen.watch({ prefix: '' }).next()).value]).toMatchObject([state, state])
  } finally {
    await cluster.remove()
  }
})

test('a client of the release before watches all values, and reads those whose JSON fits into an answer', async () => {
  const { cluster } = terminal
  await cluster.start('--priests', '1')
  const citizen = cluster.citizen()
  await citizen.put('a', DOCUMENT)
  const program = `
    const { Citizen } = await import('${pathToFileURL(clientFileOf(BEFORE))}')
    const citizen = new Citizen({ at: ${JSON.stringify(cluster.urls)} })
    for await (const { entries, changes } of citizen.watch({ prefix: '' }))
      for (const { key, value } of entries ?? changes ?? [])
        console.log(key, value.length, await citizen.get(key).then((got) => got.value === value, ({ code }) => code))`
  const old = cluster.launch([process.execPath, '--input-type=module', '-e', program])
  await old.line(`a ${DOCUMENT.length} true`)
  await citizen.putAll(Object.entries({ b: DOCUMENT, ...LARGEST }))
  await old.line(`b ${DOCUMENT.length} true`)
  for (const key of Object.keys(LARGEST)) expect(await old.line(`${key} ${VALUE_BYTES_MAX}`)).toContain('TOO_LARGE')
})
