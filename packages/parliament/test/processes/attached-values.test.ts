import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { Citizen } from '@paxon/citizen'
import { VALUE_BYTES_MAX } from '@paxon/law'
import { CITIZEN_VERSIONS, decodeReplies, encodeRequests, SUBPROTOCOL } from '@paxon/wire'
import WebSocket from 'ws'
import { said } from '../../../../testing/citizen/citizen.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'
import { Terminal } from './terminal.js'

/** Values that travel beside their JSON, in the tools and with the last release that knows only JSON. */

const BEFORE = '0.6.0'
const LARGEST = { control: '\u0001'.repeat(VALUE_BYTES_MAX), quotes: '"'.repeat(VALUE_BYTES_MAX) }
const DOCUMENT = '"é"\n'.repeat(1_000)
const terminal = Terminal.forEachTest()

async function output(line: string): Promise<string> {
  const { code, stdout, stderr } = await terminal.start(line.split(' ')).ended
  expect([line, code === 0 || stderr + stdout.slice(0, 500)]).toEqual([line, true])
  return stdout
}

async function expectLargestIn(line: string): Promise<string> {
  const text = await output(line)
  expect([line, ...Object.values(LARGEST).map((value) => text.includes(JSON.stringify(value)))]).toEqual([
    line,
    true,
    true,
  ])
  return text
}

test('the largest values pass through the tools', async () => {
  const up = terminal.start('up --priests 2 --port 0 --messagebook --json'.split(' '))
  const { url } = JSON.parse(await up.line('ready')).priests[0]
  const citizen = new Citizen({ at: url })
  try {
    await citizen.putAll(Object.entries(LARGEST))
    await citizen.transact({ then: [{ deletePrefix: 'none' }, { get: 'quotes' }] })
  } finally {
    citizen.close()
  }
  await output('backup --to saved')
  await up.stop()
  await output('audit island --trace')
  for (const line of ['ledger island/alpha', 'messagebook island/alpha', 'history island/alpha  --prefix'])
    await expectLargestIn(`${line} --json`)
  writeFileSync(terminal.path('keys.jsonl'), await expectLargestIn('export island/alpha'))
  await output('restore saved --dir restored')
  await terminal.start('up --dir restored --port 0 --json'.split(' ')).line('ready')
  await expectLargestIn('list --dir restored --json')
  for (const flag of ['', ' --if-absent']) {
    for (const key of Object.keys(LARGEST)) await output(`delete ${key} --dir restored`)
    await output(`import keys.jsonl --dir restored${flag}`)
    await expectLargestIn('list --dir restored --json')
  }
})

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
  await cluster.start()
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

test('the console relays a frame that is larger than any request', async () => {
  const { cluster } = terminal
  await cluster.start()
  const { decree: seen } = await cluster.citizen().put('a', LARGEST.quotes)
  const { host, hash } = new URL(String((await cluster.spawn('console', ...cluster.target).says(() => true)).console))
  const page = new WebSocket(`ws://${host}/alpha/citizen?nonce=${hash.replace('#token=', '')}`, SUBPROTOCOL)
  await once(page, 'message')
  const state = new Promise((resolve) => {
    page.on('close', (code) => resolve(`closed with ${code}`))
    page.on('message', (frame: Buffer) => decodeReplies(frame).some(({ type }) => type === 'state') && resolve('whole'))
  })
  page.send(
    Buffer.concat(encodeRequests([{ type: 'hello', versions: [...CITIZEN_VERSIONS], parliament: null, seen: 0 }])),
  )
  await once(page, 'message')
  page.send(Buffer.concat(encodeRequests([{ type: 'watch', id: 1, topic: { key: 'a' }, after: null, seen }])))
  expect(await state).toBe('whole')
  page.terminate()
})
