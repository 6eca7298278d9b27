import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { get, type OutgoingHttpHeaders } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { CITIZEN_VERSIONS, decodeReplies, encodeRequests, SUBPROTOCOL } from '@paxon/wire'
import WebSocket from 'ws'
import { TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM, run } from '../../../../testing/processes/command-server.ts'

jest.setTimeout(TEST_MS)

const cluster = new Cluster({ count: 1 })
beforeAll(async () => {
  await cluster.init()
  writeFileSync(join(cluster.folder, 'billing'), 'b1'.repeat(16))
  const rights = { billing: { secretFiles: ['billing'], write: ['billing/'] } }
  writeFileSync(join(cluster.folder, 'rights'), JSON.stringify(rights))
  await cluster.start('--rights', join(cluster.folder, 'rights'))
}, TEST_MS)
afterAll(() => cluster.remove())

async function open(...flags: readonly string[]) {
  const running = cluster.spawn('console', ...flags)
  const { origin, host, hash } = new URL(String((await running.says(() => true)).console))
  const ask = (path: string, headers: OutgoingHttpHeaders = {}) =>
    new Promise<{ status: number | undefined; body: string }>((resolve, reject) => {
      get(origin, { path, headers }, async (answer) =>
        resolve({ status: answer.statusCode, body: await text(answer) }),
      ).on('error', reject)
    })
  const dial = (path: string, headers = {}) => new WebSocket(`ws://${host}${path}`, SUBPROTOCOL, { headers })
  return { running, origin, host, token: hash.replace('#token=', ''), ask, dial }
}

test('a request without the token, or from another page, gets no data and reaches no priest', async () => {
  let dials = 0
  const priest = createServer((socket) => {
    dials += 1
    socket.destroy()
  })
  await once(priest.listen(0, '127.0.0.1').unref(), 'listening')
  const address = `127.0.0.1:${(priest.address() as AddressInfo).port}`
  const { ask, dial, token, origin } = await open('--at', `ws://${address}`)
  const [door, authorization] = [`/${encodeURIComponent(address)}/citizen`, `Bearer ${token}`]
  const foreign = [
    { origin: 'http://127.0.0.1:1' },
    { origin: 'null' },
    { host: 'other.example', origin: 'http://other.example' },
    { host: 'other.example' },
  ]
  dials = 0
  expect((await ask('/')).status).toBe(200)
  for (const headers of [{}, { authorization: `Bearer ${'0'.repeat(32)}` }, { cookie: `token=${token}` }])
    expect(await ask('/parliament.json', headers)).toEqual({ status: 401, body: expect.not.stringContaining(address) })
  const isRefused = (socket: WebSocket) => expect(once(socket, 'open')).rejects.toThrow('403')
  for (const headers of foreign) {
    expect((await ask('/parliament.json', { ...headers, authorization })).status).toBe(403)
    await isRefused(dial(`${door}?nonce=${token}`, headers))
  }
  for (const path of [door, `${door}?nonce=${'0'.repeat(32)}`]) await isRefused(dial(path, { origin }))
  const unnamed = `/${encodeURIComponent(new URL(cluster.urlOf('alpha')).host)}/citizen`
  for (const path of [door.replace('citizen', 'peer'), door.replace('citizen', 'god'), unnamed])
    await isRefused(dial(`${path}?nonce=${token}`, { origin }))
  await once(dial(`${door}?nonce=${token}`, { origin }), 'close')
  expect(dials).toBe(1)
  priest.close()
})

test('it relays with the rights of its URL, tells no secret, and ends at Ctrl-C', async () => {
  const { url } = await cluster.json('url', '--secret-file', join(cluster.folder, 'billing'))
  const { ask, dial, token, running } = await open('--url', String(url))
  // A tunnel may have another port.
  const { body } = await ask('/parliament.json', { authorization: `Bearer ${token}`, host: 'localhost:8080' })
  expect(JSON.parse(body)).toMatchObject({ parliament: cluster.ready.parliament, priests: [{ name: 'alpha' }] })
  expect(body).not.toContain('b1b1b1b1')
  const socket = dial(`/alpha/citizen?nonce=${token}`)
  await once(socket, 'message')
  const send = async (...requests: Parameters<typeof encodeRequests>[0]) => {
    socket.send(Buffer.concat(encodeRequests(requests)))
    return decodeReplies((await once(socket, 'message'))[0])
  }
  await send({ type: 'hello', versions: [...CITIZEN_VERSIONS], parliament: null, seen: 0 })
  expect(await send({ type: 'status', id: 1 })).toMatchObject([{ status: { entry: 'billing' } }])
  expect(await running.stop('SIGINT')).toBe(0)
})

test("the manual's line for a pod ends the console when its input ends", async () => {
  const page = readFileSync(join(__dirname, '../../../../docs/operations/CHAMBER.md'), 'utf8')
  const [, line = ''] = /^kubectl exec -i \S+ -- sh -c '(.*)'$/m.exec(page) ?? []
  const script = line.replace(/^parliament console --listen \S+/, '"$@"')
  const shell = spawn('sh', ['-c', script, 'sh', process.execPath, PROGRAM, 'console', ...cluster.target])
  const closed = once(shell, 'close')
  const [printed] = await once(shell.stdout, 'data')
  shell.stdin.end()
  expect(`${printed}`).toContain('#token=')
  // The console has the shell's output too, which closes only when both have ended.
  expect(await closed).toEqual([0, null])
})

test('it does not start with a wrong secret, a priest that it cannot verify, or a port that it cannot have', async () => {
  const errorOf = async (...flags: string[]) =>
    (await run('console', '--at', cluster.urlOf('alpha'), ...flags)).said[0]?.error
  const [secret, wrong] = [join(cluster.charter, 'secret'), join(cluster.folder, 'wrong')]
  writeFileSync(wrong, `0${readFileSync(secret, 'utf8')}`)
  expect(await errorOf('--secret-file', wrong, '--tls-ca', join(cluster.charter, 'ca.crt'))).toMatchObject({
    code: 'WRONG_SECRET',
  })
  expect(await errorOf('--secret-file', secret)).toMatchObject({ message: expect.stringContaining('certificate') })
  for (const listen of [new URL(cluster.urlOf('alpha')).host, 'other.example:4710'])
    expect(await errorOf(...cluster.target, '--listen', listen)).toMatchObject({ code: 'USAGE' })
})
