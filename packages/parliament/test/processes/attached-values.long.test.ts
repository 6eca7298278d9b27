import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { Citizen } from '@paxon/citizen'
import { VALUE_BYTES_MAX } from '@paxon/law'
import { CITIZEN_VERSIONS, decodeReplies, encodeRequests, SUBPROTOCOL } from '@paxon/wire'
import WebSocket from 'ws'
import { Terminal } from './terminal.ts'

/** Values that travel beside their JSON, in the tools. */

const LARGEST = { control: '\u0001'.repeat(VALUE_BYTES_MAX), quotes: '"'.repeat(VALUE_BYTES_MAX) }
const terminal = Terminal.forEachTest()

async function output(line: string): Promise<string> {
  const { code, stdout, stderr } = await terminal.run(line.split(' '))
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
  await output('restore saved --dir restored --priests alpha')
  await terminal.start('up --dir restored --port 0 --json'.split(' ')).line('ready')
  await expectLargestIn('list --dir restored --json')
  for (const flag of ['', ' --if-absent']) {
    for (const key of Object.keys(LARGEST)) await output(`delete ${key} --dir restored`)
    await output(`import keys.jsonl --dir restored${flag}`)
    await expectLargestIn('list --dir restored --json')
  }
})

test('the console relays a frame that is larger than any request', async () => {
  const { cluster } = terminal
  await cluster.start('--priests', '1')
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
