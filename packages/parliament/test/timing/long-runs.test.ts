import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bookProse, readBook } from '@paxon/archive'
import { addressesFrom } from '@paxon/citizen'
import { chamberPages, God } from '@paxon/god'
import { NodeDisk } from '@paxon/ledger'
import { systemClock, WebSocketNetwork } from '@paxon/messenger'
import { silentLog } from '@paxon/priest'
import { nameOf } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import * as fc from 'fast-check'
import { chanceOf } from '../../../../testing/chance.ts'
import { processorMs } from '../../../../testing/cost.ts'
import { temporaryFolder } from '../../../../testing/folder.ts'
import { HttpIsland, head, SECRET } from '../../../../testing/http/http-island.ts'
import { certificatesIn, privateKeyIn, readIsland } from '../../../../testing/internals.ts'
import { RawClient, upgradeRequest } from '../../../../testing/messenger/raw-client.ts'
import { sampled } from '../../../../testing/property-tests.ts'
import { frameOf } from '../../../../testing/wire/hostile-frames.ts'
import { priest } from '../../src/commands/priest.ts'
import { entriesIn, readEntries } from '../../src/importing/read-entries.ts'
import { secretFrom } from '../../src/input/secret-file.ts'
import { resolveSettings } from '../../src/input/settings.ts'
import { keptLines } from '../../src/output/log-reader.ts'
import { prettyLines } from '../../src/output/logger.ts'
import { readSecrets } from '../../src/reloading/secrets.ts'
import { readConfig } from '../../src/settings/config-file.ts'

// Each door and each reader of files gets long runs of one or two characters. On these, a pattern or a loop that starts
// anew at each character takes seconds, in which a priest answers nobody.

/** Nearly as much as headers and config files may have. */
const LENGTH = 60_000
/** What is linear takes a few ms, also for the test's own side. */
const CPU_MS_MAX = 250

const SIGNS = [...' /\\"\':@.,=-_#%$?&[{a0\t\r\n\u202e']
const PAIRS = sampled(fc.tuple(fc.constantFrom(...SIGNS), fc.constantFrom(...SIGNS)), 8).map((pair) => pair.join(''))
/** A run has something else at both ends, since a pattern is slowest where it fails at last. */
const RUNS = [...SIGNS, ...PAIRS].map((unit) => `x${unit.repeat(LENGTH / Buffer.byteLength(unit))}!`)

type Feed = (run: string) => unknown

/** @returns the beginnings of the runs that took too long. It stops at the first, since each may take seconds. */
async function slowRuns(feed: Feed): Promise<string[]> {
  // The first use of a door or a reader loads and compiles it.
  await feed('xx!')
  for (const run of RUNS) if ((await processorMs(() => feed(run))) > CPU_MS_MAX) return [run.slice(0, 5)]
  return []
}

describe('at a door', () => {
  let open: HttpIsland
  let guarded: HttpIsland
  let god: God
  const PAGE = 'http://page.example'
  beforeAll(async () => {
    open = await HttpIsland.start()
    guarded = await HttpIsland.start({ secret: SECRET })
    const nothing = () => {}
    god = new God({
      names: [nameOf('alpha')],
      host: '127.0.0.1',
      port: 0,
      network: new WebSocketNetwork(),
      clock: systemClock,
      chance: chanceOf(1),
      randomHex: (bytes) => randomBytes(bytes).toString('hex'),
      logger: silentLog,
      listener: { onMet: nothing, onLost: nothing, onFounded: nothing, onStopped: nothing, onDown: async () => {} },
      pages: chamberPages({
        site: __dirname,
        token: 'token',
        origin: () => PAGE,
        facts: () => ({ priests: [], hasSecret: false, changes: [] }),
        change: async () => {},
      }),
    })
    await god.enter()
  })
  afterAll(async () => {
    await Promise.all([open.stop(), guarded.stop(), god.close()])
  })

  /** Sends bytes, and waits until the server has answered and ended the connection. */
  async function exchange(port: number, ...parts: (string | Uint8Array)[]): Promise<string> {
    const client = new RawClient(port)
    for (const part of parts) client.send(part)
    const answer = (await client.untilEnd()).toString('latin1', 0, 12)
    expect(answer).toMatch(/^HTTP\/1.1 [1-4]/)
    return answer
  }
  /** In the head of a request, line ends would end the run. */
  const inLine = (run: string) => run.replace(/[\r\n]/g, ';')
  const request = (island: HttpIsland, line: string, ...headers: string[]) =>
    exchange(island.priest.port, head(inLine(line), 'connection: close', ...headers.map(inLine)))
  const post = (port: number, path: string, body: string, ...headers: string[]) =>
    exchange(
      port,
      head(`POST ${path}`, 'connection: close', `content-length: ${Buffer.byteLength(body)}`, ...headers),
      body,
    )

  /** A frame of RFC 6455 with the mask 0. */
  function framed(payload: Uint8Array): Buffer {
    const start = Buffer.from([0x82, 0xff, ...Array<number>(12).fill(0)])
    start.writeUInt32BE(payload.length, 6)
    return Buffer.concat([start, payload])
  }
  const CLOSE = Buffer.from([0x88, 0x80, 0, 0, 0, 0])
  const handshake = (port: number, path: string, headers = {}) => exchange(port, upgradeRequest(path, headers), CLOSE)
  async function frames(port: number, path: string, ...heads: unknown[]): Promise<void> {
    const all = heads.map((each) => framed(frameOf(typeof each === 'string' ? each : JSON.stringify(each))))
    expect(await exchange(port, upgradeRequest(path), ...all, CLOSE)).toBe('HTTP/1.1 101')
  }
  const HELLO = [{ type: 'hello', versions: [5, 5], parliament: null, seen: 0 }]
  const hello = (run: string) => ({
    type: 'hello',
    versions: [1, 1],
    name: run,
    birth: run,
    life: run,
    law: { name: run, version: 1 },
    address: { peer: `ws://${run}`, citizens: run },
    addresses: { [run]: { peer: `ws://${run}`, citizens: run } },
  })
  const refusal = (error: unknown) => expect(error).toBeInstanceOf(ParliamentError)

  test.each<[string, Feed]>([
    ['HTTP: Origin', (run) => request(guarded, 'GET /v1/status', `origin: ${run}`)],
    ['HTTP: Host', (run) => request(open, 'GET /v1/status', `host: ${run}`)],
    ['HTTP: the token', (run) => request(guarded, 'GET /v1/status', `authorization: Bearer ${run.slice(1)}`)],
    ['HTTP: a condition', (run) => request(open, 'PUT /v1/keys/k', `if-match: ${run}`)],
    ['HTTP: the path', (run) => request(open, `GET /v1/${run}`)],
    ['HTTP: the key', (run) => request(open, `GET /v1/keys/${run}`)],
    ['HTTP: the query', (run) => request(open, `GET /v1/keys/k?level=${run}`)],
    ['HTTP: the body', (run) => post(open.priest.port, '/v1/put', run.slice(1))],
    ['HTTP: a field', (run) => post(open.priest.port, '/v1/put', JSON.stringify({ key: 'k', [run]: run }))],
    ['HTTP: a value', (run) => post(open.priest.port, '/v1/put', JSON.stringify({ key: 'k', value: run }))],
    ...['Origin', 'Sec-WebSocket-Protocol', 'Sec-WebSocket-Extensions'].map((name): [string, Feed] => [
      `a handshake: ${name}`,
      (run) => handshake(guarded.priest.port, '/citizen', { [name]: `parliament.v1,${inLine(run)}` }),
    ]),
    ['a handshake: the nonce', (run) => handshake(guarded.priest.port, `/peer?nonce=${inLine(run)}`)],
    ["a citizen's head", (run) => frames(open.priest.port, '/citizen', HELLO, `[${run.slice(1)}`)],
    [
      "a citizen's fields",
      (run) => frames(open.priest.port, '/citizen', HELLO, [{ type: 'watch', topic: { key: run }, [run]: run }]),
    ],
    ["a peer's hello", (run) => frames(open.priest.port, '/peer', hello(run))],
    ['god: a hello', (run) => frames(god.port, '/god', hello(run))],
    ['god: a page', (run) => exchange(god.port, head(`GET /${inLine(run)}`, 'connection: close'))],
    ['god: the Origin of a post', (run) => post(god.port, '/priests', '{}', `origin: ${inLine(run)}`)],
  ])('%s', async (_what, feed) => {
    expect(await slowRuns(feed)).toEqual([])
  })

  test("a citizen's decrees and questions", async () => {
    const citizen = open.citizen()
    const slow = await slowRuns(async (run) => {
      await citizen.propose(Buffer.from(JSON.stringify({ op: run, key: run }))).catch(refusal)
      await citizen.inquire(Buffer.from(`{"key":${run.slice(1)}`)).catch(refusal)
    })
    expect(slow).toEqual([])
  })
})

describe('in a file', () => {
  const dir = temporaryFolder()
  function file(text: string, name = 'file'): string {
    writeFileSync(join(dir, name), text)
    return join(dir, name)
  }
  /** A run as a text of JSON, cut to its former size. */
  const text = (run: string) =>
    `${JSON.stringify(run.slice(0, LENGTH / (JSON.stringify(run).length / LENGTH))).slice(0, -1)}!"`
  const config = async (json: string) =>
    resolveSettings(priest.settings, { flags: {}, env: {}, config: await readConfig(file(json), priest.settings) })
  const rights = (json: string) =>
    readSecrets({ 'secret-file': file(SECRET, 'secret'), 'accept-secrets': null, rights: file(json) })
  const imported = (content: string) => readEntries(file(content), { format: null, prefix: '' })
  const block = (label: string, run: string) => `${run}-----BEGIN ${label}-----${run}-----END ${label}-----`

  test.each<[string, Feed]>([
    ['config: the text', (run) => config(`{${run.slice(1)}`)],
    ['config: a key', (run) => config(`{${text(run)}:1}`)],
    ...['name', 'dir', 'listen', 'god', 'allow-origin', 'history', 'secret-file', 'tls-key'].map(
      (name): [string, Feed] => [`config: ${name}`, (run) => config(`{"${name}":${text(run)}}`)],
    ),
    ['an address', (run) => addressesFrom(`ws://alpha:1/${run}`)],
    ['rights: a field', (run) => rights(`{"a":{${text(run)}:1}}`)],
    ['rights: a path', (run) => rights(`{"a":{"secretFiles":[${text(run)}]}}`)],
    ['rights: a prefix', (run) => rights(`{"a":{"secretFiles":[],"read":[${text(run)}]}}`)],
    ['a secret', (run) => secretFrom(file(run))],
    ['a certificate', (run) => certificatesIn(Buffer.from(block('CERTIFICATE', run)), 'it')],
    ['a key', (run) => privateKeyIn(Buffer.from(block('PRIVATE KEY', run)), 'it')],
    ['an import: a line', (run) => imported(run)],
    ['an import: a variable', (run) => imported(`A=${run}`)],
    ['an import: a variable in quotes', (run) => imported(`A="${run}`)],
    ['an import: JSON', (run) => imported(`{"a":${run.slice(1)}`)],
    ['an import: a key and a value', (run) => imported(`{"a":${text(run)},${text(run)}:1}`)],
    ["an island's file", (run) => file(`{${run.slice(1)}`, 'island.json') && readIsland(dir)],
    [
      "an island's address",
      (run) =>
        file(`{"parliament":null,"pid":null,"priests":[],"god":${text(`ws://${run}`)}}`, 'island.json') &&
        readIsland(dir),
    ],
    [
      'a log',
      async (run) =>
        keptLines([file(`${run}\n{"level":30,"msg":${text(run)}}\n`)])
          .map((line) => line.text)
          .map(await prettyLines(true)),
    ],
    [
      'a messagebook',
      (run) => {
        const start = '"seq":1,"at":1,"me":"alpha","dir":"sent","from":"alpha","to":"beta","type":"Page"'
        const page = `{${start},"decrees":[[1,{"b64":${text(run)}}]]}`
        // Without line ends, since a line that is no JSON costs as much as an exception.
        file(`${run.replaceAll('\n', '\r')}\n${page}\n`, 'messagebook.jsonl')
        const book = readBook(new NodeDisk(), dir)
        expect(book && [...bookProse(book)]).toHaveLength(1)
      },
    ],
  ])('%s', async (_what, feed) => {
    const readOrRefused = async (run: string) => {
      try {
        await feed(run)
      } catch (error) {
        if (!(error instanceof ParliamentError && error.code === 'USAGE')) throw error
      }
    }
    expect(await slowRuns(readOrRefused)).toEqual([])
  })
})

test('an import reads or refuses long runs behind each beginning in a time that grows no faster than they do', async () => {
  const beginnings = [
    '',
    'export',
    'A=',
    'A="C:\\',
    'A=``',
    '{',
    '{"count":',
    '{"a":',
    '{"a":"C:\\t',
    '{"kvs":[{"key":"',
  ]
  const runs = [' ', '\n', '\\', '"', '`', '1', 'a', '=', '[]', '{}', ' #', '\\t']
  for (const text of beginnings.flatMap((beginning) => runs.map((run) => `${beginning}${run.repeat(60_000)}!`))) {
    const readOrRefuse = () => {
      try {
        Array.from(entriesIn(Buffer.from(text), { format: null, prefix: '' }))
      } catch (error) {
        expect(error).toBeInstanceOf(RangeError)
      }
    }
    // A cost that grows with the square would be seconds.
    expect([text.slice(0, 20), (await processorMs(readOrRefuse)) < 500]).toEqual([text.slice(0, 20), true])
  }
})
